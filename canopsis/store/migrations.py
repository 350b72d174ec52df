"""The database schema: collections, indexes, retention times and versioned migrations."""

import threading
import time
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from pymongo import IndexModel, timeout

from canopsis.core.alarms.alarm import SYSTEM
from canopsis.core.grouping import rule as grouping_rule
from canopsis.core.grouping.default_rules import DEFAULT_RULES
from canopsis.errors import SiteError, StoreError
from canopsis.store import (
    alarms,
    alertmanagers,
    change_feed,
    computed_metrics,
    dead_letters,
    disk_reserve,
    entities,
    expiry,
    fallback,
    forecasts,
    gateway,
    keyed_alerts,
    metrics,
    monitoring_gaps,
    notifications,
    people,
    push,
    recent_changes,
    rules,
    safety_check,
    shift_record,
    site_zone,
    source_health,
    source_mappings,
    status_pages,
    suggestions,
    trap_uptimes,
    views,
    working_checks,
    write_back,
)
from canopsis.store import retention as applied_retention
from canopsis.store.access import (
    audit,
    login_attempts,
    login_states,
    revoked_keys,
    sessions,
    source_owners,
    tools,
    users,
)
from canopsis.store.alarms import steps as alarm_steps
from canopsis.store.business_services import history as business_history
from canopsis.store.business_services import journal as business_journal
from canopsis.store.business_services import proposals as sla_proposals
from canopsis.store.business_services import states as business_states
from canopsis.store.business_services import sums as business_sums
from canopsis.store.coordination import idempotency_keys, leases, poison_messages, tasks
from canopsis.store.entities import comments, staging
from canopsis.store.entities import timers as entity_timers
from canopsis.store.history import event_log
from canopsis.store.incidents import collection as incidents
from canopsis.store.incidents import entries as incident_entries
from canopsis.store.maintenance import calendar_versions
from canopsis.store.mongo import fences, indexes
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.settings import LEASE_TIME, Retention
from canopsis.store.notifications import ack_links, lanes, tickets
from canopsis.store.old_shapes import alarms as old_alarms
from canopsis.store.old_shapes import events as old_events
from canopsis.store.old_shapes import notices as old_notices
from canopsis.store.old_shapes import progress as old_progress
from canopsis.store.old_shapes import rotas as old_rotas
from canopsis.store.paging import delivery_log, histories
from canopsis.store.references import respelling
from canopsis.store.replay import runs as replay_runs
from canopsis.store.reports import periods as report_periods
from canopsis.store.reports import progress as report_progress
from canopsis.store.reports import sums as report_sums
from canopsis.store.runbooks import automation, runs
from canopsis.store.schema import META, VERSION, has_unfinished_restore, version
from canopsis.store.slack import accounts as slack_accounts
from canopsis.store.slack import threads as slack_threads
from canopsis.store.status_pages import announcements, subscribers

_LOCK = "migration"
_LEASE_SECONDS = 30.0
_STEP_SECONDS = 86400.0
_PREPARED_SECONDS = 3600.0
"""For this long after the preparations, the steps run without repeating them."""

Migration = Callable[[Store], None]

