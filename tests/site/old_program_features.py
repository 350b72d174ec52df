"""Calls the routes that release 5e6e166 added, and leaves something of each kind stored."""

import time
from datetime import UTC, datetime, timedelta
from urllib.parse import quote

from canopsis.store.live_rules import POLL_SECONDS
from tests.site.local_site import HOST, eventually

LISTS = (
    *("contacts?", "rotas?", "receivers?", "mail-servers?", "maintenance-windows?", "heartbeats?"),
    *("delay-rules?", "flapping-rules?", "grouping-rules?", "silence-rules?"),
)
FUTURE = {"start": "2037-10-26T09:00:00Z", "stop": "2037-10-26T10:00:00Z"}
CALENDAR = (
    "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\nBEGIN:VEVENT\r\nUID:{name}\r\nSUMMARY:{name}\r\n"
    "DTSTART:{start:%Y%m%dT%H%M%SZ}\r\nDTEND:{stop:%Y%m%dT%H%M%SZ}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
)


def use_features(program, name):
    """Make every call on objects called ``name``."""
    save_objects(program, name)
    plan_shifts_and_maintenance(program, name)
    edit_entities(program, name)
    group_and_notify(program, name)
    call_compatibility_routes(program, name)

    exported = program.call("POST", "config/export-secrets?kind=contact&format=json")
    for verb in ("plan", "apply"):
        program.call("POST", f"config/{verb}", {"items": exported[0]["items"]})
    program.call("POST", f"heartbeats/{name}")
    heartbeat = f"entities/{quote(f'resource:heartbeats/{name}', safe='')}"
    eventually(lambda: "'watch'" in str(program.ask("GET", heartbeat)[1]), 60, "the heartbeat is watched")
    program.call("PUT", f"forecasts/{name}", {"limits": []})
    program.call("POST", "login/cas/callback", status=400)


def save_object(program, kind, name, fields, *, temporary_id="brief"):
    """Make the calls that all kinds of rules share."""
    program.call("POST", kind, fields | {"id": temporary_id})
    program.call("DELETE", f"{kind}/{temporary_id}")
    for method, body in (("PUT", fields), ("PATCH", fields), ("GET", None)):
        program.call(method, f"{kind}/{name}", body)
    program.call("PUT", kind, {"data": [fields | {"id": name}]})


def save_objects(program, name):
    mine = {"pattern": {"component": f"{name}-planned"}}
    # The site itself is the receiver, and rejects each message.
    hook = {"url": f"http://{HOST}:{program.site.port}/no/receiver"}
    objects = {
        "mail-servers": {"host": HOST, "port": program.site.port, "sender": "site@example.org"},
        "receivers": {"notifier": "webhook", "settings": hook},
        "contacts": {"name": f"Zoé {name}", "to": [name]},
        "rotas": {"members": [name], "start": "2026-01-05T09:00:00Z", "timezone": "Europe/Paris"},
        "maintenance-windows": {"hosts": [f"{name}-planned"], "reason": "Câblage", "rrule": "FREQ=WEEKLY"} | FUTURE,
        "heartbeats": {"every": "30d"},
        "delay-rules": mine | {"problem_delay": "2m"},
        "flapping-rules": mine | {"changes": 4},
        "grouping-rules": mine | {"by": "field", "same": ["resource"]},
        "silence-rules": mine | {"after": "30d"},
    }
    for kind, fields in objects.items():
        save_object(program, kind, name, fields)
    for kind in ("tables", "event-filters", "mappers", "notification-rules", "roles"):
        [stored] = program.call("GET", f"{kind}/{name}")
        # Releases up to 1.1.0 reject the read-only fields of the first item. Every release rejects the second.
        for item in (stored, {"id": name, "no_such_field": 1}):
            program.call("PUT", kind, {"data": [item]})
    program.call("POST", "maintenance-windows/preview", objects["maintenance-windows"])
    program.call("POST", f"receivers/{name}/test")


def plan_shifts_and_maintenance(program, name):
    overrides = f"rotas/{name}/overrides"
    [added] = program.call("POST", overrides, {"contact": name} | FUTURE)
    program.call("GET", overrides)
    program.call("DELETE", f"{overrides}/{added['id']}")
    program.call("GET", f"rotas/{name}/shifts")

    start = datetime.now(UTC) + timedelta(days=7)
    content = CALENDAR.format(name=name, start=start, stop=start + timedelta(hours=8))
    program.call("POST", "on-call-calendar", {"rota": name, "content": content})
    program.call("POST", "maintenance-calendar", {"hosts": [f"{name}-planned"], "content": content})

    window = f"maintenance-windows/{name}-ended"
    program.call("PUT", window, {"hosts": [f"{name}-done"], "start": "2026-01-01T00:00:00Z", "stop": FUTURE["stop"]})
    program.call("POST", f"{window}/comments", {"message": "fini"})
    program.call("POST", f"{window}/end")


