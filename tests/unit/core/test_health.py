"""Deriving the problems of a site from its observed state."""

from dataclasses import replace

import pytest

from canopsis.core import health
from canopsis.core.disk_reserve.reserve import Shortage
from canopsis.core.health import DeadLetterSummary, HealthFacts, Instance, Problem, Process, Queue, Server, SpoolBacklog
from canopsis.core.references.dangling import DanglingReference

CHAIN = (Process("cleaner", ("in",)), Process("worker", ("w.00", "w.01"), 2))
CLEANER = Instance("instance:cleaner:h1:1", "cleaner", "h1", 1.0, starts=(500.0,))
WORKER = Instance("instance:worker:h1:1", "worker", "h1", 1.0, partitions=frozenset({0, 1}), starts=(500.0,))
BROKER = Server("rabbitmq-server", ("h1:5672", "h2:5672"))
DATABASE = Server("mongodb", ("h1:27017",))
QUEUES = tuple(Queue(name, 0, 1) for name in ("in", "w.00", "w.01"))
GOOD = HealthFacts((DATABASE, BROKER), (CLEANER, WORKER), CHAIN, QUEUES, (1, 1))


def problems_with(**changes: object) -> list[tuple[str, str, str]]:
    """Return the severity, location and text of each problem after changing some facts of a healthy site."""
    problems = health.problems(replace(GOOD, **changes))
    return [(problem.severity, problem.where, problem.what) for problem in problems]


def only_problem(**changes: object) -> tuple[str, str, str]:
    (problem,) = problems_with(**changes)
    return problem


def cleaner(**changes: object) -> Instance:
    return replace(CLEANER, **changes)


def worker(**changes: object) -> Instance:
    return replace(WORKER, **changes)


def test_healthy_site_has_no_problems():
    assert problems_with() == []
    assert health.worst([]) == "well"


def test_worst_problem_is_listed_first_and_sets_the_site_state():
    problems = health.problems(
        replace(GOOD, letters=DeadLetterSummary(99, "x"), servers=(replace(DATABASE, error="timed out"), BROKER))
    )
    assert [problem.severity for problem in problems] == ["down", "degraded"]
    assert health.worst(problems) == "down"
    assert health.worst(problems[1:]) == "degraded"


def test_high_event_latency_is_reported_even_with_a_short_queue():
    assert problems_with(instances=(CLEANER, worker(waited=30.0))) == []
    severity, where, what = only_problem(instances=(CLEANER, worker(waited=151.4)))
    assert (severity, where) == ("degraded", "worker:h1:1")
    assert "waited 151 s" in what


def test_problem_is_formatted_as_one_line():
    assert Problem("down", "a", "b").text() == "a: b"
    assert Problem("down", "a", "b", "c").text() == "a: b; c"


def test_unreachable_login_provider_is_reported_as_degraded():
    hosts = ("ldap1:636", "ldap2:636")
    severity, where, what = only_problem(logins=(Server("ldap", hosts, error="timed out"),))
    assert (severity, where) == ("degraded", "login by ldap")
    assert "ldap1:636, ldap2:636 does not answer: timed out" in what
    severity, _, what = only_problem(logins=(Server("ldap", hosts, away={"ldap2:636": "refused"}),))
    assert (severity, what) == ("degraded", "ldap2:636 does not answer, others do: refused")


class TestServers:
    def test_unreachable_database_is_reported_as_down(self):
        problem = only_problem(servers=(replace(DATABASE, error="timed out"),))
        assert problem == ("down", "mongodb (h1:27017)", "does not answer the web server: timed out")

    def test_a_rejected_login_names_the_file_to_correct(self):
        (problem,) = health.problems(replace(GOOD, servers=(replace(DATABASE, error="Authentication failed"),)))
        assert problem.severity == "down"
        assert "[webserver] in etc/storage.conf" in problem.text()

    def test_blocked_broker_is_reported_as_down(self):
        problem = only_problem(servers=(replace(BROKER, blocked="low on memory"),))
        assert problem == ("down", "rabbitmq-server (h1:5672, h2:5672)", "takes no messages: low on memory")

    def test_one_unreachable_broker_node_is_reported_as_degraded(self):
        problem = only_problem(servers=(replace(BROKER, away={"h2:5672": "refused"}),))
        assert problem == ("degraded", "rabbitmq-server on h2:5672", "does not answer: refused")

    @pytest.mark.parametrize(("schema", "severity"), [((0, 1), "down"), ((2, 1), "degraded")])
    def test_database_schema_mismatch_is_reported(self, schema, severity):
        assert only_problem(schema=schema)[:2] == (severity, "the database")


