"""Calls the routes that release 1.1.0 added, and leaves something of each kind stored."""

import os
import re
import time
from base64 import urlsafe_b64encode
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta

from aiosmtpd.controller import Controller
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from tests.site.local_site import HOST, eventually
from tests.site.old_program_features import save_object
from tests.site.old_program_services import DAY, HOUR, post_form, wait_for_alarm
from tests.support.inbox import Inbox
from tests.support.servers import free_port

LISTS = ("jobs?", "runbooks?", "runs?", "changes?", "mcp-settings?", "status-pages/before/subscribers?")
LINK_DOWN = "1.3.6.1.6.3.1.1.5.3"
MCP_VERSION = "2026-07-28"


def use_features(program, name):
    """Make every call on objects called ``name``. Return what the checks after an update need."""
    # No rule pages for this alarm, and it is old enough for the next safety check to list it.
    program.alarm(f"{name}-forgotten", "disk", timestamp=time.time() - HOUR)
    alarm = program.alarm(f"{name}-orders", "queue")
    report_changes(program, name, alarm)
    open_run = follow_runbook(program, name, alarm)
    paging = set_up_own_paging(program, name)
    page_by_hand(program, name, alarm)
    take_leave(program, name)
    incident = declare_incident(program, name, alarm)
    unsubscribe_link = subscribe(program, name, incident)
    dismiss_proposal(program, name)
    list_mcp_tools(program)

    trap = {"kind": "snmp", "id": "2", "received": time.time(), "host": f"{name}-router", "oid": LINK_DOWN}
    program.call("POST", f"sources/gateway/{name}", [trap | {"uptime": 4200}])
    wait_for_alarm(program, f"{name}-router", "")
    program.first(f"safety-check?component={name}-forgotten")
    return {"open_run": open_run, "paging": paging, "incident": incident, "unsubscribe_link": unsubscribe_link}


def report_changes(program, name, alarm):
    [mistake] = program.call("POST", "changes", {"summary": "brief", "hosts": [f"{name}-orders"]})
    for method in ("GET", "DELETE"):
        program.call(method, f"changes/{mistake['_id']}")
    program.call("POST", "changes", {"summary": "Déployé 4.2", "hosts": [f"{name}-orders"], "author": "Ann"})
    program.first(f"alarms/{alarm}/changes")


def follow_runbook(program, name, alarm):
    """Finish one run and cancel another. Return the path of a third, whose job has not started."""
    # The job calls the site itself, so it succeeds only with its secret header.
    url = f"http://{HOST}:{program.site.port}/api/v1/heartbeats/{name}/ping"
    settings = {"url": url, "headers": {"X-Canopsis-Authkey": program.key}}
    save_object(program, "jobs", name, {"runner": "webhook", "settings": settings, "approval": True})
    steps = [{"text": "Read the **log**."}, {"job": name}]
    save_object(program, "runbooks", name, {"pattern": {"component": f"{name}-orders"}, "steps": steps})

    # The site itself stands in for AWX, and fails the check.
    awx = {"url": f"http://{HOST}:{program.site.port}", "token": "of-AWX", "template": 7}
    program.call("PUT", f"jobs/{name}-awx", {"runner": "awx", "settings": awx})
    program.call("POST", f"jobs/{name}-awx/check")

    program.call("PUT", f"jobs/{name}-repair", {"runner": "webhook", "settings": settings})
    repair = {"pattern": {"component": f"{name}-repaired"}, "steps": [{"job": f"{name}-repair"}], "automatic": {}}
    program.call("PUT", f"runbooks/{name}-repair", repair)
    program.call("PUT", f"runbooks/{name}-repair/arming", {"armed": True})
    for stopped in (True, False):
        program.call("PUT", "automation", {"stopped": stopped})

    def begin_run(number):
        [run] = program.call("POST", "runs", {"alarm_id": alarm, "runbook": name, "number": number})
        for action in ("tick", "untick", "tick"):
            program.call("POST", f"runs/{run['_id']}/steps/1/{action}")
        return f"runs/{run['_id']}"

    run_job(program, begin_run(1))
    program.call("POST", f"{begin_run(2)}/cancel")
    program.call("GET", f"alarms/{alarm}/runbooks")
    return begin_run(3)


def run_job(program, run):
    program.call("POST", f"{run}/steps/2/start", headers=program.users_key)
    program.call("POST", f"{run}/steps/2/approve")
    eventually(lambda: program.site.one(run)["state"] == "succeeded", 90, "the job succeeds")
    program.call("GET", run)


def new_subscription(program):
    """Return a push subscription whose push service is the site itself."""
    key = ec.generate_private_key(ec.SECP256R1()).public_key()
    keys = {"p256dh": key.public_bytes(Encoding.X962, PublicFormat.UncompressedPoint), "auth": os.urandom(16)}
    return {
        "name": "Téléphone",
        "endpoint": f"https://{HOST}:{program.site.port}/push/{os.urandom(8).hex()}",
        "keys": {field: urlsafe_b64encode(value).decode().rstrip("=") for field, value in keys.items()},
    }


