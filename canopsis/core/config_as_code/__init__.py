"""Configuration as code: parses, exports and compares rules and shared views."""
