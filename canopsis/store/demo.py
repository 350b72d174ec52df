"""Records what ``canopsis demo`` added to a site, stores its history, and deletes that again."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import UTC, date, datetime
from math import inf

import msgspec
from pymongo import UpdateOne

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.business_services import business_service
from canopsis.core.business_services.business_service import BusinessService
from canopsis.core.business_services.health import Health
from canopsis.core.business_services.history import Version
from canopsis.core.business_services.late_events import SlaProposal
from canopsis.core.computed_metrics import computed_metric
from canopsis.core.entities.entity import id_of
from canopsis.core.reports.sums import Sums
from canopsis.core.schedules.schedule import Period
from canopsis.store import (
    alarms,
    entities,
    expiry,
    metrics,
    notifications,
    recent_changes,
    rules,
    safety_check,
    shift_record,
    source_health,
)
from canopsis.store.access import key_sources
from canopsis.store.alarms import steps as alarm_steps
from canopsis.store.business_services import history, proposals, states, sums
from canopsis.store.history import event_log
from canopsis.store.history.segments import Value
from canopsis.store.mongo import write
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document, Operation, Upsert
from canopsis.store.notifications import ack_links, known_rotas, lanes, shift_notices
from canopsis.store.paging import delivery_log
from canopsis.store.reports import periods as report_periods
from canopsis.store.reports import progress as report_progress
from canopsis.store.reports import sums as report_sums
from canopsis.store.runbooks import runs
from canopsis.store.schema import META

_ID = "demo"


class DemoRecord(msgspec.Struct):
    """Lists the sample data that ``canopsis demo`` added, so that it can be removed again.

    Attributes:
        since: The Unix time when it was added.
        items: The kind and id of each configuration item, in the order of their creation.
        entity_ids: Its hosts, services and sources.
        is_complete: False while it is being installed or removed.
    """

    since: float
    items: list[tuple[str, str]]
    entity_ids: list[str]
    is_complete: bool = True

    def ids_of(self, kind: str) -> list[str]:
        return [name for item_kind, name in self.items if item_kind == kind]


def read_record(db: Store) -> DemoRecord | None:
    with store_errors("reading the demo"):
        document = db[META].find_one({"_id": _ID})
    return None if document is None else msgspec.convert(document, DemoRecord)


def remember(db: Store, record: DemoRecord) -> None:
    with store_errors("recording the demo"):
        db[META].replace_one({"_id": _ID}, msgspec.to_builtins(record), upsert=True)


def forget(db: Store) -> None:
    with store_errors("removing the demo"):
        db[META].delete_one({"_id": _ID})


def add_history(db: Store, resolved: Sequence[Alarm], entity_ids: Collection[str], since: float) -> None:
    """Store the demo's resolved alarms, and backdate its hosts and services to ``since``. Raises StoreError."""
    with store_errors("storing the demo's history"):
        db[alarms.COLLECTION].insert_many(msgspec.to_builtins(resolved))
        backdated = {"$set": {"created": since, "first_event": since}}
        db[entities.COLLECTION].update_many({"_id": {"$in": list(entity_ids)}}, backdated)


def add_metrics(db: Store, series: Mapping[tuple[str, str, str], Sequence[Value]]) -> None:
    """Store the demo's past metric values. ``series`` is keyed by (entity id, metric, unit). Raises StoreError."""
    names, hours = [], []
    for (entity_id, metric, unit), values in series.items():
        key = metrics.name(entity_id, metric).document["_id"]
        names.append(UpdateOne({"_id": key}, {"$set": {"u": unit}}, upsert=True))
        upserts = [write for write in metrics.hourly(entity_id, {metric: values}) if isinstance(write, Upsert)]
        hours += [UpdateOne({"_id": upsert.id}, upsert.change, upsert=True) for upsert in upserts]
    with store_errors("storing the demo's metrics"):
        db[metrics.NAMES].bulk_write(names)
        db[metrics.HOURLY].bulk_write(hours)


def add_business_history(
    db: Store, services: Sequence[BusinessService], span: Period, intervals: Iterable[tuple[str, int, Health]]
) -> None:
    """Store a made-up history for the demo's business services, from the start of ``span``. Raises StoreError.

    ``intervals`` has (business service id, Unix time, health) for each status change.
    """
    versions = [
        history.version_write(x.id, Version(since=int(span.start), name=x.name, sla=x.sla), x.fingerprint)
        for x in services
    ]
    write.apply(
        db,
        {history.INTERVALS: [history.interval_write(*interval) for interval in intervals], history.VERSIONS: versions},
    )


def backdate_rotas(db: Store, rota_ids: Collection[str], since: float) -> None:
    """Make the hours of the demo's rotas count from ``since``, like the rest of its history. Raises StoreError."""
    with store_errors("storing the demo's history"):
        # Their first versions have no teams yet.
        db[shift_record.COLLECTION].delete_many({"rota_id": {"$in": list(rota_ids)}})
        db[shift_record.COLLECTION].insert_many(shift_record.build_mark(rota_id, created=since) for rota_id in rota_ids)


def add_sla_proposal(db: Store, service_id: str, proposal: SlaProposal, now: float) -> None:
    write.apply(db, {proposals.COLLECTION: [proposals.insert(service_id, proposal, now)]})


