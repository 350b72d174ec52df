"""Calculations on maintenance windows: their periods, iCalendar import and export, and availability."""
