"""Stores and searches the event log."""
