"""References to secrets in items: ``{$env: NAME}`` and ``{$file: PATH}``.

They count only in the fields that a kind declares as ``secrets``. Any user may share a view, and a reference in its
layout would otherwise copy a file of whoever applies the export into that view.
"""

from __future__ import annotations

from collections.abc import Callable

from canopsis.core.config.items import Item
from canopsis.core.rules.kinds import kinds
from canopsis.errors import InputError

ENV, FILE = "$env", "$file"

Lookup = Callable[[str, str, str], str]
"""Returns a secret, given the field, ``ENV`` or ``FILE``, and the name. Raises InputError."""


def resolved(item: Item, lookup: Lookup) -> Item:
    """Return ``item`` with secrets in place of references. Raises what ``lookup`` raises."""
    names = item.fields.keys() & (kinds()[item.kind].secrets if item.kind in kinds() else ())
    return Item(item.kind, item.fields | {name: _resolved(item.fields[name], name, lookup) for name in names})


def _resolved(value: object, field: str, lookup: Lookup) -> object:
    # Secrets lie at most two levels down, as in settings.headers.Authorization.
    if not isinstance(value, dict) or field.count(".") > 2:
        return value
    if value.keys() in ({ENV}, {FILE}):
        ((source, name),) = value.items()
        return lookup(field, source, str(name))
    return {name: _resolved(inner, f"{field}.{name}", lookup) for name, inner in value.items()}


def demand_resolved(item: Item) -> None:
    """Raise InputError for a reference: the server reads neither its environment nor its files for a client."""
    resolved(item, _refuse)


def _refuse(field: str, source: str, name: str) -> str:
    allowed = "the secret itself, or its mask to keep the stored one; only the command and Ansible read references"
    raise InputError(field, {source: name}, allowed)
