"""Which alarms a folded list hides: those that stand behind the line of their cause."""

from __future__ import annotations

from collections.abc import Collection

from canopsis.store.mongo.pages import Condition

_OPEN: Condition = {"open": True}

_SPENT: Condition = {"cause": {"$ne": None}, "$or": [{"state": 0}, {"cancel": {"$ne": None}}]}
"""Followers that no longer burn. They outlast their cause until they are resolved themselves."""


def behind(causes: Collection[str]) -> Condition:
    """Return the pattern of the open alarms that follow one of ``causes``."""
    # Most alarms have no cause: a stream knows that sooner than that they have none of thousands.
    return _OPEN | {"cause": {"$ne": None}, "cause.alarm_id": {"$in": sorted(causes)}}


def lines(wanted: Condition, causes: Collection[str]) -> Condition:
    """Return the pattern ``wanted`` without the followers of ``causes``, which must be in the same result.

    What is left of a past storm is hidden too, unless there is a filter: that may ask for just those alarms.
    """
    hidden = [*([behind(causes)] if causes else []), *([_SPENT] if wanted == _OPEN else [])]
    return {"$and": [wanted, {"$nor": hidden}]} if hidden else wanted
