"""What happens to the pages when a check, its entity or the configuration changes in the middle of a problem."""

from dataclasses import replace

import pytest

from canopsis.core.facts import KnownEntity
from canopsis.core.on_call.channels import Channel
from canopsis.core.on_call.contact import Contact
from tests.unit.core.notifications.paging.test_alert_paging import Site
from tests.unit.core.notifications.paging.test_pipeline import MINUTE, TO_BOSS, Desk, rule

EITHER_CHECK = pytest.mark.parametrize("key", ["", "disk"], ids=["plain check", "keyed alert"])


@EITHER_CHECK
@pytest.mark.parametrize(("state", "escalates"), [(2, True), (3, True), (1, False)])
def test_another_output_ends_an_escalation_only_with_a_better_state(key, state, escalates):
    site = Site(rule(pattern={"state": 2, "output": {"$regex": "refused"}}, **TO_BOSS))
    site.fire(key, output="slow")
    assert site.pages() == []
    site.fire(key, output="refused")
    assert site.pages() == [("pager", "refused")]
    site.fire(key, state, output="no route")
    assert site.pages(16 * MINUTE) == ([("boss", "no route")] if escalates else [])


@pytest.mark.parametrize("delay", ["0s", "2m"], ids=["already paged", "still to come"])
def test_an_address_that_is_corrected_in_the_middle_of_a_ladder_is_paged(delay):
    def contacts(address):
        return {"bob": Contact(id="bob", to=["room"], channels=[Channel(to="room"), Channel(to=address, after=delay)])}

    desk = Desk(rule(after=0, to=["contact:bob"]), contacts=contacts("typo@example.org"))
    desk.open()
    desk.directory = replace(desk.directory, contacts=contacts("bob@example.org"))
    assert desk.round(woken=["a"]) + desk.wait(2 * MINUTE) == ["a opened > bob@example.org"]


@EITHER_CHECK
def test_the_new_team_is_paged_although_the_former_one_acknowledged(key):
    site = Site(rule(to=["alarm:team"]), team="ann")
    site.fire(key)
    site.pages()
    site.act("ack", output="Not ours")
    site.pages()
    site.around = site.around._replace(known=KnownEntity(team="web"))
    site.act("comment", output="I corrected the team")
    assert site.pages() == [("web@example.org", key)]
