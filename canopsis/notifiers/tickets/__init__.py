"""Ticket notifiers: an alarm's first message creates a ticket, later ones comment, and its resolution closes it."""
