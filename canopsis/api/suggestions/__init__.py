"""Routes for configuration changes suggested by the alarm history, and for replaying a rule over past alarms."""
