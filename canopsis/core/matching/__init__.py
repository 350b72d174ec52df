"""Patterns and searches, and how to match them fast."""
