"""Measures this host's disks, memory, queues and certificates, and forecasts when they run out."""
