"""A small site in memory, and the effect of a change on it."""

from datetime import UTC, datetime

from canopsis.core.decoding.normalise import normalise
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.dry_run.stored_alarms import read_facts
from canopsis.core.dry_run.stored_configuration import WINDOW, StoredConfiguration
from canopsis.core.dry_run.worker import SimulatedWorker, StoredEntity
from canopsis.core.paging_effect.alert_inputs import AlertInputs
from canopsis.core.paging_effect.comparison import compare_versions
from canopsis.core.paging_effect.periods import coming_days
from canopsis.core.paging_effect.result import UncoveredHours
from canopsis.core.paging_effect.seen_alerts import AlarmGroup, SeenAlert, rebuild_checks
from canopsis.core.paging_effect.versions import VersionPair


def january(day, hour=0):
    return datetime(2030, 1, day, hour, tzinfo=UTC).timestamp()


NOW = january(7, 12)
"""Noon on a Monday."""
WEEKENDS = UncoveredHours(january(12), january(14), later=1)

MAIL = {"kind": "mail-server", "id": "default", "host": "smtp.invalid", "sender": "canopsis@example.org"}
ANN = {"kind": "contact", "id": "ann", "name": "Ann", "to": ["ann@example.org"]}
BOB = {"kind": "contact", "id": "bob", "name": "Bob", "to": ["bob-pager"]}
EVE = {"kind": "contact", "id": "eve", "name": "Eve", "to": ["eve@example.org"]}
PAGER = {"kind": "receiver", "id": "bob-pager", "notifier": "mail", "settings": {"to": ["bob@example.org"]}}
CHAT = {"kind": "receiver", "id": "chat", "notifier": "slack", "settings": {"url": "https://chat.invalid/room"}}
WEB_ROTA = {"kind": "rota", "id": "web", "name": "Web", "members": ["ann"], "start": "2029-12-31T09:00:00Z"}
DBA_ROTA = WEB_ROTA | {"id": "dba", "name": "DBA", "members": ["bob"]}
TEAM = {"kind": "team", "id": "dba", "name": "Databases", "members": ["bob"], "rota": "dba"}
WEB_RULE = {"kind": "notification-rule", "id": "web", "pattern": {"tags": "route:web"}, "to": ["rota:web"]}
TEAM_RULE = {"kind": "notification-rule", "id": "teams", "pattern": {"team": {"$exists": True}}, "to": ["alarm:team"]}
FALLBACK = {"kind": "notification-settings", "id": "default", "fallback": ["contact:eve"]}
SITE = [MAIL, ANN, BOB, EVE, PAGER, CHAT, WEB_ROTA, DBA_ROTA, TEAM, WEB_RULE, TEAM_RULE, FALLBACK]


def build_versions(*, stored=(), saved=(), deleted=(), edits=()):
    """Return the site with the ``stored`` items, before and after a change that saves, deletes or edits some."""

    def to_document(item):
        return {name: value for name, value in item.items() if name != "kind"}

    documents = {}
    for item in [*SITE, *stored]:
        documents.setdefault(item["kind"], {})[item["id"]] = to_document(item)
    span = coming_days(NOW)
    windows = [(window, span) for window in documents.pop(WINDOW, {}).values()]
    configuration = StoredConfiguration(
        span=span, documents=documents, windows=windows, read_names=lambda kind: documents.get(kind, {})
    )
    items = {(item["kind"], item["id"]): to_document(item) for item in saved}
    items |= {(item["kind"], item["id"]): None for item in deleted}
    versions = VersionPair(configuration, ConfigDraft(items=items, entities={edit.id: edit for edit in edits}))

    # An invalid rule is skipped, which would let a test pass for the wrong reason.
    for site in (versions.before.configuration, versions.after.configuration):
        for rules in (site.rules, site.filters, site.mappers, site.timing.delays, site.timing.windows):
            assert rules.refused == ()
    return versions


def event(component, resource, **fields):
    source = {"connector": "icinga", "connector_name": "main"}
    return source | {"component": component, "resource": resource, "state": 2} | fields


def receive_events(versions, events, read_entity=lambda _entity_id: StoredEntity()):
    """Return the alarms that the site has after receiving these events, and its event log."""
    worker = SimulatedWorker(versions.before.configuration, read_entity)
    log = {}
    for second, raw in enumerate(events):
        at = NOW - 3600 + second
        for update in worker.receive(normalise(raw, at), at):
            log[update.event.event_id] = [update.event]
    return list(worker.alarms.values()), log


def find_effect(versions, events=(), *, entities=None, watched=()):
    """Return the effect of a change on a site that has received these events. Each alarm is tried by itself."""

    def read_entity(entity_id):
        return StoredEntity(entities[entity_id]) if entity_id in (entities or {}) else StoredEntity()

    inputs = AlertInputs(versions, read_entity)
    alarms, log = receive_events(versions, events, read_entity)
    alerts = []
    for alarm in alarms:
        group = AlarmGroup(values={}, alarm_id=alarm.id, count=1, names={alarm.resource})
        for check in rebuild_checks(alarm, log, NOW):
            alerts.append(
                inputs.build_seen(SeenAlert(group=group, check=check, entity=StoredEntity(read_facts(alarm))))
            )
    return compare_versions(versions, [*alerts, *inputs.list_mapped(), *inputs.list_silences(watched)])


def describe_changes(effect):
    """Return a line for each change of alerts, such as ``Down: Ann > Eve``. A loss begins with an exclamation mark."""

    def describe(recipient):
        fallback = " (fallback)" if recipient.is_fallback else ""
        delay = f" after {recipient.delay // 60}m" if recipient.delay else ""
        return recipient.name + fallback + delay

    lines = []
    for change in effect.alerts:
        before, after = (", ".join(map(describe, side)) or "nobody" for side in (change.before, change.after))
        lines.append(f"{'!' if change.is_loss else ''}{', '.join(change.names)}: {before} > {after}")
    return lines
