"""Self-monitoring of an engine process."""
