"""Routes for computed metrics."""
