"""Event types for manual and automatic grouping of alarms."""
