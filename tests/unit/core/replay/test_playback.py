"""A playback passes past events through the filters and rules of a configuration, and collects the pages."""

from dataclasses import replace
from math import inf

import pytest
from msgspec import structs

from canopsis.core.event_types.ack import Ack
from tests.support.replay import build_stored
from tests.unit.core.replay.past import HOUR, PEOPLE, RULE, START, build_action, build_alarm, build_check, play

FILTER = {"kind": "event-filter", "id": "web", "pattern": {"component": "web"}}
TEAM_RULE = RULE | {"to": ["alarm:team"]}
FAILURE = [build_check(0), build_check(HOUR, state=0)]


def configure(*items):
    stored = build_stored(*PEOPLE, *items, since=START)
    return replace(stored, read_names=lambda kind: stored.documents.get(kind, {})).unchanged


def build_setter(field, value):
    return FILTER | {"type": "enrich", "actions": [{"type": "set", "field": field, "value": value}]}


def list_pages(played):
    return [(page.at - START, page.contact) for page in played.pages]


@pytest.mark.parametrize(
    ("event_filter", "pages"),
    [
        pytest.param(FILTER | {"type": "drop"}, [], id="drop"),
        pytest.param(build_setter("team", "Bob"), [(30, "bob")], id="other team"),
        pytest.param(build_setter("output", "down"), [(30, "ann")], id="other output"),
    ],
)
def test_a_new_filter_applies_to_logged_events(event_filter, pages):
    playback = play(configure(TEAM_RULE, event_filter), [build_alarm(team="ann")], FAILURE)
    assert list_pages(playback.alarms["web"]) == pages


def test_an_alarm_keeps_its_stored_team_whatever_its_logged_events_report():
    logged = [build_check(0, team="bob"), build_check(HOUR, state=0, team="bob")]
    playback = play(configure(TEAM_RULE, build_setter("output", "down")), [build_alarm(team="ann")], logged)
    assert list_pages(playback.alarms["web"]) == [(30, "ann")]


def test_a_filter_that_renames_a_host_opens_a_new_alarm_with_the_team_of_the_event():
    logged = [build_check(0, team="bob"), build_check(HOUR, state=0, team="bob")]
    rename = FILTER | {"type": "change_entity", "component": "www"}
    playback = play(configure(TEAM_RULE, rename), [build_alarm(team="ann")], logged)
    assert [(played.name, played.is_stored, list_pages(played)) for played in playback.alarms.values()] == [
        ("web", True, []),
        ("www", False, [(30, "bob")]),
    ]


def test_the_team_of_a_logged_alert_is_found_by_its_name():
    check = build_check(0, alert_fingerprint="disk")
    logged = [check._replace(event=structs.replace(check.event, alert_team="BOB"))]
    playback = play(configure(TEAM_RULE), [build_alarm()], logged)
    assert list_pages(playback.alarms["web"]) == [(30, "bob")]


@pytest.mark.parametrize(("acked_at", "pages"), [(300, [(30, "ann")]), (900, [(30, "ann"), (630, "bob")])])
def test_a_logged_acknowledgement_stops_the_escalation_when_it_really_did(acked_at, pages):
    rule = RULE | {"escalate": [{"after": "10m", "to": ["contact:bob"]}]}
    logged = [build_check(0), build_action(Ack, acked_at, alarm_id="web"), build_check(HOUR, state=0)]
    assert list_pages(play(configure(rule), [build_alarm()], logged).alarms["web"]) == pages


def test_reminders_end_with_their_alarm_and_the_next_alarm_is_paged_again():
    alarms = [build_alarm(id="first"), build_alarm(opened=5 * HOUR, seconds=300, id="second")]
    playback = play(configure(RULE | {"repeat": "10m"}), alarms)
    assert list_pages(playback.alarms["first"]) == [(at, "ann") for at in range(30, HOUR, 600)]
    assert list_pages(playback.alarms["second"]) == [(5 * HOUR + 30, "ann")]


def test_an_alarm_grouped_under_a_similar_one_stays_grouped_in_a_replay_after_that_one_ends():
    similar = {"kind": "grouping-rule", "id": "same", "by": "field", "same": ["resource"], "pattern": {"state": 2}}
    alarms = [build_alarm("web/disk", seconds=600), build_alarm("db/disk", opened=5)]
    follower = play(configure(RULE, similar), alarms).alarms["db/disk"]
    assert (follower.held_by, follower.alone_at, follower.pages) == ("group", inf, [])
