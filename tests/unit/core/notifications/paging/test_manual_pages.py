"""Pages by hand, and the message to an assignee."""

import pytest

from canopsis.core.notifications.rule import BY_HAND
from canopsis.core.on_call.channels import Channel
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.team import Team
from tests.unit.core.notifications.paging.site import (
    ANN,
    BOB,
    HOUR,
    MINUTE,
    Site,
    rule,
)

PEOPLE = {
    "contacts": {"ann": Contact(id="ann", to=["boss"]), "bob": Contact(id="bob", user="robert", to=["room"])},
    "teams": {"net": Team(id="net", members=["ann", "bob"])},
}
TEAM_ON_CALL = {"net": Team(id="net", members=["ann", "bob"], rota="ops")}
PAGE_SOURCE = {"connector": "canopsis", "connector_name": "page"}


def site_with_alarm(*rules, **directory) -> Site:
    site = Site(*rules, **directory)
    site.check()
    return site


def test_an_acknowledged_alarm_can_be_paged_by_hand_and_its_recipient_learns_of_the_end():
    site = site_with_alarm()
    site.act("ack")
    assert site.act("page", recipients="pager") + site.wait(10 * MINUTE) == ["a opened > pager"]
    assert site.end() == ["a resolve > pager"]


@pytest.mark.parametrize(("to", "destination"), [("room", "room"), ("rota:ops/3", "boss")])
def test_the_note_about_a_recovered_alarm_reaches_its_recipient_or_the_fallback(to, destination):
    site = site_with_alarm(fallback=["boss"])
    site.check(state=0)
    assert site.act("page", recipients=to, output="Is this yours?") == [f"a page > {destination}"]
    assert site.last.context.request.note == "Is this yours?"


def test_rules_wait_seven_minutes_for_an_alarm_that_was_opened_to_page_somebody():
    site = Site(rule())
    assert site.check(**PAGE_SOURCE) + site.wait(7 * MINUTE - 1) == []
    assert site.wait(1) == ["a opened > pager"]


@pytest.mark.parametrize(
    ("assignee", "sent"),
    [("net", ["a assign > room"]), ("robert", ["a assign > room"]), ("ann", []), ("a supplier", [])],
)
def test_an_assignment_notifies_the_team_or_user_but_not_its_author(assignee, sent):
    site = site_with_alarm(**PEOPLE)
    assert site.act("assign", assignee=assignee) + site.wait(HOUR) == sent


def test_somebody_who_was_paged_by_hand_and_then_assigned_gets_the_resolution():
    site = site_with_alarm(**PEOPLE)
    site.act("page", recipients="contact:bob")
    assert site.act("assign", assignee="bob") == ["a assign > room"]
    assert "a resolve > room" in site.end()


def test_an_assignee_can_be_paged_by_hand():
    site = site_with_alarm(**PEOPLE)
    assert site.act("assign", assignee="bob") + site.act("page", recipients="room") == [
        *("a assign > room", "a opened > room")
    ]


def test_a_page_to_a_team_goes_to_its_second_after_five_minutes_although_somebody_escalates():
    site = site_with_alarm(teams=TEAM_ON_CALL)
    assert site.act("page", recipients="team:net") == [f"a opened > {ANN}"]
    assert site.act("escalate", recipients="boss") + site.wait(5 * MINUTE - 1) == ["a opened > boss"]
    assert site.wait(1) == [f"a opened > {BOB}"]


@pytest.mark.parametrize(
    ("sender", "responder", "later"), [("ann", "ann", ["a opened > pager"]), ("ann", "bob", []), ("bob", "bob", [])]
)
def test_acknowledging_your_own_page_does_not_end_the_ladder_of_somebody_else(sender, responder, later):
    bob = Contact(id="bob", to=["room"], channels=[Channel(to="room"), Channel(to="pager", after="2m")])
    site = site_with_alarm(contacts={"bob": bob})
    assert site.act("page", recipients="contact:bob", author=sender) == ["a opened > room"]
    site.act("ack", author=responder)
    assert site.wait(3 * MINUTE) == later
    assert site.alarm.is_paged_since_ack == (sender == responder)


@pytest.mark.parametrize(("host", "title"), [("pages", "Request for help"), ("db1", "Request for help with db1")])
def test_a_page_without_an_alarm_reads_as_a_request_for_help(host, title):
    site, name = Site(), f"{host}/page f2d974cb"
    site.check(name, output="Stuck", **PAGE_SOURCE)
    site.act("page", name, recipients="room")
    assert site.last.subject == f"CRITICAL {title} (paged by ann): Stuck"


def test_the_mark_names_a_page_by_hand_if_it_has_reached_nobody_either():
    site = Site(rule(), fallback=["boss"])
    site.fail("pager", "room", "boss")
    site.check()
    site.wait(MINUTE)
    site.act("page", recipients="room")
    site.wait(MINUTE)
    assert site.alarm.unnotified.rule == BY_HAND