def set_up_own_paging(program, name):
    """Give a user paging channels and a device. Return their request headers, and the push key and device list."""
    program.call("PATCH", "notification-settings/default", {"push_services": [f"{HOST}:{program.site.port}"]})
    program.call("POST", "notification-settings/default/check")
    # Program.use calls GET me/contact as admin, which fails for a user without a mail address.
    program.call("PATCH", "users/admin", {"mail": "admin@example.org"})
    [key] = program.call("POST", "keys", {"id": "phone", "user": f"{name}-lead"})
    user, mail = {"X-Canopsis-Authkey": key["authkey"]}, f"{name}@example.org"

    program.call("PATCH", "me/contact", {"channels": [{"to": mail, "after": "2m"}], "remind": ["1h"]}, user)
    [test] = program.call("POST", "me/contact/tests", {"to": mail}, user)
    program.call("GET", f"me/contact/tests/{test['notification_id']}", headers=user)
    [device] = program.call("POST", "me/devices", new_subscription(program), user)
    [device] = program.call("PUT", f"me/devices/{device['id']}", new_subscription(program), user)
    program.call("DELETE", f"me/devices/{device['id']}", headers=user)
    program.call("POST", "me/devices", new_subscription(program), user)
    return user, read_push_setup(program, user)


def read_push_setup(program, user):
    return [program.call("GET", path, headers=user) for path in ("me/push-key", "me/devices")]


def page_by_hand(program, name, alarm):
    page = {"to": f"contact:{name}", "message": "Est-ce à toi ?"}
    program.call("POST", f"alarms/{alarm}/page", page)
    program.call("POST", "pages", page | {"component": f"{name}-by-hand"})
    wait_for_alarm(program, f"{name}-by-hand")
    escalated = program.alarm(f"{name}-paged", "escalated")
    program.first(f"notifications?alarm_id={escalated}")
    program.call("POST", f"alarms/{escalated}/escalate", {"message": "I am driving"})


def future_day(days_ahead):
    start = datetime.now(UTC) + timedelta(days=days_ahead)
    return {"start": start.isoformat(), "stop": (start + timedelta(days=1)).isoformat()}


def take_leave(program, name):
    """Let a colleague stand in for a day, and then hand their duties to somebody else."""
    colleague = f"{name}-colleague"
    program.call("PUT", f"contacts/{colleague}", {"to": [name]})
    program.call("POST", "absences", future_day(20) | {"contact": name, "replacement": colleague})
    program.call("POST", f"rotas/{name}/overrides", future_day(25) | {"contact": colleague})
    program.first(f"contacts/{colleague}/references")
    program.call("PUT", f"contacts/{colleague}/references", {"replacement": f"{name}-lead"})


def declare_incident(program, name, alarm):
    """Leave a major incident open, and return its path."""
    [mistake] = program.call("POST", "incidents", {"title": "brief"})
    program.call("DELETE", f"incidents/{mistake['_id']}")
    [declared] = program.call("POST", "incidents", {"title": "Orders are stuck", "alarms": [alarm]})
    incident = f"incidents/{declared['_id']}"
    program.call("PATCH", incident, {"severity": 1, "business_services": [name]})
    program.call("POST", f"{incident}/notes", {"message": "File vidée"})
    program.call("POST", f"{incident}/roles", {"role": "communicator", "to": f"contact:{name}"})
    unrelated = program.alarm(f"{name}-printer", "toner")
    program.call("POST", f"{incident}/alarms", {"alarms": [unrelated]})
    program.call("DELETE", f"{incident}/alarms/{unrelated}")
    eventually(lambda: "Déployé" in str(program.site.listed(f"{incident}/timeline")), 90, "the change is copied")
    for path in (incident, f"{incident}/timeline", f"{incident}/review"):
        program.call("GET", path)
    return incident


@contextmanager
def receiving_mail(program, mail_server):
    """Point ``mail_server`` at an inbox during the block, and yield the list of its mails."""
    inbox = Inbox()
    smtp = Controller(inbox, hostname=HOST, port=free_port())
    smtp.start()
    try:
        fields = {"host": HOST, "port": smtp.port, "security": "none", "sender": "status@example.org"}
        program.call("PUT", f"mail-servers/{mail_server}", fields)
        program.call("POST", f"mail-servers/{mail_server}/check")
        yield inbox.mails
        # The port becomes free, so later mail goes to the site, which rejects it.
        program.call("PATCH", f"mail-servers/{mail_server}", {"port": program.site.port})
    finally:
        smtp.stop()


