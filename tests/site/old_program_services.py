"""Calls the routes that release 1.0.0 added, and leaves something of each kind stored."""

import json
import re
import time
from contextlib import closing
from datetime import UTC, datetime, timedelta
from urllib.parse import urlencode

from tests.site.local_site import HOST, eventually
from tests.site.old_program_features import FUTURE, save_object
from tests.support.receiver import Receiver

LISTS = (
    *("business-services?", "computed-metrics?", "status-pages?", "teams?"),
    *("notification-settings?", "report-settings?", "report-schedules?", "unmatched-messages?"),
)
HOUR, DAY = 3600, 86400


def use_features(program, name):
    """Make every call on objects called ``name``. Return what the checks after an update need."""
    save_objects(program, name)
    outage_day = record_outage(program, name)
    status_page = publish_incident(program, name)
    send_keyed_alerts(program, name)
    send_from_other_sources(program, name)
    write_back_window(program, name)
    review_suggestions(program, name)
    ack_link = use_ack_links(program, name)
    program.call("POST", "/api/v4/bulk/pbehaviors/", [{"_id": "window"}])
    program.call("GET", "/console/manual/index.md")
    [requested] = program.call("POST", f"report-schedules/{name}/send")

    def has_daily_sum():
        with program.site.database() as db:
            return db.business_service_sums.find_one({"service": name})

    eventually(has_daily_sum, 120, "the SLA of past days is summed")
    program.first(f"notifications?rule={requested['rule']}")
    eventually(lambda: read_report(program, outage_day)["alarms"], 120, "the alarms are summed")
    report = read_report(program, outage_day)
    return {"outage_day": outage_day, "status_page": status_page, "ack_link": ack_link, "report": report}


def read_report(program, first_day):
    period = f"{first_day}/{first_day + timedelta(days=3)}"
    return program.site.listed("report", period=period)[0]["current"]


def send_check(program, name, resource, state, **more):
    source = {"connector": "shop", "connector_name": "program"}
    program.call("POST", "events", source | {"component": f"{name}-shop", "resource": resource, "state": state} | more)


def wait_for_alarm(program, component, condition="state=2"):
    return program.first(f"alarms?show=all&component={component}&{condition}")


def save_objects(program, name):
    send_check(program, name, "web", 0)
    send_check(program, name, "db", 2, perf_data="sessions=21")
    program.first(f"metrics/resource:{name}-shop%2Fdb/sessions")
    program.call("PUT", "mail-servers/default", {"host": HOST, "port": program.site.port, "sender": "site@example.org"})
    program.call("PUT", f"users/{name}-lead", {"roles": ["operator"], "mail": f"{name}@example.org"})
    program.call("POST", f"users/{name}-lead/contact")

    members = [{"entity": f"{name}-shop/db"}, {"pattern": {"component": f"{name}-shop", "resource": "web"}}]
    sessions = {"name": "sessions", "metric": "sessions", "entity": f"{name}-shop/db"}
    objects = {
        "teams": {"name": f"Équipe {name}", "members": [name], "rota": name, "manager": f"{name}-lead"},
        "business-services": {"members": members, "team": name, "sla": {"target": 99.9}},
        "status-pages": {"title": name, "access": "link", "services": [{"business_service": name, "name": "Shop"}]},
        "computed-metrics": {"inputs": [sessions], "formula": "2 * sum(sessions)", "window": "1d", "every": "10s"},
        "report-schedules": {"to": ["lead@example.org"], "every": "month", "team": name, "formats": ["csv"]},
    }
    for kind, fields in objects.items():
        save_object(program, kind, name, fields)
    for kind in ("business-services", "computed-metrics"):
        program.call("POST", f"{kind}/preview", objects[kind])
    wait_for_computed_value(program, name, 42)

    settings = {
        "notification-settings": {"console_url": f"http://{HOST}:{program.site.port}/console"},
        "report-settings": {"timezone": "Europe/Paris"},
    }
    for kind, fields in settings.items():
        # A site has only one item of these kinds.
        program.call("PUT", f"{kind}/default", fields)
        program.call("DELETE", f"{kind}/default")
        save_object(program, kind, "default", fields, temporary_id="default")


def wait_for_computed_value(program, name, expected):
    def read_value():
        return (program.site.one(f"computed-metrics/{name}")["result"] or {}).get("value")

    eventually(lambda: read_value() == expected, 60, f"the computed metric is {expected}")


