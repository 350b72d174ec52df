"""A repeat that is only counted has the same effects as one that is written, also if the worker loses its cache."""

import random

import pytest

from canopsis.core.lifecycle import repeats
from canopsis.store.history import event_log
from tests.unit.engines.engines_fakes import NOW
from tests.unit.engines.test_alert_reporters import LIFETIME, Site, alert

FIRST, SECOND = alert(0, link="http://prom-a:9090/graph"), alert(7, link="http://prom-b:9090/graph")


@pytest.fixture
def site():
    """An alert that was last written at 70 s, and whose repeat at 130 s is only counted."""
    site = Site().at(10).direct(FIRST).at(70).direct(FIRST).at(130).direct(FIRST)
    assert site.alarm["last_event"] == NOW + 70
    return site


def act(site, event_type):
    names = {name: site.alarm[name] for name in ("component", "resource", "source_type")}
    sender = {"connector": "canopsis", "connector_name": "api", "author": "ann"}
    site.send(names | sender | {"event_type": event_type, "alarm_id": site.alarm["_id"]})


def test_two_replicas_that_repeat_every_minute_cause_a_write_for_every_third_repeat_at_most():
    site = Site()
    for minute in range(60):
        site.at(10 + 60 * minute).direct(FIRST).at(40 + 60 * minute).direct(SECOND)
    assert site.state == 2
    assert site.alarm["rev"] <= 120 / 3 + 2
    assert len(site.chain.logged_checks()) == 120


def test_the_next_write_stores_the_count_and_the_last_time(site):
    site.at(140).acknowledge()
    [stored] = site.alarm["alerts"]
    assert (site.alarm["events_count"], site.alarm["last_event"]) == (3, NOW + 130)
    assert (stored["last_seen"], stored["ends"]) == (NOW + 130, NOW + 130 + LIFETIME)


def test_the_stored_times_of_an_alert_with_a_distant_end_lag_by_five_minutes_at_most():
    site = Site()
    for seconds in range(10, 2000, 60):
        site.at(seconds).direct(alert(0, end=seconds + 86_400))
        assert site.alarm["last_event"] >= NOW + seconds - 300


@pytest.mark.parametrize("restarts", [False, True])
def test_an_alert_expires_at_the_end_of_its_last_repeat(site, restarts):
    if restarts:
        site.chain.restart()
    assert [site.at(moment + LIFETIME).state for moment in (71, 129, 131)] == [2, 2, 0]


def test_a_repeat_with_an_earlier_end_shortens_the_alert(site):
    site.at(135).direct(FIRST | alert(0, end=290))
    assert [site.at(moment).state for moment in (289, 291)] == [2, 0]


@pytest.mark.parametrize("restarts", [False, True])
def test_a_repeat_reopens_an_alert_that_a_person_resolved(site, restarts):
    act(site, "resolve")
    if restarts:
        site.chain.restart()
    assert site.state == 0
    assert site.at(140).direct(FIRST).state == 2


def test_a_redelivered_repeat_does_not_reopen_an_alert_that_a_person_resolved(site):
    repeat = site.chain.logged_checks()[-1]
    act(site.at(131), "resolve")
    site.chain.restart()
    site.chain.deliver([repeat])
    assert site.state == 0


def test_a_repeat_with_a_new_annotation_is_written_at_once(site):
    site.at(135).direct(FIRST | {"annotations": {"value": "97"}})
    assert site.alarm["alerts"][0]["annotations"] == ["value=97"]


def test_a_restart_of_prometheus_and_of_the_worker_keeps_the_acknowledgement():
    site = Site().at(10).direct(FIRST)
    site.acknowledge()
    site.at(70).direct(FIRST).at(130).direct(FIRST).chain.restart()
    site.chain.store.now = NOW + 100 + LIFETIME
    assert site.direct(FIRST | alert(90 + LIFETIME)).is_acknowledged


def test_a_restarted_worker_does_not_search_the_log_for_repeats_that_the_next_ones_supersede(site, monkeypatch):
    monkeypatch.setattr(event_log, "expiring_checks", lambda *_search: pytest.fail("the log was searched"))
    site.chain.restart()
    for seconds in range(190, 1000, 60):
        assert site.at(seconds).direct(FIRST).state == 2


def play(seed: int, *, restarts: bool) -> list[object]:
    """Return what operators see while two replicas repeat, pause, restart and end two alerts of one alarm."""
    chance, site, seen, seconds = random.Random(seed), Site(), [], 0
    starts = dict.fromkeys([(link, severity) for link in "ab" for severity in ("critical", "warning")], 0)
    for _ in range(150):
        seconds += chance.choice([5, 5, 10, 10, 15, 20, 30, 30, 45, 130])
        site.at(seconds)
        link, severity = reporter = chance.choice(list(starts))
        step, loses_cache = chance.random(), chance.random() < 0.04
        if restarts and loses_cache:
            site.chain.restart()
        if step < 0.04:
            starts[reporter] = seconds - 1
        sent = alert(starts[reporter], link=f"http://prom-{link}:9090/graph", severity=severity)
        if step < 0.92:
            site.direct(sent)
        elif step < 0.95:
            site.direct(sent | {"endsAt": alert(0, end=seconds)["endsAt"]})
        elif site.state:
            act(site, "ack" if step < 0.99 else "resolve")
        alarm = site.alarm or {}
        alerts = [(stored["fingerprint"], stored.get("occurrence")) for stored in alarm.get("alerts", ())]
        seen.append((seconds, site.state, bool(alarm.get("ack")), alerts))
    return seen


@pytest.mark.long
@pytest.mark.parametrize("seed", range(8))
def test_alerts_behave_as_if_every_repeat_were_written(seed, monkeypatch):
    counted = [play(seed, restarts=restarts) for restarts in (False, True)]
    monkeypatch.setattr(repeats.Repetition, "can_defer", lambda *_repeat: False)
    assert counted == [play(seed, restarts=restarts) for restarts in (False, True)]
