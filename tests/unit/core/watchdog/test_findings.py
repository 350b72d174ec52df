"""Which statuses the watchdog takes for a failure."""

import pytest

from canopsis.core.health import DISK_RESERVE
from canopsis.core.watchdog.findings import DISK, SITE, Inspector
from canopsis.core.watchdog.outages import update_outages

DOWN = {"severity": "down", "where": "process sender", "what": "no instance is running", "todo": "start it"}
SENDER = {"process": "sender", "engines": ["notification_sender"], "partitions": []}
STUCK_SENDER = SENDER | {"stuck_beats": ["notification_sender"], "beats": {"notification_sender": "it is stuck"}}


def engine(host="h1", events=0, process="worker", **facts):
    instance = {"_id": f"instance:{process}:{host}:1", "process": process, "host": host, "alive": True, "age": 0}
    return instance | {"partitions": [0], "counters": {"alarm": {"in": events}}} | facts


def status(*engines, problems=(), unreachable="", away=None):
    servers = [
        {"name": server, "reachable": server != unreachable, "blocked": "", "away": away or {}}
        for server in ("mongodb", "rabbitmq-server")
    ]
    return {"engines": engines, "problems": problems, "servers": servers}


def inspect(*statuses):
    """Return the findings of the last of several checks, made 10 s apart on the host h1."""
    inspector = Inspector("h1")
    for number, status in enumerate(statuses):
        findings = inspector.inspect(status, 10.0 * number)
        if inspector.needs_probe(findings, 10.0 * number):
            inspector.note_accepted_probe(10.0 * number)
    return findings


def test_only_problems_that_stop_the_site_are_failures():
    problems = [
        DOWN,
        *(DOWN | {"severity": severity, "where": severity} for severity in ("degraded", "starting", "warning")),
    ]
    assert inspect(status(problems=problems)).failures == {SITE: ["process sender: no instance is running; start it"]}


def test_a_shortage_of_disk_space_is_a_failure_although_the_site_is_only_degraded():
    shortage = {"severity": "degraded", "where": DISK_RESERVE, "what": "db1 has 900 MB free", "todo": "add space"}
    assert inspect(status(problems=[shortage])).failures == {DISK: ["db1 has 900 MB free; add space"]}


@pytest.mark.parametrize(("counts", "expected"), [((5, 6), True), ((5, 5), False), ((5, 0), False), ((5,), False)])
def test_events_count_as_flowing_only_if_a_workers_event_counter_increases(counts, expected):
    statuses = (status(engine(events=count), engine(events=99 * place, **SENDER)) for place, count in enumerate(counts))
    assert inspect(*statuses).events_pass is expected


def test_a_site_that_looks_healthy_is_down_if_no_probe_gets_through():
    assert inspect(*(status(engine(events=number // 2)) for number in range(20))).failures == {}
    assert "no worker processes them" in inspect(*[status(engine())] * 4).failures[SITE][0]


def test_stalled_event_processing_stays_a_failure_on_later_checks():
    assert SITE in inspect(*[status(engine())] * 8).failures


def test_lost_host_is_a_host_failure_and_only_local_engines_are_restarted():
    findings = inspect(status(engine("h1"), engine("h2", alive=False)))
    assert ([*findings.failures], findings.unresponsive) == (["host:h2"], set())
    assert inspect(status(engine("h1", alive=False, n=2), engine("h2"))).unresponsive == {"engine-worker-2"}


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        ("timed out", ["host:10.0.0.3"]),
        ("No route to host", ["host:10.0.0.3"]),
        pytest.param("[Errno 111] Connection refused", [], id="restarting"),
        pytest.param("it is neither primary nor secondary", [], id="catching up"),
    ],
)
def test_a_host_without_engines_is_lost_if_it_does_not_respond_at_all(error, expected):
    assert [*inspect(status(engine(), away={"10.0.0.3:27017": error})).failures] == expected


def minutes_until_reported(error_at):
    """Return when the watchdog reports a member whose error after some seconds is ``error_at(seconds)``, or None."""
    inspector, outages = Inspector("h1"), []
    for now in range(0, 1800, 10):
        findings = inspector.inspect(status(engine(events=now), away=error_at(now)), now)
        outages = update_outages(outages, findings.failures, elapsed=10, now=now)
        if any(outage.is_due for outage in outages):
            return now / 60
    return None


@pytest.mark.parametrize("error", ["[Errno 111] Connection refused", "it is neither primary nor secondary"])
def test_a_crashed_member_on_a_responding_host_is_reported_within_ten_minutes(error):
    assert minutes_until_reported(lambda _now: {"h2:27017": error}) == 7


def test_a_member_that_keeps_crashing_is_reported_within_ten_minutes():
    minutes = minutes_until_reported(lambda now: {"h2:5672": "Connection refused"} if now % 60 else {})
    assert minutes is not None
    assert minutes < 10


def test_a_slow_rolling_restart_is_not_reported():
    assert minutes_until_reported(lambda now: {f"h{now // 240 % 3}:5672": "Connection refused"}) is None


@pytest.mark.parametrize(
    ("address", "silent_for", "expected"),
    [
        pytest.param("10.0.0.3", 20, ["host:h3"], id="at the same time"),
        pytest.param("h3.example.org", 3600, ["host:h3"], id="with the same name"),
        pytest.param("10.0.0.4", 3600, ["host:h3", "host:10.0.0.4"], id="another host, later"),
    ],
)
def test_unreachable_servers_and_engines_on_one_host_are_reported_as_one_failure(address, silent_for, expected):
    checks = (
        status(engine(events=at), engine("h3", alive=False, age=silent_for + at), away={f"{address}:5672": "timed out"})
        for at in range(0, 600, 10)
    )
    assert [*inspect(*checks).failures] == expected


def test_an_engine_is_stuck_if_its_batch_makes_no_progress_although_the_servers_work():
    assert inspect(*[status(engine(waited=600))] * 4).unresponsive == {"engine-worker"}
    working_off_a_backlog = (status(engine(waited=600, events=number)) for number in range(4))
    assert inspect(*working_off_a_backlog).unresponsive == set()
    assert inspect(*[status(engine(waited=600), unreachable="rabbitmq-server")] * 4).unresponsive == set()


def test_a_worker_that_stops_reading_its_queues_is_stuck_although_another_works():
    findings = inspect(*(status(engine(poll_age=40), engine("h2", events=count, poll_age=1)) for count in range(4)))
    assert ([*findings.failures], findings.unresponsive) == (["host:h1"], {"engine-worker"})
    assert inspect(status(engine(poll_age=40), unreachable="rabbitmq-server")).unresponsive == set()


def test_a_stuck_sender_is_a_site_outage_unless_another_sender_is_running():
    assert SITE in inspect(status(engine(**STUCK_SENDER))).failures
    findings = inspect(status(engine(**STUCK_SENDER), engine("h2", **SENDER)))
    assert ([*findings.failures], findings.unresponsive) == (["host:h1"], {"engine-sender"})


def test_a_failing_periodic_task_of_the_sender_is_a_site_outage():
    failing = engine(**SENDER, beats={"notification_sender": "KeyError"})
    assert "KeyError" in inspect(status(failing, engine("h2", **SENDER))).failures[SITE][0]
