"""Request handling for maintenance windows, including their Alertmanager and Canopsis 4 equivalents."""
