"""Ticket systems: the first message of an alarm makes a ticket, later ones comment, and its end closes it."""
