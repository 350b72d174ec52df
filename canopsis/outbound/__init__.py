"""Connections to other services: the HTTP client, the proxy and time limits."""
