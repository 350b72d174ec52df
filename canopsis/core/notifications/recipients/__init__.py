"""The receivers and mail servers, and the directory that resolves an address to whoever is on call."""
