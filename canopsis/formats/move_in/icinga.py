"""Reads who is notified first about a critical failure from responses of Icinga 2's API, below /v1/objects.

The output of ``icinga2 object list`` would not do, because it lacks the members that ``assign where`` adds to a group.
"""

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from canopsis.core.schedules.durations import text_of
from canopsis.errors import InputError
from canopsis.formats.move_in.account import Document
from canopsis.formats.move_in.contact_groups import WEEKDAYS, Entity, MonitoringSetup, Recipients, kind_of, label_of
from canopsis.formats.move_in.unread_fields import FieldLedger

_ALLOWED = "the responses to /v1/objects/users, hosts, services and notifications, one after the other"

_HARMLESS = (
    *("*.__name", "*.name", "*.type", "*.active", "*.paused", "*.ha_mode", "*.package", "*.source_location", "*.zone"),
    *("*.templates", "*.version", "*.original_attributes", "*.vars", "*.last_*", "*.next_*", "*.display_name"),
    # Icinga goes on running the checks, and the rest is their state.
    *(f"{kind}.{name}" for kind in ("Host", "Service") for name in ("check_*", "*flapping*", "state*", "force_*")),
    *("*.max_check_attempts", "*.retry_interval", "*.enable_*_checks", "*.enable_event_handler", "*.enable_perfdata"),
    *("*.event_command", "*.command_endpoint", "*.executions", "*.volatile", "*.notes*", "*.action_url", "*.icon_*"),
    *("*.acknowledgement*", "*.downtime_depth", "*.handled", "*.problem", "*.severity", "*.previous_state_change"),
    *("Host.address*", "Service.groups", "Notification.interval", "Notification.no*", "Notification.times.end"),
    *("TimePeriod.is_inside", "TimePeriod.segments", "TimePeriod.update", "TimePeriod.valid_*"),
    *("TimePeriod.prefer_includes", "Dependency.[!c]*", "UserGroup.*", "HostGroup.*", "ServiceGroup.*"),
)

_FAILURES = {"host": "Down", "service": "Critical"}


def read(lines: Iterable[str]) -> MonitoringSetup:
    """Raises InputError."""
    ledger, by_type = FieldLedger(_HARMLESS), defaultdict[str, dict[str, Document]](dict)
    try:
        for result in _parse_responses("".join(lines)):
            by_type[result["type"]][result["name"]] = ledger.track(result["type"], result["attrs"], result["name"])
        if missing := ", ".join(sorted({"User", "Host", "Notification"} - by_type.keys())):
            raise InputError("file", missing, _ALLOWED, problem=f"it has no objects of the type {missing}")
        setup = _convert_objects(by_type)
    except json.JSONDecodeError as error:
        raise InputError(f"line {error.lineno}", error.msg, _ALLOWED, problem="it is not valid JSON") from None
    except (KeyError, TypeError, AttributeError) as error:
        problem = "it has an error message or incomplete objects"
        raise InputError("file", str(error), f"{_ALLOWED}, without attrs", problem=problem) from None
    ledger.add_notes(setup.notes)
    return setup


def _parse_responses(text: str) -> Iterator[Document]:
    decoder, position = json.JSONDecoder(), 0
    while rest := text[position:].lstrip():
        response, position = decoder.raw_decode(text, len(text) - len(rest))
        yield from response["results"]


def _convert_objects(by_type: Mapping[str, Mapping[str, Document]]) -> MonitoringSetup:
    setup = MonitoringSetup()
    for name, period in by_type["TimePeriod"].items():
        ranges = period.get("ranges") or {}
        others = [ranges[day] for day in ranges.keys() - set(WEEKDAYS)]
        has_exceptions = any([others, period.get("includes"), period.get("excludes")])
        setup.add_period(name, days=[ranges.get(day, "") for day in WEEKDAYS], has_exceptions=has_exceptions)
    for name, user in by_type["User"].items():
        _add_user(setup, name, user)
    for name, host in by_type["Host"].items():
        for group in host["groups"] or ():
            setup.host_groups.setdefault(group, []).append(name)

    checked = {(name, ""): host for name, host in by_type["Host"].items()}
    checked |= {(service["host_name"], name.partition("!")[2]): service for name, service in by_type["Service"].items()}
    notifications: dict[Entity, list[Document]] = {entity: [] for entity in checked}
    for notification in by_type["Notification"].values():
        notifications.setdefault((notification["host_name"], notification["service_name"] or ""), []).append(
            notification
        )
    for entity, own in notifications.items():
        is_enabled = checked.get(entity, {}).get("enable_notifications", True)
        setup.recipients[entity] = _find_first_recipients(setup, entity, own) if is_enabled else Recipients()
    for dependency in by_type["Dependency"].values():
        setup.note_dependency(label_of((dependency["child_host_name"], dependency["child_service_name"] or "")))
    if not by_type["Service"]:
        text = "The file has none, so those that notified nobody now page their host's team. Add /v1/objects/services."
        setup.notes.warn("services", text)
    return setup


def _add_user(setup: MonitoringSetup, name: str, user: Document) -> None:
    setup.add_contact(login=name, name=user["display_name"], email=user["email"] or "", pager=user["pager"] or "")
    for group in user["groups"] or ():
        setup.contact_groups.setdefault(group, []).append(name)
    for kind in _FAILURES:
        if not (_accepts_failure(setup, user, kind, f"user {name}") and user.get("enable_notifications", True)):
            setup.not_notified[kind].add(name)


def _find_first_recipients(setup: MonitoringSetup, entity: Entity, notifications: Sequence[Document]) -> Recipients:
    where, by_delay = label_of(entity), defaultdict[float, list[Recipients]](list)
    for notification in notifications:
        groups, users = (frozenset(notification[name] or ()) for name in ("user_groups", "users"))
        delay = (notification.get("times") or {}).get("begin") or 0
        if command := notification.get("command"):
            setup.notes.remark(where, f"People get mail in place of the command {command}.")
        if _accepts_failure(setup, notification, kind_of(entity), where):
            by_delay[delay].append(Recipients(groups, users))
    # A step in which everybody has turned notifications off is none.
    steps = {delay: Recipients.union(parts) for delay, parts in sorted(by_delay.items())}
    first, *later = [delay for delay, step in steps.items() if setup.list_notified(step, kind_of(entity))] or [0]
    if first:
        setup.notes.warn(where, f"Its first notification waited for {text_of(first)}. Now it does not.")
    for delay in later:
        setup.note_later_step(where, steps[delay])
    return steps.get(first, Recipients())


def _accepts_failure(setup: MonitoringSetup, filters: Document, kind: str, where: str) -> bool:
    """Return whether the filters of a user or a notification let a critical failure through."""
    states, types, period = filters.get("states"), filters.get("types"), filters.get("period")
    is_wanted = (states is None or _FAILURES[kind] in states) and (types is None or "Problem" in types)
    return is_wanted and setup.check_period(period, where)
