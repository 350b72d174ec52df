"""The reference model of ``canopsis prove``, and the differences that it reports."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import reduce

import pytest

from canopsis.prove import compare, explain
from canopsis.prove.alarm import Alarm, Count, Mark, Snooze, Step, Ticket
from canopsis.prove.explain import Delays
from canopsis.prove.model import Entity
from canopsis.prove.operator_actions import ACTION_HANDLERS
from tests.support.prove_fakes import Event, check, event, summarise_steps, with_steps

NAME = "component:a"


def after(*events: Event) -> Entity:
    return reduce(Entity.take, events, Entity())


def differences(events: Sequence[Event], seen: Sequence[Alarm], delays: Delays) -> compare.Differences:
    return compare.compare_alarms(NAME, explain.explain(events, seen, delays), seen)


def resolve(t: float, value: int = 0) -> Step:
    return Step("resolve", value, "canopsis", "", t, "r")


def test_checks_record_steps_as_an_alarm_opens_worsens_and_recovers():
    entity = after(check(1, 1, "warm"), check(2, 2, "hot"), check(3, 0, "fine"), check(4, 3, "lost"))
    assert summarise_steps(entity) == [
        (0, "stateinc", 1, "e1"),
        (0, "statusinc", 1, "e1"),
        (0, "stateinc", 2, "e2"),
        (0, "statedec", 0, "e3"),
        (0, "statusdec", 0, "e3"),
        (0, "stateinc", 3, "e4"),
        (0, "statusinc", 1, "e4"),
    ]
    assert entity.alarms[0].steps[0] == Step("stateinc", 1, "c.n", "warm", 1.0, "e1")
    alarm = Alarm(True, 3, 1, "lost", created=1.0, updated=4.0, initial_output="warm", count=Count(4, 4))
    assert replace(entity.alarms[0], steps=()) == alarm


def test_ok_opens_nothing_and_actions_need_an_alarm():
    entity = after(check(1, 0), *(event(kind, 2, author="x") for kind in ACTION_HANDLERS))
    assert entity.alarms == ()


def test_a_repeated_state_updates_the_output_without_adding_a_step():
    entity = after(check(1, 2), check(2, 2), check(3, 2, "worse"))
    assert len(entity.steps) == 2
    assert (entity.alarms[0].output, entity.alarms[0].updated) == ("worse", 1.0)


def test_a_late_check_changes_nothing():
    entity = after(check(5, 2), check(9, 1), check(7, 0, "late"))
    assert [step[3] for step in summarise_steps(entity)] == ["e5", "e5", "e9"]
    assert entity.alarms[0].output == "o"


def test_the_expected_check_count_is_a_range_because_repeats_may_be_lost():
    again = check(3, 2, "worse")
    entity = after(check(1, 2), check(2, 2), again, again, check(0, 1, "late"))
    assert entity.alarms[0].count == Count(2, 5)
    assert [Count(n, n) for n in range(13) if entity.alarms[0].count.allows(Count(n, n))] == [
        Count(n, n) for n in range(2, 11)
    ]


def test_a_duplicate_event_is_applied_once():
    first, second = check(1, 2), event("comment", 2, output="hm", author="x")
    assert after(first, second, first, second, first).steps == after(first, second).steps


def test_ack_and_ackremove_update_the_alarm_and_record_steps():
    words = {"author": "alice", "output": "looking"}
    events = (check(1, 2), event("ack", 2, **words), event("ack", 3, **words), event("ack", 4, author="bob"))
    entity = after(*events, event("ackremove", 5, author="bob"), event("ackremove", 6, author="bob"))
    assert summarise_steps(entity)[2:] == [(0, "ack", 2, "e2"), (0, "ack", 2, "e4"), (0, "ackremove", 2, "e5")]
    assert after(*events).alarms[0].ack == Mark("bob", "", 4.0)
    assert entity.alarms[0].ack is None


def test_a_cancellation_outlasts_a_recovery_but_not_the_next_problem():
    entity = after(
        check(1, 2), event("cancel", 2, author="x", output="no"), event("cancel", 3), check(4, 0), check(5, 1)
    )
    assert summarise_steps(entity)[2:] == [
        (0, "cancel", 2, "e2"),
        (0, "statusinc", 4, "e2"),
        (0, "statedec", 0, "e4"),
        (0, "stateinc", 1, "e5"),
        (0, "statusdec", 1, "e5"),
        (0, "uncancel", 1, "e5"),
    ]
    assert entity.alarms[0].cancel is None


@pytest.mark.parametrize(("until_ok", "ended"), [(False, ["ackremove", "uncancel"]), (True, ["uncancel"])])
def test_a_worse_state_clears_operator_actions_taken_at_a_lower_severity(until_ok, ended):
    at_critical = check(1, 2), event("snooze", 2, duration=60)
    at_unknown = check(3, 3), event("ack", 4, until_ok=until_ok), event("cancel", 5)
    entity = after(*at_critical, *at_unknown, check(6, 1), check(7, 2))
    assert [(kind, e) for _, kind, _, e in summarise_steps(entity)][-len(ended) - 1 :] == [
        (kind, "e7") for kind in ("statusdec", *ended)
    ]
    assert entity.alarms[0].snooze is not None


def test_an_operator_sets_the_state_until_a_check_is_ok():
    minor = event("changestate", 2, author="x", state=1, output="minor")
    entity = after(check(1, 2), minor, event("changestate", 3, author="y", state=1), check(4, 3, "bad"))
    assert summarise_steps(entity)[2:] == [(0, "changestate", 1, "e2")]
    alarm = entity.alarms[0]
    assert (alarm.state, alarm.updated, alarm.output, alarm.lock) == (1, 2.0, "bad", Mark("x", "minor", 2.0))
    entity = entity.take(check(5, 0)).take(check(6, 3))
    assert summarise_steps(entity)[3:] == [
        (0, "statedec", 0, "e5"),
        (0, "statusdec", 0, "e5"),
        (0, "stateinc", 3, "e6"),
        (0, "statusinc", 1, "e6"),
    ]
    assert entity.alarms[0].lock is None


def test_a_state_manually_set_to_ok_overrides_later_checks():
    entity = after(check(1, 2), event("changestate", 2, state=0), check(3, 2), event("changestate", 4, state=1))
    assert summarise_steps(entity)[2:] == [(0, "changestate", 0, "e2"), (0, "statusdec", 0, "e2")]
    assert (entity.alarms[0].state, entity.alarms[0].status) == (0, 0)


def test_a_later_snooze_replaces_the_first():
    snoozes = [event("snooze", at, author="x", output="later", duration=10 * at) for at in (2, 4, 3)]
    assert after(check(1, 2), *snoozes).alarms[0].snooze == Snooze("x", "later", 4.0, 44.0)


def test_an_operator_can_snooze_and_unsnooze_an_alarm():
    snooze = event("snooze", 2, author="x", output="later", duration=600.5)
    entity = after(check(1, 2), event("unsnooze", 1.5), snooze)
    assert summarise_steps(entity)[2:] == [(0, "snooze", 602, "e2")]
    assert entity.alarms[0].snooze == Snooze("x", "later", 2.0, 602.5)
    entity = entity.take(event("unsnooze", 4))
    assert summarise_steps(entity)[3:] == [(0, "unsnooze", 2, "e4")]
    assert entity.alarms[0].snooze is None


def test_tickets_and_comments_are_kept():
    declared = event("declareticket", 2, author="x", output="told them", ticket="", ticket_system="desk")
    known = event("assocticket", 3, author="x", output="here", ticket="T-1", ticket_url="https://desk.example/1")
    entity = after(check(1, 2), declared, known, event("comment", 4, author="y", output="hm"))
    assert [(step.type, step.message) for _, step in entity.steps[2:]] == [
        ("declareticket", "told them"),
        ("assocticket", "T-1: here"),
        ("comment", "hm"),
    ]
    alarm = entity.alarms[0]
    tickets = (
        Ticket("x", "told them", 2.0, system="desk"),
        Ticket("x", "here", 3.0, "T-1", url="https://desk.example/1"),
    )
    assert (alarm.tickets, alarm.ticket, alarm.last_comment) == (tickets, tickets[1], Mark("y", "hm", 4.0))
    many = [event("assocticket", 10 + number, ticket=f"T-{number}") for number in range(21)]
    assert [ticket.number for ticket in after(check(1, 2), *many).alarms[0].tickets] == [f"T-{n}" for n in range(1, 21)]


def test_an_action_on_another_alarm_does_nothing():
    entity = replace(after(check(1, 2)), ids=("one", "two"))
    assert len(entity.take(event("comment", 2, output="?", alarm_id="two")).steps) == 2
    named = entity.take(event("comment", 2, output="!", alarm_id="one"))
    assert (len(named.steps), named.applied) == (3, {"e2"})


def test_step_times_never_go_backwards():
    entity = after(check(5, 2), event("comment", 9, output="from a clock ahead"), event("ack", 7), check(8, 3))
    assert [step.t for _, step in entity.steps[2:]] == [9.0, 9.0, 9.0]
    assert entity.alarms[0].ack == Mark("c.n", "", 9.0)


@pytest.mark.parametrize(
    ("events", "may"),
    [
        ([check(1, 2)], []),
        ([check(1, 2), check(4, 0)], [14]),
        ([check(1, 2), event("cancel", 2)], [9, 13, 14]),
    ],
)
def test_an_alarm_may_resolve_only_after_its_delay(events, may):
    (alarm,) = after(*events).alarms
    assert [t for t in (8, 9, 13, 14) if explain.may_resolve(alarm, t, Delays(ok=10.0, cancelled=7.0))] == may


# --- resolution timing


def seen_of(events: Sequence[Event], resolved_before: int) -> list[Alarm]:
    """Return the alarms when the site resolves before event number ``resolved_before``."""
    entity = after(*events[:resolved_before])
    entity = explain.apply_resolve(entity, resolve(events[resolved_before - 1]["timestamp"], entity.alarms[-1].state))
    return list(reduce(Entity.take, events[resolved_before:], entity).alarms)


SCRIPTS: dict[str, list[Event]] = {
    "opens anew": [check(1, 2), check(2, 0), check(3, 1), check(4, 0)],
    "words after the end": [check(1, 2), check(2, 0), check(3, 0, "still fine"), check(4, 0, "fine again")],
    "a comment on none": [check(1, 2), check(2, 0), event("comment", 3, output="?"), check(4, 1)],
    "cancelled": [check(1, 2), event("cancel", 2), check(3, 2), event("comment", 4, output="?"), check(5, 2)],
}


PLACES = {
    "opens anew": (2, 4),
    "words after the end": (2, 3, 4),
    "a comment on none": (2, 3),
    "cancelled": (2, 3, 4, 5),
}


@pytest.mark.parametrize(("script", "before"), [(name, place) for name in SCRIPTS for place in PLACES[name]])
def test_the_model_accepts_a_resolution_at_any_valid_point(script, before):
    events = SCRIPTS[script]
    seen = seen_of(events, before)
    assert explain.explain(events, seen, Delays()).alarms == tuple(seen)
    assert not differences(events, seen, Delays())


def test_an_alarm_resolved_too_early_or_while_active_is_reported_as_a_mismatch():
    events = SCRIPTS["opens anew"]
    assert differences(events, seen_of(events, 2), Delays(ok=60.0))
    assert differences(events, seen_of(events, 1), Delays())


SNOOZED = [check(1, 2), event("snooze", 2, duration=3.0), event("comment", 4, output="?"), check(9, 1)]


def slept(ends: float, before: int, value: int = 2) -> list[Alarm]:
    """Return the alarms when the site ends the snooze of ``SNOOZED`` at ``ends``, before that event."""
    entity = after(*SNOOZED[:before])
    entity = explain.apply_unsnooze(entity, Step("unsnooze", value, "canopsis", "", ends, "u"))
    return list(reduce(Entity.take, SNOOZED[before:], entity).alarms)


@pytest.mark.parametrize("before", [2, 3])
def test_the_model_accepts_a_snooze_expiry_at_any_valid_point(before):
    seen = slept(6.0, before)
    assert not differences(SNOOZED, seen, Delays())
    assert seen[0].snooze is None


def test_a_snooze_that_ends_too_early_or_twice_is_wrong():
    assert differences(SNOOZED, slept(4.9, 3), Delays()).wrong == 1
    (alarm,) = slept(6.0, 3)
    twice = replace(alarm, steps=(*alarm.steps, alarm.steps[4]._replace(e="u2", value=1)))
    assert differences(SNOOZED, [twice], Delays()).wrong == 1


def test_the_model_accepts_a_snooze_expiry_directly_followed_by_a_resolution():
    events = [*SNOOZED[:2], check(3, 0)]
    entity = explain.apply_unsnooze(after(*events), Step("unsnooze", 0, "canopsis", "", 6.0, "u"))
    seen = explain.apply_resolve(entity, resolve(7.0)).alarms
    assert not differences(events, seen, Delays())


def test_an_overdue_snooze_is_detected():
    seen = after(*SNOOZED).alarms
    assert not compare.check_snoozes(NAME, seen, Delays(wake=60.0), now=65.0)
    assert compare.check_snoozes(NAME, seen, Delays(wake=60.0), now=65.1).lost == 1
    assert not compare.check_snoozes(NAME, slept(6.0, 3), Delays(wake=60.0), now=65.1)


# --- reported differences

EVENTS = [check(1, 2), event("comment", 2, output="one"), event("comment", 3, output="two"), check(4, 3), check(5, 0)]

FAULTS: dict[str, tuple[Callable[[list[Step]], Sequence[Step]], str, str]] = {
    "a lost step": (lambda s: s[:2] + s[3:], "lost", "step comment of event e2 is missing"),
    "a lost event": (lambda s: s[2:], "lost", "step stateinc of event e1 is missing"),
    "a doubled step": (lambda s: [*s[:3], *s[2:]], "doubled", "step comment of event e2 is there 1 times too often"),
    "a swapped order": (lambda s: [*s[:2], s[3], s[2], *s[4:]], "disordered", "step 2 is comment of event e3"),
    "a step of nobody": (lambda s: [*s, s[0]._replace(e="x")], "wrong", "step stateinc of event x is there 1 times"),
    "another value": (lambda s: [*s[:-1], s[-1]._replace(value=3)], "wrong", "a step of alarm 0 is"),
    "another author": (lambda s: [s[0]._replace(author="x"), *s[1:]], "wrong", "a step of alarm 0 is"),
    "another time": (lambda s: [s[0]._replace(t=9.0), *s[1:]], "wrong", "a step of alarm 0 is"),
}


def test_alarms_that_match_the_model_have_no_differences():
    assert not differences(EVENTS, after(*EVENTS).alarms, Delays())


@pytest.mark.parametrize("fault", FAULTS)
def test_incorrect_steps_are_detected_and_described(fault):
    change, count, text = FAULTS[fault]
    comparison = differences(EVENTS, with_steps(after(*EVENTS), change).alarms, Delays())
    assert {name: getattr(comparison, name) for name in compare.COUNTS if getattr(comparison, name)} == (
        {"lost": 2} if fault == "a lost event" else {count: 1}
    )
    assert text in comparison.texts[0]


@pytest.mark.parametrize(
    "fields",
    [
        {"open": False},
        {"state": 1},
        {"status": 1},
        {"output": "x"},
        {"created": 0.0},
        {"updated": 9.0},
        {"ack": Mark("x", "", 1.0)},
        {"cancel": Mark("x", "", 1.0)},
        {"snooze": Snooze("x", "", 1.0, 9.0)},
        {"lock": Mark("x", "", 1.0)},
        {"last_comment": None},
        {"tickets": (Ticket("x", "", 1.0),)},
        {"initial_output": "x"},
        {"count": Count(1, 1)},
        {"count": Count(7, 7)},
    ],
)
def test_an_incorrect_alarm_field_is_detected(fields):
    (alarm,) = after(*EVENTS).alarms
    comparison = differences(EVENTS, [replace(alarm, **fields)], Delays())
    assert comparison.wrong == 1
    assert next(iter(fields)) in comparison.texts[0]


def test_an_extra_alarm_is_detected():
    alarms = after(*EVENTS).alarms
    assert differences(EVENTS, [*alarms, replace(alarms[0], steps=())], Delays()).wrong == 1
    assert differences(EVENTS, [*alarms, *alarms], Delays()).doubled == 7
    assert differences(EVENTS, [], Delays()).lost == 7


def test_a_step_recorded_in_the_wrong_alarm_counts_as_out_of_order():
    (alarm,) = after(*EVENTS).alarms
    seen = [replace(alarm, steps=alarm.steps[:4]), replace(alarm, steps=alarm.steps[4:])]
    assert differences(EVENTS, seen, Delays()).disordered == 1


# --- the event log


def logged(*events: Event) -> list[Event]:
    return [{**event, "_id": event["event_id"]} for event in events]


def test_a_log_with_each_event_once_has_no_differences():
    resolves = {**event("resolve", 9), "_id": "r", "author": "canopsis"}
    assert not compare.compare_log(NAME, [*EVENTS, EVENTS[0]], [*logged(*EVENTS), resolves])


@pytest.mark.parametrize(
    ("seen", "count", "text"),
    [
        (EVENTS[1:], "lost", "event e1 is not in the log"),
        ([*EVENTS, EVENTS[3]], "doubled", "event e4 is in the log 2 times"),
        ([*EVENTS, check(7, 1)], "wrong", "event e7 in the log was never sent"),
        ([{**EVENTS[0], "state": 1}, *EVENTS[1:]], "wrong", "state of event e1 is 1 in the log, was 2"),
    ],
)
def test_an_incorrect_event_log_is_detected_and_described(seen, count, text):
    comparison = compare.compare_log(NAME, EVENTS, logged(*seen))
    assert {name: getattr(comparison, name) for name in compare.COUNTS if getattr(comparison, name)} == {count: 1}
    assert text in comparison.texts[0]


def test_an_incorrect_action_outcome_is_detected():
    events = [check(1, 2), event("ack", 2), event("ack", 3)]
    must = explain.explain(events, [], Delays())
    told = logged(events[0], {**events[1], "outcome": "applied"}, {**events[2], "outcome": "acknowledged already"})
    assert not compare.compare_outcomes(NAME, must, told)
    comparison = compare.compare_outcomes(
        NAME, must, [told[0], told[1] | {"outcome": "?"}, told[2] | {"outcome": "applied"}]
    )
    assert comparison.texts == (
        f"{NAME}: outcome of event e2 is '?', it changed the alarm",
        f"{NAME}: outcome of event e3 is 'applied', it did not change the alarm",
    )


def test_adding_differences_sums_the_counts_and_caps_the_messages():
    one = compare.Differences(1, 2, 3, 4, tuple("abcdefghijkl"))
    assert one + one == compare.Differences(2, 4, 6, 8, tuple("abcdefghijklabcdefgh"))
    assert not compare.Differences()
