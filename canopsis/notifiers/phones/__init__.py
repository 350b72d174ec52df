"""Notifiers for phones: push notifications, SMS and voice calls."""
