"""Rules about time: maintenance windows, silence, heartbeats, flapping and delays."""
