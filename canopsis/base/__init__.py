"""Small helpers that know nothing of alarms, and that every layer may use."""