class TestProcesses:
    def test_process_without_instances_is_reported_as_down(self):
        assert only_problem(instances=(WORKER,)) == ("down", "process cleaner", "no instance is running")

    def test_missing_engines_are_reported_without_a_known_chain(self):
        assert only_problem(instances=(), chain=(), queues=()) == ("down", "engines", "no engine process is running")
        assert problems_with(chain=(), queues=()) == []

    def test_unavailable_instance_and_queue_data_adds_no_problems(self):
        assert problems_with(instances=None, queues=None) == []

    @pytest.mark.parametrize(("held", "severity"), [(frozenset(), "down"), (frozenset({1}), "degraded")])
    def test_unassigned_partitions_are_reported(self, held, severity):
        free = "0" if held else "0, 1"
        problem = only_problem(instances=(CLEANER, worker(partitions=held)))
        assert problem == (severity, "process worker", f"no process works on partitions {free}")

    def test_unassigned_partitions_just_after_startup_are_reported_as_starting(self):
        young = worker(partitions=frozenset(), starts=(7.0,))
        assert only_problem(instances=(CLEANER, young)) == (
            "starting",
            "process worker",
            "no process works on partitions 0, 1 yet",
        )

    def test_host_that_stopped_reporting_is_reported_as_degraded(self):
        gone = [
            replace(instance, id=instance.id.replace("h1", "h3"), host="h3", age=age, partitions=frozenset())
            for instance, age in ((CLEANER, 40.0), (WORKER, 41.0))
        ]
        severity, where, what = only_problem(instances=(CLEANER, WORKER, *gone))
        assert (severity, where) == ("degraded", "host h3")
        assert what == "cleaner:h3:1, worker:h3:1 stopped reporting 40 s ago without shutting down"

    @pytest.mark.parametrize(
        "state", ["waiting for the broker: ACCESS_REFUSED", "waiting for the broker: cannot subscribe"]
    )
    def test_stalled_instance_is_down_if_alone_and_degraded_otherwise(self, state):
        assert only_problem(instances=(cleaner(state=state), WORKER)) == ("down", "cleaner:h1:1", state)
        second = cleaner(id="instance:cleaner:h2:1", host="h2", state=state)
        assert only_problem(instances=(CLEANER, second, WORKER)) == ("degraded", "cleaner:h2:1", state)

    @pytest.mark.parametrize("state", ["starting cleaner_events", "waiting for the broker: Connection refused"])
    def test_starting_instance_is_reported_as_down_after_the_grace_period(self, state):
        starting = cleaner(state=state, starts=(2.0,))
        assert only_problem(instances=(starting, WORKER))[0] == "starting"
        assert only_problem(instances=(replace(starting, starts=(60.0,)), WORKER))[0] == "down"

    def test_crash_looping_instance_is_reported(self):
        dying = cleaner(starts=(290.0, 200.0, 40.0), error="ValueError: year -2")
        assert only_problem(instances=(dying, WORKER)) == (
            "down",
            "cleaner:h1:1",
            "keeps crashing: 3 starts in 5 minutes, last error: ValueError: year -2",
        )
        killed = replace(dying, error="")
        steady = cleaner(id="instance:cleaner:h2:1", host="h2")
        assert only_problem(instances=(killed, steady, WORKER)) == (
            "degraded",
            "cleaner:h1:1",
            "keeps crashing: 3 starts in 5 minutes",
        )
        assert problems_with(instances=(cleaner(starts=(400.0, 200.0, 40.0)), WORKER)) == []

    def test_crashed_instance_is_reported_with_its_error(self):
        ended = cleaner(ended=True, error="ValueError: x", age=60.0)
        assert problems_with(instances=(ended, WORKER)) == [
            ("down", "process cleaner", "no instance is running"),
            ("down", "cleaner:h1:1", "ended: ValueError: x"),
        ]

    def test_stalled_instance_outside_the_chain_is_reported(self):
        other = cleaner(id="instance:old:h1:1", process="old", state="waiting for the database")
        assert only_problem(instances=(CLEANER, WORKER, other))[:2] == ("down", "old:h1:1")

    def test_failing_periodic_task_is_reported_as_degraded(self):
        failing = worker(beats={"alarm": "timed out"})
        assert only_problem(instances=(CLEANER, failing)) == (
            "degraded",
            "worker:h1:1",
            "the periodic task (beat) of alarm fails: timed out",
        )
        assert "the beat" not in str(problems_with(instances=(CLEANER, replace(failing, age=60.0))))


