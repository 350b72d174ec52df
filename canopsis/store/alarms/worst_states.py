"""Lets MongoDB filter and count resolved alarms by their worst state, which lists show.

That state is not stored. These expressions derive it from the steps, as ``worst_of`` does for the alarms of a list.
"""

from canopsis.core.alarms.worst_state import STATE_STEPS
from canopsis.core.status import WEIGHTS
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.pages import Condition

_STATE_STEPS = sorted(STATE_STEPS)
_STEPS: Document = {"$ifNull": ["$steps", []]}


def _has_had(state: int) -> Document:
    is_own = {"$and": [{"$in": ["$$this.type", _STATE_STEPS]}, {"$eq": ["$$this.value", state]}]}
    is_archived = {"$gt": [f"$$this.counts.state{state}", 0]}
    in_steps = {"$anyElementTrue": [{"$map": {"input": _STEPS, "in": {"$or": [is_own, is_archived]}}}]}
    return {"$or": [{"$eq": ["$state", state]}, in_steps]}


_PROBLEMS_WORST_FIRST = sorted(range(1, len(WEIGHTS)), key=WEIGHTS.__getitem__, reverse=True)
_WORST_STATE: Document = {
    "$switch": {"branches": [{"case": _has_had(state), "then": state} for state in _PROBLEMS_WORST_FIRST], "default": 0}
}

SHOWN_STATE: Document = {"$cond": ["$open", "$state", _WORST_STATE]}
"""The aggregation expression for the state of an open alarm, and the worst state of a resolved one."""


def derive_worst_state(condition: Condition) -> Condition:
    """Rewrite each ``{"worst_state": {"$in": ...}}`` in a filter as an expression over the alarm's steps."""
    if "worst_state" in condition:
        return {"$expr": {"$in": [_WORST_STATE, condition["worst_state"]["$in"]]}}
    return {
        name: list(map(derive_worst_state, wanted)) if name in ("$and", "$or", "$nor") else wanted
        for name, wanted in condition.items()
    }
