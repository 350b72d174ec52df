"""The event log: how it stores events, and how it finds them."""
