"""Reads maintenance windows and finds what they cover. Windows are written through ``store/rules.py``."""
