"""The watchdog's decisions: what counts as an outage of Canopsis itself, when to report it, and what to restart."""
