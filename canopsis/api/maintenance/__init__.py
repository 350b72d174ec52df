"""Routes for maintenance windows and availability."""
