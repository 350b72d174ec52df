"""Webhook routes for other monitoring tools. Each tool has a module that converts its payloads to events."""

import logging
from collections import Counter
from collections.abc import Mapping, Sequence
from http import HTTPStatus
from itertools import islice

import msgspec
from flask import Response

from canopsis.api.backend.background_call import BackgroundCall
from canopsis.api.events import intake as event_intake
from canopsis.api.events.alert_entities import remember_entities, restore_entities
from canopsis.api.events.direct_alerts import convert_direct_alerts, is_direct_post
from canopsis.api.events.intake import ValidatedBatch
from canopsis.api.events.routes import INTAKE_RESPONSES, EventResult, intake_response
from canopsis.api.http.body import FORM, JSON, MAX_BODY, TEXT, Body
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many
from canopsis.core.entities.entity import connector_id
from canopsis.core.event_types.check import Check
from canopsis.core.rules.rule_set import RuleSet
from canopsis.core.text import name_of
from canopsis.errors import RequestError, StoreError, bounded
from canopsis.sources import slow_clock
from canopsis.sources.conversion import SourceQuery, convert_payload
from canopsis.sources.webhook import RuleOutput, Source, sources
from canopsis.sources.webhooks import alertmanager
from canopsis.store import keyed_alerts, source_mappings
from canopsis.store.rules import Counts, RuleCount

_LOG = logging.getLogger(__name__)

resource = Resource("sources", service="sources")

ALERTMANAGER_RESPONSES = {200 if status == 202 else status: meaning for status, meaning in INTAKE_RESPONSES.items()}


class SourceInfo(msgspec.Struct):
    """A supported kind of event source, and the URL path to send its payloads to."""

    kind: str
    summary: str
    path: str


_SEGMENTS = {"kind": "Kind of source.", "name": "Name of the source: the `connector_name` of its events."}


@resource.get("/sources", "List the supported kinds of sources.", answer=SourceInfo, paged=True, bounded=True)
def list_source_kinds(_call: Call) -> Response:
    return many(
        [SourceInfo(source.kind, source.summary, f"/api/v1/sources/{source.kind}/NAME") for source in _all_sources()]
    )


for _name, _why in sources().broken.items():
    _LOG.error("the source %s is disabled because it cannot be loaded: %s", _name, _why)


def _all_sources() -> list[Source]:
    return list(sources().things.values())


def _find_source(kind: str) -> Source:
    source = sources().things.get(kind)
    if source is None:
        detail = f"there is no source {kind}; available: {', '.join(sorted(sources().things))}"
        raise RequestError(404, detail, {"field": "kind", "value": kind})
    return source


def receive_as_alertmanager(call: Call, source: Source, name: str, requested_mapping: int | None) -> Response:
    """Accept a payload with the status 200, because vmalert and ``amtool`` take any other for a failure."""
    response = _receive_payload(call, source, name, requested_mapping)
    if response.status_code == HTTPStatus.ACCEPTED:
        response.status_code = HTTPStatus.OK
    return response


def _receive_payload(call: Call, source: Source, name: str, requested_mapping: int | None) -> Response:
    rules = call.site.rules.get_cache(source.rules).current_or_cached(call) if source.rules is not None else RuleSet()
    payload = source.decode(call.content.data)
    name = call.own_source_name(source.kind, name)
    if source is alertmanager.SOURCE:
        _correct_slow_clock(call, name, payload)
    has_mappings = source.kind in source_mappings.KINDS
    source_id = connector_id(source.kind, name_of(name))
    mapping = requested_mapping or (call.site.source_mappings.get(source_id) if has_mappings else 1)
    items: list[RuleOutput] = []
    if source is alertmanager.SOURCE and is_direct_post(payload, call.query):
        raws = convert_direct_alerts(payload, call.query, call.backend, name=name, mapping=mapping)
    else:
        converted = convert_payload(source, payload, call.query, now=call.now, name=name, rules=rules, mapping=mapping)
        # Stop just past the limit, because a short payload can expand to more events than fit in memory.
        items = list(islice(converted, event_intake.MAX_EVENTS + 1))
        raws = [item.found for item in items]
    if not raws:
        return many([], status=202)
    uniquely_keyed = [item.found for item in items if item.unique_key and isinstance(item.found, dict)]
    alert_ids = restore_entities(call, uniquely_keyed)
    validated = event_intake.validate_events(raws, call.backend, sender=event_intake.sender_of(call))
    _warn_about_merged_alerts(validated)
    if source.rules is not None:
        call.count(rule_counts(source.rules.name, items, validated, call.now))
    event_intake.accept(validated, call, retries=source.retries)
    remember_entities(call, alert_ids, validated)
    if has_mappings:
        call.site.source_mappings.remember(source_id, mapping)
    return intake_response(validated)


