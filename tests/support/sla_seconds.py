"""Reads how Canopsis counts each second, for the comparison with the true timeline."""

from collections import Counter

from canopsis.core.schedules.schedule import Period
from canopsis.store.business_services import history


def counted_seconds(db, figures):
    """Return the category of each second behind SLA figures, after checking that they add up to those figures."""
    span = Period(figures["start"], figures["stop"])
    pieces = history.load(db, figures["business_service"], span, span.stop).pieces(span)
    counted = {second: piece.category for piece in pieces for second in range(int(piece.start), int(piece.stop))}
    assert Counter(counted.values()) == Counter(figures["seconds"])
    return counted
