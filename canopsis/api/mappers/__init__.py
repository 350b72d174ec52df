"""Routes for the mappers that convert JSON payloads to events."""
