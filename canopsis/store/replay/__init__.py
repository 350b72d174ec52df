"""Reads the history that a replay needs, and stores its progress and result."""
