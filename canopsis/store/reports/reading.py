"""Builds a report from the precomputed daily, monthly and yearly totals."""

from collections.abc import Mapping, Sequence
from typing import Any

from canopsis.core.business_services import business_service
from canopsis.core.business_services.history import Version
from canopsis.core.entities.entity import business_service_entity
from canopsis.core.on_call import contact, team
from canopsis.core.reports import report_settings
from canopsis.core.reports.report import (
    Coverage,
    PeriodReport,
    ReportRequest,
    SlaResult,
    Workload,
    build_report,
    build_workloads,
    group_acknowledgements,
)
from canopsis.core.reports.report_settings import DEFAULT, ReportSettings, default_settings
from canopsis.core.reports.subjects import ON_CALL, Subject
from canopsis.core.reports.sums import Sums
from canopsis.core.reports.trends import find_trends
from canopsis.core.rules.rule import ConfigKind, ConfigObject, parse
from canopsis.core.schedules.periods import CalendarPeriod, midnight
from canopsis.errors import InputError
from canopsis.store import disk_reserve, display_names, entities, rules, shift_record, site_zone
from canopsis.store.business_services import figures, history
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.references import read_names
from canopsis.store.reports import progress, retention, sums


def settings(db: Store) -> ReportSettings:
    return _read_rules(db, report_settings.KIND).get(DEFAULT) or default_settings(site_zone.read(db).name)


def _read_rules[D: ConfigObject](db: Store, kind: ConfigKind[D]) -> dict[str, D]:
    stored = rules.of_kind(db, kind.name, 0)
    return {name: parse(kind.struct, rules.without_metadata(x)) for name, x in stored.items() if not x.get("unusable")}


def list_subjects(db: Store) -> list[Subject]:
    """Return the subjects that have a report: the declared teams, and any with stored totals. Raises StoreError."""
    resolve_team = read_names(db).resolve_team
    subjects = {Subject("team", team_id) for team_id in rules.saved_times(db, team.KIND.name)}
    for kind, name in map(Subject.of_key, sums.subjects(db)):
        subjects.add(Subject(kind, resolve_team(name) if kind == "team" else name))
    return sorted(subjects)


def list_sites(db: Store) -> list[str]:
    """Return the sites that hosts and services are in. Raises StoreError."""
    with store_errors("reading entities"):
        return sorted(map(str, filter(None, db[entities.COLLECTION].distinct(f"infos.{settings(db).site_info}"))))


def has_hosts(db: Store) -> bool:
    with store_errors("reading entities"):
        return db[entities.COLLECTION].find_one({"type": "component"}, ["_id"]) is not None


def _find_keys(db: Store, subject: Subject) -> set[str]:
    """Return the keys of a subject's sums. Those of a team can be under other spellings of its id or name."""
    if subject.kind != "team":
        return {subject.key}
    resolve_team = read_names(db).resolve_team
    teams = (stored for stored in map(Subject.of_key, sums.subjects(db)) if stored.kind == "team")
    return {subject.key, *(stored.key for stored in teams if resolve_team(stored.name) == subject.name)}


def report(db: Store, request: ReportRequest) -> PeriodReport:
    """Return the report of a period. Raises InputError, StoreError."""
    keys, period = _find_keys(db, request.subject), request.period
    both = sums.read(db, keys, period), sums.read(db, keys, period.previous())
    built = build_report(request, both, _coverage(db, request), _sla_results(db, request))
    built.events_incomplete = disk_reserve.overlaps(db, (built.previous or built.current).start, built.current.stop)
    built.trends = find_trends(built)
    authors = [outage.acknowledged_by for outage in built.longest_outages if outage.acknowledged_by]
    built.person_names = display_names.find_person_names(db, authors)
    if built.team:
        built.subject_name = display_names.find_item_name(db, "team", built.team)
    elif built.business_service:
        built.subject_name = display_names.find_item_name(db, "business-service", built.business_service)
    return built


