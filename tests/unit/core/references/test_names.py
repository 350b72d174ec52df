"""Finding items by their ids and names."""

import pytest

from canopsis.core.references.fields import CONTACT, TEAM
from canopsis.core.references.names import FORMER_NAMES, LOGINS, NameIndex, Names, index_rights

ITEMS = {
    CONTACT: {"alice": {"name": "Alice Martin", "user": "amartin"}, "sam1": {"name": "Sam"}, "sam2": {"name": "Sam"}},
    TEAM: {"dba": {"name": "Databases", FORMER_NAMES: ["Oracle", "Network"]}, "net": {"name": "Network"}},
    LOGINS: {"bob": {"name": "Bob Durand"}},
}
NAMES = Names(ITEMS.__getitem__)


@pytest.mark.parametrize(
    ("label", "team"),
    [
        pytest.param("dba", "dba", id="id"),
        pytest.param(" DATABASES ", "dba", id="name"),
        pytest.param("oracle", "dba", id="former name"),
        pytest.param("Network", "net", id="a current name wins over a former one"),
        pytest.param("Alice Martin", "alice", id="person"),
        pytest.param("Sam", "Sam", id="ambiguous"),
        pytest.param("Storage", "Storage", id="unknown"),
    ],
)
def test_a_team_label_becomes_an_id_if_it_names_exactly_one_item(label, team):
    assert NAMES.resolve_team(label) == team


@pytest.mark.parametrize(
    ("words", "ids_by_word"),
    [
        (["disk", "databases"], {"databases": ["dba"]}),
        (["alice", "martin", "disk"], {"alice": ["alice", "amartin"], "martin": ["alice", "amartin"]}),
        (["bob durand"], {"bob durand": ["bob"]}),
        (["martin"], {}),
    ],
)
def test_the_words_of_a_search_find_teams_and_people_by_their_complete_names(words, ids_by_word):
    matches = NAMES.find_in_words(words)
    assert {word: sorted(set(ids)) for word, ids in matches.items()} == ids_by_word


def test_an_exact_id_wins_over_the_name_of_another_item():
    contacts = NameIndex({"sam": {"name": "Sam Roy"}, "sam2": {"name": "Sam"}})
    assert (contacts.find("sam"), contacts.find("Sam")) == (["sam"], ["sam", "sam2"])


def test_a_role_can_list_a_right_or_a_wildcard_that_matches_it():
    assert set(index_rights(["alarms:act"])) == {"alarms:act", "alarms:*", "*:act", "*:*"}
