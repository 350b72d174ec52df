"""Who learns of an action on an alarm, of another state, and of its end."""

import pytest

from canopsis.core.alarms.change import WITH_CAUSE
from canopsis.core.notifications.messages.context import FROM_MESSAGE
from canopsis.core.notifications.messages.message_reasons import explain
from canopsis.core.on_call.contact import Contact
from tests.unit.core.notifications.paging.site import (
    ANN,
    ANY_STATE,
    BOB,
    DAY,
    DIRECTORY,
    ESCALATING,
    HOUR,
    MINUTE,
    MONDAY,
    TO_BOSS,
    WEB,
    WEEK,
    Site,
    rule,
)


def test_the_resolution_goes_once_to_everybody_who_was_paged():
    site = Site(rule(**ESCALATING))
    assert site.check() + site.wait(HOUR) == [f"a opened > {ANN} room", f"a escalation > {BOB} room"]
    assert site.end() + site.wait(DAY) == [f"a resolve > {ANN} {BOB} room"]
    assert site.last.is_end


def test_an_update_goes_only_to_those_who_were_paged_and_shows_its_comment():
    site = Site(rule(on=["opened", "comment"]))
    assert site.check() + site.act("comment", output="early") + site.wait(5) == ["a opened > pager"]
    assert site.act("comment", output="looking") + site.wait(HOUR) == ["a comment > pager"]
    assert [step["message"] for step in site.last.alert["steps"]] == ["looking"]


def test_each_comment_from_the_senders_downtime_is_sent():
    site = Site(rule(after=0, on=["opened", "comment"]))
    site.check()
    with site.sender_down():
        site.act("comment", output="first")
        site.act("comment", output="second")
    site.wait(HOUR)
    assert [message.alert["steps"][0]["message"] for _, message in site.messages[1:]] == ["first", "second"]


def test_a_snooze_is_the_last_update_until_it_ends():
    site = Site(rule(after=0, pattern=ANY_STATE, on=["opened", "statedec", "comment", "snooze"]))
    site.check()
    assert site.act("snooze", duration=HOUR) == ["a snooze > pager"]
    assert site.act("comment", output="later") + site.check(state=1) + site.end() == []


def test_updates_delay_neither_reminders_nor_steps():
    site = Site(rule(after=0, on=["opened", "stateinc", "comment"], repeat="10m", **TO_BOSS))
    site.check()
    site.wait(9 * MINUTE)
    assert site.act("comment", output="hm") + site.check(state=3) == ["a comment > pager", "a stateinc > pager"]
    assert (site.wait(MINUTE), site.wait(5 * MINUTE)) == (["a reminder > pager"], ["a escalation > boss"])


def test_two_rules_with_the_same_receiver_share_the_page_and_the_resolution():
    site = Site(rule(), rule("slow", after="30s", to=["pager", "room"]), rule("late", after="1h"))
    assert site.check() + site.wait(30) == ["a opened > pager", "a opened > room"]
    assert site.wait(HOUR) + site.end() == ["a resolve > pager room"]


def test_an_acknowledgement_from_a_message_is_sent_to_the_other_recipients():
    site = Site(rule(after=0, **ESCALATING))
    site.check()
    site.wait(15 * MINUTE)
    assert site.act("ack", **{FROM_MESSAGE: ANN}) == [f"a ack > {BOB} room"]


def test_a_receiver_that_repeats_pages_is_sent_the_acknowledgement_and_the_resolution():
    site = Site(rule(after=0, on=["opened"], to=["pager", "room"]), repeating={"pager"})
    site.check()
    assert site.act("ack") + site.end() == ["a ack > pager", "a resolve > pager"]


def test_after_a_handover_the_resolution_goes_to_both_shifts():
    contacts = DIRECTORY.contacts | {"ann": Contact(id="ann", to=[ANN, "pager"])}
    site = Site(rule(after=0, to=["rota:ops"]), now=MONDAY + WEEK - MINUTE, contacts=contacts, tracking={"pager"})
    assert site.check() + site.act("ack") + site.wait(HOUR) == [f"a opened > {ANN} pager", f"a ack > {BOB}"]
    assert site.last.context.occasion == "handover"
    assert site.end() == [f"a resolve > {ANN} {BOB} pager"]


def test_an_address_that_a_contact_gains_after_the_page_gets_no_resolution():
    site = Site(rule(after=0, to=["contact:web", "rota:ops"]))
    site.check()
    site.act("ack")
    site.edit_directory(contacts=DIRECTORY.contacts | {"web": Contact(id="web", to=["room"])})
    assert site.end() == [f"a resolve > {ANN} {WEB}"]


