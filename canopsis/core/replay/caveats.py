"""Lists what the stored history cannot tell about a replay."""

from collections.abc import Collection, Iterator, Sequence
from datetime import datetime
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.dry_run.stored_configuration import SIMULATED_KINDS, StoredConfiguration, repeats_weekly
from canopsis.core.event_filter import rule as filter_rule
from canopsis.core.maintenance.maintenance_window import MaintenanceWindow
from canopsis.core.mappers import rule as mapper_rule
from canopsis.core.on_call.rota import Rota
from canopsis.core.rules import table
from canopsis.core.rules.kinds import kinds
from canopsis.core.rules.rule import parse

Reason = Literal[
    "filtered", "not_replayed", "starts_later", "edited", "rebuilt", "disk", "unreadable", "responses", "deliveries"
]

TEXTS: dict[Reason, str] = {
    "filtered": "Events are stored after the event filters, and dropped ones are gone. So the replay cannot undo "
    "what the present version of these items did: {names}.",
    "not_replayed": "These changes are not replayed: {names}.",
    "starts_later": "These items begin after the start of the replay, and do nothing before that: {names}.",
    "edited": "The configuration was last edited on {time}. The replay uses today's, so it can differ from what was "
    "really sent before then.",
    "rebuilt": "Alarms that are replayed from their timelines, because their events are not in the replayed log: "
    "{count}. Each counts as one alert with its last labels.",
    "disk": "The disk was almost full on {time}, so repeated checks were not stored. Alerts can end too early.",
    "unreadable": "Stored records that are damaged, and were left out: {count}.",
    "responses": "Acknowledgements come when they really did. Somebody else might have responded sooner or later, "
    "and nobody acknowledges an alarm that paged nobody at the time.",
    "deliveries": "Every page counts as delivered at once. Failed deliveries, digests, outages of Canopsis, waits for "
    "automatic repairs and silences in Alertmanager are not replayed.",
}


class ReplayCaveat(msgspec.Struct, omit_defaults=True):
    reason: Reason
    text: Annotated[str, Meta(description="In English, with the placeholders {names}, {count} and {time}.")]
    names: Annotated[list[str], Meta(description="Configuration items, each as its kind and id.")] = []
    count: int = 0
    time: float = 0.0


def build_caveat(reason: Reason, *, names: Collection[str] = (), count: int = 0, time: float = 0.0) -> ReplayCaveat:
    return ReplayCaveat(reason, TEXTS[reason], sorted(names), count, time)


def find_draft_caveats(draft: ConfigDraft, stored: StoredConfiguration, since: float) -> Iterator[ReplayCaveat]:
    """Yield the parts of a draft whose effect a replay cannot show, or only in part."""
    filter_ids = stored.list_ids(filter_rule.KIND.name)
    by_reason: dict[Reason, list[str]] = {}
    for (kind, item_id), document in draft.items.items():
        name = f"{kind} {item_id}"
        changes_filter = kind == filter_rule.KIND.name and item_id in filter_ids
        if kind == mapper_rule.KIND.name or kind not in SIMULATED_KINDS:
            by_reason.setdefault("not_replayed", []).append(name)
        elif changes_filter or (kind == table.KIND.name and filter_ids):
            by_reason.setdefault("filtered", []).append(name)
        elif document is not None and _starts_after(parse(kinds()[kind].struct, document), since):
            by_reason.setdefault("starts_later", []).append(name)
    return (build_caveat(reason, names=names) for reason, names in by_reason.items())


def _starts_after(item: object, since: float) -> bool:
    if isinstance(item, MaintenanceWindow) and repeats_weekly(item):
        return False
    parts: Sequence[object] = item.list_layers() if isinstance(item, Rota) else [item]
    starts = (getattr(part, "start", None) for part in parts)
    return any(isinstance(start, datetime) and start.timestamp() > since for start in starts)