class TestQueues:
    def test_missing_queue_or_exchange_is_reported_as_down(self):
        assert only_problem(queues=(Queue("in", None), *QUEUES[1:]))[:2] == ("down", "queue in")
        broker = replace(BROKER, missing=("canopsis.dead",))
        assert only_problem(servers=(DATABASE, broker))[:2] == ("down", "exchange canopsis.dead")

    def test_queue_without_a_consumer_is_reported_as_down(self):
        unread = (Queue("in", 3), *QUEUES[1:])
        assert only_problem(queues=unread) == ("down", "queue in", "it has no consumer, 3 messages wait")
        assert only_problem(queues=unread, instances=(cleaner(starts=(3.0,)), WORKER))[0] == "starting"

    def test_empty_queue_may_lack_a_consumer_for_twenty_seconds(self):
        assert problems_with(queues=(Queue("in", 0, 0, unread_for=19.0), *QUEUES[1:])) == []
        assert only_problem(queues=(Queue("in", 0, 0, unread_for=21.0), *QUEUES[1:]))[1] == "queue in"

    def test_missing_process_is_not_also_reported_for_its_queue(self):
        assert only_problem(queues=(Queue("in", 3), *QUEUES[1:]), instances=(WORKER,))[1] == "process cleaner"

    def test_persistent_backlog_is_reported_as_degraded(self):
        long = Queue("in", 1000, 1, standing_for=60.0)
        assert only_problem(queues=(long, *QUEUES[1:])) == (
            "degraded",
            "queue in",
            "1000 messages wait, and the backlog has not shrunk for 60 s",
        )
        for less in (replace(long, messages=999), replace(long, standing_for=59.0)):
            assert problems_with(queues=(less, *QUEUES[1:])) == []


def test_ten_recent_dead_letters_are_reported_as_degraded():
    assert only_problem(letters=DeadLetterSummary(10, "not JSON")) == (
        "degraded",
        "dead letters",
        "10 in 5 minutes, the newest: not JSON",
    )
    assert problems_with(letters=DeadLetterSummary(9, "not JSON")) == []


def test_expected_processes_are_read_from_the_stored_engine_configuration():
    kept = {"cleaner": {"queues": ["in"], "partitions": 0}, "idle": {}}
    assert health.processes(kept) == (Process("cleaner", ("in",)), Process("idle"))


class TestReady:
    """The readiness check that load balancers use."""

    def refusals(self, entry: Queue | None = QUEUES[0], idle_for: float = 0.0, **changes: object) -> list[str]:
        servers = (DATABASE, replace(BROKER, **changes))
        return health.not_ready_reasons(servers, entry, idle_for, 30.0)

    def test_readiness_tolerates_an_unknown_or_briefly_idle_queue(self):
        assert self.refusals() == []
        assert self.refusals(None, 99.0) == []
        assert self.refusals(idle_for=30.0) == []

    def test_readiness_fails_with_a_reason_for_each_broker_problem(self):
        assert self.refusals(error="secret") == ["rabbitmq-server away"]
        assert self.refusals(missing=("canopsis.events",)) == ["rabbitmq-server has no exchange canopsis.events"]
        assert self.refusals(blocked="secret") == ["rabbitmq-server takes no messages"]
        assert self.refusals(Queue("in", None)) == ["the queue of new events is missing"]
        assert self.refusals(idle_for=31.0) == ["new events are not read by any process"]


def test_unusable_rules_are_only_a_warning():
    rules = [health.UnusableRule("event-filter", f"r{number}") for number in range(health.MAX_LISTED_RULES + 2)]
    severity, where, what = only_problem(unusable=rules)
    assert (severity, where) == ("warning", "rules (event-filter)")
    assert what.endswith("r19 and 2 more")
    assert health.worst(health.problems(replace(GOOD, unusable=rules))) == "well"


def test_silent_sources_are_only_a_warning():
    silent = [health.SilentSource("nagios", f"p{number}", 86_460.0) for number in range(health.MAX_LISTED_SOURCES + 2)]
    what = "has been silent since 1970-01-02 00:01 UTC: its problems go unseen"
    assert only_problem(silent=silent[:1]) == ("warning", "source nagios/p0", what)
    problems = health.problems(replace(GOOD, silent=silent))
    assert (len(problems), problems[-1].what, health.worst(problems)) == (
        health.MAX_LISTED_SOURCES + 1,
        "2 more are silent",
        "well",
    )


