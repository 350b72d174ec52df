"""Validating entity edits and applying them."""

import pytest

from canopsis.core.entities.cycles import find_closing_links, find_cycle_link
from canopsis.core.entities.edits import Edit, as_parent, edit_of, error_at_position, host_named
from canopsis.core.entities.records import (
    EntityDifference,
    Origin,
    Record,
    apply_entity_edit,
    differences,
    flat,
    nest_infos,
)
from canopsis.core.facts import MAX_INFOS, KnownEntity
from canopsis.errors import InputError

HOST = "component:web1"
PERSON, CMDB, FULL_IMPORT = Origin(), Origin("cmdb"), Origin("cmdb", whole=True)


def after(record, origin=PERSON, action="set", **facts):
    return apply_entity_edit(record, edit_of({"component": "web1"} | facts, action), origin)


def test_edit_flattens_facts_and_normalises_names():
    given = {"component": " web1 ", "resource": "disk /", "team": "", "owner": "Zoe\u0308", "enabled": True}
    given |= {"tags": ["b", "a", "b"], "parents": ["component:sw%2F1", "web1"], "infos": {"a.b": "\ud800", "c": None}}
    facts = {"enabled": None, "team": None, "owner": "Zoë", "tags": ["a", "b"], "parents": ["sw/1"]}
    assert edit_of(given) == Edit("resource:web1/disk %2F", "set", facts | {"infos.a.b": "\ufffd", "infos.c": None})


@pytest.mark.parametrize("entity_id", [HOST, "resource:a%25/b%2F", "connector:nagios/poller1"])
def test_edit_can_identify_the_entity_by_id(entity_id):
    assert edit_of({"entity_id": entity_id, "component": None}).id == entity_id


def test_list_valued_info_is_sorted():
    assert edit_of({"entity_id": HOST, "infos": {"a": ["y", "x"]}}).facts == {"infos.a": ["x", "y"]}


def test_edit_accepts_an_id_together_with_matching_names():
    assert edit_of({"entity_id": HOST, "component": "web1"}).id == HOST


@pytest.mark.parametrize(
    ("given", "field"),
    [
        ({"component": None}, "component"),
        ({"component": 7}, "component"),
        ({"resource": "a\tb"}, "resource"),
        ({"colour": "red"}, "colour"),
        ({"entity_id": "component:web2"}, "entity_id"),
        ({"entity_id": "resource:web1"}, "entity_id"),
        ({"entity_id": "component:"}, "entity_id"),
        ({"entity_id": 1}, "entity_id"),
        ({"enabled": "no"}, "enabled"),
        ({"tags": "a"}, "tags"),
        ({"parents": ["a"] * 101}, "parents"),
        ({"parents": ["resource:a/b"]}, "parents"),
        ({"infos": None}, "infos"),
        ({"infos": {"$set": 1}}, "infos"),
        ({"infos": {"load": 1.5}}, "infos.load"),
        ({"infos": {str(number): 1 for number in range(MAX_INFOS + 1)}}, "infos"),
    ],
)
def test_invalid_edit_is_rejected_naming_the_field(given, field):
    with pytest.raises(InputError) as refused:
        edit_of({"component": "web1"} | given)
    assert refused.value.field == field


def test_error_includes_its_line_and_column():
    error = error_at_position("line 3", InputError("team", "x", "y"), "column Équipe")
    assert (str(error), error.value) == ("line 3, column Équipe: 'x' is not valid. Use y.", "'x'")


@pytest.mark.parametrize("name", ["web1", "component:odd", "resource:a/b"])
def test_host_names_that_look_like_entity_ids_round_trip_as_parents(name):
    assert host_named(as_parent(name)) == name


def test_facts_convert_between_flat_and_nested_form():
    known = KnownEntity({"a.b": 0}, enabled=False, tags=("b", "a"), team="web")
    assert flat(known) == {"enabled": False, "team": "web", "tags": ["a", "b"], "infos.a.b": 0}
    assert nest_infos(flat(known)) == {"enabled": False, "team": "web", "tags": ["a", "b"], "infos": {"a.b": 0}}


