"""The calls on maintenance windows."""
