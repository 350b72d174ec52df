"""One module for each login method."""
