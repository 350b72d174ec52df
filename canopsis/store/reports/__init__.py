"""Stores the precomputed totals that reports show, and reads the alarms, events and notifications that they count."""
