"""Lets processes share work and do it only once."""
