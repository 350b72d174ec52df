"""Copies RabbitMQ's definitions and messages to a new release that cannot open the old data files."""
