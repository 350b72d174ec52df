"""Event types about who is in charge of an alarm."""
