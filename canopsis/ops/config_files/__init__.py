"""Defines, reads, validates and documents the configuration files."""
