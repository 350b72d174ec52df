"""Routes for the rules of the event filter."""
