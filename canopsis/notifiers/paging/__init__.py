"""Paging services: they open an alert for an alarm, and acknowledge and close it with the alarm."""
