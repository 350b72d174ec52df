"""Saves rotas and their overrides, and exchanges them with calendars."""
