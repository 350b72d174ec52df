"""Routes that report Canopsis's own health and metrics."""
