"""Which of the alerts that a site has seen get other recipients after a change."""

import pytest

from canopsis.core.paging_effect.comparison import needs_confirmation
from canopsis.core.paging_effect.result import AlertRoutingChange, PagedRecipient
from tests.unit.core.paging_effect.sample_site import (
    ANN,
    CHAT,
    PAGER,
    TEAM,
    TEAM_RULE,
    WEB_ROTA,
    WEB_RULE,
    WEEKENDS,
    build_versions,
    describe_changes,
    event,
    find_effect,
)

DOWN = event("web1", "Down", tags=["route:web"])
SLOW = event("web1", "Slow", tags=["route:web"], state=1)
LOCKS = event("db1", "Locks", alert_team="dba")

DROP = {"kind": "event-filter", "id": "noise", "type": "drop", "pattern": {"resource": "Down"}}
DELAY = {"kind": "delay-rule", "id": "wait", "pattern": {"resource": "Locks"}, "problem_delay": "3h"}
PAUSE = {"kind": "maintenance-window", "id": "off", "type": "pause", "pattern": {"component": "db1"}}
WEBHOOK = CHAT | {"id": "hook", "notifier": "webhook"}
ESCALATING_RULE = WEB_RULE | {"escalate": [{"after": "15m", "to": ["contact:bob"]}]}


def with_own_notifier(notifier, **settings):
    return WEB_RULE | {"to": [], "notifier": notifier, "settings": settings}


@pytest.mark.parametrize(
    ("item", "expected"),
    [
        pytest.param(WEB_RULE | {"to": ["contact:eve"]}, ["Down, Slow: Ann > Eve"], id="other person"),
        pytest.param(WEB_RULE | {"to": ["chat"]}, ["!Down, Slow: Ann > chat"], id="only a chat room"),
        pytest.param(WEB_RULE | {"enabled": False}, ["!Down, Slow: Ann > nobody"], id="disabled rule"),
        pytest.param(
            WEB_RULE | {"pattern": {"tags": "route:web", "state": 2}}, ["!Slow: Ann > nobody"], id="critical only"
        ),
        pytest.param(ESCALATING_RULE, ["Down, Slow: Ann > Ann, Bob after 15m"], id="further step"),
        pytest.param(
            with_own_notifier("mail", to=["ops@example.org"]), ["Down, Slow: Ann > ops@example.org"], id="own mail"
        ),
        pytest.param(
            with_own_notifier("slack", url="https://chat.invalid/room"),
            ["!Down, Slow: Ann > web (slack)"],
            id="own chat room",
        ),
        pytest.param(with_own_notifier("log"), ["!Down, Slow: Ann > nobody"], id="feed to a program"),
        pytest.param(WEB_ROTA | {"members": ["eve"]}, ["Down, Slow: Ann > Eve"], id="rota"),
        pytest.param(TEAM | {"rota": "web"}, ["Locks: Bob > Ann"], id="team"),
        pytest.param(PAGER | {"notifier": "log", "settings": {}}, ["!Locks: Bob > Bob (log)"], id="receiver"),
        pytest.param(DROP, ["!Down: Ann > nobody"], id="event filter"),
        pytest.param(DELAY, ["Locks: Bob > Bob after 180m"], id="delay rule"),
        pytest.param(PAUSE, ["!Locks: Bob > nobody"], id="window without an end"),
        pytest.param(PAUSE | {"stop": "2030-01-08T00:00:00Z"}, [], id="window with an end"),
        pytest.param(WEB_RULE | {"description": "Shop"}, [], id="description"),
        pytest.param(ANN | {"name": "Anna"}, [], id="renamed person"),
    ],
)
def test_change_lists_the_alerts_with_other_recipients_and_only_a_loss_needs_confirmation(item, expected):
    effect = find_effect(build_versions(saved=[item]), [DOWN, SLOW, LOCKS])

    assert describe_changes(effect) == expected
    assert needs_confirmation(effect) == any(line.startswith("!") for line in expected)


