"""From what a source sent to a valid event."""
