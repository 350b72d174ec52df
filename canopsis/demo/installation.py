"""Fills a site with the data of a made-up company, and removes it again.

Configuration, hosts and current events go through the API, like a user's. Only the past is written to the database.
"""

import io
import json
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from http import HTTPStatus
from itertools import chain
from urllib.parse import quote

from msgspec import structs

from canopsis.client import entity_imports
from canopsis.client.apiclient import PREFIX, Api
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.config_as_code.items import list_needed_kinds
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications import rule as notification_rule
from canopsis.core.notifications.rule_matching import match_alarm
from canopsis.core.references.fields import TEAM
from canopsis.core.rules.kinds import kinds
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.core.schedules.schedule import Period
from canopsis.demo import business_services, company, recent_changes, reports, runbooks, status_page, story
from canopsis.demo.company import Document
from canopsis.demo.leftovers import find_leftovers
from canopsis.errors import CanopsisError, SiteError
from canopsis.ops import wait
from canopsis.store import demo, entities, rules, setup, status_pages, suggestions
from canopsis.store.alarms import open_alarms
from canopsis.store.coordination import idempotency_keys
from canopsis.store.demo import DemoRecord
from canopsis.store.incidents.collection import find_ids_about
from canopsis.store.live_rules import POLL_SECONDS
from canopsis.store.mongo.client import Store
from canopsis.store.reports import reading
from canopsis.store.runbooks import runs

_SLA_HISTORY_SECONDS = 63 * story.DAY
"""Longer than the history of alarms, so that last month has an SLA figure on any day."""

ENGINE_TIMEOUT = 300.0
_QUIET_SECONDS = 3.0
"""Removal is complete when the engines have written nothing about the demo for this long."""

Report = Callable[[str], None]


def install(api: Api, db: Store, report: Report, *, mix: bool = False) -> None:
    """Add the demo company and its history. Raises SiteError if that would touch real data or notify anybody."""
    earlier = demo.read_record(db)
    if earlier is not None and not earlier.is_complete:
        report("removing the incomplete demo of an earlier run")
        remove(api, db, report)
    now = time.time()
    items, later_items = company.configuration(now), business_services.configuration()
    items += runbooks.configuration()
    names = [(item["kind"], item["id"]) for item in (*items, *later_items)]
    record = DemoRecord(now, names, [*company.entity_ids(), *business_services.entity_ids()], is_complete=False)
    _check_site(db, record, mix=mix)
    # Record it first, so that an interrupted run can be removed.
    demo.remember(db, record)
    with remove_on_failure(api, db, report):
        _add_company(api, db, report, record=record, items=items, later_items=later_items)
    demo.remember(db, structs.replace(record, is_complete=True))


@contextmanager
def remove_on_failure(api: Api, db: Store, report: Report) -> Iterator[None]:
    """Remove the demo if the block raises a CanopsisError, and then raise that error."""
    try:
        yield
    except CanopsisError:
        report("the demo has failed; removing what it added")
        try:
            remove(api, db, report)
        except CanopsisError as error:
            report(f"a part of it remains ({error}); run canopsis demo again, or canopsis demo --remove")
        raise


def _add_company(
    api: Api, db: Store, report: Report, *, record: DemoRecord, items: list[Document], later_items: list[Document]
) -> None:
    now = record.since
    hosts = [{"component": host.name} | host.facts for host in company.HOSTS.values()]
    list(entity_imports.reports(api, io.BytesIO(json.dumps(hosts).encode()), {"origin": company.TAG}))
    api.data("POST", f"{PREFIX}/config/apply", json.dumps({"items": items}).encode())
    report(f"added {len(hosts)} hosts, and teams with rotas, notification rules and maintenance windows")

    # Until the workers have loaded the windows, the host in maintenance would page somebody.
    time.sleep(2 * POLL_SECONDS)  # noqa: TID251 - engines do not report which rules they have loaded
    send_events(api, story.ordinary_day(now))
    checked = record.entity_ids[: len(company.CHECKS)]

    def is_processed() -> bool:
        # Without the mark of its window, the planned work would open the alarm of a business service.
        in_window = api.data("GET", f"{PREFIX}/alarms", query={"component": company.HOST_IN_MAINTENANCE})
        return len(entities.by_ids(db, checked)) == len(checked) and any(alarm["maintenance"] for alarm in in_window)

    if not wait.until(is_processed, ENGINE_TIMEOUT):
        raise SiteError("the engines do not process the demo's events: see canopsis status")
    past = business_services.with_membership(story.past_alarms(now))
    past_runs = runbooks.past_runs([*past, *open_alarms(db, checked).values()])
    for run in past_runs:
        runs.insert(db, run)
    repaired = {run.alarm_id for run in past_runs if run.saved_page}
    paged = [alarm for alarm in past if alarm.id not in repaired]
    demo.add_history(db, past, checked, now - story.HISTORY_SECONDS)
    demo.add_metrics(db, story.past_metrics(now))
    span = Period(int(now) - story.HISTORY_SECONDS, int(now))
    demo.backdate_rotas(db, record.ids_of("rota"), span.start)
    demo.add_report_activity(db, reports.past_activity(paged, span, reading.settings(db)), span.start)
    report(f"added {len(past):,} alarms of the last {story.HISTORY_SECONDS // story.DAY} days")

    # Business services come last: their members must exist, and their past must be there when they are first evaluated.
    sla_span = Period(int(now) - _SLA_HISTORY_SECONDS, int(now))
    intervals = list(business_services.past_intervals(past, sla_span))
    demo.add_business_history(db, business_services.SERVICES, sla_span, intervals)
    demo.add_sla_proposal(db, *business_services.late_outage(now), now)
    api.data("POST", f"{PREFIX}/config/apply", json.dumps({"items": later_items}).encode())
    for update in status_page.past_updates(business_services.STATUS_PAGE, intervals):
        status_pages.add_update(db, update)
    report(f"added {len(business_services.SERVICES)} business services with their SLA, and a private status page")
    for change in recent_changes.reports(now):
        api.data("POST", f"{PREFIX}/changes", json.dumps(change).encode())


