"""Backs up the database while it is in use, and restores a backup."""
