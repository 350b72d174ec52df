"""Converts the invented alerts of a dry run to events, as the intake would."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any
from urllib.parse import parse_qsl

import msgspec

from canopsis.core.alarms.labels import fingerprint_of
from canopsis.core.decoding.normalise import normalise
from canopsis.core.dry_run.scenario import DEFAULT_SOURCE, MAX_ALERTS, SampleAlert, TimedEvent
from canopsis.core.entities.entity import connector_id
from canopsis.core.event_types.check import Check
from canopsis.core.events.event import Event
from canopsis.core.rules.rule_set import RuleSet
from canopsis.core.schedules.durations import seconds_of
from canopsis.core.structs import convert_leniently, to_input_error
from canopsis.errors import InputError, InvalidEvent
from canopsis.sources.conversion import BEST_MAPPING, SourceQuery, convert_payload
from canopsis.sources.keyed_alerts import opsgenie, pagerduty
from canopsis.sources.keyed_alerts.teams import split_by_team
from canopsis.sources.webhook import Raw, sources

_KEYED_KINDS = ("opsgenie", "pagerduty")
_KINDS_WITH_LABELS = ("alertmanager", "grafana")


def convert_samples(
    samples: Sequence[SampleAlert],
    *,
    start: float,
    mappers: RuleSet[Any, Any],
    get_mapping: Callable[[str], int] = lambda _source_id: BEST_MAPPING,
) -> list[TimedEvent]:
    """Return the events of some alerts. ``get_mapping`` returns the mapping of a source. Raises InputError."""
    events: list[TimedEvent] = []
    for index, sample in enumerate(samples):
        try:
            at = start + seconds_of(sample.after, "after")
            for raw in _list_raw_events(sample, now=at, mappers=mappers, get_mapping=get_mapping):
                events.append(TimedEvent(at, _redate(normalise(raw, at), at)))
                if len(events) > MAX_ALERTS:
                    raise InputError.over_limit("payload", "more alerts", f"at most {MAX_ALERTS} alerts in all")
        except InputError as error:
            raise error.at(f"alerts[{index}].{error.field}") from None
    return events


def _list_raw_events(
    sample: SampleAlert, *, now: float, mappers: RuleSet[Any, Any], get_mapping: Callable[[str], int]
) -> Iterator[Raw]:
    _check_fields(sample)
    if sample.event is not None:
        yield sample.event
        return

    path, _, query_text = (sample.source or DEFAULT_SOURCE).partition("?")
    kind, _, name = path.partition("/")
    kinds = _KINDS_WITH_LABELS if sample.labels else sorted([*sources().things, *_KEYED_KINDS])
    if kind not in kinds or not name or "/" in name:
        raise InputError("source", sample.source, f"KIND/NAME, such as grafana/prod; the kinds are {', '.join(kinds)}")
    parameters = dict(parse_qsl(query_text))
    if unknown := parameters.keys() - SourceQuery.__struct_fields__:
        raise InputError.unknown("source", min(unknown), ", ".join(SourceQuery.__struct_fields__))
    query = _read_struct(parameters, SourceQuery, "source")
    mapping = query.mapping or get_mapping(connector_id(kind, name))
    payload = _build_webhook(sample) if sample.labels else sample.payload
    body = payload.encode() if isinstance(payload, str) else msgspec.json.encode(payload)
    if kind in _KEYED_KINDS:
        yield from split_by_team(_convert_keyed(kind, body, mapping) | {"connector": kind, "connector_name": name})
        return
    source = sources().things[kind]
    rules = RuleSet[Any, Any]() if source.rules is None else mappers
    items = convert_payload(source, source.decode(body), query, now=now, name=name, rules=rules, mapping=mapping)
    for item in items:
        if isinstance(item.found, InvalidEvent):
            raise item.found
        yield item.found


def _check_fields(sample: SampleAlert) -> None:
    given = [name for name in ("labels", "event", "payload") if getattr(sample, name)]
    if not given:
        raise InputError.missing("labels", None, "labels, an event or a payload")
    if len(given) > 1:
        problem, advice = f"it cannot be combined with {given[0]}", "Make it an alert of its own"
        raise InputError(given[1], "given", "one of labels, event and payload", problem=problem, advice=advice)
    if sample.payload and not sample.source:
        raise InputError.missing("source", None, "the end of the tool's URL, such as grafana/prod")
    useless = {"labels": (), "payload": ("annotations", "resolved"), "event": ("annotations", "resolved", "source")}
    for name in useless[given[0]]:
        if value := getattr(sample, name):
            raise InputError(name, value, "nothing", problem=f"it has no effect with {given[0]}", advice="Remove it")


def _build_webhook(sample: SampleAlert) -> dict[str, Any]:
    labels = {}
    for name, value in (sample.labels or {}).items():
        # YAML reads 1.10 as the number 1.1.
        if not isinstance(value, str | int):
            raise InputError(f"labels.{name}", value, "a text", problem="it is not a text", advice="Put it in quotes")
        labels[name] = str(value).lower() if isinstance(value, bool) else str(value)
    status = "resolved" if sample.resolved else "firing"
    return {"alerts": [{"status": status, "labels": labels, "annotations": sample.annotations}]}


def _convert_keyed(kind: str, body: bytes, mapping: int) -> Raw:
    try:
        document = msgspec.json.decode(body)
    except (msgspec.DecodeError, RecursionError) as error:
        raise InputError("payload", str(error), "JSON", problem="it is not JSON: {value}") from None
    if kind == "opsgenie":
        alert = _read_struct(document, opsgenie.OpsgenieAlert, "payload")
        check, key = opsgenie.check_of(alert, mapping), alert.alias
    else:
        event = _read_struct(document, pagerduty.PagerDutyEvent, "payload")
        if event.event_action != "trigger":
            raise InputError("payload.event_action", event.event_action, "trigger, and put the rest in actions")
        check, key = pagerduty.check_of(event), event.dedup_key
    return check | {"alert_fingerprint": fingerprint_of({"key": key or repr(document)})}


def _read_struct[S: msgspec.Struct](document: object, struct: type[S], field: str) -> S:
    try:
        return convert_leniently(document, struct)
    except msgspec.ValidationError as error:
        invalid = to_input_error(error, document, struct)
        raise invalid.at(f"{field}.{invalid.field}".rstrip(".")) from None


def _redate(event: Event, at: float) -> Event:
    """Make an event arrive on time, even if it was saved long ago, and keep its alert firing."""
    event.timestamp = at
    if isinstance(event, Check):
        event.alert_starts = event.alert_ends = None
    return event
