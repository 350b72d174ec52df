"""Lets a test stand in for the sender."""

from canopsis.store import notifications


def mark_sent(db, claimed, receipt) -> bool:
    """Record one delivery, and return whether the claim still held."""
    return claimed.id in notifications.mark_sent(db, [notifications.Delivery(claimed, receipt)])