def test_unnotified_alarms_of_many_rules_are_summarised():
    rules = range(health.MAX_UNNOTIFIED_FINDINGS + 2)
    groups = [health.UnnotifiedAlarms(f"rule{number}", "a newer reason", 2) for number in rules]
    first, *_, last = health.problems(health.HealthFacts(unnotified=groups))
    assert first.what == "nobody was notified of 2 alarms: a newer reason"
    assert last.what == "nobody was notified of 4 more"


def test_items_that_a_periodic_task_skips_are_counted_and_named():
    skipped = {"reports": health.SkippedItems(3, ["report schedule a", "report schedule b"])}
    what = "the periodic task (beat) of reports skips 3 items that fail: report schedule a, report schedule b, …"
    assert only_problem(instances=(cleaner(skipped=skipped), WORKER)) == ("warning", "cleaner:h1:1", what)


def test_configuration_that_needs_an_engine_which_does_not_run_gives_a_warning():
    kinds, own_chain = ["business-service", "heartbeat"], (cleaner(engines=["cleaner"]), worker(engines=["context"]))
    what = "does not run, so the items of the kind business-service have no effect"
    assert only_problem(instances=own_chain, kinds=kinds) == ("warning", "engine business_services", what)
    assert problems_with(instances=own_chain) == []
    assert only_problem(instances=own_chain[1:], kinds=kinds)[:2] == ("down", "process cleaner")


def test_a_source_that_loses_failures_is_only_a_warning_with_advice():
    lost = health.LostFailure("icinga/p1", "Failures are ignored as late.", "Correct the clock.")
    [problem] = health.problems(replace(GOOD, lost=[lost]))
    assert problem == Problem("warning", "source icinga/p1", lost.text, "Correct the clock; see: canopsis sources")


def test_many_sources_that_lose_failures_are_summarised():
    lost = [health.LostFailure(f"icinga/p{number}", "", "") for number in range(health.MAX_LISTED_SOURCES + 2)]
    *listed, summary = problems_with(lost=lost)
    assert len(listed) == health.MAX_LISTED_SOURCES
    assert summary == ("warning", "sources", "2 more lose failures")


@pytest.mark.parametrize("is_severe", [False, True])
def test_a_shortage_of_disk_space_degrades_the_site_and_says_what_is_not_stored(is_severe):
    shortage = Shortage(start=0.0, member="db1:27017", free_mb=900, needed_mb=2150, is_severe=is_severe)
    [problem] = health.problems(replace(GOOD, shortage=shortage))
    assert (problem.severity, problem.where) == ("degraded", health.DISK_RESERVE)
    assert "db1:27017 has 900 MB" in problem.what
    assert "metrics" in problem.what
    assert ("log events and traps" in problem.what) is is_severe
    assert "2150 MB" in problem.todo


@pytest.mark.parametrize(
    ("spool", "severity", "text"),
    [
        (SpoolBacklog("h1", posts=1, age=60.0), "warning", "1 post waits"),
        (SpoolBacklog("h1", posts=3, age=61.0), "down", "3 posts wait"),
        (SpoolBacklog("h1", rejected=2), "warning", "2 accepted posts were set aside"),
        (SpoolBacklog("h1", error="Permission denied"), "degraded", "Permission denied"),
    ],
)
def test_the_site_is_reported_down_only_if_a_spooled_post_has_waited_for_over_a_minute(spool, severity, text):
    [problem] = health.problems(replace(GOOD, spool=spool))
    assert (problem.severity, problem.where) == (severity, "the web server's spool on h1")
    assert text in problem.what


def test_queues_that_the_web_server_may_not_inspect_are_only_a_warning():
    severity, _, what = only_problem(servers=(DATABASE, replace(BROKER, denied=("w.00", "w.01"))))
    assert severity == "warning"
    assert "inspect w.00, w.01" in what


def test_the_first_twenty_dangling_references_are_listed_and_the_others_are_counted():
    reference = DanglingReference(
        kind="notification-rule", item_name="Nights", field="to", target="contact", name="anne", reason="missing"
    )
    *listed, rest = problems_with(dangling=[reference] * 23)
    assert listed == [("warning", "notification rule Nights", "to names the contact anne, which does not exist")] * 20
    assert rest == ("warning", "references", "3 more lead nowhere")
