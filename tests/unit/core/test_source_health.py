"""Which input counts as a lost failure, whose it is, and what is quoted of it."""

import pytest

from canopsis.core.event_types.check import Check
from canopsis.core.events.event import SOURCE_ALARM_AUTHOR
from canopsis.core.events.slow_clocks import SlowClocks
from canopsis.core.source_health import ignored_checks
from canopsis.core.source_health.ignored_checks import IgnoredChecks
from canopsis.core.source_health.observations import SourceSample, observe_dead_letter, observe_unprocessed
from canopsis.core.source_health.report import describe_loss
from canopsis.prove import plan
from canopsis.runtime.contract import encode


def check(**fields):
    return Check(**{"connector": "icinga", "connector_name": "p1.lan", "component": "db", "state": 2} | fields)


@pytest.mark.parametrize(
    ("body", "routing_key", "is_failure"),
    [
        (encode(check()), "", True),
        (b'[{"event_type": "envelope", "event": %s}]' % encode(check()), "", True),
        (b"\xff not JSON", "icinga.p1.lan.check.component.db", True),
        (encode(check(state=0)), "", False),
        (encode(check(author=SOURCE_ALARM_AUTHOR)), "", False),
    ],
)
def test_a_dead_letter_belongs_to_its_source(body, routing_key, is_failure):
    [observation] = observe_dead_letter(body, "why", routing_key=routing_key, is_invalid=False)
    assert (observation.source, observation.is_lost_failure) == (("icinga", "p1.lan"), is_failure)


@pytest.mark.parametrize(
    "secret",
    [
        '{"routing_key": "hunter2"}',
        '{"basicAuthPass": "my \\" hunter2"}',
        '{"headers": "{\\"X-Token\\": \\"hunter2\\"}"}',
        "{'password': 'hunter2…",
        "token=hunter2&cmd=submitcheck",
        "Authorization: Bearer hunter2",
        "postgres://app:hunter2@db/shop",
        "https://chat.example.org/hooks/hunter2hunter2hunter2",
    ],
)
def test_samples_hide_secrets(secret):
    text = f"db is down {secret}"
    for example in (text.encode(), {"output": text}):
        sample = observe_unprocessed(example, "rejected", text, default_source=("a", "b")).to_sample(0)
        assert "db is down" in sample.text
        assert "hunter2" not in repr(sample)


@pytest.mark.parametrize(
    ("outcome", "pause", "lag", "fields", "is_lost"),
    [
        pytest.param("late", 5, 3600, {}, True, id="a slow clock"),
        pytest.param("late", 0.1, 3600, {}, False, id="a backlog"),
        pytest.param("late", 5, 2, {}, False, id="overtaken"),
        pytest.param("late", 5, 3600, {"state": 0}, False, id="no failure"),
        pytest.param("late", 5, 3600, {"connector": plan.CONNECTOR}, False, id="late on purpose, by canopsis prove"),
        pytest.param("repeated", 5, 0, {}, False, id="each redelivered once"),
    ],
)
def test_ignored_checks_are_lost_only_if_it_keeps_happening(outcome, pause, lag, fields, is_lost):
    ignored = IgnoredChecks()
    times = [10_000 + number * pause for number in range(20)]
    checks = {now: check(timestamp=now - lag, event_id=str(now), **fields) for now in times}
    assert any(ignored.observe(checks[now], outcome, None, now).is_lost_failure for now in times) == is_lost


def test_the_alarm_of_a_source_does_not_delay_the_correction_of_its_clock():
    clocks = SlowClocks()
    clocks.observe(check(timestamp=0), 3600)
    clocks.observe(check(timestamp=3660, author=SOURCE_ALARM_AUTHOR), 3660)
    assert clocks.observe(check(timestamp=120), 3720)


def test_an_invalid_check_without_a_state_is_rejected_and_may_be_a_failure():
    body = b'{"event_type": "check", "connector": "icinga", "connector_name": "p1.lan", "component": "db"}'
    [observation] = observe_dead_letter(body, "state is missing", routing_key="", is_invalid=True)
    assert (observation.outcome, observation.is_lost_failure) == ("rejected", True)


def test_the_sample_of_a_late_check_shows_its_service_state_output_and_age():
    late = check(resource="disk", source_type="resource", output="99 % full", timestamp=6400)
    sample = IgnoredChecks().observe(late, "late", None, 10_000).to_sample(10_000)
    assert sample.text == "db/disk critical: 99 % full"
    assert sample.reason.startswith("It was 1h old on arrival")


def test_a_flood_of_repeated_events_does_not_hide_the_lost_failures_of_another_source(monkeypatch):
    monkeypatch.setattr(ignored_checks, "_MAX_STREAKS", 10)
    ignored, are_lost = IgnoredChecks(), []
    for now in (3600, 3660, 3720):
        are_lost.append(ignored.observe(check(timestamp=now - 3600), "late", None, now).is_lost_failure)
        for number in range(25):
            ignored.observe(check(connector_name="flood", event_id=f"{now}.{number}"), "repeated", None, now)
    assert are_lost == [False, False, True]


@pytest.mark.parametrize("varying", ["event_id", "connector_name"])
def test_many_redelivered_events_use_bounded_memory_and_a_reused_id_is_still_noticed(monkeypatch, varying):
    monkeypatch.setattr(ignored_checks, "_MAX_STREAKS", 10)
    ignored = IgnoredChecks()
    for number in range(25):
        ignored.observe(check(**{varying: str(number)}), "repeated", None, 0)
    assert len(ignored._streaks) <= 10

    observations = [ignored.observe(check(event_id="reused"), "repeated", None, now) for now in (5, 10, 15)]
    assert [observation.is_lost_failure for observation in observations] == [False, False, True]


@pytest.mark.parametrize(
    ("text", "quote"), [("db critical: full", ' For example: "db critical: full".'), ("", "")], ids=["text", "no text"]
)
def test_a_loss_names_the_source_quotes_the_failure_and_says_what_to_do(text, quote):
    loss = describe_loss("connector:icinga/poller1", "late", SourceSample(0, text, "It was 1h old."))
    assert loss.source == "icinga/poller1"
    assert loss.text == f"Failures from icinga/poller1 are ignored as late.{quote} Reason: It was 1h old"
    assert "Correct the clock" in loss.advice