COLLECTIONS: dict[str, Sequence[IndexModel]] = {
    alarms.COLLECTION: alarms.INDEXES,
    alarm_steps.COLLECTION: (),
    applied_retention.COLLECTION: (),
    entities.COLLECTION: entities.INDEXES,
    comments.COLLECTION: comments.INDEXES,
    staging.COLLECTION: staging.INDEXES,
    event_log.COLLECTION: event_log.INDEXES,
    dead_letters.COLLECTION: dead_letters.INDEXES,
    users.COLLECTION: users.INDEXES,
    revoked_keys.COLLECTION: revoked_keys.INDEXES,
    source_owners.COLLECTION: source_owners.INDEXES,
    sessions.COLLECTION: sessions.INDEXES,
    login_attempts.COLLECTION: login_attempts.INDEXES,
    login_states.COLLECTION: login_states.INDEXES,
    views.COLLECTION: views.INDEXES,
    audit.COLLECTION: audit.INDEXES,
    idempotency_keys.COLLECTION: idempotency_keys.INDEXES,
    leases.COLLECTION: leases.INDEXES,
    fences.COLLECTION: (),
    forecasts.COLLECTION: forecasts.INDEXES,
    rules.COLLECTION: rules.INDEXES,
    rules.VERSIONS: (),
    rules.COUNTS: (),
    shift_record.COLLECTION: shift_record.INDEXES,
    rules.PAST: rules.PAST_INDEXES,
    calendar_versions.COLLECTION: (),
    poison_messages.COLLECTION: poison_messages.INDEXES,
    tasks.COLLECTION: tasks.INDEXES,
    notifications.COLLECTION: notifications.INDEXES,
    lanes.COLLECTION: lanes.INDEXES,
    tickets.COLLECTION: tickets.INDEXES,
    ack_links.COLLECTION: ack_links.INDEXES,
    ack_links.KEYS: (),
    push.COLLECTION: (),
    push.KEYS: (),
    slack_accounts.COLLECTION: slack_accounts.INDEXES,
    slack_accounts.CODES: slack_accounts.CODE_INDEXES,
    slack_threads.COLLECTION: slack_threads.INDEXES,
    recent_changes.COLLECTION: recent_changes.INDEXES,
    change_feed.COLLECTION: change_feed.INDEXES,
    delivery_log.STEPS: notifications.LOG_INDEXES,
    histories.PROGRESS: (),
    metrics.HOURLY: (),
    metrics.NAMES: (),
    event_log.PROGRESS: (),
    entity_timers.PROGRESS: (),
    business_states.COLLECTION: (),
    business_states.PROGRESS: (),
    business_history.VERSIONS: business_history.INDEXES,
    business_history.INTERVALS: business_history.INDEXES,
    business_history.SNAPSHOTS: business_history.SNAPSHOT_INDEXES,
    business_history.CORRECTIONS: business_history.INDEXES,
    business_journal.COLLECTION: (),
    sla_proposals.COLLECTION: sla_proposals.INDEXES,
    business_sums.COLLECTION: business_sums.INDEXES,
    status_pages.UPDATES: status_pages.INDEXES,
    status_pages.LINKS: (),
    incidents.COLLECTION: incidents.INDEXES,
    incident_entries.COLLECTION: incident_entries.INDEXES,
    subscribers.COLLECTION: subscribers.INDEXES,
    subscribers.OPT_OUTS: (),
    subscribers.SIGN_UP_COUNTS: subscribers.EXPIRY_INDEXES,
    announcements.COLLECTION: announcements.INDEXES,
    announcements.WORK: (),
    computed_metrics.COLLECTION: (),
    monitoring_gaps.COLLECTION: (),
    disk_reserve.COLLECTION: (),
    working_checks.COLLECTION: (),
    suggestions.REJECTIONS: (),
    replay_runs.COLLECTION: replay_runs.INDEXES,
    keyed_alerts.COLLECTION: keyed_alerts.INDEXES,
    gateway.COLLECTION: gateway.INDEXES,
    trap_uptimes.COLLECTION: trap_uptimes.INDEXES,
    report_sums.COLLECTION: report_sums.INDEXES,
    report_periods.COLLECTION: report_periods.INDEXES,
    report_progress.COLLECTION: (),
    runs.COLLECTION: runs.INDEXES,
    automation.COLLECTION: (),
    write_back.COLLECTION: (),
    safety_check.COLLECTION: safety_check.INDEXES,
    safety_check.PROGRESS: (),
    source_health.COLLECTION: source_health.INDEXES,
    source_mappings.COLLECTION: (),
    alertmanagers.COLLECTION: (),
    alertmanagers.VANISHED: alertmanagers.VANISHED_INDEXES,
}

RETIRED_INDEXES: dict[str, Sequence[str]] = {alarms.COLLECTION: alarms.RETIRED_INDEXES}
"""Dropped once their replacements are built. This needs no new schema version: an earlier release builds them again."""

