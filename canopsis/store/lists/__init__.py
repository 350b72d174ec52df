"""Helpers for API lists: finding entities by their facts, counting alarms by field, and hiding grouped alarms."""
