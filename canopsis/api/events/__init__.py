"""Routes that receive events, and that read stored events, metrics and dead letters."""
