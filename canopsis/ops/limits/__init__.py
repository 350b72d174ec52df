"""Measures what can run out on this host, and tells the site."""
