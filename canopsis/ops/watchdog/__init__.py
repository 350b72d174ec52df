"""The watchdog reports Canopsis's own outages, and restarts what is frozen. The keeper runs it on every host."""
