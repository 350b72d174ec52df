"""Which alarms the safety check lists, and when it reports them to the fallback."""

import pytest
from msgspec import structs

from canopsis.core.alarms.alarm import TEST_TAG, Maintenance, Mark, SnoozeMark
from canopsis.core.alarms.paging_history import AlertHistory, AlertSpan, PagingHistory
from canopsis.core.notifications.happenings import RESOLVED, TEST
from canopsis.core.notifications.write_back import WRITE_BACK
from canopsis.core.safety_check import (
    SUMMARY,
    DeliveredMessage,
    Diagnosis,
    decide_summary,
    find_missed_alarms,
    last_deliveries,
)
from tests.support.critical_alarms import BEGAN, critical_alarm, critical_alert, grouped_under, step

NOW = BEGAN + 900
MARK = Mark("eve", "", BEGAN + 60)
MARKS = [{"ack": MARK}, {"cancel": MARK}, {"snooze": SnoozeMark("eve", "", MARK.t, NOW + 60)}]
MAINTENANCE = {"maintenance": Maintenance("work", "maintenance", "", "eve", None)}
LOST = Diagnosis("lost", "page", deadline=BEGAN)


def is_listed(alarm, *messages, cause=None, now=NOW):
    causes = {cause.id: cause} if cause else {}
    return bool(find_missed_alarms([alarm], causes=causes, delivered_at=last_deliveries(messages), now=now))


def test_an_unnotified_alarm_is_listed_after_being_critical_or_unknown_for_15_minutes():
    assert is_listed(critical_alarm(state=3))
    assert is_listed(critical_alarm())
    assert is_listed(critical_alarm(steps=[]))
    assert not is_listed(critical_alarm(), now=NOW - 1)


@pytest.mark.parametrize("kind", ["stateinc", "statedec", "changestate"])
def test_critical_duration_counts_from_the_last_state_change(kind):
    alarm = critical_alarm(steps=[step("stateinc", BEGAN), step(kind, BEGAN + 60), step("comment", NOW)])
    assert not is_listed(alarm)
    assert is_listed(alarm, now=NOW + 60)


@pytest.mark.parametrize(
    "fields", [*MARKS, MAINTENANCE, {"pending_until": NOW + 60}, {"state": 1}, {"open": False}, {"tags": [TEST_TAG]}]
)
def test_muted_milder_closed_and_test_alarms_are_not_listed(fields):
    assert not is_listed(critical_alarm(**fields))


@pytest.mark.parametrize("mark", MARKS)
def test_muting_a_root_cause_exempts_only_alarms_already_in_its_group(mark):
    cause = critical_alarm("sw", **mark)
    assert not is_listed(critical_alarm(cause=grouped_under("sw")), cause=cause)
    assert is_listed(critical_alarm(cause=grouped_under("sw", MARK.t + 1)), cause=cause)
    moved = critical_alarm(cause=grouped_under("sw"), steps=[step("stateinc", BEGAN), step("join", MARK.t + 1)])
    assert is_listed(moved, cause=cause)


def test_maintenance_of_the_cause_mutes_an_alarm():
    assert not is_listed(critical_alarm(cause=grouped_under("sw")), cause=critical_alarm("sw", **MAINTENANCE))


def test_a_silence_on_the_cause_mutes_nothing_behind_it():
    silence = structs.replace(MAINTENANCE["maintenance"], is_silence=True)
    assert is_listed(critical_alarm(cause=grouped_under("sw")), cause=critical_alarm("sw", maintenance=silence))


def test_neither_a_page_nor_a_mute_of_a_similar_alarm_counts():
    similar = critical_alarm(cause=structs.replace(grouped_under("web"), similar="disks"))
    page = DeliveredMessage("component:web", BEGAN, ["opened"])
    assert is_listed(similar, page, cause=critical_alarm("web", ack=MARK))


def test_a_follower_is_left_to_the_team_of_its_cause_only_if_that_cause_was_notified():
    follower = critical_alarm(cause=structs.replace(grouped_under("sw"), is_left_to_cause=True))
    cause = critical_alarm("sw", BEGAN - 3600)
    assert not is_listed(follower, DeliveredMessage("component:sw", cause.created, ["opened"]), cause=cause)
    assert is_listed(follower, cause=cause)


