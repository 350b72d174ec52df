"""Sources: payloads of other tools, each mapped to events by the module of its kind."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from itertools import islice
from typing import Annotated, Any

import msgspec
from flask import Response

from canopsis.api.handlers import event_intake
from canopsis.api.handlers.event_intake import Examined
from canopsis.api.http.body import FORM, JSON, MAX_BODY, TEXT, Body
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many
from canopsis.api.resources.events import ANSWERS, Result, answer_of
from canopsis.core.event_types.check import Check
from canopsis.core.parameters import text
from canopsis.core.rules.rule_set import RuleSet
from canopsis.errors import InvalidEvent, RequestError, bounded
from canopsis.sources.webhook import Arrival, ByRule, Source, sources
from canopsis.store.rules import Counts, RuleCount

_LOG = logging.getLogger(__name__)

resource = Resource("sources", service="sources")


class SourceInfo(msgspec.Struct):
    """A kind of source, and where its payloads go."""

    kind: str
    summary: str
    path: str


class SourceQuery(msgspec.Struct, frozen=True):
    """How the payload is to be read."""

    labels: Annotated[
        str | None, text("Comma-separated labels that distinguish alerts with the same name; added to the resource.")
    ] = None
    component: Annotated[
        str | None, text("Comma-separated labels that may name the component; the first one present is used unchanged.")
    ] = None


_SEGMENTS = {"kind": "Kind of source.", "name": "Name of the source: the `connector_name` of its events."}


@resource.get("/sources", "List the supported kinds of sources.", answer=SourceInfo, bounded=True)
def kinds(_call: Call) -> Response:
    """Return the kinds of sources."""
    return many([SourceInfo(each.kind, each.summary, f"/api/v1/sources/{each.kind}/NAME") for each in _all()])


for _name, _why in sources().broken.items():
    _LOG.error("the source %s is disabled because it cannot be loaded: %s", _name, _why)


def _all() -> list[Source]:
    return list(sources().things.values())


def _take(call: Call) -> Response:
    found = sources().things.get(call.path["kind"])
    if found is None:
        detail = f"there is no source {call.path['kind']}; available: {', '.join(sorted(sources().things))}"
        raise RequestError(404, detail, {"field": "kind", "value": call.path["kind"]})
    name = call.path["name"]
    labels, component = _names(call.query.labels), _names(call.query.component)
    rules = call.rules(found.rules) if found.rules is not None else RuleSet()
    mapped = found.map(found.decode(call.content.data), Arrival(call.now, labels, name, rules, component))
    who: dict[str, Any] = {"connector": found.kind, "connector_name": name}
    # One more than are taken: a short payload may become more events than there is memory for.
    items = [
        each if isinstance(each, ByRule) else ByRule("", each) for each in islice(mapped, event_intake.MAX_EVENTS + 1)
    ]
    raws = [each.found if isinstance(each.found, InvalidEvent) else each.found | who for each in items]
    if not raws:
        return many([], status=202)
    examined = event_intake.examine(raws, call.backend, sender=event_intake.sender_of(call))
    _warn_of_shared(examined)
    if found.rules is not None:
        call.count(_counts(found.rules.name, items, examined, call.now))
    return answer_of(event_intake.send(examined, call.backend))


def _names(given: str | None) -> tuple[str, ...]:
    return tuple(each.strip() for each in (given or "").split(",") if each.strip())


def _warn_of_shared(examined: Examined) -> None:
    """Say with each event that others of the payload are alerts of the same entity: they are one alarm."""
    alerts: dict[str, set[str]] = {}
    checks = [each.event for each in examined.taken if isinstance(each.event, Check) and each.event.alert_fingerprint]
    for check in checks:
        alerts.setdefault(check.entity_id, set()).add(check.alert_fingerprint)
    entities = {each.event_id: each.event.entity_id for each in examined.taken}
    for result in examined.results:
        entity = entities.get(str(result.get("event_id")), "")
        if len(alerts.get(entity, ())) > 1:
            warning = f"{len(alerts[entity])} alerts are about {entity}: they form one alarm with the worst state"
            known = result.get("warnings")
            result["warnings"] = [*(known if isinstance(known, list) else ()), warning]


def _counts(kind: str, items: Sequence[ByRule], examined: Examined, now: float) -> Counts:
    """Return what each rule did: events that it made, and those of them that are refused."""
    counts: Counts = {}
    for item, result in zip(items, examined.results, strict=True):
        if item.rule:
            refused, reason = result["status"] == "refused", bounded(str(result.get("detail", "")))
            counts.setdefault((kind, item.rule), RuleCount()).add(RuleCount(1, 0, int(refused), reason, "", now))
    return counts


def _declare(suffix: str) -> None:
    def take(call: Call) -> Response:
        return _take(call)

    take.__name__ = f"take{suffix.replace('/', '_')}"
    resource.post(
        f"/sources/<kind>/<name>{suffix}",
        "Send a payload in the tool's own format."
        if not suffix
        else "Send a payload, for tools that append this path to the URL.",
        role="operator",
        audited=False,
        query=SourceQuery,
        segments=_SEGMENTS,
        answer=Result,
        bounded=True,
        takes_events=True,
        body=Body({}, (JSON, TEXT, FORM), limit=MAX_BODY),
        answers=ANSWERS | {404: "There is no such kind of source."},
    )(take)


for _suffix in ("", *sorted({suffix for each in _all() for suffix in each.suffixes})):
    _declare(_suffix)
