"""Periodic work for major incidents. It runs in the report engine's beat."""
