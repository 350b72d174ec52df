"""Serves the web console."""
