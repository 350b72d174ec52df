"""What a page says: its words, why it is sent, and which alarms it names."""

import pytest

from canopsis.core.notifications.messages.message_reasons import explain
from tests.unit.core.notifications.paging.site import (
    ANN,
    ANY_STATE,
    BOB,
    HOUR,
    MINUTE,
    MONDAY,
    TO_BOSS,
    WEB,
    WEEK,
    Site,
    rule,
)

SIMILAR = [{"id": "pods", "by": "field", "pattern": {"resource": "pod"}, "same": ["resource"]}]


def reason(site: Site) -> str:
    return explain(site.last.alert, site.last.happened, site.last.context)


def test_a_first_page_names_its_people_and_gives_no_reason():
    site = Site(rule(after=0, to=["rota:ops"]))
    site.check()
    assert (list(site.last.people), reason(site)) == (["Ann"], "")


def test_an_escalation_says_who_did_not_respond_and_who_is_next():
    steps = [{"after": "15m", "to": ["rota:ops/2"]}, {"after": "30m", "to": ["boss"]}]
    site = Site(rule(after=0, to=["rota:ops", "room"], escalate=steps))
    site.fail("room")
    site.check()
    site.wait(15 * MINUTE)
    context = site.last.context
    assert reason(site) == "Escalated to you. Ann did not respond. room could not be reached."
    assert (context.contact, context.next_at, context.next_to) == ("bob", site.now + 30 * MINUTE, ("boss",))


def test_after_a_handover_the_next_on_call_gets_a_first_page_and_the_room_a_reminder():
    site = Site(rule(after=0, repeat="1h", to=["rota:ops", "room"]), now=MONDAY + WEEK - MINUTE)
    site.check()
    assert site.wait(MINUTE) == [f"a opened > {BOB}"]
    assert reason(site) == "You are now on call, and this alarm is still open."
    assert site.wait(HOUR - MINUTE) == ["a reminder > room"]
    assert reason(site) == "Reminder: nobody has acknowledged."


def test_a_worse_state_goes_to_every_step_so_far():
    site = Site(rule(after=0, pattern=ANY_STATE, **TO_BOSS))
    site.check(state=3)
    site.wait(15 * MINUTE)
    assert site.check(state=2) == ["a statedec > boss pager"]
    assert reason(site) == "It got worse, from UNKNOWN to CRITICAL."


@pytest.mark.parametrize(
    ("action", "ending", "sentence"),
    [
        ("ack", "ackremove", "Its acknowledgement has ended. ann ended it."),
        ("snooze", "unsnooze", "Its snooze has ended. ann ended it."),
        ("cancel", "uncancel", "Its cancellation has ended. ann ended it."),
    ],
)
def test_the_page_after_a_mute_says_who_ended_it(action, ending, sentence):
    site = Site(rule(after=0))
    site.check()
    site.act(action, **({"duration": HOUR} if action == "snooze" else {}))
    assert site.wait(10 * MINUTE) + site.act(ending) == ["a reminder > pager"]
    assert reason(site) == sentence


def test_a_problem_that_returns_after_it_had_improved_says_so():
    site = Site(rule(after=0, on=["opened"]))
    site.check()
    assert site.check(state=1) + site.wait(HOUR) + site.check() == ["a opened > pager"]
    assert reason(site) == "The problem is back after it had improved."


def test_an_acknowledged_problem_that_returns_after_a_recovery_says_so():
    site = Site(rule(after=0))
    site.check()
    assert site.act("ack") + site.check(state=0) + site.check() == ["a opened > pager"]
    assert reason(site) == "The problem is back after a recovery."


def test_a_flapping_alarm_is_paged_once_more_when_it_stays_down():
    site = Site(rule(after="10m"), flapping=[{"id": "f", "pattern": {"component": "a"}, "changes": 2}])
    sent = [line for state in (2, 0, 2, 0, 2, 0, 2) for line in site.check(state=state) + site.wait(20)]
    assert sent == ["a opened flapping > pager"]
    assert site.wait(30 * MINUTE) == ["a reminder > pager"]
    assert reason(site) == "The problem is back, and has now stayed CRITICAL for five minutes."