def record_outage(program, name):
    """Give the business service a past day of downtime with one excused hour, and return that day."""
    service = f"business-services/{name}"
    wait_for_alarm(program, "business-services", f"resource={name}&state=2")
    with program.site.database() as db:
        eventually(lambda: db.business_service_intervals.find_one({"service": name}), 60, "the outage is recorded")
        # No route writes the past, and the engine sums only the days that have ended.
        for collection in (db.business_service_versions, db.business_service_intervals):
            for document in list(collection.find({"service": name})):
                start = document["start"] - 3 * DAY
                collection.insert_one(document | {"_id": f"{name}/{start}", "start": start})
                collection.delete_one({"_id": document["_id"]})
        send_check(program, name, "web", 1)
        eventually(lambda: db.business_service_snapshots.find_one({"service": name}), 60, "the warning is recorded")

    day = datetime.now(UTC).date() - timedelta(days=1)
    correction = {"start": f"{day}T10:00:00Z", "stop": f"{day}T11:00:00Z", "reason": "prévu"}
    program.call("POST", f"{service}/corrections", correction)
    program.call("GET", f"{service}/sla?period={day}")
    program.call("GET", f"{service}/tree")
    program.call("POST", "business-services/convert", {"files": [{"name": "a.conf", "content": "shop = web1;http\n"}]})
    return day


def publish_incident(program, name):
    """Publish an incident, and return the secret link of its status page."""
    page = f"status-pages/{name}"
    [withdrawn] = program.call("POST", f"{page}/updates", {"title": "Mistake", "message": "brief"})
    program.call("DELETE", f"{page}/updates/{withdrawn['_id']}")
    program.call("POST", f"{page}/updates", {"title": "Checkout fails", "message": "Nous cherchons."})
    program.call("GET", f"{page}/updates")
    program.call("POST", f"{page}/link")
    [link] = program.call("GET", f"{page}/link")
    program.call("GET", link["path"])
    program.call("GET", link["path"].replace("?", "/feed?"))
    return link["path"]


def send_keyed_alerts(program, name):
    """Leave an open alert in the formats of PagerDuty, Opsgenie and Zabbix."""
    payload = {"summary": "Disk is full", "source": f"{name}-pagerduty", "severity": "critical"}
    event = {"routing_key": program.key, "payload": payload}
    program.call("POST", "/v2/enqueue", event | {"event_action": "trigger", "dedup_key": name})
    program.call("POST", "/v2/change/enqueue", event)

    for alias in (f"{name}-opsgenie", f"{name}-closed"):
        created = program.call("POST", "/v2/alerts", {"message": "Disk is full", "alias": alias, "entity": alias})
        program.call("GET", f"/v2/alerts/requests/{created['requestId']}")
    for field, value in {"message": "Still full", "description": "95 %", "priority": "P4"}.items():
        program.call("PUT", f"/v2/alerts/{name}-closed/{field}?identifierType=alias", {field: value})
    details = {"note": "vu", "endTime": (datetime.now(UTC) + timedelta(hours=1)).isoformat()}
    for action in ("acknowledge", "unacknowledge", "notes", "snooze", "close"):
        program.call("POST", f"/v2/alerts/{name}-closed/{action}?identifierType=alias", details)

    problem = {"eventid": 1, "value": 1, "name": "Disk is full", "severity": 5, "hosts": [{"host": f"{name}-zabbix"}]}
    program.call("POST", f"sources/zabbix-connector/{name}", problem)
    for tool in ("pagerduty", "opsgenie", "zabbix"):
        wait_for_alarm(program, f"{name}-{tool}")


def post_form(program, path, **fields):
    program.call("POST", path, urlencode(fields).encode(), {"Content-Type": "application/x-www-form-urlencoded"})


def send_from_other_sources(program, name):
    for method in ("GET", "POST"):
        program.call(method, f"heartbeats/{name}/ping")
    for method in ("GET", "POST", "PUT", "PATCH"):
        program.call(method, f"/v2/heartbeats/{name}/ping")

    result = {"checkresult": {"type": "host"}, "hostname": f"{name}-nrdp", "state": "0", "output": "OK"}
    post_form(program, "/nrdp", token=program.key, cmd="submitcheck", JSONDATA=json.dumps({"checkresults": [result]}))

    line = {"kind": "syslog", "id": "1", "received": time.time(), "host": name, "message": "fan 2 is slow"}
    program.call("POST", f"sources/gateway/{name}", [line])
    unmatched = program.first(f"unmatched-messages?search={name}")
    program.call("GET", f"unmatched-messages/{unmatched['_id']}")
    snmptt = {"name": "fan.conf", "content": 'EVENT fan .1.3.6.1.4.1.32473.0.1 "Status" Critical\nFORMAT Fan $1\n'}
    program.call("POST", "snmp-files/convert", {"format": "snmptt", "files": [snmptt]})


def write_back_window(program, name):
    host = f"{name}-nrdp"
    program.first(f"entities?search={host}")
    # The site itself stands in for Icinga, and rejects the downtime.
    icinga = {"url": f"http://{HOST}:{program.site.port}", "user": "canopsis", "password": "of Icinga"}
    rule = {"pattern": {"component": host}, "notifier": "write-back-icinga", "settings": icinga}
    program.call("PUT", f"notification-rules/{name}-back", rule)
    window = {"hosts": [host], "start": datetime.now(UTC).isoformat(), "stop": FUTURE["stop"]}
    program.call("PUT", f"maintenance-windows/{name}-back", window)
    program.first(f"notifications?rule={name}-back")


