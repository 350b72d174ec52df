"""Finds the causes among the open alarms."""
