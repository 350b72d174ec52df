"""Tools for operating an installation: configuration, services, backups, diagnostics and the API client."""