@pytest.mark.parametrize(
    ("old", "new", "is_loss"),
    [
        ("contact:ann", "hook", True),
        ("hook", "chat", True),
        ("chat", "hook", False),
        ("contact:ann", "bob-pager", False),
    ],
)
def test_webhook_counts_less_than_a_person_or_a_pager_and_more_than_a_chat_room(old, new, is_loss):
    versions = build_versions(stored=[WEBHOOK, WEB_RULE | {"to": [old]}], saved=[WEB_RULE | {"to": [new]}])

    [change] = find_effect(versions, [DOWN]).alerts

    assert change.is_loss == is_loss


def test_moving_alerts_to_a_new_rule_with_the_same_recipients_changes_nothing():
    versions = build_versions(saved=[WEB_RULE | {"id": "shop"}], deleted=[WEB_RULE])

    assert find_effect(versions, [DOWN]).alerts == []


def test_filter_that_is_not_edited_still_applies():
    versions = build_versions(stored=[DROP | {"pattern": {"resource": "Slow"}}], deleted=[WEB_RULE])

    assert describe_changes(find_effect(versions, [DOWN, SLOW])) == ["!Down: Ann > nobody"]


@pytest.mark.parametrize(
    ("stored", "item", "expected"),
    [
        pytest.param(WEB_RULE, WEB_ROTA | {"hours": ["Mon-Fri"]}, "!Down: Ann > Eve (fallback)", id="rota"),
        pytest.param(WEB_RULE, WEB_RULE | {"hours": ["Mon-Fri"]}, "!Down: Ann > nobody", id="rule"),
        pytest.param(
            WEB_RULE,
            DROP | {"start": "2030-01-05T00:00:00Z", "stop": "2030-01-07T00:00:00Z", "rrule": "FREQ=WEEKLY"},
            "!Down: Ann > nobody",
            id="event filter",
        ),
        pytest.param(
            ESCALATING_RULE,
            WEB_ROTA | {"hours": ["Mon-Fri"]},
            "Down: Ann, Bob after 15m > Bob",
            id="next step takes over",
        ),
    ],
)
def test_change_that_only_affects_weekends_is_found_on_a_monday(stored, item, expected):
    effect = find_effect(build_versions(stored=[stored], saved=[item]), [DOWN])

    assert describe_changes(effect) == [expected]
    assert effect.alerts[0].hours == WEEKENDS


def test_alerts_with_the_same_change_are_summarized_and_a_loss_comes_first():
    pods = [event("db1", f"Pod{number}", alert_team="dba", state=1 + number % 2) for number in range(6)]
    versions = build_versions(saved=[TEAM_RULE | {"to": ["contact:eve"]}], deleted=[WEB_RULE])

    loss, handover = find_effect(versions, [*pods, DOWN]).alerts

    assert (loss.is_loss, loss.names, loss.has_more_names, loss.teams) == (True, ["Down"], False, [])
    assert handover == AlertRoutingChange(
        is_loss=False,
        names=["Pod0", "Pod1", "Pod2", "Pod3", "Pod4"],
        has_more_names=True,
        states=[1, 2],
        teams=["Databases"],
        alarms=6,
        before=[PagedRecipient("Bob")],
        after=[PagedRecipient("Eve")],
        hours=None,
    )


def test_personal_channel_that_only_logs_is_a_loss():
    log = {"kind": "receiver", "id": "journal", "notifier": "log"}
    versions = build_versions(stored=[log], saved=[ANN | {"channels": [{"to": "journal"}]}])

    assert describe_changes(find_effect(versions, [DOWN])) == ["!Down: Ann > Ann (log)"]


def test_removing_a_step_that_follows_hundreds_of_reminders_is_a_loss():
    rule = WEB_RULE | {"to": ["chat"], "repeat": "1m"}
    versions = build_versions(stored=[rule | {"escalate": [{"after": "6h", "to": ["contact:bob"]}]}], saved=[rule])

    assert describe_changes(find_effect(versions, [DOWN])) == ["!Down: chat, Bob after 360m > chat"]
