"""The HTTP client that the command-line tools use to call the Canopsis API."""
