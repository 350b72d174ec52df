"""Reads maintenance windows, and what they cover; ``rules.py`` writes them."""
