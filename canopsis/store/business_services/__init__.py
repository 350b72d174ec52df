"""Stores the state and the history of business services. Their definitions are stored by ``store/rules.py``."""