STEPS: tuple[tuple[int, str, Migration], ...] = (
    (2, "filter_rules become rules of the event filter", rules.migrate_filter_rules),
    (3, "open alarms get timers", alarms.set_wake_at),
    (7, "alarms of renamed alerts expire in a day", alarms.expire_renamed),
    (8, "rules are listed in their order", rules.add_default_order),
    (9, "open alarms get the infos of their entities", entity_timers.announce_infos),
    (10, "open alarms of services learn which parents they need", entity_timers.announce_needs),
    (11, "past shifts become a record", shift_record.freeze_past),
    (11, "users have several roles", users.adopt_roles),
    (11, "events move to the event log", old_events.move_events),
    (11, "metric values move to hourly documents", old_events.move_metrics),
    (11, "open alarms without a timer get one", alarms.set_wake_at),
    (11, "alerts get their own source and tags", old_alarms.complete_recent_alerts),
    (11, "marks record the state that the operator saw", old_alarms.record_mark_states),
    (11, "archived steps are lists of segments", old_alarms.wrap_single_segments),
    (11, "the engines' progress records are completed", old_progress.complete_progress),
    (11, "the default fallback and reminders apply to new problems", fallback.record_upgrade),
    (11, "a custom role named send-only is renamed", tools.rename_clashing_role),
    (11, "the keys that Set-up made move to tool accounts", tools.move_setup_keys),
    (11, "the keys of external users need a recent login", users.start_key_deadlines),
    (11, "sources of Prometheus and Grafana alerts keep their names", source_mappings.keep_first_mapping),
    (11, "rotas are recorded, so that later changes are notified", old_rotas.record_known_rotas),
    (11, "names of teams and people become their ids", respelling.migrate),
    (11, "contacts are linked to the logins of the same people", people.link_certain_pairs),
    (11, "reports count past alarms for the teams of their alerts", report_progress.request_recount),
    (11, "notices become paging histories and the delivery log", old_notices.convert_notices),
    (12, "tools own the sources that they have sent for", tools.adopt_sources_and_limits),
    (12, "the default grouping rules keep environments apart", rules.update_default_grouping),
)
"""The data migrations, as (schema version, description, function). Each must be safe to run twice.

Nobody is paged while they run, so put work that grows with the history in ``PREPARATIONS``.
"""

PREPARATIONS: tuple[tuple[int, Migration], ...] = (
    (11, old_events.move_earlier_events),
    (11, old_alarms.complete_resolved_alerts),
    (11, old_alarms.index_single_segments),
)
"""The slow parts of the steps, as (schema version, function). They run first, and must not disturb the old engines."""


def ensure(
    db: Store,
    retention: Retention | None = None,
    wait: float = 300.0,
    *,
    shorten_retention: bool = False,
    back_up: Callable[[], str] | None = None,
    prepare_only: bool = False,
) -> list[str]:
    """Migrate the database to this release's schema, and return a description of each change. It is idempotent.

    A shorter retention deletes data, so it is applied only with ``shorten_retention``. Otherwise the database keeps its
    longer one, and ``expiry.pending_cuts`` reports what would be deleted.

    ``back_up`` is called before the first change to a database of an earlier version, and returns the backup's address.
    If it raises, nothing is changed.

    The steps run only once the engines of the earlier release have stopped, because those would go on writing the old
    shapes. With ``prepare_only``, such a database gets just the slow work that those engines do not disturb.

    Only one process migrates at a time, and others wait up to ``wait`` seconds. The lock of a crashed process expires
    within 30 s. Raises SiteError if older engines run or a newer release has migrated the database; StoreError.
    """
    retention = retention or Retention()
    with _lock(db, wait), store_errors("migrating"):
        _check_version(db)
        has_steps = is_outdated(db)
        changes = [f"backup {back_up()}"] if back_up and has_steps else []
        ttl_seconds = expiry.configured_seconds(retention)
        if not shorten_retention:
            ttl_seconds |= expiry.longer_in_database(db, retention)
        changes += _ensure_collections(db, ttl_seconds)
        changes += expiry.apply_to_sweeps(db, retention, may_shorten=shorten_retention)
        if has_steps:
            if prepare_only or not _is_prepared(db):
                _prepare(db)
            if prepare_only:
                return changes
            _require_no_older_engines(db)
        changes += _drop_retired_indexes(db)
        changes += _run_steps(db)
        return changes + rules.mark_unusable(db)


def is_outdated(db: Store) -> bool:
    """Return whether an earlier release has left the database, so that it needs the steps. Raises StoreError."""
    return 0 < version(db) < VERSION


def _prepare(db: Store) -> None:
    stored_version = version(db)
    for number, preparation in PREPARATIONS:
        if number > stored_version:
            _run_step(db, preparation)
    db[META].update_one({"_id": "schema"}, {"$set": {"prepared_for": VERSION, "prepared_at": time.time()}})


def _is_prepared(db: Store) -> bool:
    recently = {"prepared_for": VERSION, "prepared_at": {"$gt": time.time() - _PREPARED_SECONDS}}
    return db[META].find_one({"_id": "schema", **recently}) is not None


