"""Reads the responses of Grafana OnCall's HTTP API, version 1."""

from collections.abc import Mapping
from datetime import datetime, time, timedelta

from canopsis.core.schedules.hours import WEEK
from canopsis.core.schedules.zones import zone_of
from canopsis.formats.move_in.account import (
    DAY,
    Account,
    Document,
    EscalationPolicy,
    Integration,
    PolicyTarget,
    Rotation,
    Route,
    SourceSchedule,
    SourceShift,
    SourceTeam,
    SourceUser,
    Span,
    TargetKind,
    every_day,
)
from canopsis.formats.move_in.grafana_conditions import convert_regex, convert_template

_TURN_SECONDS = {"hourly": 3600, "daily": DAY, "weekly": WEEK, "monthly": 28 * DAY}
_DAYS = ("MO", "TU", "WE", "TH", "FR", "SA", "SU")

_RECIPIENTS: dict[str, tuple[TargetKind, str]] = {
    "notify_persons": ("user", "persons_to_notify"),
    "notify_person_next_each_time": ("user", "persons_to_notify_next_each_time"),
    "notify_on_call_from_schedule": ("schedule", "notify_on_call_from_schedule"),
    "notify_next_on_call_from_schedule": ("next in schedule", "notify_on_call_from_schedule"),
    "notify_team_members": ("team", "team_to_notify"),
}
"""For each type of step that notifies people: the kind of its recipients, and the field that names them."""

_DEFAULT_WAIT = 300
"""The seconds that Grafana OnCall waits in a step without a duration."""

HARMLESS = (
    *("*.id", "*.name", "*.team_id", "*.description_short", "*.avatar_url", "team.email", "team.grafana_id"),
    *("user.grafana_id", "user.role", "user.slack.*", "schedule.on_call_now", "schedule.enable_web_overrides"),
    *("schedule.final_shifts.user_*", "on_call_shift.rotation_start", "on_call_shift.schedule", "route.*.enabled"),
    *("integration.link", "integration.inbound_email", "integration.default_route", "integration.labels"),
    # The general notes name these.
    *("integration.heartbeat", "integration.maintenance_*", "escalation_policy.important"),
)


def read(data: Document, now: datetime) -> Account:
    account = Account()
    for user in data["users"]:
        with account.reading("user", user):
            account.users.append(_read_user(user))
    for team in data["teams"]:
        with account.reading("team", team):
            users = [user["id"] for user in data["users"] if team["id"] in (user.get("teams") or [])]
            account.teams.append(SourceTeam(id=team["id"], name=team["name"], users=users))
    shifts = {shift["id"]: shift for shift in data["on_call_shifts"]}
    for schedule in data["schedules"]:
        with account.reading("schedule", schedule):
            account.schedules.append(_read_schedule(schedule, shifts, now))
    policies = {}
    for chain in data["escalation_chains"]:
        with account.reading("escalation policy", chain):
            steps = [
                policy for policy in data["escalation_policies"] if policy.get("escalation_chain_id") == chain["id"]
            ]
            policies[chain["id"]] = _read_chain(chain, steps, account)
    account.policies = list(policies.values())
    for integration in data["integrations"]:
        with account.reading("integration", integration):
            # Direct paging has no tool that sends: it is the button with which people page a team.
            if integration.get("type") != "direct_paging":
                routes = [route for route in data["routes"] if route["integration_id"] == integration["id"]]
                account.integrations.append(
                    _read_integration(integration["name"], routes, policies=policies, account=account)
                )
    account.notes.warn("account", "Heartbeats, maintenance, outgoing webhooks and logins are not imported.")
    account.notes.warn("contacts", "Personal notification rules are not imported. People get only mail.")
    return account


def _read_user(user: Document) -> SourceUser:
    methods = {"phone": user.get("is_phone_number_verified"), "Slack": user.get("slack")}
    return SourceUser(
        id=user["id"],
        login=user["username"],
        name="",
        timezone=user.get("timezone") or "",
        emails=[user.get("email") or ""],
        other_methods=[name for name, is_set in methods.items() if is_set],
    )


def _read_schedule(document: Document, shifts: dict[str, Document], now: datetime) -> SourceSchedule:
    schedule = SourceSchedule(
        id=document["id"],
        name=document["name"],
        timezone=document.get("time_zone") or "UTC",
        team=document.get("team_id") or "",
        final_shifts=[
            SourceShift(
                user=shift["user_pk"],
                start=datetime.fromisoformat(shift["shift_start"]),
                stop=datetime.fromisoformat(shift["shift_end"]),
            )
            for shift in document["final_shifts"]
        ],
    )
    if document.get("ical_url_primary") or document.get("ical_url_overrides"):
        schedule.unsupported = "it follows an iCalendar address"
    # The web editor stores its times in UTC, whatever the zone of the schedule is.
    default_zone = "UTC" if document["type"] == "web" else schedule.timezone
    for shift_id in document.get("shifts") or []:
        if shift_id in shifts:
            _add_shift(schedule, shifts[shift_id], default_zone=default_zone, now=now)
        else:
            schedule.unsupported = f"the API does not list its shift {shift_id}"
    return schedule


