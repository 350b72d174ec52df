"""Copies the database while it is written to, and puts a copy back."""
