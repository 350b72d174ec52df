"""The routes that all kinds of rules share, and their lookup tables."""