def test_a_cause_that_was_paged_only_for_its_follower_is_resolved_too():
    site = Site(rule(pattern={"component": "a", "state": 2}, after=0, repeat="10m"))
    assert site.check("sw") + site.check(parent="sw") == ["sw opened > pager"]
    assert site.wait(10 * MINUTE) == ["sw reminder > pager"]
    assert site.act("ack") + site.wait(HOUR) == []
    assert site.end() + site.end("sw") == ["sw resolve > pager"]


def test_an_alarm_that_is_grouped_after_its_page_gets_no_reminders_but_its_resolution():
    site = Site(rule(after=0, repeat="10m"))
    assert site.check(parent="sw") + site.check("sw") == ["a opened > pager", "sw opened > pager"]
    assert site.wait(10 * MINUTE) == ["sw reminder > pager"]
    assert site.end() == ["a resolve > pager"]


def test_a_page_that_was_never_delivered_is_replaced_by_a_report_of_the_past_problem():
    site = Site(rule(after=0), rotas={})
    site.fail("pager", result="pending")
    site.check()
    assert site.wait(MINUTE) + site.end() + site.fail() + site.wait(HOUR) == ["a opened resolve > pager"]
    assert [entry.result for entry, _ in site.messages] == ["failed", "delivered"]
    assert round(site.last.context.past.seconds) == MINUTE


def test_a_check_that_keeps_failing_again_is_resolved_only_once_it_stays_ok():
    site = Site(rule(after=0))
    assert site.check() + site.end() + site.check() == ["a opened > pager", "a resolve > pager", "a opened > pager"]
    assert site.end() + site.check() + site.end() == []
    assert site.wait(5 * MINUTE) == ["a resolve > pager"]


def test_deleting_an_alarm_cancels_its_page():
    site = Site(rule())
    site.check()
    site.records.alarms.clear()
    assert site.wait(HOUR) == []


def test_acknowledging_one_alert_is_not_logged_or_reported_as_a_comment():
    site = Site(rule(after=0, on=["opened", "comment"]))
    site.fire("disk")
    site.fire("memory")
    site.wait(HOUR)
    site.act("ack", alert_fingerprint="disk", output="on it")
    assert [(step.type, step.message) for step in site.alarm.steps[-1:]] == [("alertack", "disk (on it)")]
    message = site.last
    assert explain(message.alert, message.happened, message.context) == 'ann acknowledged one alert: "disk (on it)"'


@pytest.mark.parametrize(
    ("on", "expected"),
    [(["opened", "statedec", "ack", "resolve"], "a resolve > pager"), (["opened", "statedec"], "a statedec > pager")],
)
def test_a_recovery_is_one_message(on, expected):
    site = Site(rule(on=on, pattern={"component": "a"}))
    site.check()
    site.wait(MINUTE)
    assert site.end() + site.wait(HOUR) == [expected]


@pytest.fixture
def shared_alarm():
    """A site with one alarm, whose two alerts have paged a team each."""
    site = Site(rule(to=["alarm:team"]))
    site.fire("orders", team="ann")
    site.fire("mail", team="web")
    site.wait(MINUTE)
    return site


def test_a_team_learns_that_its_alert_has_ended_while_that_of_another_team_fires_on(shared_alarm):
    site = shared_alarm
    assert site.fire("orders", 0, team="ann") + site.wait(10 * MINUTE) == [f"a resolve > {ANN}"]
    assert site.last.subject == "Ended: a: orders (1 other alert still firing)"
    assert (site.last.is_end, site.last.needs_attention, "mail" in site.last.text) == (True, False, False)
    assert site.fire("mail", 0, team="web") + site.wait(HOUR) == [f"a resolve > {WEB}"]


def test_a_team_learns_at_once_that_somebody_has_resolved_its_alert(shared_alarm):
    assert shared_alarm.act("resolve", alert_fingerprint="orders") == [f"a resolve > {ANN}"]


def test_a_short_break_of_one_alert_is_not_reported_as_its_end(shared_alarm):
    site = shared_alarm
    site.fire("orders", 0, team="ann")
    assert site.wait(2 * MINUTE) + site.fire("orders", team="ann") + site.wait(4 * MINUTE) == []
    assert site.wait(HOUR) == ["a reminder > ann@example.org"]
    assert site.messages[-1][0].occasion == "stayed_down"


