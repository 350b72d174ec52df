"""Canopsis collects the events of monitoring tools and turns them into alarms."""

__version__ = "2.0.0"
