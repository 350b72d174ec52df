"""Replaces one contact with another in the configuration items that name it."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

from msgspec import structs

from canopsis.core.on_call.addresses import ACCOUNT_KINDS
from canopsis.core.on_call.rota import Override, Rota
from canopsis.core.rules.rule import document_of, parse


def replace_contact(kind: str, item: Mapping[str, Any], *, old: str, new: str, now: float) -> dict[str, Any]:
    """Return the document of a rota, team, contact, notification rule or the fallback, with ``new`` for ``old``."""
    changed = _replace_addresses(item, old, new)
    if "escalate" in item:
        changed["escalate"] = [_replace_addresses(step, old, new) for step in item["escalate"]]
    if item.get("manager") == old:
        changed["manager"] = new
    if "members" in item:
        members = [new if member == old else member for member in item["members"]]
        # A rota keeps its number of turns, so that nobody else's shifts move.
        changed["members"] = members if kind == "rota" else list(dict.fromkeys(members))
    if kind != "rota":
        return changed

    rota = parse(Rota, changed)
    overrides = []
    for override in rota.overrides:
        overrides += _hand_over(override, new, now) if override.contact == old else [override]
    return document_of(structs.replace(rota, overrides=overrides))


def _replace_addresses(item: Mapping[str, Any], old: str, new: str) -> dict[str, Any]:
    changed = dict(item)
    old_addresses = {f"{kind}:{old}" for kind in ("contact", *ACCOUNT_KINDS)}
    for field in item.keys() & {"to", "fallback", "announce"}:
        addresses = (f"contact:{new}" if address in old_addresses else address for address in item[field])
        changed[field] = list(dict.fromkeys(addresses))
    return changed


def _hand_over(override: Override, new: str, now: float) -> list[Override]:
    """Give the rest of an override to ``new``. The part that has passed stays, as a record of who was on call."""
    moment = datetime.fromtimestamp(int(now), UTC)
    if int(override.stop.timestamp()) <= now:
        return [override]
    past = [structs.replace(override, stop=moment)] if override.start < moment else []
    return [*past, structs.replace(override, contact=new, start=max(override.start, moment))]
