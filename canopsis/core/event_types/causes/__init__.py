"""Event types about groups of alarms: what operators say of causes, and what the engine finds."""
