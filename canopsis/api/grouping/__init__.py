"""Routes and helpers for grouping alarms by cause."""
