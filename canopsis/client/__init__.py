"""The HTTP client of the Canopsis API, for the commands and, through ``rest.py``, for users' programs."""
