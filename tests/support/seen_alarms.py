"""Stores the alarms and the events that a site would have after receiving some Prometheus alerts."""

from collections.abc import Iterable, Mapping
from itertools import batched

from msgspec import structs, to_builtins

from canopsis.base.ids import new_id
from canopsis.core.alarms.steps import archive_old_steps
from canopsis.core.dry_run.scenario import SampleAlert
from canopsis.core.dry_run.worker import AlarmUpdate, SimulatedWorker, StoredEntity
from canopsis.core.schedules.schedule import Period
from canopsis.sources.sample_alerts import convert_samples
from canopsis.store import alarms, dry_run
from canopsis.store.alarms import steps
from canopsis.store.history import event_log
from canopsis.store.mongo.client import Store

_BATCH_SIZE = 200


def store_alarms(db: Store, alerts: Iterable[Mapping[str, str] | SampleAlert], at: float, *, resolved: bool = True):
    """Pass alerts, or their labels, through the stored configuration. Those of one host and name share an alarm."""
    site = dry_run.read_configuration(db, Period(at, at + 86_400)).unchanged
    for number, batch in enumerate(batched(alerts, _BATCH_SIZE, strict=False)):
        worker = SimulatedWorker(site, lambda _entity_id: StoredEntity())
        samples = [
            alert if isinstance(alert, SampleAlert) else SampleAlert(labels={"severity": "critical", **alert})
            for alert in batch
        ]
        updates = []
        for _, event in convert_samples(samples, start=at, mappers=site.mappers):
            updates += worker.receive(structs.replace(event, event_id=new_id(at)), at)
        logged = [update.event for update in updates]
        for event in logged if resolved else ():
            updates.append(
                worker.apply(structs.replace(event, event_id=new_id(at), state=0, timestamp=at + 60), at + 60)
            )
        _insert_alarms(db, updates, resolved_at=at + 400 if resolved else None)
        # The ids of batches that arrive in the same millisecond can collide.
        inserts = event_log.inserts(logged, {}, at + number / 100)
        db[event_log.COLLECTION].insert_many([insert.document for insert in inserts])


def _insert_alarms(db: Store, updates: Iterable[AlarmUpdate], resolved_at: float | None):
    """Store each alarm with the steps of its last change, and archive the others, as a worker does."""
    document_id, segments, by_entity = new_id(), [], {}
    for update in updates:
        earlier = by_entity.get(update.alarm.entity_id)
        fresh = [step for step in update.alarm.steps if step.e == update.event.event_id]
        kept = {"id": earlier.id, "older": earlier.older} if earlier else {"id": new_id()}
        alarm = structs.replace(update.alarm, steps=[*(earlier.steps if earlier else ()), *fresh], **kept)
        alarm, archived = archive_old_steps(alarm, len(fresh), lambda _: steps.segment_id(document_id, len(segments)))
        segments.extend(archived)
        by_entity[alarm.entity_id] = structs.replace(alarm, open=resolved_at is None, resolved=resolved_at)
    db[alarms.COLLECTION].insert_many(map(to_builtins, by_entity.values()))
    db[steps.COLLECTION].insert_one(steps.insert(document_id, segments).document)
