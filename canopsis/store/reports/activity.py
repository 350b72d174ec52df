"""Reads events and pages (urgent notifications) so that reports can count them before they expire."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

import msgspec
from pymongo import ASCENDING

from canopsis.core.alarms.alerts import read_alerts
from canopsis.core.business_services.evidence import WORKING
from canopsis.core.facts import BUSINESS_SERVICES, INFOS, UNKNOWN, host_of
from canopsis.core.notifications.happenings import TEST
from canopsis.core.notifications.messages.context import split_context
from canopsis.core.notifications.messages.message_status import needs_attention
from canopsis.core.reports import alert_facts
from canopsis.core.reports.activity import Page
from canopsis.core.reports.alert_facts import TeamResolver, find_alert_facts, find_firing_facts
from canopsis.core.schedules.schedule import Period
from canopsis.store import alarms, entities, notifications
from canopsis.store.history import event_log, segments
from canopsis.store.history.segments import Head
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.decoding import Attempt, skip_nothing
from canopsis.store.mongo.field_names import escape
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import date_of
from canopsis.store.references import read_names

MAX_EVENTS = 500_000
"""About this many events are counted at once, which takes a second."""

_IDS_PER_QUERY = 5000
_ALERT_FIELDS = ("entity_id", "alarm_id", "resource", "infos", BUSINESS_SERVICES)


def oldest(db: Store, now: float) -> tuple[float, float]:
    """Return how far back the stored events and the stored notifications reach, as Unix times. Raises StoreError."""
    with store_errors("reading the history"):
        segment = db[event_log.COLLECTION].find_one({}, ["z"], sort=[("_id", ASCENDING)])
        sent = db[notifications.COLLECTION].find_one(
            {"sent": {"$gt": date_of(0)}}, ["sent"], sort=[("sent", ASCENDING)]
        )
    events_since = min(now, segments.head_groups(segment)[0].received) if segment else now
    first_sent = sent["sent"].timestamp() if sent else now
    return events_since, max(now - notifications.KEPT, min(events_since, first_sent))


class CountedChecks(NamedTuple):
    """The check results of a span.

    Attributes:
        counts: Their number, by entity id and by the team that their alert names, which can be empty.
        stop: The time up to which they were counted. It is before the end of the span if there are too many.
        working: The entity id and the time of each that a service passed while its host had an alarm.
    """

    counts: Counter[tuple[str, str]]
    stop: float
    working: list[tuple[str, float]]


def count_checks(
    db: Store, span: Period, attempt: Attempt = skip_nothing, host_alarms: Mapping[str, Sequence[Period]] | None = None
) -> CountedChecks:
    """Count the check results that were received in a span. ``host_alarms`` is by host id. Raises StoreError."""
    stop, events_read = span.stop, 0
    working: list[tuple[str, float]] = []
    hosts: dict[str, str] = {}
    # A merge of segments can show a batch twice, so batches are collected by their identity.
    batches: dict[tuple[float, str], list[tuple[str, str]]] = {}
    with (
        store_errors("counting events"),
        db[event_log.COLLECTION].find(
            {"_id": {"$gte": segments.position(span.start)}}, ["z", "n"], sort=[("_id", ASCENDING)], batch_size=50
        ) as cursor,
    ):
        for segment in cursor:
            for group in attempt(f"events of segment {segment['_id']}", segments.head_groups, segment) or ():
                checked = [(event.entity_id, event.alert_team) for event in group.events if event.event_type == "check"]
                batches[group.received, group.events[0].event_id] = checked
                if host_alarms:
                    working += _find_working(group.events, host_alarms, hosts)
            received, events_read = segments.received_at(segment["_id"]), events_read + segment["n"]
            if received > stop:
                break
            if events_read >= MAX_EVENTS and received > span.start:
                stop = min(stop, received)
    as_sent: Counter[tuple[str, str]] = Counter()
    for (received, _), checked in batches.items():
        if span.start <= received < stop:
            as_sent.update(checked)
    counts: Counter[tuple[str, str]] = Counter()
    resolve_team = read_names(db).resolve_team
    for (entity_id, team), count in as_sent.items():
        counts[entity_id, team and resolve_team(team)] += count
    return CountedChecks(counts, stop, working)


def _find_working(
    events: Sequence[Head], host_alarms: Mapping[str, Sequence[Period]], hosts: dict[str, str]
) -> Iterator[tuple[str, float]]:
    """Yield the checks that a service passed during an alarm of its host. ``hosts`` caches each entity's host id."""
    for event in events:
        if (host_id := hosts.get(event.entity_id)) is None:
            host_id = hosts[event.entity_id] = host_of(event.entity_id) or ""
        periods = host_alarms.get(host_id)
        has_passed = periods and event.event_type == "check" and event.state in WORKING
        if has_passed and any(start <= event.timestamp < stop for start, stop in periods or ()):
            yield event.entity_id, event.timestamp