def _coverage(db: Store, request: ReportRequest) -> Coverage:
    """Return the time range for which report data exists. Raises InputError if needed daily totals have expired."""
    done, current_settings, kept_from = progress.read(db), request.settings, retention.first_kept_day(db)
    if sums.needs_days_before(request.period, kept_from):
        text = f"period: the days before {kept_from} were deleted after their retention. Choose complete months."
        raise InputError("period", request.period.name, f"complete months, or days from {kept_from} on", text)
    first_day = done.first_day or sums.first_day(db)
    if sums.needs_days_before(request.period.previous(), kept_from):
        # This leaves out the comparison with the previous period, which would be incomplete.
        first_day = request.period.first

    def with_demo(since: float | None) -> float | None:
        return min(filter(None, (since, done.demo_since)), default=None)

    return Coverage(
        counted_until=done.counted_until if done.settings == current_settings.fingerprint else None,
        history_since=None if first_day is None else midnight(first_day, current_settings.zone),
        events_since=with_demo(done.events_since),
        pages_since=with_demo(done.pages_since),
    )


def _sla_results(db: Store, request: ReportRequest) -> list[SlaResult]:
    """Return the SLA figures of the business services that a report covers.

    A report on one service covers that service, a team's report covers the team's services, and the overall report
    covers all. A report on a site (a location) covers none.
    """
    kind, name = request.subject
    wanted: list[str] | None = None
    if kind == "business_service":
        wanted = [name]
    elif kind == "team":
        stored: Mapping[str, Mapping[str, Any]] = rules.of_kind(db, business_service.KIND.name, 0)
        wanted = [service_id for service_id, service in stored.items() if service.get("team") == name]
    elif kind == "site":
        return []
    versions: dict[str, Sequence[Version]] = {
        service_id: own
        for service_id, own in history.versions(db, wanted).items()
        if request.is_visible(business_service_entity(service_id))
    }
    previous = figures.of_period(db, versions, request.period.previous().name, request.now)
    earlier = {row.business_service: row for row in previous}
    current = figures.of_period(db, versions, request.period.name, request.now)
    return [SlaResult(row, earlier.get(row.business_service)) for row in current]


def workloads(db: Store, request: ReportRequest) -> list[Workload]:
    """Return the urgent notifications and on-call time of each person in the requested report. Raises StoreError."""
    subject, earlier = request.subject, request.period.previous()
    keys, contacts = _find_keys(db, subject), _read_rules(db, contact.KIND)

    def with_on_call(period: CalendarPeriod) -> tuple[Sums, set[str]]:
        summed = sums.read(db, keys, period)
        involved = {*summed.people, *group_acknowledgements(summed, contacts)}
        summed.add(sums.read(db, [ON_CALL], period))
        return summed, involved

    (current, listed), (previous, _) = with_on_call(request.period), with_on_call(earlier)
    if not subject.kind:
        listed |= set(current.people)
    elif subject.kind == "team" and (own := _read_rules(db, team.KIND).get(subject.name)):
        listed |= set(own.members)
    since = _coverage(db, request).pages_since
    is_deleted = sums.needs_days_before(earlier, retention.first_kept_day(db))
    has_previous = since is not None and since < earlier.in_zone(request.settings.zone).stop and not is_deleted
    other_names = _find_other_names(db, listed - contacts.keys(), request)
    return build_workloads(listed, current, previous if has_previous else None, contacts, other_names=other_names)


def _find_other_names(db: Store, ids: set[str], request: ReportRequest) -> dict[str, str]:
    """Return the names of logins, and those that deleted contacts had in their shifts. Raises StoreError."""
    names = display_names.find_person_names(db, ids)
    records = shift_record.read(db, request.period.in_zone(request.settings.zone), request.now) if ids else {}
    for record in records.values():
        for version in record.versions:
            names |= version.names
    return names