def test_a_follower_that_joins_after_the_acknowledgement_is_paged_and_escalates():
    site = Site(rule(after=0, **TO_BOSS))
    site.check("sw")
    site.act("ack", "sw")
    assert site.wait(MINUTE) + site.check(parent="sw") == ["sw reminder > pager"]
    assert reason(site).endswith(" sw was acknowledged, but that does not cover 1 related alarm.")
    assert site.wait(15 * MINUTE) == ["sw escalation > boss"]


def test_a_follower_that_joins_after_ten_minutes_is_named():
    site = Site(rule(after=0))
    site.check("sw")
    assert site.wait(11 * MINUTE) + site.check(parent="sw") == ["sw reminder > pager"]
    assert reason(site) == "Since the last message about sw, a failed too."


def test_the_page_for_followers_that_outlast_their_cause_names_the_cause_and_the_others():
    site = Site(rule())
    for name in ("sw", "a", "b"):
        site.check(name, parent="" if name == "sw" else "sw")
    site.pages(MINUTE)
    site.check("sw", 0)
    [(_, page)] = site.take_pages(10 * MINUTE)
    assert (page.context.occasion, page.context.former_cause) == ("left_group", "sw")
    assert {page.alert["component"], *(other["component"] for other in page.alert["behind"])} == {"a", "b"}


def test_a_page_about_similar_alerts_names_the_recipients_own_worst_alert_first_and_counts_the_others():
    site = Site(rule(pattern=ANY_STATE, to=["alarm:team"]), grouping=SIMILAR)
    with site.sender_down():
        for host, team, state in (("a", "ann", 1), ("b", "web", 1), ("c", "ann", 2), ("d", "web", 3), ("e", "web", 1)):
            site.check(f"{host}/pod", state, team=team)
        site.wait(10)
    assert site.alarms["d/pod"].cause.name == "c/pod"
    pages = {entry.receiver: page.alert for entry, page in site.take_pages(MINUTE)}
    named = {to: [page["component"]] for to, page in pages.items()}
    for to, page in pages.items():
        named[to] += sorted(other["component"] for other in page["behind"])
    assert named == {ANN: ["c", "a"], WEB: ["d", "b", "e"]}
    assert {to: page["followers"]["alarms"] for to, page in pages.items()} == {ANN: 1, WEB: 2}


def test_the_first_page_about_a_cause_does_not_call_it_back_because_a_follower_was_paged():
    site = Site(rule())
    site.fire("disk", name="a/app")
    site.wait(10)
    site.fire("memory", name="a/app")
    site.wait(10)
    site.fire("load", name="a/app")
    site.wait(2 * MINUTE)
    assert site.check("a") + site.wait(10) == ["a opened > pager"]
    assert reason(site).startswith("Your worst alert is CRITICAL a/app: ")
    assert "back" not in reason(site) + site.last.subject


def test_a_cause_that_fails_for_the_first_time_is_not_back_for_the_team_of_an_earlier_follower():
    site = Site(rule(after=0, to=["alarm:team"]))
    site.check("db", team="bob", parent="sw")
    site.end("db")
    site.wait(10 * MINUTE)
    site.check("sw", team="ann")
    site.check("db")
    assert site.last.subject == "CRITICAL sw is down: 1 related alarm on 1 host"


def test_an_alert_that_has_never_fired_is_not_back():
    site = Site(rule(after=0))
    site.fire("DiskFull")
    site.fire("SlowQueries", 1)
    site.fire("DiskFull", 0)
    site.wait(15 * MINUTE)
    site.fire("CertExpired")
    assert site.last.subject == "CRITICAL a (2 alerts): CertExpired"


def test_a_snooze_is_not_called_an_acknowledgement():
    site = Site(rule(after=0))
    site.check("sw")
    site.act("snooze", "sw", duration=HOUR)
    site.check("db", parent="sw")
    assert reason(site).endswith(" sw was snoozed, but that does not cover 1 related alarm.")