def wait_for_link(mails, address, action):
    def find_link():
        text = "\n".join(mail.get_body(("plain",)).get_content() for mail in mails if mail["To"] == address)
        return re.search(rf"/status-page/[^/]+/{action}/\S+", text)

    return eventually(find_link, 120, f"{address} gets a link to {action}")[0]


def subscribe(program, name, incident):
    """Mail two subscribers, of whom one leaves. Return the other's link to unsubscribe."""
    page, ann, bob = f"status-pages/{name}", "ann@example.org", "bob@example.org"
    with receiving_mail(program, f"{name}-status") as mails:
        fields = {"subscriptions": True, "public_url": "https://status.example.org", "mail_server": f"{name}-status"}
        program.call("PATCH", page, fields)
        [mistake] = program.call("POST", f"{page}/subscribers", {"address": "brief@example.org"})
        program.call("DELETE", f"{page}/subscribers/{mistake['id']}")
        program.call("POST", f"{page}/subscribers", {"address": bob, "language": "fr"})

        form = program.saved[name]["status_page"].replace("?", "/subscribe?")
        program.call("GET", form)
        post_form(program, form, address=ann)
        follow_link(program, wait_for_link(mails, ann, "confirm"))
        program.call("POST", f"{incident}/updates", {"page": name, "title": "Orders fail", "message": "Désolés"})
        follow_link(program, wait_for_link(mails, bob, "unsubscribe"))
        link = wait_for_link(mails, ann, "unsubscribe")

        program.call("PUT", f"maintenance-windows/{name}-announced", future_day(5) | {"business_services": [name]})
        eventually(lambda: any("Planned" in mail["Subject"] for mail in mails), 120, "the maintenance is announced")
        eventually(lambda: not program.first(f"{page}/subscribers")["queued"], 60, "all mail is sent")
    return link


def follow_link(program, link):
    program.call("GET", link)
    post_form(program, link)


def dismiss_proposal(program, name):
    """Store two proposed SLA corrections on the day of the outage, and dismiss the first."""
    day = program.saved[name]["outage_day"]
    noon = int(datetime(day.year, day.month, day.day, tzinfo=UTC).timestamp()) + DAY // 2
    proposal = {"service": name, "created": datetime.now(UTC), "counts_as": "up", "recorded_as": "down", "output": "OK"}
    # The engine proposes a correction only for an event that arrives late across the end of a day.
    with program.site.database() as db:
        db.business_service_proposals.insert_many(
            proposal | {"_id": f"{name}/{start}/{start + 60}/up", "start": start, "stop": start + 60}
            for start in (noon, noon + HOUR)
        )
    program.call("DELETE", f"business-services/{name}/proposals/{noon}")


def list_mcp_tools(program):
    program.call("PUT", "mcp-settings/default", {"enabled": True})
    program.call("DELETE", "mcp-settings/default")
    save_object(program, "mcp-settings", "default", {"enabled": True}, temporary_id="default")
    meta = {"io.modelcontextprotocol/protocolVersion": MCP_VERSION, "io.modelcontextprotocol/clientCapabilities": {}}
    request = {"jsonrpc": "2.0", "id": 1, "method": "tools/list", "params": {"_meta": meta}}
    headers = {"X-Canopsis-Authkey": program.key, "MCP-Protocol-Version": MCP_VERSION, "Mcp-Method": "tools/list"}
    eventually(lambda: program.ask("POST", "/mcp", request, headers)[0] == 200, 60, "the MCP server is on")
    assert program.call("POST", "/mcp", request, headers)["result"]["tools"]


# --- after the update


def assert_runbooks_continue(program):
    run_job(program, program.saved["before"]["open_run"])
    alarm = program.alarm("before-repaired", "http")
    program.first(f"runs?alarm_id={alarm}&runbook=before-repair&state=succeeded")


def assert_incident_continues(program):
    saved = program.saved["before"]
    with receiving_mail(program, "before-status") as mails:
        program.call("POST", f"{saved['incident']}/updates", {"page": "before", "phase": "resolved", "message": "OK"})
        wait_for_link(mails, "ann@example.org", "unsubscribe")
    incident = program.site.one(saved["incident"])
    assert (incident["severity"], incident["open"]) == (1, False)
    [review] = program.call("GET", f"{saved['incident']}/review")
    for text in ("Orders are stuck", "File vidée", "Déployé", "Zoé before"):
        assert text in review["markdown"], text

    follow_link(program, saved["unsubscribe_link"])
    assert program.call("GET", "status-pages/before/subscribers") == []


def assert_devices_are_kept(program):
    user, push_setup = program.saved["before"]["paging"]
    assert read_push_setup(program, user) == push_setup


def assert_open_proposal_is_kept(program):
    [report] = program.call("GET", f"business-services/before/sla?period={program.saved['before']['outage_day']}")
    assert [proposal["start"] % DAY for proposal in report["proposals"]] == [13 * HOUR]