def review_suggestions(program, name):
    for method in ("PUT", "DELETE", "PUT"):
        program.call(method, f"suggestions/{name}/rejection")
    # The replay needs a short alarm, so that its response lists an example of a silenced one.
    host = f"{name}-blip"
    program.alarm(host, "ping")
    time.sleep(1)  # noqa: TID251 - the length of the problem
    recovery = {"connector": "old", "connector_name": "program", "component": host, "resource": "ping", "state": 0}
    program.call("POST", "events", recovery)
    eventually(lambda: not program.site.listed("alarms", component=host), 60, "the alarm is resolved")
    delay = {"pattern": {"component": {"$in": [name, host]}}, "problem_delay": "2m"}
    program.call("POST", "suggestions/replay", {"kind": "delay-rule", "rule": delay})


def use_ack_links(program, name):
    """Revoke all links, acknowledge one alarm by a new link, and return the unused link of another."""
    program.call("DELETE", "ack-links")
    with closing(Receiver(said=b"ok")) as chat:
        program.call("PUT", f"receivers/{name}-chat", {"notifier": "slack", "settings": {"url": chat.url}})

        def receive_link(resource):
            send_check(program, name, resource, 2)
            alarm = wait_for_alarm(program, f"{name}-shop", f"resource={resource}")["_id"]
            program.call("POST", f"alarms/{alarm}/send", {"receiver": f"{name}-chat"})
            program.first(f"notifications?alarm_id={alarm}&state=sent")
            program.call("GET", f"alarms/{alarm}/timeline")
            return re.search(r"/ack/\w+", str(chat.bodies[-1]))[0]

        used, unused = receive_link("queue"), receive_link("cache")
    # The chat's port is free again, so later updates go to the site, which rejects them.
    hook = {"url": f"http://{HOST}:{program.site.port}/no/receiver"}
    program.call("PATCH", f"receivers/{name}-chat", {"settings": hook})
    program.call("GET", used)
    post_form(program, f"{used}/voice/en", Digits="2")
    post_form(program, used, name="Sam")
    wait_for_alarm(program, f"{name}-shop", "resource=queue&acked=true")
    return unused


# --- after the update


def assert_ack_link_works(program):
    post_form(program, program.saved["before"]["ack_link"], name="Sam")
    wait_for_alarm(program, "before-shop", "resource=cache&acked=true")


def assert_report_totals_are_kept(program):
    saved = program.saved["before"]
    report = read_report(program, saved["outage_day"])
    for figure in ("events", "alarms", "pages"):
        assert report[figure] >= saved["report"][figure], figure


def assert_sla_history_is_kept(program):
    day = program.saved["before"]["outage_day"]
    # The list reads the daily sums, and the report reads the changes of state.
    [listed] = program.call("GET", f"sla?business_service=before&period={day}")
    [report] = program.call("GET", f"business-services/before/sla?period={day}")
    for figures in (listed, report):
        assert (figures["seconds"]["down"], figures["seconds"]["excused"]) == (23 * HOUR, HOUR)
    assert [correction["reason"] for correction in report["corrections"]] == ["prévu"]
    [uncorrected] = program.call("GET", f"business-services/before/sla?period={day}&revision=1")
    assert uncorrected["seconds"]["down"] == DAY


def assert_definitions_still_apply(program):
    page = program.call("GET", program.saved["before"]["status_page"], headers={"Accept": "text/html"})
    assert "Checkout fails" in page

    send_check(program, "before", "db", 0, perf_data="sessions=50")
    wait_for_alarm(program, "business-services", "resource=before&state=1")
    wait_for_computed_value(program, "before", 100)

    [requested] = program.call("POST", "report-schedules/before/send")
    eventually(lambda: len(program.site.listed("notifications", rule=requested["rule"])) > 1, 90, "a report is queued")
    # The rule also gets the brief windows on unknown hosts, if the engine happens to run during one.
    subjects = [notification["subject"] for notification in program.site.listed("notifications", rule="before-back")]
    assert [subject for subject in subjects if subject.endswith("before-back")] == ["Maintenance: before-back"], (
        subjects
    )
    program.call("DELETE", "suggestions/before/rejection")


def assert_alerts_close_by_key(program):
    program.call("POST", "/v2/enqueue", {"routing_key": program.key, "event_action": "resolve", "dedup_key": "before"})
    program.call("POST", "/v2/alerts/before-opsgenie/close?identifierType=alias", {})
    program.call("POST", "sources/zabbix-connector/before", {"eventid": 2, "value": 0, "p_eventid": 1})
    for tool in ("pagerduty", "opsgenie", "zabbix"):
        wait_for_alarm(program, f"before-{tool}", "state=0")