def test_diff_distinguishes_true_from_1_and_defaults_enabled_to_true():
    changes = differences({"infos.a": 1, "team": "x"}, {"infos.a": True, "team": "x", "enabled": False})
    assert changes == [
        EntityDifference("enabled", before=True, after=False),
        EntityDifference("infos.a", before=1, after=True),
    ]


def test_edited_fields_are_pinned_against_events_and_removed_fields_are_unpinned():
    record = after(Record({"team": "web", "owner": "ann"}), team="web", owner="bob", infos={"site": "paris"})
    assert record.pinned == {"owner", "infos.site"}
    assert after(record, owner=None) == Record({"team": "web", "infos.site": "paris"}, frozenset({"infos.site"}))


@pytest.mark.parametrize("action", ["delete", "unlink", "release"])
def test_removal_actions_do_not_create_an_entity(action):
    assert after(None, action=action) is None


def test_the_ensure_action_creates_a_missing_host_without_fields_or_an_import_origin():
    assert after(None, CMDB, "ensure") == Record()


def test_updating_a_missing_entity_is_rejected():
    with pytest.raises(InputError, match="use the action set"):
        after(None, action="update")


def test_removing_the_last_parent_lets_events_set_parents_again():
    record = after(None, CMDB, parents=["a", "b"])
    record = after(record, action="unlink", parents=["a"])
    assert (record.facts, record.pinned) == ({"parents": ["b"]}, {"parents"})
    assert after(record, action="unlink", parents=["b"]) == Record(imported={"cmdb": frozenset()})


def test_info_limit_includes_existing_infos():
    full = after(None, team="web", infos={str(number): 1 for number in range(MAX_INFOS)})
    assert after(full, owner="ann", infos={"0": None, "new": 1}).facts["infos.new"] == 1
    with pytest.raises(InputError, match="201 infos"):
        after(full, infos={"new": 1})


def test_full_import_removes_only_the_facts_that_it_still_owns():
    given = dict.fromkeys(("own", "by_hand", "shared", "of_events"), 1)
    record = after(Record({"infos.of_events": 1}), CMDB, infos=given)
    record = after(after(record, infos={"by_hand": 2}), Origin("other"), infos={"shared": 1})
    assert after(record, CMDB, team="web").facts.keys() == {"team", *(f"infos.{name}" for name in given)}
    left = {"infos.by_hand": 2, "infos.shared": 1, "infos.of_events": 1}
    assert after(record, FULL_IMPORT).facts == left
    released = after(record, FULL_IMPORT, "release")
    assert (released.facts, [*released.imported]) == (left, ["other"])


def test_cycle_detection_returns_one_parent_link_to_remove_per_cycle():
    parents = {"a": ["b", "c"], "b": ["d"], "c": ["d", "outside"], "d": ["a"], "e": ["e", "a"]}
    assert find_closing_links(parents) == [("d", "a"), ("e", "e")]


def test_a_parent_cycle_is_reported_only_if_a_new_link_is_part_of_it():
    parents = {"a": ["b"], "b": ["a"], "c": ["d"], "d": ["e"], "e": ["c"], "f": ["a"]}
    assert find_cycle_link(parents, {("d", "e"), ("f", "a")}) == ("d", "e")
    assert find_cycle_link(parents, {("f", "a")}) is None
    assert find_cycle_link({"a": ["a"]}, {("a", "a")}) == ("a", "a")


def test_added_tags_leave_those_that_a_host_has():
    edit = edit_of({"component": "web1", "add_tags": ["hostgroup:linux"]})
    record = apply_entity_edit(Record({"tags": ["prod"]}), edit, Origin())
    assert record.facts == {"tags": ["hostgroup:linux", "prod"]}
