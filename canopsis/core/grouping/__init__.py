"""Groups open alarms under the alarm that is their root cause."""
