"""Messages straight to a phone."""
