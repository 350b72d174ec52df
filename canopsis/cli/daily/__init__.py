"""Commands for alarms, events and rules."""