def test_an_alert_that_returns_after_its_end_pages_again(shared_alarm):
    site = shared_alarm
    site.fire("orders", 0, team="ann")
    site.wait(10 * MINUTE)
    assert site.fire("orders", team="ann") + site.wait(MINUTE) == [f"a opened > {ANN}"]


def test_a_team_gets_no_resolution_while_another_of_its_alerts_fires(shared_alarm):
    site = shared_alarm
    site.fire("invoices", team="ann")
    site.wait(6 * MINUTE)
    assert site.fire("orders", 0, team="ann") + site.wait(HOUR) == []


@pytest.mark.parametrize(("first", "second"), [("dba", "web"), ("web", "dba")])
def test_the_end_of_one_teams_alert_neither_repeats_nor_drops_the_resolution_of_whoever_is_on_call(first, second):
    site = Site(rule(to=["alarm:team"]), contacts={**DIRECTORY.contacts, "dba": Contact(id="dba", to=["rota:ops"])})
    resolutions = {"dba": [f"a resolve > {ANN}"], "web": [f"a resolve > {WEB}"]}
    for team in (first, second):
        site.fire(team, team=team)
    site.wait(MINUTE)
    for team in (first, second):
        assert site.fire(team, 0, team=team) + site.wait(HOUR) == resolutions[team]


@pytest.mark.parametrize(("action", "fields"), [("ack", {}), ("snooze", {"duration": 600})])
def test_a_pager_stops_ringing_once_all_of_its_own_alerts_are_taken_over(action, fields):
    site = Site(
        rule(after=0, pattern={"tags": "team:ann"}),
        rule("web", after=0, pattern={"tags": "team:web"}, to=["room"]),
        repeating={"pager", "room"},
    )
    site.fire("orders", team="ann")
    site.fire("stock", team="ann")
    site.fire("mail", team="web")
    site.wait(10 * MINUTE)
    assert site.act(action, alert_fingerprint="orders", **fields) == []
    assert site.act(action, alert_fingerprint="stock", **fields) == [f"a {action} > pager"]
    assert site.last.alert[action]["author"] == "ann"
    assert site.last.subject.startswith(f"ann {'acknowledged' if action == 'ack' else 'snoozed'}")


def test_a_new_alert_ends_the_acknowledgement_that_a_pager_was_sent_for_its_own_alerts():
    site = Site(rule(after=0, pattern={"tags": "team:ann"}), repeating={"pager"})
    site.fire("orders", team="ann")
    site.fire("mail", team="web")
    site.act("ack", alert_fingerprint="orders")
    site.fire("stock", team="ann")
    assert (site.last.context.occasion, site.last.context.resumed_after) == ("resumed", "acknowledged")


def test_the_resolution_of_a_cause_does_not_claim_that_a_follower_has_cleared_which_pages_nobody():
    site = Site(rule(after=0))
    site.check("sw")
    site.check("db", state=1, parent="sw")
    site.end("sw")
    assert site.last.subject == "Resolved: sw"


def test_a_follower_loses_the_acknowledgement_of_its_cause_when_it_moves_to_another():
    site = Site(rule(after=0, pattern={"resource": "sql"}))
    site.check("sw")
    site.check("db", parent="sw")
    site.check("db/sql")
    site.act("ack", "sw")
    site.act("ack", "db/sql", **{WITH_CAUSE: True})
    assert "db opened > pager" in site.end("sw") + site.wait(10 * MINUTE)


def test_a_resolution_does_not_say_that_all_have_cleared_while_a_former_follower_fails_again():
    site = Site(rule(after=0, to=["alarm:team"]))
    site.check("sw", team="ann")
    for name, team in (("web1", "web"), ("web2", "web"), ("db", "bob")):
        site.check(name, team=team, parent="sw")
    site.wait(100)
    site.check("db", 0)
    site.wait(30)
    site.check("db")
    site.wait(400)
    for name in ("sw", "web1", "web2"):
        site.check(name, 0)
    site.wait(10 * MINUTE)
    assert [message.subject for entry, message in site.messages if entry.receiver == BOB][-1] == "Resolved: sw"


def test_an_acknowledged_alarm_is_handed_over_after_it_has_outlasted_its_cause():
    site = Site(rule(after=0, to=["rota:ops"]), now=MONDAY + WEEK - HOUR)
    site.check("sw")
    site.check("db", parent="sw")
    site.act("ack", "db")
    site.check("sw", 0)
    assert site.wait(2 * HOUR)[-1:] == [f"db ack > {BOB}"]
