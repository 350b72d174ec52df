"""Readers for the file formats that users supply."""