def _require_no_older_engines(db: Store) -> None:
    # An engine that was killed counts as running until its lease expires.
    deadline = time.monotonic() + LEASE_TIME
    while hosts := leases.hosts_before(db, VERSION, LEASE_TIME):
        if time.monotonic() > deadline:
            raise SiteError(
                f"the database was not migrated, because engines of an earlier release run on {', '.join(hosts)}. "
                "Deploy to all hosts, or run `service amqp2engines stop` on these and migrate again"
            )
        time.sleep(0.2)  # noqa: TID251 - polls the leases of other processes


def _check_version(db: Store) -> None:
    if has_unfinished_restore(db):
        raise SiteError(f"a restore of the database {db.name} has not finished: wait for it, or run it again")
    stored_version = version(db)
    if stored_version > VERSION:
        raise SiteError(
            f"the database {db.name} has version {stored_version}, this release knows {VERSION}: "
            "install the newer release, or restore a backup made before it"
        )


def _run_steps(db: Store) -> list[str]:
    stored_version = version(db)
    changes = []
    for number, what, step in STEPS:
        if stored_version and number > stored_version:
            _run_step(db, step)
            changes.append(f"step {number}: {what}")
    if not stored_version:
        site_zone.mark_new_site(db)
        changes += _add_default_rules(db)
    if stored_version != VERSION:
        db[META].update_one({"_id": "schema"}, {"$set": {"version": VERSION}}, upsert=True)
        changes.append(f"version {VERSION}")
    return changes


def _add_default_rules(db: Store) -> list[str]:
    """Give a new site its first rules. An upgrade adds none, because they would change who is paged."""
    updates = (rules.update_of(grouping_rule.KIND.name, rule, SYSTEM) for rule in DEFAULT_RULES)
    return [f"{update.kind} {update.document['id']}" for update in updates if rules.put(db, update, rev=0)]


def _run_step(db: Store, migration: Migration) -> None:
    # With the client's usual timeout, a scan of a large collection would fail in every attempt.
    with timeout(_STEP_SECONDS):
        migration(db)


def _ensure_collections(db: Store, ttl_seconds: Mapping[str, int]) -> list[str]:
    changes = []
    there = set(db.list_collection_names())
    for name, declared in COLLECTIONS.items():
        if name not in there:
            db.create_collection(name)
            changes.append(f"collection {name}")
        existing = db[name].index_information()
        ttl_indexes = [expiry.ttl_index(name, ttl_seconds[name])] if name in ttl_seconds else []
        for index in (*declared, *ttl_indexes):
            changes += _ensure_index(db, name, index.document, existing)
    return changes


def _drop_retired_indexes(db: Store) -> list[str]:
    return [
        f"index {collection}.{name} dropped"
        for collection, names in RETIRED_INDEXES.items()
        for name in indexes.drop(db, collection, names)
    ]


def _ensure_index(db: Store, collection: str, wanted: Document, existing: Mapping[str, Any]) -> list[str]:
    name = wanted["name"]
    present = existing.get(name)
    label = f"index {collection}.{name}"
    if present is not None and dict(present["key"]) != dict(wanted["key"]):
        indexes.drop(db, collection, [name])
        present = None
    if present is None:
        indexes.build(db, collection, [wanted])
        return [label]
    seconds = wanted.get("expireAfterSeconds")
    if present.get("expireAfterSeconds") != seconds:
        db.command("collMod", collection, index={"name": name, "expireAfterSeconds": seconds})
        return [f"{label} keeps {seconds} s"]
    return []


@contextmanager
def _lock(db: Store, wait: float) -> Iterator[None]:
    holder = uuid.uuid4().hex
    deadline = time.monotonic() + wait
    done = threading.Event()
    while not leases.take(db, _LOCK, holder, _LEASE_SECONDS):
        if time.monotonic() > deadline:
            reason = f"another process has been migrating {db.name} for {wait:g} s; wait for it, or see its log"
            raise StoreError(reason)
        time.sleep(0.2)  # noqa: TID251 - polls a lease of another process
    keeper = threading.Thread(target=_renew_lock, args=(db, holder, done), name="migration-lock", daemon=True)
    keeper.start()
    try:
        yield
    finally:
        done.set()
        keeper.join()
        leases.release(db, _LOCK, holder)


def _renew_lock(db: Store, holder: str, done: threading.Event) -> None:
    while not done.wait(_LEASE_SECONDS / 3):
        try:
            leases.take(db, _LOCK, holder, _LEASE_SECONDS)
        except StoreError:
            # Retry on the next round. If the lease expires, the only risk is that another migration starts.
            continue
