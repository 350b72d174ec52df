"""Decides which process instance owns each partition of the event queues."""
