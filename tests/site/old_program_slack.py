"""Calls the routes that release 1.2.0 added, and leaves something of each kind stored."""

import time

from tests.site.local_site import eventually
from tests.site.old_program_features import save_object
from tests.site.old_program_incidents import future_day
from tests.site.old_program_services import wait_for_alarm
from tests.support import tool_payloads
from tests.support.slack import Workspace

LISTS = ("absences?", "slack-settings?")
STORM_SIZE = 80
"""The alarms for each partition. The worker opens them as followers only if it gets 50 at once."""

OUTAGE_SECONDS = 20
"""Long enough to be recorded as a gap in monitoring."""


def use_features(program, name):
    """Make every call on objects called ``name``. Return what the checks after an update need."""
    # All calls share one workspace, because a site has only one Slack app.
    program.slack = program.slack or Workspace()
    set_up_slack_app(program)
    link_slack_account(program, name)
    message = page_channel(program, f"{name}-server")
    page_channel(program, f"{name}-switch")
    send_from_new_sources(program, name)
    cancel_leave(program, name)
    import_files(program, name)
    program.call("GET", f"business-services/{name}/history")
    program.call("POST", f"alarms/{program.alarm(f'{name}-fixed', 'disk')}/resolve", {"message": "Réparé"})
    eventually(lambda: not program.site.listed("alarms", component=f"{name}-fixed"), 60, "the alarm is resolved")
    outage_at = stop_web_server_briefly(program, name)
    fail_ports(program, f"{name}-switch")
    # Only 1.2.0 stores covered followers.
    covered_port = find_covered_port(program, f"{name}-switch") if name == "before" else None
    return {"slack_message": message, "covered_port": covered_port, "outage_at": outage_at}


def slack_id(name):
    return f"U{name.upper()}"


def set_up_slack_app(program):
    # The settings cannot be deleted while a receiver uses them.
    program.call("PUT", "receivers/ops-channel", {"notifier": "log"})
    program.call("PUT", "slack-settings/default", program.slack.settings)
    program.call("DELETE", "slack-settings/default")
    save_object(program, "slack-settings", "default", program.slack.settings, temporary_id="default")
    program.call("POST", "slack-settings/default/check")
    program.call("PUT", "receivers/ops-channel", {"notifier": "slack_app", "settings": {"channel": "#ops"}})
    # The site closes its connection a second after the settings were deleted. A command sent just then gets no reply.
    time.sleep(3)  # noqa: TID251 - the site does not show when it has closed the connection


def link_slack_account(program, name):
    slack, user = program.slack, program.users_key
    for unlink_path, headers in (("me/slack", user), (f"slack-accounts/{name}", None)):
        program.call("POST", "me/slack", {"code": slack.request_link_code(slack_id(name))}, user)
        program.call("DELETE", unlink_path, headers=headers)
    program.call("POST", "me/slack", {"code": slack.request_link_code(slack_id(name))}, user)
    # This code stays unused.
    slack.request_link_code("UVISITOR")


def build_check(host, state, service=None):
    return {"connector": "old", "connector_name": "program", "component": host, "resource": service, "state": state}


def page_channel(program, host):
    """Page a Slack channel for a failure of ``host``. Return the message, which later edits change."""
    rule = {"pattern": {"component": host}, "to": ["ops-channel"], "after": "0s"}
    program.call("PUT", f"notification-rules/{host}", rule)
    program.call("POST", "events", build_check(host, 2))
    program.first(f"notifications?rule={host}&state=sent")
    [post] = [post for post in program.slack.posts if host in post["text"]]
    return program.slack.messages[post["ts"]]


def fail_ports(program, switch):
    """Fail the ports of a switch that has been paged."""
    ports = [f"port{number:03}" for number in range(STORM_SIZE * len(program.site.one("status")["partitions"]))]
    with program.site.database() as db:
        # The sender matches a new rule a second time, which would give each port a notice of its own.
        rechecking = {"_id": "applied_config", "recheck.0": {"$exists": True}}
        eventually(lambda: not db.notification_progress.find_one(rechecking), 120, "the rules are applied")
    program.call("POST", "events", [build_check(switch, 2, port) for port in ports])
    # Wait until the ports exist. The test compares the entity list next, and only they have `inherited.infos`.
    program.first(f"entities?search={switch}/{ports[0]}")


def find_covered_port(program, switch):
    """Return one port that the page for a switch covers."""
    with program.site.database() as db:
        record = eventually(lambda: db.covered_followers.find_one({"rule": switch}), 60, "the page covers the ports")
    return program.site.one(f"alarms/{record['alarm_ids'][0]}")["resource"]


def send_from_new_sources(program, name):
    netdata_alert = tool_payloads.netdata() | {"host": f"{name}-netdata"}
    program.call("POST", "/v1/json/integrations/webhooks/netdata", netdata_alert)
    program.call("POST", f"sources/proxmox/{name}/message", tool_payloads.proxmox_gotify())
    alert = {"labels": {"alertname": "Down", "instance": f"{name}-prometheus"}}
    program.call("POST", f"sources/alertmanager/{name}/mapping-2/api/v2/alerts", [alert])
    wait_for_alarm(program, f"{name}-netdata")
    program.first("source-health")


def cancel_leave(program, name):
    before = {absence["id"] for absence in program.call("GET", "absences")}
    program.call("POST", "absences", future_day(30) | {"contact": name, "replacement": f"{name}-lead"})
    [mistake] = {absence["id"] for absence in program.call("GET", "absences")} - before
    program.call("DELETE", f"absences/{mistake}")


def import_files(program, name):
    program.call("POST", "holiday-imports", {"content": "date,name\n2099-12-25,Noël\n"})
    subscribers = {"content": "email,language\ncy@example.org,fr\n", "dry_run": True}
    program.call("POST", f"status-pages/{name}/subscriber-imports", subscribers)


def stop_web_server_briefly(program, name):
    """Interrupt the monitoring of a healthy host, and return a moment of that outage."""
    program.call("POST", "events", build_check(f"{name}-healthy", 0))
    program.first(f"entities?search={name}-healthy")
    program.site.good("service", "webserver", "stop")
    stopped_at = time.time()
    time.sleep(OUTAGE_SECONDS)  # noqa: TID251 - the outage
    program.site.good("service", "webserver", "start")
    program.site.ready()
    moment = stopped_at + OUTAGE_SECONDS / 2
    eventually(lambda: has_no_data(program, name, moment), 60, "the outage is recorded")
    return moment


def has_no_data(program, name, moment):
    [host] = program.call("GET", f"host-timeline?host={name}-healthy")
    return any(part["no_data"] and part["start"] <= moment < part["stop"] for part in host["intervals"])


# --- after the update


def assert_outage_is_kept(program):
    assert has_no_data(program, "before", program.saved["before"]["outage_at"])


def assert_slack_button_acts_as_the_linked_user(program):
    message = program.saved["before"]["slack_message"]
    program.slack.click(slack_id("before"), message, "ack")
    eventually(lambda: "acknowledged by Zoé" in message["text"], 60, "the message is edited")


def assert_covered_port_is_paged_when_its_switch_recovers(program):
    port = program.saved["before"]["covered_port"]
    alarms = program.site.listed("alarms", component="before-switch", limit=1000)
    others = [alarm["resource"] for alarm in alarms if alarm["resource"] != port]
    program.call("POST", "events", [build_check("before-switch", 0, service) for service in others])
    subject = f"before-switch {port}"
    # Followers get six minutes to recover with their cause.
    eventually(lambda: any(subject in post["text"] for post in program.slack.posts), 450, f"{subject} is paged")
