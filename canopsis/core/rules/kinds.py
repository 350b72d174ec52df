"""Discovers the kinds of rules by collecting the ``KIND`` constant of each module in this package."""

from __future__ import annotations

from functools import cache
from typing import Any

from canopsis import extensions
from canopsis.core.rules.rule import ConfigKind


@cache
def kinds() -> dict[str, ConfigKind[Any]]:
    """Return all kinds of rules and other configuration objects, by name."""
    return {each.name: each for each in extensions.in_package("canopsis.core.rules", "KIND", ConfigKind)}
