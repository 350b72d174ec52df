"""A problem that begins and ends while Canopsis is down is reported afterwards, and that time is not counted as up."""

import json
import signal
import time
import uuid
from contextlib import contextmanager

import pytest
from aiosmtpd.controller import Controller

from canopsis.ops.host import daemon
from canopsis.store.business_services import states
from tests.site.local_site import HOST, descendants, eventually, send_signal
from tests.support.inbox import Inbox
from tests.support.servers import free_port
from tests.support.sla_seconds import counted_seconds

pytestmark = pytest.mark.long

EVERYTHING = "everything"
ENGINES = ("engine-worker", "engine-sender")
PROBLEM_SECONDS = 40
OUTAGE_SECONDS = 70
"""Over a minute: after a shorter delay, the queued events are evidence for that time."""


@pytest.fixture
def watched_host(site):
    """A new host with a business service and a rule of the same name, and the mails of that rule."""
    host = f"blind-{uuid.uuid4().hex[:8]}"
    smtp = Controller(Inbox(), hostname=HOST, port=free_port())
    smtp.start()
    items = {
        "mail-servers/default": {"host": HOST, "port": smtp.port, "security": "none", "sender": "canopsis@example.org"},
        f"notification-rules/{host}": {"pattern": {"component": host, "state": 2}, "to": [f"{host}@example.org"]},
        f"business-services/{host}": {"members": [{"entity": host}]},
    }
    post_check(site, host, state=0, timestamp=int(time.time()))
    for path, item in items.items():
        site.ask("PUT", path, json.dumps(item).encode()).require_success()
    yield host, smtp.handler.mails
    for path in reversed(items):
        site.ask("DELETE", path)
    smtp.stop()


def post_check(site, host, *, state, timestamp):
    event = {"connector": "test", "connector_name": "blind", "component": host, "state": state, "timestamp": timestamp}
    body = json.dumps(event | {"event_id": f"{host}-{timestamp}"}).encode()
    eventually(lambda: site.ask("POST", "events", body).good, 60, "the check is accepted")


def wait_until(moment):
    time.sleep(max(0, moment - time.time()))  # noqa: TID251 - the outage follows a timetable


@contextmanager
def frozen(site, program):
    pids = [site.pid(program), *descendants(site.pid(program))]
    send_signal(pids, signal.SIGSTOP)
    try:
        yield
    finally:
        send_signal(pids, signal.SIGCONT)


@contextmanager
def power_cut(site):
    parents = [process.pid for process in (*daemon.keepers(site.prefix), daemon.running(site.prefix))]
    send_signal([*parents, *(pid for parent in parents for pid in descendants(parent))], signal.SIGKILL)
    try:
        yield
    finally:
        site.good("hypcontrol", "start")


@pytest.mark.parametrize("program", [*ENGINES, "webserver", "rabbitmq-server", "mongodb", EVERYTHING])
def test_a_problem_during_an_outage_is_reported_with_its_duration_and_blind_time_is_not_up(site, watched_host, program):
    host, mails = watched_host
    eventually(
        lambda: any(figures["seconds"]["up"] > 10 for figures in site.listed("sla", business_service=host)),
        120,
        "the business service is up",
    )

    spooled = []
    with power_cut(site) if program == EVERYTHING else frozen(site, program):
        began = int(time.time())
        problem = range(began + 10, began + 10 + PROBLEM_SECONDS)
        for state, timestamp in ((2, problem.start), (0, problem.stop)):
            wait_until(timestamp)
            if program in ENGINES:
                post_check(site, host, state=state, timestamp=timestamp)
            else:
                spooled.append((state, timestamp))
        wait_until(began + OUTAGE_SECONDS)
    site.ready()
    for state, timestamp in spooled:
        post_check(site, host, state=state, timestamp=timestamp)

    delivered = time.time()
    with site.database() as db:
        eventually(lambda: states.final_until(db, time.time()) > delivered + 5, 120, "the history is final")
        [figures] = site.listed("sla", business_service=host)
        counted = counted_seconds(db, figures)
    assert [second for second, category in counted.items() if category == "down"] == list(problem)
    # Without the sender, events are still processed, so no time is blind.
    if program != "engine-sender":
        assert [second for second in range(began + 2, began + OUTAGE_SECONDS) if counted[second] == "up"] == []

    eventually(lambda: mails, 60, "the problem is reported")
    assert f"CRITICAL for {PROBLEM_SECONDS}s" in mails[-1]["Subject"], [mail["Subject"] for mail in mails]
