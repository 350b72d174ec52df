"""How commands call the API."""
