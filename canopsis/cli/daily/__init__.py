"""The CLI commands for daily operations: alarms, entities, rules, maintenance and on-call."""
