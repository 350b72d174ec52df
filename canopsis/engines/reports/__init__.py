"""The report engine and its periodic tasks."""
