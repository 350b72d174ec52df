"""Lets the database leave out most of what a pattern cannot match; the pattern itself decides the rest."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from canopsis.core.matching import wildcards
from canopsis.store.mongo.pages import Condition

Fields = Callable[[str], str | None]
"""Returns where a field of patterns is stored; None if the database cannot be asked for it."""


def narrowed(pattern: Mapping[str, Any], fields: Fields) -> Condition:
    """Return a MongoDB condition that every match of a valid ``pattern`` meets; an empty one if there is none."""
    parts = [part for name, wanted in pattern.items() for part in _parts(name, wanted, fields) if part]
    return {"$and": parts} if len(parts) > 1 else next(iter(parts), {})


def _parts(name: str, wanted: Any, fields: Fields) -> Iterator[Condition]:  # noqa: ANN401 - JSON
    if name == "$and":
        yield from (narrowed(each, fields) for each in wanted)
    elif name == "$or":
        choices = [narrowed(each, fields) for each in wanted]
        yield {"$or": choices} if all(choices) else {}
    elif name[0] != "$" and (path := fields(name)) is not None:
        operators = wanted if isinstance(wanted, dict) else {"$eq": wanted}
        yield from ({path: found} for each in operators.items() if (found := _condition(*each)) is not None)


def _condition(operator: str, operand: Any) -> Condition | None:  # noqa: ANN401 - JSON
    if operator == "$like":
        return {"$regex": wildcards.like(operand, operator)}
    values = [operand] if operator == "$eq" else operand if operator in ("$in", "$all") else [None]
    # A document of an earlier release lacks fields that patterns see as empty.
    return {"$in": values} if all(each not in (None, "") for each in values) else None
