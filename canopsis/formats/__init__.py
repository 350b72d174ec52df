"""The files that users supply, as both the API and the commands read them."""
