"""Calls that are always on, and those that several web services share."""
