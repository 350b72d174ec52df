"""Runs engines: consumes messages, writes their effects, publishes and acknowledges."""
