"""The context engine, which keeps the hosts and services."""
