"""Proposes rules from the history of alarms, and replays a rule over that history."""
