"""Keeps the Python names of earlier releases working for extensions. No other package uses these names."""
