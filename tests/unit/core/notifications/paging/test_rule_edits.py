"""What an edit of a rule, or of what it matches on, does to the alarms that are open."""

import pytest

from tests.unit.core.notifications.paging.site import (
    ANN,
    ESCALATING,
    HOUR,
    MINUTE,
    TO_BOSS,
    Site,
    rule,
)


def test_a_new_rule_counts_its_delay_from_the_edit():
    site = Site()
    site.check()
    site.wait(HOUR)
    assert site.use(rule(after="1m")) + site.wait(59) == []
    assert site.wait(1) == ["a opened > pager"]


def test_an_alarm_that_gets_a_team_is_paged_without_a_change_of_state():
    site = Site(rule(after=0, pattern={"team": "web"}))
    assert (site.check(), site.check(team="web", output="another text")) == ([], ["a opened > pager"])


def test_an_escalation_goes_on_under_a_new_id_of_its_rule():
    site = Site(rule(after=0, **TO_BOSS))
    site.check()
    assert site.wait(10 * MINUTE) + site.use(rule("renamed", after=0, **TO_BOSS)) == []
    assert site.wait(5 * MINUTE) == ["a escalation > boss"]


def test_the_recipients_of_a_deleted_rule_get_only_the_resolution():
    site = Site(rule(after=0, **ESCALATING))
    site.check()
    assert site.use() + site.wait(HOUR) + site.end() == [f"a resolve > {ANN} room"]


def test_the_person_on_call_gets_the_resolution_after_the_rule_switches_to_their_rota():
    site = Site(rule(after=0, to=["contact:ann"]))
    site.check()
    assert site.use(rule(after=0, to=["rota:ops"])) + site.end() == [f"a resolve > {ANN}"]


@pytest.mark.parametrize(("component", "sent"), [("a", ["sw escalation > boss"]), ("other", [])])
def test_a_follower_escalates_only_if_it_still_matches_the_edited_rule(component, sent):
    site = Site(rule(after=0, **TO_BOSS))
    site.check("sw")
    site.check(parent="sw")
    assert site.use(rule(after=0, pattern={"component": component}, **TO_BOSS)) + site.wait(15 * MINUTE) == sent