def _check_site(db: Store, record: DemoRecord, *, mix: bool) -> None:
    if demo.read_record(db) is not None:
        raise SiteError("this site already has the demo; to start again, first run: canopsis demo --remove")
    done = setup.progress(db, record.since)
    if not mix and (done.tool or done.hosts or done.people or done.rule):
        raise SiteError("this site has real events, hosts or notification rules; to add the demo anyway, add --mix")

    taken = [*entities.by_ids(db, record.entity_ids)]
    taken += [f"{kind} {name}" for kind, name in record.items if rules.get(db, kind, name) is not None]
    if taken:
        raise SiteError(f"the demo would overwrite {', '.join(taken[:5])}; run it on an empty site")
    if matching := _rules_that_would_notify(db, record.since):
        names = ", ".join(matching)
        raise SiteError(f"these notification rules would send the demo's alarms to real people: {names}; disable them")


def _rules_that_would_notify(db: Store, now: float) -> list[str]:
    stored = rules.of_kind(db, notification_rule.KIND.name, now).values()
    enabled = build_rule_set(notification_rule.KIND, [rules.without_metadata(document) for document in stored], {})
    alarms: Iterable[Alarm] = (
        story.alarm_of(host, [host.check(service, state, timestamp=now)])
        for host, service in company.CHECKS
        for state in (1, 2)
    )
    alarms = chain(alarms, business_services.sample_alarms(now))
    return sorted({loaded.id for alarm in alarms for loaded in match_alarm(enabled, snapshot_alert(alarm)).rules})


def send_events(api: Api, events: list[Document]) -> None:
    api.data("POST", f"{PREFIX}/events", json.dumps(events).encode(), query={"atomic": "true"})


def remove(api: Api, db: Store, report: Report = print) -> bool:
    """Delete all that the demo added. Return False if the site has no demo. Raises SiteError, StoreError."""
    record = demo.read_record(db)
    if record is None:
        return False
    leftovers = find_leftovers(db, record)
    record.items += leftovers.accepted
    record.is_complete = False
    demo.remember(db, record)
    for suggestion_id in leftovers.rejected:
        suggestions.restore(db, suggestion_id)
    for incident_id in find_ids_about(db, record.entity_ids):
        _delete(api, f"incidents/{incident_id}")
    used_by_hosts = {TEAM, *list_needed_kinds(TEAM)}
    _delete_items(api, [item for item in record.items if item[0] not in used_by_hosts])
    # Deleting a host also deletes its services.
    for entity_id in entities.by_ids(
        db, [entity_id for entity_id in record.entity_ids if not entity_id.startswith("resource:")]
    ):
        _delete(api, f"entities/{quote(entity_id, safe='')}")
    _purge(db, record)
    _delete_items(api, [item for item in record.items if item[0] in used_by_hosts])
    own_hosts = demo.unused_own_hosts(db)
    for host in own_hosts:
        _delete(api, f"entities/{quote(host, safe='')}")
    # Deleting a host logs an event about it.
    _purge(db, structs.replace(record, entity_ids=own_hosts))
    idempotency_keys.forget_creations(db, [item_id for _, item_id in record.items])
    demo.remove_from_reports(db, record, time.time())
    demo.forget(db)
    for kind, name in leftovers.own:
        report(f"your {kind} {name} names a host of the demo and was kept: change it or delete it")
    return True


def _purge(db: Store, record: demo.DemoRecord) -> None:
    """Wait until the engines have removed the demo's entities, then delete their alarms, events and other data."""
    if not wait.until(lambda: demo.is_deleted(db, record), ENGINE_TIMEOUT):
        raise SiteError("the engines have not resolved the demo's alarms: see canopsis status, then run this again")
    # Read the ids first: the notification sender may still write about an alarm after the first purge has deleted it.
    alarm_ids = demo.find_alarm_ids(db, record)
    # A worker logs the deletion of an entity a moment after it is gone, so always purge at least twice.
    demo.purge(db, record, alarm_ids)
    time.sleep(_QUIET_SECONDS)  # noqa: TID251 - engines do not report their last write
    while demo.purge(db, record, alarm_ids):
        time.sleep(_QUIET_SECONDS)  # noqa: TID251 - engines do not report their last write


def _delete_items(api: Api, items: list[tuple[str, str]]) -> None:
    for kind, name in reversed(items):
        _delete(api, f"{kinds()[kind].path}/{name}")


def _delete(api: Api, path: str) -> None:
    response = api.call("DELETE", f"{PREFIX}/{path}")
    if not response.good and response.status != HTTPStatus.NOT_FOUND:
        raise SiteError(f"{path} cannot be deleted: {response.problem()}")
