"""Pages by hand, and the message to an assignee."""

import pytest

from canopsis.core.notifications.messages.context import PageRequest
from canopsis.core.notifications.paging.changes import AlarmChange
from canopsis.core.notifications.rule import DEFAULT_RULE
from canopsis.core.on_call.channels import Channel
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.team import Team
from tests.unit.core.notifications.paging.test_alert_paging import Site
from tests.unit.core.notifications.paging.test_pipeline import MINUTE, Desk, rule

PEOPLE = {
    "contacts": {"ann": Contact(id="ann", to=["boss"]), "bob": Contact(id="bob", user="robert", to=["room"])},
    "teams": {"net": Team(id="net", members=["ann", "bob"])},
}


def request_as_ann(desk: Desk, kind: str, to: str) -> list[str]:
    request = PageRequest(kind=kind, to=(to,), author="ann", note="Is this yours?", at=desk.now)
    return desk.round(AlarmChange("a", f"{kind} {to}", request=request, at=desk.now))


@pytest.mark.parametrize(("to", "destination"), [("room", "room"), ("rota:ops/3", "boss")])
def test_the_note_about_a_recovered_alarm_reaches_its_recipient_or_the_fallback(to, destination):
    desk = Desk(fallback=["boss"])
    desk.open()
    desk.happen("statedec", state=0)
    assert request_as_ann(desk, "page", to) == [f"a page > {destination}"]
    assert desk.messages[0].context.request.note == "Is this yours?"


def test_rules_wait_seven_minutes_for_an_alarm_that_was_opened_to_page_somebody():
    desk = Desk(rule())
    assert desk.open(connector="canopsis", connector_name="page", paged_at=desk.now) + desk.wait(7 * MINUTE - 1) == []
    assert desk.wait(1) == ["a opened > pager"]


@pytest.mark.parametrize(
    ("assignee", "sent"),
    [("net", ["a assign > room"]), ("robert", ["a assign > room"]), ("ann", []), ("a supplier", [])],
)
def test_an_assignment_notifies_the_team_or_user_but_not_its_author(assignee, sent):
    desk = Desk(**PEOPLE)
    desk.open()
    assert request_as_ann(desk, "assign", assignee) == sent


def test_somebody_who_was_paged_by_hand_and_then_assigned_gets_the_resolution():
    desk = Desk(**PEOPLE)
    desk.open()
    request_as_ann(desk, "page", "contact:bob")
    assert request_as_ann(desk, "assign", "bob") == ["a assign > room"]
    assert "a resolve > room" in desk.end()


def test_a_page_to_a_team_goes_to_its_second_after_five_minutes():
    desk = Desk(teams={"net": Team(id="net", members=["ann", "bob"], rota="ops")})
    desk.open()
    assert request_as_ann(desk, "page", "team:net") + desk.wait(5 * MINUTE - 1) == ["a opened > ann@example.org"]
    assert desk.wait(1) == ["a opened > bob@example.org"]


@pytest.mark.parametrize(
    ("sender", "responder", "later"), [("ann", "ann", ["pager"]), ("ann", "bob", []), ("bob", "bob", [])]
)
def test_acknowledging_your_own_page_does_not_end_the_ladder_of_somebody_else(sender, responder, later):
    bob = Contact(id="bob", to=["room"], channels=[Channel(to="room"), Channel(to="pager", after="2m")])
    site = Site(contacts={"bob": bob})
    site.fire("")
    site.act("page", recipients="contact:bob", author=sender)
    assert site.pages() == [("room", "")]
    site.act("ack", author=responder)
    assert [destination for destination, _ in site.pages(3 * MINUTE)] == later
    assert site.alarm.is_paged_since_ack == (sender == responder)


@pytest.mark.parametrize(("host", "title"), [("pages", "Request for help"), ("db1", "Request for help with db1")])
def test_a_page_without_an_alarm_reads_as_a_request_for_help(host, title):
    desk = Desk()
    desk.open(connector="canopsis", connector_name="page", component=host, resource="page f2d974cb", output="Stuck")
    request_as_ann(desk, "page", "room")
    message = DEFAULT_RULE.message("m", desk.messages[0].alert(desk.alarms["a"], desk.now))
    assert message.subject == f"CRITICAL {title} (paged by ann): Stuck"


def test_escalating_does_not_cancel_the_second_on_call_of_an_earlier_page_to_a_team():
    desk = Desk(teams={"net": Team(id="net", members=["ann", "bob"], rota="ops")})
    desk.open()
    request_as_ann(desk, "page", "team:net")
    assert request_as_ann(desk, "escalate", "boss") == ["a opened > boss"]
    assert desk.wait(5 * MINUTE) == ["a opened > bob@example.org"]
