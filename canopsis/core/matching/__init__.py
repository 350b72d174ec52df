"""The pattern and search languages, and the indexes that make matching fast."""
