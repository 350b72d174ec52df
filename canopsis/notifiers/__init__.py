"""Notifiers send alarms to people and programs. Each module declares one ``NOTIFIER``."""
