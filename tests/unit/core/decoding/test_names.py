"""Events may name teams and people as screens show them."""

import pytest

from canopsis.core.decoding.names import resolve_names
from canopsis.core.event_types.assign import Assign
from canopsis.core.event_types.comment import Comment
from canopsis.core.references.fields import CONTACT, TEAM
from canopsis.core.references.names import Names
from tests.support.core_samples import act, check

NAMES = Names({TEAM: {"dba": {"name": "Databases"}}, CONTACT: {"ann": {"name": "Ann Lee"}}}.__getitem__)


@pytest.mark.parametrize(("name", "assignee"), [("ann lee", "ann"), ("Databases", "dba"), ("Stranger", "Stranger")])
def test_the_name_of_a_known_assignee_is_replaced_with_the_id(name, assignee):
    event = act(Assign, 0, "e1", assignee=name)
    resolve_names([event], NAMES)
    assert event.assignee == assignee


def test_the_team_of_an_alert_is_replaced_with_its_id_but_the_tag_stays_as_it_was_sent():
    event = check(2, 0, "e1", alert_team="Databases", tags=["team:Databases"])
    resolve_names([event], NAMES)
    assert (event.alert_team, event.tags) == ("dba", ["team:Databases"])


def test_team_and_owner_are_replaced_in_any_type_of_event_but_its_text_is_not():
    event = act(Comment, 0, "e1", output="Ann Lee", extra={"team": "Databases", "owner": "Ann Lee"})
    resolve_names([event], NAMES)
    assert (event.extra, event.output) == ({"team": "dba", "owner": "ann"}, "Ann Lee")
