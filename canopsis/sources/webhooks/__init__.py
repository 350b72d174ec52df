"""Webhook sources: the API serves the ``SOURCE`` of each module in this package."""