def _correct_slow_clock(call: Call, name: str, payload: object) -> None:
    """Correct the end times in the payload of a Prometheus whose clock is slow."""
    now, source, database = call.now, f"{call.sends_as}/{name}", call.backend.database
    doubtful = slow_clock.find_doubtful_alerts(payload, now)
    if not 0 < len(doubtful) <= event_intake.MAX_EVENTS:
        return
    keys = [*doubtful, slow_clock.SOURCE_KEY]
    try:
        reading = BackgroundCall(lambda: database.ask(keyed_alerts.get_reports, source, keys, slow_clock.Report))
        if reports := slow_clock.correct_end_times(doubtful, reading.result(), now):
            BackgroundCall(lambda: database.ask(keyed_alerts.put_reports, source, reports, now)).result()
    except StoreError, TimeoutError:
        # Alerts must be accepted without the database too.
        _LOG.warning("the clock of the source %s is not checked, because the database does not respond", source)


def _has_short_timeout(path: Mapping[str, str]) -> bool:
    source = sources().things.get(path["kind"])
    return source is not None and source.has_short_timeout


def _warn_about_merged_alerts(validated: ValidatedBatch) -> None:
    """Add a warning to each result whose entity has several alerts in the payload, as they merge into one alarm."""
    alerts: dict[str, set[str]] = {}
    checks = [
        accepted.event
        for accepted in validated.taken
        if isinstance(accepted.event, Check) and accepted.event.alert_fingerprint
    ]
    for check in checks:
        alerts.setdefault(check.entity_id, set()).add(check.alert_fingerprint)
    entities = {accepted.event_id: accepted.event.entity_id for accepted in validated.taken}
    for result in validated.results:
        entity = entities.get(str(result.get("event_id")), "")
        if len(alerts.get(entity, ())) > 1:
            warning = f"{len(alerts[entity])} alerts are about {entity}: they form one alarm with the worst state"
            known = result.get("warnings")
            result["warnings"] = [*(known if isinstance(known, list) else ()), warning]


def rule_counts(kind: str, items: Sequence[RuleOutput], validated: ValidatedBatch, now: float) -> Counts:
    """Count, for each mapping rule, the events that it produced and how many of them were rejected."""
    produced = Counter(item.rule for item in items if item.rule)
    counts = {(kind, rule): RuleCount(matched=count, at=now) for rule, count in produced.items()}
    for item, result in zip(items, validated.results, strict=True):
        if item.rule and result["status"] == "refused":
            counts[kind, item.rule].add(RuleCount(failed=1, reason=bounded(str(result.get("detail", ""))), at=now))
    return counts


def _declare(suffix: str) -> None:
    is_alertmanager_api = suffix.endswith(alertmanager.DIRECT_PATH)
    receive = receive_as_alertmanager if is_alertmanager_api else _receive_payload
    responses = ALERTMANAGER_RESPONSES if is_alertmanager_api else INTAKE_RESPONSES

    def take(call: Call) -> Response:
        mapping = alertmanager.MAPPING_PATHS.get(suffix, call.query.mapping)
        return receive(call, _find_source(call.path["kind"]), call.path["name"], mapping)

    resource.post(
        f"/sources/<kind>/<name>{suffix}",
        "Send a payload in the tool's own format."
        if not suffix
        else "Send a payload, for tools that append this path to the URL.",
        role="operator",
        audited=False,
        query=SourceQuery,
        segments=_SEGMENTS,
        answer=EventResult,
        bounded=True,
        takes_events=True,
        source=("{kind}", "{name}"),
        has_short_timeout=_has_short_timeout,
        body=Body({}, (JSON, TEXT, FORM), limit=MAX_BODY),
        answers=responses | {404: "There is no such kind of source."},
    )(take)


for _suffix in ("", *sorted({suffix for source in _all_sources() for suffix in source.suffixes})):
    _declare(_suffix)
