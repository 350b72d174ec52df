"""Converts the formats of monitoring tools into events."""