def _add_shift(schedule: SourceSchedule, shift: Document, *, default_zone: str, now: datetime) -> None:
    timezone = shift.get("time_zone") or default_zone
    start = _local_time(shift["start"], timezone)
    turns = shift.get("rolling_users") or [shift.get("users") or []]
    has_one_user_per_turn = all(len(turn) == 1 for turn in turns)

    if not shift.get("frequency"):
        stop = start + timedelta(seconds=shift["duration"])
        if stop <= now:
            return
        if shift["type"] == "override" and has_one_user_per_turn:
            schedule.overrides.append(SourceShift(user=turns[0][0], start=start, stop=stop))
        else:
            schedule.unsupported = f"it has a single shift at {shift['start']}"
    elif shift.get("until") and not schedule.note_end(_local_time(shift["until"], timezone), now):
        return
    elif not all(turns):
        schedule.unsupported = "a turn has no user"
    elif shift["frequency"] not in _TURN_SECONDS or shift.get("by_month") or shift.get("by_monthday"):
        schedule.unsupported = "a rotation depends on the month"
    else:
        first = shift.get("start_rotation_from_user_index") or 0
        turn = _TURN_SECONDS[shift["frequency"]] * (shift.get("interval") or 1)
        # A rota has one first on call, so people who share a turn need a rota each.
        for position in range(max(map(len, turns))):
            rotation = Rotation(
                id=shift["id"],
                users=[users[position % len(users)] for users in turns[first:] + turns[:first]],
                start=start,
                timezone=timezone,
                turn=turn,
                spans=_read_spans(shift, start, turn),
                level=shift.get("level") or 0,
                months=(shift.get("interval") or 1) if shift["frequency"] == "monthly" else 0,
            )
            schedule.rotations.append(rotation)


def _local_time(text: str, timezone: str) -> datetime:
    moment = datetime.fromisoformat(text)
    return moment if moment.tzinfo else moment.replace(tzinfo=zone_of(timezone))


def _read_spans(shift: Document, start: datetime, turn: int) -> list[tuple[int, int]]:
    if shift.get("by_day"):
        days = [_DAYS.index(weekday) for weekday in shift["by_day"]]
    elif shift["duration"] >= turn:
        return []
    else:
        days = [start.weekday()] if shift["frequency"] == "weekly" else list(range(7))
    return [(day * DAY + start.hour * 3600 + start.minute * 60, shift["duration"]) for day in days]


def _read_chain(chain: Document, steps: list[Document], account: Account) -> EscalationPolicy:
    where = f"escalation policy {chain['name']}"
    targets = []
    delay = 0
    spans: tuple[Span, ...] = ()
    positions = {step["position"] for step in steps}
    for position in sorted(set(range(max(positions, default=0))) - positions):
        text = f"Step {position + 1} is left out, because OnCall's API does not list it. Look it up there, and add it."
        account.notes.warn(where, text)
    for step in sorted(steps, key=lambda step: step["position"]):
        number, kind = step["position"] + 1, step.get("type")
        if kind == "wait":
            delay += int(step.get("duration") or _DEFAULT_WAIT)
        elif kind == "notify_if_time_from_to" and step.get("notify_if_time_from") and step.get("notify_if_time_to"):
            start, end = (_read_clock(step[field]) for field in ("notify_if_time_from", "notify_if_time_to"))
            spans = tuple(every_day(start, (end - start) % DAY or DAY))
        elif kind in _RECIPIENTS:
            target_kind, field = _RECIPIENTS[kind]
            recipients = [step[field]] if isinstance(step.get(field), str) else step.get(field) or []
            targets += [PolicyTarget(delay, target_kind, recipient, spans) for recipient in recipients]
            if kind == "notify_person_next_each_time":
                account.notes.remark(
                    where, f"Step {number} notified its recipients in turn. Now it notifies all of them."
                )
        else:
            account.notes.warn(where, f"Step {number} ({kind}) is left out. The steps after it always run.")
    return EscalationPolicy(name=chain["name"], team=chain.get("team_id") or "", targets=targets)


def _read_clock(text: str) -> int:
    clock = time.fromisoformat(text)
    return clock.hour * 3600 + clock.minute * 60


def _read_integration(
    name: str, documents: list[Document], *, policies: Mapping[str, EscalationPolicy], account: Account
) -> Integration:
    account.notes.warn("integrations", "End each source's URL with the name of its tool account, or no rule matches.")
    routes: list[Route] = []
    ordered = sorted(documents, key=lambda route: (route.get("is_the_last_route", False), route["position"]))
    for number, document in enumerate(ordered, 1):
        route_name = "default" if document.get("is_the_last_route") else str(number)
        where = f"route {route_name} of {name}"
        with account.reading("route", {"name": route_name}, name):
            if document.get("is_the_last_route"):
                pattern = {}
            elif document.get("routing_type") == "jinja2":
                pattern = convert_template(document["routing_regex"])
            elif document.get("routing_type") in ("regex", None):
                pattern = convert_regex(document["routing_regex"])
                account.notes.warn(where, "It searched the entire payload. Check its rule, which sees less of it.")
            else:
                raise ValueError(f"its type {document['routing_type']} is unknown")
            chain_id = document.get("escalation_chain_id")
            policy = policies[chain_id] if chain_id else None
            routes.append(
                Route(name=route_name, pattern=pattern, policy=policy, follows_lost_route=len(routes) < number - 1)
            )
            if (document.get("slack") or {}).get("channel_id"):
                account.notes.warn(where, "It also posted to a Slack channel. Add a receiver for that to its rule.")
    return Integration(name=name, routes=routes)