@pytest.mark.parametrize(
    ("before", "listed"),
    [
        pytest.param(AlertSpan(BEGAN - 299, 0), False, id="short recovery"),
        pytest.param(AlertSpan(BEGAN - 300, 0), True, id="five minutes"),
        pytest.param(AlertSpan(BEGAN - 60, 0, is_final=True), True, id="resolved by a person"),
    ],
)
def test_the_page_of_an_earlier_failure_counts_only_after_a_short_recovery(before, listed):
    spans = (AlertSpan(BEGAN - 3600, 2), before, AlertSpan(BEGAN, 2))
    alarm = critical_alarm(paging=PagingHistory(id="earlier", alerts=(AlertHistory("", spans),)))
    assert is_listed(alarm, DeliveredMessage("component:db", BEGAN - 3600, ["opened"])) == listed


@pytest.mark.parametrize(
    ("host", "seconds_before", "listed"),
    [("db", 600, False), ("db", 601, True), ("sw", 600, False), ("sw", 601, True), ("web", 0, True)],
)
def test_recent_message_about_the_entity_or_its_cause_counts_as_notification(host, seconds_before, listed):
    messages = [DeliveredMessage(f"component:{host}", t, ["opened"]) for t in (BEGAN - seconds_before, 0.0)]
    assert is_listed(critical_alarm(cause=grouped_under("sw")), *messages, cause=critical_alarm("sw")) == listed


@pytest.mark.parametrize("word", [RESOLVED, TEST, WRITE_BACK, SUMMARY])
def test_non_problem_message_does_not_count_as_a_notification(word):
    assert is_listed(critical_alarm(), DeliveredMessage("component:db", NOW, ["statedec", word]))


def test_each_alert_is_judged_by_its_own_start_state_window_and_messages():
    alerts = [
        critical_alert("named"),
        critical_alert("unnamed"),
        critical_alert("young", BEGAN + 1),
        critical_alert("mild", state=1),
        critical_alert("planned", **MAINTENANCE),
        critical_alert("keeps starting again", since=NOW),
        critical_alert("from 1.1.0", connector="", since=0.0),
    ]
    delivered_at = last_deliveries([DeliveredMessage("component:db", BEGAN, ["opened"], [alerts[0].id])])
    missed = find_missed_alarms([critical_alarm(alerts=alerts)], causes={}, delivered_at=delivered_at, now=NOW)
    assert [entry.alert.fingerprint for entry in missed] == ["unnamed", "keeps starting again"]


def summaries(diagnoses_at, sender_up_since=lambda _: 0.0):
    """Run a check each minute for an hour, and return the alarm ids of each summary by its minute."""
    patience, reported, last_summary_at, ids_by_minute = {}, set(), None, {}
    for minute in range(60):
        now = NOW + 60 * minute
        alarm_ids, patience = decide_summary(
            diagnoses_at(minute),
            patience=patience,
            reported=reported,
            last_summary_at=last_summary_at,
            sender_up_since=sender_up_since(minute),
            now=now,
        )
        if alarm_ids:
            ids_by_minute[minute], last_summary_at = alarm_ids, now
            reported.update(alarm_ids)
    return ids_by_minute


def test_lost_pages_are_reported_in_one_summary_after_two_consecutive_checks():
    assert summaries(lambda _: {"a": LOST, "b": LOST, "c": Diagnosis("no_rule")}) == {1: ["a", "b"]}
    assert LOST.text == "The rule page has paged, but no message was delivered."


def test_missed_page_summaries_are_five_minutes_apart():
    ids_by_minute = summaries(lambda minute: dict.fromkeys("abc"[: minute + 1], LOST))
    assert ids_by_minute == {1: ["a"], 6: ["b", "c"]}


def test_a_missed_page_is_not_reported_before_its_delivery_deadline():
    assert summaries(lambda _: {"a": Diagnosis("stuck", deadline=NOW + 300)}) == {5: ["a"]}


def test_the_missed_page_summary_allows_time_for_delivery_retries():
    assert summaries(lambda minute: {"a": Diagnosis("unnotified") if minute < 10 else LOST}) == {14: ["a"]}


def test_a_sender_that_was_down_gets_time_to_catch_up():
    assert summaries(lambda _: {"a": LOST}, lambda minute: None if minute < 40 else NOW + 2400) == {44: ["a"]}


def test_summary_is_sent_eventually_even_if_the_deadline_keeps_moving():
    assert summaries(lambda minute: {"a": Diagnosis("stuck", deadline=NOW + 60 * minute + 1)}) == {29: ["a"]}
