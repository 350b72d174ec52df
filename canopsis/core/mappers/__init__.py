"""Mappers: rules that convert other tools' JSON payloads to events."""
