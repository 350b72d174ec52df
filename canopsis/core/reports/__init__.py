"""Documents about the past, for people to read."""
