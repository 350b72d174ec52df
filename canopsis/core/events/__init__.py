"""Turns the input of a source into a valid event."""
