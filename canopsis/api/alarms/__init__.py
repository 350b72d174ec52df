"""Routes for alarms, actions on them, saved views, and the rules for delays and flapping."""
