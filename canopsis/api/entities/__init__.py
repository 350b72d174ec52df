"""Routes for hosts and services, their imports and exports, heartbeats and silence rules."""
