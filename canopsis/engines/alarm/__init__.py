"""The alarm engine and its periodic tasks."""
