"""The context engine, which stores hosts and services and adds their metadata to events."""
