"""Parsers for user-supplied files, shared by the API and the command line."""
