"""The watchdog, which runs on every host, reports Canopsis's own outages, and restarts unresponsive programs."""
