"""Reads the responses of PagerDuty's REST API."""

from datetime import datetime, time

from canopsis.formats.move_in.account import (
    CHECKED_PERIOD,
    DAY,
    Account,
    Document,
    EscalationPolicy,
    PolicyTarget,
    Rotation,
    SourceSchedule,
    SourceShift,
    SourceTeam,
    SourceUser,
    every_day,
)

HARMLESS = (
    *("*.id", "*.type", "*.summary", "*.self", "*.html_url", "*.name", "*.description", "*.label", "*.color"),
    *("user.role", "user.avatar_url", "user.job_title", "user.invitation_sent", "user.billed", "user.locale"),
    *("user.created_via_sso", "user.license", "user.contact_methods.send_*", "user.contact_methods.device_type"),
    *("user.contact_methods.sounds", "user.contact_methods.created_at", "*.http_cal_url", "*.web_cal_url"),
    *("schedule.users", "schedule.escalation_policies", "*.rendered_coverage_percentage", "*.overrides_subschedule"),
    *("schedule.schedule_layers.rendered_schedule_entries", "shift_based.rotations", "shift_based.escalation_policies"),
    *("shift_based.users", "shift_based.final_schedule.*.source", "*.on_call_handoff_notifications"),
    # The general notes name these.
    *("user.notification_rules", "escalation_policy.services"),
)


def read(data: Document, now: datetime) -> Account:
    account = Account()
    teams: dict[str, SourceTeam] = {}
    for user in data["users"]:
        with account.reading("user", user):
            account.users.append(_read_user(user))
        # The endpoint /teams is not available in every plan, so the teams are taken from their members.
        for membership in user.get("teams") or []:
            with account.reading("team", membership):
                team = teams.setdefault(
                    membership["id"], SourceTeam(id=membership["id"], name=membership["summary"], users=[])
                )
                team.users.append(user["id"])
    account.teams = list(teams.values())
    for schedule in data["schedules"]:
        with account.reading("schedule", schedule):
            account.schedules.append(_read_schedule(schedule, now))
    for schedule in data["shift_based"]:
        with account.reading("schedule", schedule):
            account.schedules.append(_read_shift_based_schedule(schedule))
    for policy in data["escalation_policies"]:
        with account.reading("escalation policy", policy):
            account.policies.append(_read_policy(policy, account))
    account.notes.warn("account", "Services, event orchestration, maintenance and logins are not imported.")
    account.notes.warn("contacts", "Personal notification rules are not imported. People get only mail.")
    return account


def _read_user(user: Document) -> SourceUser:
    emails, other_methods = [], []
    phones: dict[str, list[str]] = {"sms": [], "phone": []}
    for method in user.get("contact_methods") or []:
        kind = method["type"].removesuffix("_contact_method")
        if kind == "email":
            emails.append(method["address"])
        elif kind in phones:
            phones[kind].append(f"+{method['country_code']} {method['address']}")
        else:
            # The address of a push notification is a device token, which does not belong in a file.
            other_methods.append(kind)
    return SourceUser(
        id=user["id"],
        login=user["email"],
        name=user["name"],
        timezone=user.get("time_zone") or "",
        emails=emails or [user["email"]],
        phones=phones["sms"] + phones["phone"],
        other_methods=other_methods,
    )


def _read_schedule(document: Document, now: datetime) -> SourceSchedule:
    schedule = SourceSchedule(
        id=document["id"],
        name=document["name"],
        timezone=document["time_zone"],
        team=_owner_of(document),
        final_shifts=[_read_shift(entry) for entry in document["final_schedule"]["rendered_schedule_entries"]],
        overrides=[_read_shift(override) for override in document["overrides"]],
    )
    # PagerDuty lists the top layer first.
    for depth, layer in enumerate(document["schedule_layers"]):
        if layer.get("end") and not schedule.note_end(datetime.fromisoformat(layer["end"]), now):
            continue
        start = datetime.fromisoformat(layer["start"])
        if start > now:
            schedule.unsupported = f"a layer begins at {layer['start']}"
        if start > now + CHECKED_PERIOD:
            continue
        schedule.rotations.append(
            Rotation(
                id=layer["id"],
                users=[user["user"]["id"] for user in layer["users"]],
                start=datetime.fromisoformat(layer["rotation_virtual_start"]),
                timezone=schedule.timezone,
                turn=layer["rotation_turn_length_seconds"],
                spans=[span for restriction in layer.get("restrictions") or [] for span in _read_spans(restriction)],
                level=-depth,
            )
        )
    return schedule


def _read_shift_based_schedule(document: Document) -> SourceSchedule:
    shifts = [
        SourceShift(
            user=assignment["member"]["user_id"],
            start=datetime.fromisoformat(assignment["start_time"]),
            stop=datetime.fromisoformat(assignment["end_time"]),
        )
        for assignment in document["final_schedule"]["computed_shift_assignments"]
        if assignment["member"]["type"] != "empty_member"
    ]
    return SourceSchedule(
        id=document["id"],
        name=document["name"],
        timezone=document["time_zone"],
        team=_owner_of(document),
        final_shifts=shifts,
        unsupported="it is shift-based",
    )


def _owner_of(document: Document) -> str:
    teams = document.get("teams") or []
    return str(teams[0]["id"]) if len(teams) == 1 else ""


def _read_shift(entry: Document) -> SourceShift:
    start, stop = datetime.fromisoformat(entry["start"]), datetime.fromisoformat(entry["end"])
    return SourceShift(user=entry["user"]["id"], start=start, stop=stop)


def _read_spans(restriction: Document) -> list[tuple[int, int]]:
    clock = time.fromisoformat(restriction["start_time_of_day"])
    start, length = clock.hour * 3600 + clock.minute * 60, restriction["duration_seconds"]
    if restriction["type"] == "daily_restriction":
        return every_day(start, length)
    return [((restriction["start_day_of_week"] - 1) * DAY + start, length)]


def _read_policy(policy: Document, account: Account) -> EscalationPolicy:
    where = f"escalation policy {policy['name']}"
    targets = []
    delay = 0
    for number, rule in enumerate(policy["escalation_rules"], 1):
        for target in rule["targets"]:
            kind = target["type"].removesuffix("_reference").removesuffix("_v3")
            if kind in ("user", "schedule"):
                targets.append(PolicyTarget(delay, kind, target["id"]))
            else:
                account.notes.warn(where, f"Step {number} leaves out {kind} {target.get('summary') or target['id']}.")
        if (rule.get("escalation_rule_assignment_strategy") or {}).get("type") == "round_robin":
            account.notes.remark(where, f"Step {number} notified its recipients in turn. Now it notifies all of them.")
        delay += rule["escalation_delay_in_minutes"] * 60
    if policy.get("num_loops"):
        account.notes.remark(where, "The policy repeated. Set `repeat` in the rule to send reminders.")
    return EscalationPolicy(name=policy["name"], team=_owner_of(policy), targets=targets)