def entity_fields(
    db: Store, entity_ids: Collection[str], site_info: str, attempt: Attempt = skip_nothing
) -> dict[str, Document]:
    """Return each entity's current team, site and business services, in the form of alarm fields. Raises StoreError."""
    needed = ["deleted", "team", f"{INFOS}.{escape(site_info)}", BUSINESS_SERVICES]
    ids, by_entity = sorted(entity_ids), {}
    if not ids:
        return {}
    resolve_team = read_names(db).resolve_team
    for start in range(0, len(ids), _IDS_PER_QUERY):
        part = ids[start : start + _IDS_PER_QUERY]
        stored = entities.by_ids(db, entities.with_host_ids(part), needed)
        for entity_id in part:
            facts = attempt(f"entity {entity_id}", entities.facts_of, entity_id, stored) or UNKNOWN
            team = facts.team and resolve_team(facts.team)
            by_entity[entity_id] = {"team": team, INFOS: facts.infos, BUSINESS_SERVICES: facts.business_services}
    return by_entity


def pages(db: Store, span: Period, attempt: Attempt = skip_nothing) -> list[Page]:
    """Return the pages (urgent notifications) that were delivered during ``span``. Raises StoreError."""
    rows = db[notifications.COLLECTION]
    fields = ["sent", "receiver", "entity_id", "happened", "alert", "folded", "digest", "rule"]
    resolve_team = read_names(db).resolve_team

    def read_urgent(row: Document) -> list[tuple[str, Document]]:
        return attempt(f"notification {row['_id']}", lambda: list(_urgent(row, resolve_team))) or []

    with store_errors("counting pages"):
        wanted = {"sent": {"$gte": date_of(span.start), "$lt": date_of(span.stop)}}
        with_urgency = [(row, read_urgent(row)) for row in rows.find(wanted, fields, hint="by_sent")]
        in_digests: dict[str, list[tuple[str, Document]]] = defaultdict(list)
        if digest_ids := [row["_id"] for row, _ in with_urgency if row.get("folded")]:
            for row in rows.find({"digest": {"$in": digest_ids, "$gt": ""}}, fields):
                in_digests[row["digest"]] += read_urgent(row)
    delivered = [
        Page(
            sent=row["sent"].timestamp(),
            destination=row.get("receiver", ""),
            contact=urgent[0][0],
            alerts=[alert for _, alert in urgent],
            rule=row.get("rule", ""),
        )
        for row, own in with_urgency
        if (urgent := own or in_digests.get(row["_id"]))
    ]
    return _add_ended_alerts(db, delivered, resolve_team)


def _add_ended_alerts(db: Store, delivered: Sequence[Page], resolve_team: TeamResolver) -> list[Page]:
    """Give the pages that list no firing alert the teams and names that their alarms have recorded."""
    alarm_ids = sorted({alarm["alarm_id"] for page in delivered for alarm in page.alerts if "alert_names" not in alarm})
    stored: dict[str, Document] = {}
    with store_errors("counting pages"):
        for start in range(0, len(alarm_ids), _IDS_PER_QUERY):
            wanted = {"_id": {"$in": alarm_ids[start : start + _IDS_PER_QUERY]}}
            stored |= {alarm["_id"]: alarm for alarm in db[alarms.COLLECTION].find(wanted, alert_facts.FIELDS)}

    def complete(alarm: Mapping[str, Any]) -> Mapping[str, Any]:
        return {**find_alert_facts(stored.get(alarm["alarm_id"], alarm), resolve_team), **alarm}

    return [replace(page, alerts=[complete(alarm) for alarm in page.alerts]) for page in delivered]


def _urgent(row: Document, resolve_team: TeamResolver) -> Iterator[tuple[str, Document]]:
    """Yield (recipient's contact, alarm fields) once if a stored notification asks its recipient to act.

    Nothing is yielded for a test, or for a notification that only reports a recovery or an operator's action.
    """
    if row["entity_id"] and TEST not in row["happened"]:
        alert, context = split_context(msgspec.json.decode(row["alert"]))
        if needs_attention(alert, row["happened"], context):
            fields = {name: alert.get(name) for name in _ALERT_FIELDS}
            fields["team"] = alert.get("team") and resolve_team(alert["team"])
            # A page for one team's alert is not a page of the teams whose alerts share the alarm.
            firing = read_alerts(alert)
            if paged := [candidate for candidate in firing if candidate.id in context.alerts] or firing:
                fields |= find_firing_facts(paged, alert.get("resource"), resolve_team)
            yield context.contact, fields