def add_report_activity(db: Store, by_day: Mapping[date, Mapping[str, Sums]], since: float) -> None:
    """Store the demo's daily counts of events, pages and on-call time, and trigger a rebuild of the report totals."""
    days: list[Operation] = [
        Upsert(day.isoformat(), {"$set": {"demo": report_sums.encode(day_sums)}}) for day, day_sums in by_day.items()
    ]
    restart = report_progress.update(settings="", counted_until=None, demo_since=since)
    write.apply(db, {report_periods.COLLECTION: days, report_progress.COLLECTION: [restart]})


def remove_from_reports(db: Store, record: DemoRecord, now: float) -> None:
    """Trigger a rebuild of the report totals without the demo's data. Raises StoreError.

    Events, notifications and on-call time are recounted from when the demo was added, except where they have expired.
    """
    with store_errors("removing the demo"):
        events_kept = db[event_log.COLLECTION].index_information().get(expiry.INDEX, {}).get("expireAfterSeconds", inf)
        recountable = {"until": {"$gt": record.since}, "since": {"$gte": now - min(events_kept, notifications.KEPT)}}
        days = db[report_periods.COLLECTION]
        days.update_many(recountable, {"$unset": dict.fromkeys(("activity", "since", "until"), True)})
        days.update_many({}, {"$unset": {"demo": True}})
        db[report_sums.COLLECTION].delete_many({})
    restart = report_progress.update(settings="", counted_until=None, demo_since=None)
    write.apply(db, {report_progress.COLLECTION: [restart]})


def unused_own_hosts(db: Store) -> list[str]:
    """Return the ids of the built-in hosts that no longer have any service.

    Business services and computed metrics are each stored as the services of one such host.
    """
    with store_errors("reading the demo"):
        names = (business_service.SOURCE["component"], computed_metric.SOURCE["component"])
        return [id_of(name) for name in names if not db[entities.COLLECTION].find_one({"parents": id_of(name)})]


def is_deleted(db: Store, record: DemoRecord) -> bool:
    """Return whether the engines have removed the demo's entities and resolved their alarms. Raises StoreError."""
    own = {"$in": record.entity_ids}
    with store_errors("reading the demo"):
        has_entities = db[entities.COLLECTION].find_one({"_id": own}, ["_id"]) is not None
        is_evaluated = db[states.COLLECTION].find_one({"_id": {"$in": record.ids_of("business-service")}}) is not None
        return (
            not has_entities
            and not is_evaluated
            and db[alarms.COLLECTION].find_one({"entity_id": own, "open": True}, ["_id"]) is None
        )


def find_alarm_ids(db: Store, record: DemoRecord) -> list[str]:
    with store_errors("reading the demo"):
        return db[alarms.COLLECTION].distinct("_id", {"entity_id": {"$in": record.entity_ids}})


def purge(db: Store, record: DemoRecord, alarm_ids: list[str]) -> int:
    """Delete all that the engines stored about the demo, and return the number of documents. Raises StoreError."""
    own = {"$in": record.entity_ids}
    receivers = record.ids_of("receiver")
    notified = [f"{kind} {name}" for kind in ("contact", "rota") for name in record.ids_of(kind)]
    since = datetime.fromtimestamp(record.since, UTC)
    deleted = event_log.remove_entities(db, frozenset(record.entity_ids), record.since)
    key_sources.forget(db, record.entity_ids)
    with store_errors("removing the demo"):
        alarm_steps.erase(db, alarm_ids)
        of_alarms = {"alarm_id": {"$in": alarm_ids}}
        of_services = {"service": {"$in": record.ids_of("business-service")}}
        past = (history.VERSIONS, history.INTERVALS, history.SNAPSHOTS, history.CORRECTIONS, sums.COLLECTION)
        owned: tuple[tuple[str, Document], ...] = (
            *((name, of_services) for name in (*past, proposals.COLLECTION)),
            (rules.PAST, {"rule.id": {"$in": record.ids_of("maintenance-window")}}),
            (shift_record.COLLECTION, {"rota_id": {"$in": record.ids_of("rota")}}),
            (delivery_log.STEPS, of_alarms),
            (runs.COLLECTION, of_alarms),
            (safety_check.COLLECTION, {"entity_id": own}),
            (source_health.COLLECTION, {"$or": [{"source_id": own}, {"sample.entity_id": own}]}),
            (recent_changes.COLLECTION, {"entity_id": own}),
            (ack_links.COLLECTION, of_alarms),
            (notifications.COLLECTION, of_alarms),
            (notifications.COLLECTION, {"receiver": {"$in": receivers}, "created": {"$gte": since}}),
            (notifications.COLLECTION, {"alarm_id": {"$in": list(map(shift_notices.thread_id, receivers))}}),
            (shift_notices.COLLECTION, {"_id": {"$in": list(map(shift_notices.record_id, notified))}}),
            (known_rotas.COLLECTION, {"_id": {"$in": list(map(known_rotas.record_id, record.ids_of("rota")))}}),
            (lanes.COLLECTION, {"_id": {"$in": [f"receiver/{name}" for name in receivers]}}),
            (metrics.HOURLY, {"_id.e": own}),
            (metrics.NAMES, {"_id.e": own}),
            (alarms.COLLECTION, {"entity_id": own, "open": False}),
        )
        for collection, wanted in owned:
            deleted += db[collection].delete_many(wanted).deleted_count
    return deleted
