"""Facts from events, their inheritance, and the usual pause of a source."""

import pytest

from canopsis.core import facts
from canopsis.core.entities.learning import extract_fact_update
from canopsis.core.entities.silence import (
    SendingPattern,
    SilenceTimeout,
    alarm_entity_of_source,
    names_of_alarm,
    silence_output,
    source_of_alarm,
)
from canopsis.core.facts import UNKNOWN, KnownEntity, inherit_from_host, subject_of

OWN = KnownEntity({"site": "paris", "apps": ["a", "b"]}, team="net", parents=("sw",))


def test_service_inherits_unset_facts_from_its_host():
    host = KnownEntity({"site": "lyon", "rack": 1}, enabled=False, tags=("prod",), team="other", owner="ann")
    infos = {"site": "paris", "rack": 1, "apps": ["a", "b"]}
    assert inherit_from_host(OWN, host) == KnownEntity(infos, False, "", 1, ("prod",), "net", "ann", ("sw",))
    assert (inherit_from_host(OWN, UNKNOWN), inherit_from_host(UNKNOWN, host)) == (OWN, host)


def test_entity_exposes_the_same_pattern_fields_as_its_alarm():
    subject = subject_of("resource:a%2Fb/disk", OWN, ["connector:icinga/p1"])
    assert subject.items() >= {"component": "a/b", "resource": "disk", "connector_name": ["p1"], "team": "net"}.items()
    assert subject_of("connector:icinga/p1", UNKNOWN)["connector"] == ["icinga"]


def test_unchanged_or_pinned_facts_produce_no_update():
    fields = {"team": " net", "owner": "bob", "parents": ["sw"], "infos": {"apps": ["b", "a"], "rack": 1, "none": None}}
    update = extract_fact_update(fields, OWN, {"owner", "infos.rack"})
    assert (update.infos, update.fields, update.refused) == ({}, {}, [])


def test_fact_update_is_merged_into_the_entity():
    update = extract_fact_update({"team": "", "parents": "a, b,", "infos": {"site": "lyon", "up": True}}, OWN, ())
    assert update.added_to(OWN) == KnownEntity({"site": "lyon", "apps": ["a", "b"], "up": True}, parents=("a", "b"))


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"team": 5}, "team"),
        ({"owner": "a\nb"}, "owner"),
        ({"parents": [1]}, "parents"),
        ({"infos": "text"}, "infos"),
        ({"infos": {"$where": "x"}}, "infos"),
        ({"infos": {"load": 0.5}}, "infos.load"),
        ({"infos": {"long": "x" * 5000}}, "infos.long"),
        ({"infos": {"list": [1]}}, "infos.list"),
    ],
)
def test_invalid_fact_is_rejected_by_name(fields, field):
    update = extract_fact_update(fields, OWN, ())
    assert ([rejection.partition(":")[0] for rejection in update.refused], update.infos, update.fields) == (
        [field],
        {},
        {},
    )


def test_an_entity_has_a_bounded_number_of_infos():
    update = extract_fact_update(
        {"infos": {f"n{number}": number for number in range(facts.MAX_INFOS)} | {"site": "lyon"}}, OWN, ()
    )
    assert (len(update.added_to(OWN).infos), len(update.refused), update.infos["site"]) == (facts.MAX_INFOS, 2, "lyon")


def after(pauses, habit=None):
    habit = habit or SendingPattern(0.0, 0.0)
    for pause in pauses:
        habit = habit.after(habit.last + pause, 0.0)
    return habit


def test_silence_timeout_is_learned_only_after_enough_samples():
    assert [after(pauses).watch() for pauses in ([600] * 9, [20] * 29, [20] * 30)] == [None, None, SilenceTimeout(180)]


def test_three_long_gaps_between_events_raise_the_silence_timeout_for_a_week():
    habit = after([300] * 300 + [7200, 300, 7200, 300])
    assert habit.watch() == SilenceTimeout(900)
    habit = after([7200, 300], habit)
    assert habit.watch() == SilenceTimeout(21_600)
    assert after([300] * (8 * 288), habit).watch() == SilenceTimeout(900)


def test_one_very_long_gap_does_not_erase_the_learned_timeout():
    assert after([300] * 20 + [30 * 86_400, 300]).watch() == SilenceTimeout(900)


def test_site_outage_does_not_affect_the_learned_sending_pattern():
    habit = after([60] * 10)
    assert habit.after(9000.0, awake_since=8000.0) == SendingPattern(0.0, 9000.0, habit.pauses)


def test_silent_entity_alarm_has_the_expected_names_output_and_deadline():
    names = {"connector": "icinga", "connector_name": "p1", "component": "p1", "resource": "icinga events"}
    assert names_of_alarm("connector:icinga/p1", ()) == names
    assert names_of_alarm("component:web", ())["connector"] == "canopsis"
    assert (
        silence_output("resource:db/dump", SilenceTimeout(5400, rule="r"))
        == "db/dump has sent nothing for more than 1h30m (expected by r)"
    )
    assert SilenceTimeout(300).deadline(1000) == 1330


def test_silent_source_and_its_alarm_entity_map_to_each_other():
    assert alarm_entity_of_source("connector:icinga/p1") == "resource:p1/icinga events"
    assert source_of_alarm("resource:p1/icinga events") == "connector:icinga/p1"
    assert source_of_alarm("component:icinga events") is None