def edit_entities(program, name):
    host, brief = (f"entities/{quote(f'component:{name}-{suffix}')}" for suffix in ("child", "brief"))
    program.call("POST", "entities", {"component": f"{name}-brief"})
    program.call("DELETE", brief)
    program.call("POST", "entity-imports?origin=cmdb", [{"component": f"{name}-switch", "infos": {"site": "Lyon"}}])
    program.call("POST", "entities", {"component": f"{name}-child", "parents": [f"{name}-switch"]})
    program.call("PATCH", host, {"team": name})
    program.call("GET", host)
    [comment] = program.call("POST", f"{host}/comments", {"message": "brief"})
    program.call("DELETE", f"{host}/comments/{comment['_id']}")
    program.call("POST", f"{host}/comments", {"message": "baie 4"})
    program.call("GET", f"{host}/comments")
    program.call("PUT", f"entity-uploads/{name}/1", [{"component": f"{name}-uploaded"}])
    program.call("POST", "entity-imports/unknown/batches/1", status=404)


def group_and_notify(program, name):
    host = f"{name}-paged"
    escalation = [{"after": "1d", "to": [f"contact:{name}"]}]
    rule = {"pattern": {"component": host}, "to": [f"rota:{name}"], "after": "5s", "escalate": escalation}
    program.call("PUT", f"notification-rules/{name}-page", rule)
    # Without the rule, the events below would have no decisions in their trails.
    time.sleep(POLL_SECONDS)  # noqa: TID251 - no route shows when the worker's cache of rules expires
    cause, follower, other = (program.alarm(host, resource) for resource in ("cause", "follower", "other"))

    def act(alarm, action, **body):
        [sent] = program.call("POST", f"alarms/{alarm}/{action}", body)[-1:]
        eventually(lambda: sent["event_id"] in str(program.ask("GET", f"alarms/{alarm}")), 60, f"{action} is done")

    def wait_for_cause(alarm, expected):
        def cause_id():
            return (program.ask("GET", f"alarms/{alarm}")[1]["data"][0]["cause"] or {}).get("alarm_id")

        eventually(lambda: cause_id() == expected, 60, "the group has changed")

    act(other, "assign", assignee=name)
    act(other, "unassign")
    act(other, "assign", assignee=name)
    act(other, "group", cause=cause)
    wait_for_cause(other, cause)
    act(other, "ungroup")
    wait_for_cause(other, None)
    act(cause, "group", cause=follower)
    wait_for_cause(cause, follower)
    program.call("POST", f"alarms/{cause}/lead", {})
    wait_for_cause(follower, cause)
    program.call("POST", f"alarms/{other}/send", {"receiver": name})
    program.first(f"notifications?alarm_id={other}")
    # The site speaks no TLS, so this message stays pending.
    unreachable = {"notifier": "webhook", "settings": {"url": f"https://{HOST}:{program.site.port}/"}}
    program.call("PUT", f"receivers/{name}-down", unreachable)
    program.call("POST", f"alarms/{other}/send", {"receiver": f"{name}-down"})
    program.first(f"notifications?receiver={name}-down&state=waiting")
    # Without the acknowledgement, it would depend on timing whether the rule holds anything back.
    program.act(other, "ack")
    why = f"alarms/{other}/why"
    eventually(lambda: "ack" in str(program.ask("GET", why)[1]["data"][0]["held"]), 60, "the rule has stopped")
    program.call("GET", why)


def call_compatibility_routes(program, name):
    matchers = [{"name": "instance", "value": f"{name}-silenced", "isRegex": False}]
    silence = {"matchers": matchers, "createdBy": name, "comment": "amtool"}
    created = program.call(
        "POST", "/api/v2/silences", silence | {"startsAt": FUTURE["start"], "endsAt": FUTURE["stop"]}
    )
    for method in ("GET", "DELETE"):
        program.call(method, f"/api/v2/silence/{created['silenceID']}")

    pattern = [[{"field": "name", "cond": {"type": "eq", "value": f"{name}-centreon"}}]]
    downtime = {"_id": f"{name}-v4", "name": f"{name}-v4", "entity_pattern": pattern, "tstart": 2139948000}
    program.call("POST", "/api/v4/pbehavior-reasons", {"name": "work"})
    program.call("POST", "/api/v4/pbehaviors", downtime | {"tstop": 2139951600})
    program.call("POST", "/api/v4/pbehavior-comments", {"pbehavior": downtime["_id"], "message": "vu"})
    program.call("DELETE", f"/api/v4/pbehaviors?name={name}-v4")
    program.call("DELETE", "/api/v4/bulk/pbehaviors", [{"name": f"{name}-v4"}])
