"""Operates a site: its files, its configuration, supervisord and the API client."""
