"""Reads the responses of Opsgenie's REST API, version 2."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime

from canopsis.core.rules.rule import MAX_DESCRIPTION
from canopsis.core.schedules.hours import WEEK
from canopsis.core.schedules.zones import zone_of
from canopsis.formats.move_in.account import (
    DAY,
    PHONE_METHODS,
    Account,
    Document,
    EscalationPolicy,
    Integration,
    PersonalRule,
    PersonalStep,
    PolicyTarget,
    Rotation,
    Route,
    SourceHeartbeat,
    SourceSchedule,
    SourceShift,
    SourceTeam,
    SourceUser,
    TargetKind,
    every_day,
)
from canopsis.formats.move_in.opsgenie_conditions import (
    convert_criteria,
    find_matched_priorities,
    invent_alerts,
    list_conditions,
)

_TURN_SECONDS = {"hourly": 3600, "daily": DAY, "weekly": WEEK}
_DELAY_SECONDS = {"seconds": 1, "minutes": 60, "hours": 3600, "days": DAY}
_DAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_PRIORITIES_BY_STATE = {"critical": {"P1", "P2", "P3"}, "warning": {"P4", "P5"}}
_TARGET_KINDS: dict[tuple[str, str], TargetKind] = {
    ("user", "default"): "user",
    ("schedule", "default"): "schedule",
    ("schedule", "next"): "next in schedule",
    ("team", "default"): "routes of team",
    ("team", "all"): "team",
    ("team", "random"): "team",
    ("team", "admins"): "admins of team",
    ("team", "users"): "users of team",
}
_TYPES_WITH_ALERT_API = ("API", "Prometheus")
HARMLESS = (
    *("*.id", "*.name", "*.username", "*.description", "*.createdAt", "*.links", "*._parent", "*._readOnly"),
    *("user.role", "user.verified", "user.locale", "user.skypeUsername", "user.userAddress", "user.tags"),
    *("user.details", "user.contacts.applyOrder", "user.contacts.status.disabledReason", "user.userContacts"),
    *("user.notification_rules.actionType", "user.notification_rules.enabled", "team.members.user.*"),
    *("schedule.timeline.*Date", "schedule.timeline.*.order", "schedule.timeline.*.periods.type"),
    *("schedule.timeline.*.flattenedRecipients", "schedule.overrides.alias", "*.ownerTeam.*", "escalation.repeat.*"),
    *("integration.apiKey", "integration.allow*Access", "integration.isGlobal", "integration.assignedTeam"),
    *("heartbeat.expired", "heartbeat.lastPingTime"),
)

_GENERAL_WARNINGS = (
    (
        "responders",
        "An alert is routed for each team that it names. If alerts name users, schedules or a team's escalation "
        "policy, write rules for their tags responder:NAME.",
    ),
    ("account", "Alert and notification policies, forwarding rules, maintenance and logins are not imported."),
    (
        "contacts",
        "Central notification templates are not imported. Where one applies to a person's role, Opsgenie ignored "
        "their personal rules, which are their channels now.",
    ),
)


def read(data: Document, now: datetime) -> Account:
    account = Account()
    for user in data["users"]:
        with account.reading("user", user):
            if user.get("blocked"):
                account.notes.remark(f"user {user['username']}", "The user is blocked, and is left out.")
            else:
                account.users.append(_read_user(user, account))
    for team in data["teams"]:
        with account.reading("team", team):
            account.teams.append(_read_team(team))
    for schedule in data["schedules"]:
        with account.reading("schedule", schedule):
            if schedule.get("enabled", True):
                account.schedules.append(_read_schedule(schedule, now))
            else:
                account.notes.remark(f"schedule {schedule['name']}", "The schedule is disabled, and is left out.")
    policies = {}
    for policy in data["escalations"]:
        with account.reading("escalation policy", policy):
            policies[policy["id"]] = _read_policy(policy, account)
    for team in data["teams"]:
        if team["routing_rules"]:
            account.team_routes[team["id"]] = _read_routes(team, policies, account)
    for policy in policies.values():
        # Without its team's routes, we cannot assume that only alerts which name the policy reach it.
        if not policy.team or policy.team in account.team_routes:
            policy.pattern["tags"] = f"responder:{policy.name}"
        account.policies.append(policy)
    for integration in data["integrations"]:
        with account.reading("integration", integration):
            if integration.get("enabled", True):
                account.integrations.append(_read_integration(integration, account))
    for heartbeat in data["heartbeats"]:
        with account.reading("heartbeat", heartbeat):
            account.heartbeats.append(_read_heartbeat(heartbeat))
    for where, text in _GENERAL_WARNINGS:
        account.notes.warn(where, text)
    for subject in data["denied"]:
        account.notes.warn(subject, "Opsgenie denied access, so these are not imported. Check the key's rights.")
    return account


def _read_user(user: Document, account: Account) -> SourceUser:
    rules = []
    for rule in sorted(user["notification_rules"], key=lambda rule: rule.get("order", 0)):
        with account.reading("notification rule", rule, user["username"]):
            rules.append(_read_personal_rule(rule))
    if any(rule.possible_states != rule.certain_states for rule in rules):
        text = "Channels cannot test what their notification rules did, so some alerts use the steps of several."
        account.notes.remark(f"user {user['username']}", text)
    methods = [contact for contact in user["contacts"] if contact.get("status", {}).get("enabled", True)]
    return SourceUser(
        id=user["id"],
        login=user["username"],
        name=user.get("fullName") or "",
        timezone=user.get("timeZone") or "",
        emails=[method["to"] for method in methods if method["method"] == "email"] or [user["username"]],
        phones=[f"+{item['to'].lstrip('+')}" for kind in PHONE_METHODS for item in methods if item["method"] == kind],
        other_methods=[item["method"] for item in methods if item["method"] not in ("email", *PHONE_METHODS)],
        rules=rules,
    )


def _read_personal_rule(rule: Document) -> PersonalRule:
    steps = [
        PersonalStep(_read_duration(step.get("sendAfter")), step["contact"]["method"], step["contact"].get("to", ""))
        for step in rule.get("steps") or []
        if step.get("enabled", True)
    ]
    possible, certain = find_matched_priorities(rule.get("criteria"))
    return PersonalRule(
        steps=steps,
        possible_states={state for state, priorities in _PRIORITIES_BY_STATE.items() if priorities & possible},
        certain_states={state for state, priorities in _PRIORITIES_BY_STATE.items() if priorities <= certain},
        spans=_read_spans(rule.get("timeRestriction")),
    )


def _read_duration(duration: Document | None) -> int:
    return int(duration["timeAmount"] * _DELAY_SECONDS[duration.get("timeUnit", "minutes")]) if duration else 0


def _read_team(team: Document) -> SourceTeam:
    members = team.get("members") or []
    return SourceTeam(
        id=team["id"],
        name=team["name"],
        users=[member["user"]["id"] for member in members],
        admins=[member["user"]["id"] for member in members if member.get("role") == "admin"],
    )


def _read_schedule(document: Document, now: datetime) -> SourceSchedule:
    timeline = document["timeline"]["finalTimeline"].get("rotations") or []
    periods = [period for rotation in timeline for period in rotation.get("periods") or []]
    schedule = SourceSchedule(
        id=document["id"],
        name=document["name"],
        timezone=document["timezone"],
        team=_owner_of(document),
        final_shifts=[
            _read_shift(period, period["recipient"]) for period in periods if period.get("recipient", {}).get("id")
        ],
        overrides=[_read_shift(override, override["user"]) for override in document["overrides"]],
    )
    for rotation in document.get("rotations") or []:
        if rotation.get("endDate") and not schedule.note_end(datetime.fromisoformat(rotation["endDate"]), now):
            continue
        schedule.rotations.append(
            Rotation(
                id=rotation["id"],
                users=[_user_of(participant) for participant in rotation.get("participants") or []],
                start=datetime.fromisoformat(rotation["startDate"]),
                timezone=schedule.timezone,
                turn=_TURN_SECONDS[rotation["type"]] * (rotation.get("length") or 1),
                spans=_read_spans(rotation.get("timeRestriction")),
            )
        )
    return schedule


def _owner_of(document: Document) -> str:
    return str((document.get("ownerTeam") or {}).get("id", ""))


def _user_of(participant: Document) -> str:
    """Return the user id of an Opsgenie rotation participant.

    Any other participant gets a descriptive text. For a team, that is its ``participant_id``.
    """
    if participant["type"] == "user":
        return str(participant["id"])
    return f"{participant['type']} {participant.get('name', '')}".strip()


def _read_shift(period: Document, participant: Document) -> SourceShift:
    return SourceShift(
        user=_user_of(participant),
        start=datetime.fromisoformat(period["startDate"]),
        stop=datetime.fromisoformat(period["endDate"]),
        rotations=tuple(rotation["id"] for rotation in period.get("rotations") or []),
    )


def _read_spans(restriction: Document | None) -> list[tuple[int, int]]:
    if not restriction:
        return []
    if restriction["type"] == "time-of-day":
        start, end = (_seconds_at(restriction["restriction"], edge) for edge in ("start", "end"))
        return every_day(start, (end - start) % DAY or DAY)
    edges = [(_seconds_at(period, "start"), _seconds_at(period, "end")) for period in restriction["restrictions"]]
    return [(start, (end - start) % WEEK or WEEK) for start, end in edges]


def _seconds_at(restriction: Document, edge: str) -> int:
    day = _DAYS.index(restriction.get(f"{edge}Day", "monday"))
    return int(day * DAY + restriction[f"{edge}Hour"] * 3600 + restriction.get(f"{edge}Min", 0) * 60)


def _read_policy(policy: Document, account: Account) -> EscalationPolicy:
    where = f"escalation policy {policy['name']}"
    targets = []
    for number, rule in enumerate(policy["rules"], 1):
        recipient, notify_type = rule["recipient"], rule.get("notifyType", "default")
        kind = _TARGET_KINDS.get((recipient["type"], notify_type))
        if kind is None:
            name = recipient.get("name") or recipient.get("username") or recipient["id"]
            account.notes.warn(
                where, f"Step {number} is left out: it notifies '{notify_type}' of {recipient['type']} {name}."
            )
            continue
        if notify_type == "random":
            account.notes.remark(where, f"Step {number} notified a random member. Now it notifies all of them.")
        if rule.get("condition") == "if-not-closed":
            account.notes.warn(
                where, f"Step {number} also ran for acknowledged alerts. Now acknowledging ends the escalation."
            )
        targets.append(PolicyTarget(_read_duration(rule["delay"]), kind, recipient["id"]))
    if policy.get("repeat"):
        account.notes.remark(where, "The policy repeated. Set `repeat` in the rule to send reminders.")
    return EscalationPolicy(name=policy["name"], team=_owner_of(policy), targets=targets)


def _read_routes(team: Document, policies: Mapping[str, EscalationPolicy], account: Account) -> list[Route]:
    routes: list[Route] = []
    ordered = sorted(team["routing_rules"], key=lambda rule: (rule.get("isDefault", False), rule.get("order", 0)))
    for index, rule in enumerate(ordered):
        with account.reading("route", rule, team["name"]):
            route = replace(_read_route(rule, policies, account), follows_lost_route=len(routes) < index)
            routes.append(route)
            where = f"route {route.name} of {team['name']}"
            if route.spans and not rule.get("timezone"):
                account.notes.warn(where, "It names no time zone, so its hours are taken as UTC.")
            operations = {condition["operation"] for condition in list_conditions(rule.get("criteria"))}
            if operations & {"greater-than", "less-than"}:
                account.notes.warn(where, "A greater priority is taken to be a more urgent one: P1 is the greatest.")
    return routes


def _read_route(rule: Document, policies: Mapping[str, EscalationPolicy], account: Account) -> Route:
    name = rule.get("name") or ("default" if rule.get("isDefault") else f"route {rule.get('order', 0) + 1}")
    recipient = rule["notify"]
    if recipient["type"] == "none":
        policy = None
    elif recipient["type"] == "escalation":
        policy = policies[recipient["id"]]
    else:
        target = PolicyTarget(0, _TARGET_KINDS[recipient["type"], "default"], recipient["id"])
        policy = EscalationPolicy(name=name, team="", targets=[target])
    timezone = rule.get("timezone") or "UTC"
    spans = _read_spans(rule.get("timeRestriction"))
    if spans:
        zone_of(timezone)
    pattern = convert_criteria(rule.get("criteria"), account.tag_filters)
    examples = invent_alerts(rule.get("criteria"))
    return Route(name=name, pattern=pattern, policy=policy, spans=spans, timezone=timezone, examples=examples)


def _read_integration(document: Document, account: Account) -> Integration:
    where = f"integration {document['name']}"
    team = document.get("teamId") or _owner_of(document)
    responders = [] if team else document.get("responders") or document.get("recipients") or []
    default_team = next((responder["id"] for responder in responders if responder["type"] == "team"), "")
    if any(responder.get("id") != default_team for responder in responders):
        account.notes.warn(where, "Of its responders, only the first team is imported. Write rules for the others.")
    if document.get("isAdvanced"):
        account.notes.warn(where, "Its own actions, which can filter alerts or set their fields, are not imported.")
    if document["type"] not in _TYPES_WITH_ALERT_API:
        text = "If it sends alerts, connect it as a source named like its tool account. Its fields will differ."
        account.notes.warn(where, text)
    routes = [Route(name="suppressed", pattern={}, policy=None)] if document.get("suppressNotifications") else []
    return Integration(name=document["name"], team=team, default_team=default_team, routes=routes)


def _read_heartbeat(document: Document) -> SourceHeartbeat:
    return SourceHeartbeat(
        name=document["name"],
        description=(document.get("description") or "")[:MAX_DESCRIPTION],
        interval=document["interval"] * _DELAY_SECONDS[document["intervalUnit"]],
        enabled=document.get("enabled", True),
        team=_owner_of(document),
        alert_message=document.get("alertMessage") or f"{document['name']} is expired",
        alert_priority=document.get("alertPriority") or "P3",
        alert_tags=document.get("alertTags") or [],
    )
