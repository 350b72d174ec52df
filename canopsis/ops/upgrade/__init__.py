"""Upgrade steps that migrate RabbitMQ to a release that cannot read the old data."""
