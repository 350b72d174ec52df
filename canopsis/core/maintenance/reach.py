"""Which maintenance windows lie in a scope.

Only lists can be held against a scope: what a condition matches changes with the entities. ``store/maintenance`` asks
the database the same question.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from canopsis.core.entities.entity import id_of
from canopsis.core.entities.scope import Scope


def beyond(scope: Scope, window: Mapping[str, Any]) -> Iterator[tuple[str, object]]:
    """Yield the field and the value of each part of a window that may cover something outside ``scope``."""
    if window.get("pattern"):
        yield "pattern", window["pattern"]
    yield from (("hosts", each) for each in window.get("hosts", ()) if not scope.holds(id_of(each)))
    yield from (("entities", each) for each in window.get("entities", ()) if not scope.holds(each))


def lies_in(scope: Scope, window: Mapping[str, Any]) -> bool:
    """Tell whether a window can cover nothing outside ``scope``."""
    return next(beyond(scope, window), None) is None
