"""Reads who is notified first about a critical failure from the objects.cache of Nagios and its forks."""

from collections import defaultdict
from collections.abc import Iterable

from canopsis.errors import InputError
from canopsis.formats.entities.nagios_objects import Definition, definitions, names_in
from canopsis.formats.move_in.account import Document
from canopsis.formats.move_in.contact_groups import WEEKDAYS, Entity, MonitoringSetup, Recipients, label_of
from canopsis.formats.move_in.unread_fields import FieldLedger

_UNRESOLVED = frozenset({"use", "register", "hostgroups", "contactgroups", "hostgroup_members", "contactgroup_members"})
"""The directives that Nagios resolves before it writes objects.cache."""

_HARMLESS = (
    *("command.*", "servicegroup.*", "*extinfo.*", "*group.alias", "timeperiod.alias", "contact.can_submit_commands"),
    *("*.display_name", "host.alias", "host.address*", "*.notes*", "*.action_url", "*_image*", "*_coords"),
    # The tool goes on running the checks.
    *("*.check_*", "*_checks_enabled", "*.max_check_attempts", "*.retry_interval", "*.initial_state", "*.obsess*"),
    *("*.event_handler*", "*flap_*", "*.freshness_threshold", "*.stalking_options", "*.process_perf_data"),
    *("*.retain_*", "*.parallelize_check", "*.is_volatile", "*.failure_prediction_*", "host._*", "service._*"),
    *("*.notification_interval", "*escalation.last_notification"),
    # These matter only together with what gets a note of its own.
    *("*.importance", "*.hourly_value", "*dependency.[!d]*", "*dependency.dependency_period"),
)

_FAILURES = {"host": ("d", "down"), "service": ("c", "critical")}
"""The letter and the word with which options name a critical failure."""


def read(lines: Iterable[str]) -> MonitoringSetup:
    """Raises InputError."""
    ledger, by_kind = FieldLedger(_HARMLESS), defaultdict[str, list[Document]](list)
    for definition in definitions(lines, lambda kind, directive: not ledger.is_harmless(f"{kind}.{directive}")):
        _require_resolved(definition)
        by_kind[definition.kind].append(ledger.track(definition.kind, definition.values, _name_of(definition)))

    setup = MonitoringSetup()
    for period in by_kind["timeperiod"]:
        days = [period.get(day, "") for day in WEEKDAYS]
        exceptions = [period[name] for name in period.keys() - {"timeperiod_name", *WEEKDAYS}]
        setup.add_period(period["timeperiod_name"], days=days, has_exceptions=bool(exceptions))
    for contact in by_kind["contact"]:
        _add_contact(setup, contact)
    for group in by_kind["contactgroup"]:
        setup.contact_groups[group["contactgroup_name"]] = names_in(group.get("members", ""))
    for group in by_kind["hostgroup"]:
        setup.host_groups[group["hostgroup_name"]] = names_in(group.get("members", ""))
    for kind in _FAILURES:
        escalations = defaultdict[Entity, list[Document]](list)
        for escalation in by_kind[f"{kind}escalation"]:
            escalations[_entity_of(escalation)].append(escalation)
        for checked in by_kind[kind]:
            _add_entity(setup, checked, kind=kind, escalations=escalations[_entity_of(checked)])
        for dependency in by_kind[f"{kind}dependency"]:
            entity = dependency.get("dependent_host_name", ""), dependency.get("dependent_service_description", "")
            setup.note_dependency(label_of(entity))
    ledger.add_notes(setup.notes)
    return setup


def _require_resolved(definition: Definition) -> None:
    if definition.kind == "include" or not _UNRESOLVED.isdisjoint(definition.values):
        problem = "only Nagios can resolve the templates, includes and groups of this file"
        advice = "Import objects.cache, which object_cache_file names in the main configuration"
        raise InputError(f"line {definition.line}", definition.kind, "objects.cache", problem=problem, advice=advice)


def _name_of(definition: Definition) -> str:
    """Return the name of an object. Raises InputError if one that the import needs has none."""
    kind, values = definition.kind, definition.values
    if kind in ("service", "serviceescalation"):
        directives = ["host_name", "service_description"]
    elif kind in ("host", "hostescalation"):
        directives = ["host_name"]
    elif kind in ("contact", "contactgroup", "hostgroup", "timeperiod"):
        directives = [f"{kind}_name"]
    else:
        return f"in line {definition.line}"
    for directive in directives:
        if not values.get(directive):
            raise InputError.missing(f"line {definition.line}, {directive}", None, "objects.cache, which has all names")
    return "/".join(values[directive] for directive in directives)


def _add_contact(setup: MonitoringSetup, contact: Document) -> None:
    login = contact["contact_name"]
    setup.add_contact(
        login=login, name=contact.get("alias", ""), email=contact.get("email", ""), pager=contact.get("pager", "")
    )
    for kind in _FAILURES:
        if command := contact.get(f"{kind}_notification_commands"):
            setup.notes.remark(f"contact {login}", f"Gets mail in place of the command {command}.")
        is_enabled = contact.get(f"{kind}_notifications_enabled", "1") != "0"
        wants_failures = _includes_failure(contact.get(f"{kind}_notification_options"), kind)
        has_hours = setup.check_period(contact.get(f"{kind}_notification_period"), f"contact {login}")
        if not (is_enabled and wants_failures and has_hours):
            setup.not_notified[kind].add(login)
    if (minimum := contact.get("minimum_importance", "0")) != "0":
        setup.notes.warn(f"contact {login}", f"Was notified only from the importance {minimum} on. Now of everything.")


def _add_entity(setup: MonitoringSetup, checked: Document, *, kind: str, escalations: list[Document]) -> None:
    entity = _entity_of(checked)
    where = label_of(entity)
    is_enabled = checked.get("notifications_enabled", "1") != "0"
    wants_failures = _includes_failure(checked.get("notification_options"), kind)
    if not (is_enabled and wants_failures and setup.check_period(checked.get("notification_period"), where)):
        setup.recipients[entity] = Recipients()
        return
    if delay := float(checked.get("first_notification_delay", 0)):
        setup.notes.warn(where, f"Its first notification waited for {delay:g} intervals. Now it does not.")
    if checked.get("parents"):
        setup.note_dependency(where)

    # An escalation that applies to the first notification replaces the contacts.
    first = []
    for escalation in escalations:
        if not _includes_failure(escalation.get("escalation_options"), kind):
            continue
        if int(escalation.get("first_notification", 0)) > 1:
            setup.note_later_step(where, _recipients_of(escalation))
        elif setup.check_period(escalation.get("escalation_period"), where):
            first.append(_recipients_of(escalation))
    own = _recipients_of(checked)
    setup.recipients[entity] = Recipients.union(first) if first else own
    if first and own.team_name:
        setup.note_later_step(where, own)


def _includes_failure(options: str | None, kind: str) -> bool:
    return options is None or not {"a", "all", *_FAILURES[kind]}.isdisjoint(names_in(options))


def _entity_of(definition: Document) -> Entity:
    return definition["host_name"], definition.get("service_description", "")


def _recipients_of(definition: Document) -> Recipients:
    groups, contacts = (frozenset(names_in(definition.get(name, ""))) for name in ("contact_groups", "contacts"))
    return Recipients(groups, contacts)
