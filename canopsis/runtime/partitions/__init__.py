"""Ownership of partitions."""
