"""Derives a MongoDB prefilter from a rule pattern. The caller still applies the pattern to the results."""

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from canopsis.core.matching import regex, wildcards
from canopsis.store.mongo.pages import Condition

Fields = Callable[[str], str | None]
"""Maps a pattern's field to its path in the document, or to None if MongoDB cannot filter on it."""

FieldFilter = Callable[[str, Condition], Condition]
"""Builds the filter for a path and a condition on it, which has one operator: ``$in`` or ``$regex``."""


def _at_path(path: str, condition: Condition) -> Condition:
    return {path: condition}


def build_prefilter(pattern: Mapping[str, Any], fields: Fields, field_filter: FieldFilter = _at_path) -> Condition:
    """Return a MongoDB filter that selects all documents that match a valid rule ``pattern``, and possibly others.

    The filter is empty if MongoDB can evaluate no part of the pattern.
    """
    parts = [part for part in _parts(pattern, fields, field_filter) if part]
    return {"$and": parts} if len(parts) > 1 else next(iter(parts), {})


def _parts(pattern: Mapping[str, Any], fields: Fields, field_filter: FieldFilter) -> Iterator[Condition]:
    for name, wanted in pattern.items():
        if name == "$and":
            yield from (build_prefilter(part, fields, field_filter) for part in wanted)
        elif name == "$or":
            choices = [build_prefilter(part, fields, field_filter) for part in wanted]
            yield {"$or": choices} if all(choices) else {}
        elif name[0] != "$" and (path := fields(name)) is not None:
            operators = wanted if isinstance(wanted, dict) else {"$eq": wanted}
            yield from (field_filter(path, condition) for condition in _conditions(operators))


def _conditions(operators: Mapping[str, Any]) -> Iterator[Condition]:
    for operator, operand in operators.items():
        if operator == "$like":
            yield {"$regex": wildcards.like(operand, operator)}
        elif operator == "$regex":
            # MongoDB never gets a user's expression: its dialect differs, and it can take exponential time.
            prefix = regex.compile(operand, operator, operators.get("$options", "")).required_prefix()
            if prefix := prefix.partition("\0")[0]:
                yield {"$regex": f"^{re.escape(prefix)}"}
        elif operator in ("$eq", "$in", "$all"):
            values = [operand] if operator == "$eq" else operand
            # Documents of earlier releases may lack a field that patterns treat as empty.
            if all(value not in (None, "") for value in values):
                yield {"$in": values}
