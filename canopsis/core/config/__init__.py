"""Configuration as code: its items, their text and their differences."""
