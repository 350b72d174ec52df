"""Actions on groups of alarms."""
