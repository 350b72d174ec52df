"""The search language of lists."""

import pytest

from canopsis.core import parameters
from canopsis.core.entities.entity import id_of
from canopsis.core.matching import pattern, search
from canopsis.errors import InputError

TEXTS = ("state", "status", "component", "resource", "owner", "from", "not", "infos.NAME")
NAMES = dict.fromkeys(TEXTS, parameters.text("")) | {"acked": parameters.flag("")}


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("", []),
        ("disk full", [("search", "disk full")]),
        ("state:critical,1 disk", [("state", "2,1"), ("search", "disk")]),
        ('status:"no events" acked:no', [("status", "5"), ("acked", "false")]),
        ('component:"a b" "two words"', [("component", "a b"), ("search", '"two words"')]),
        ("https://example.org 10:30", [("search", "https://example.org 10:30")]),
        ("-slow not state:warning", [("not", "slow"), ("not", "state:warning")]),
        (
            '-component:"a b" "not slow" --config - not',
            [("not", 'component:"a b"'), ("search", '"not slow" --config - not')],
        ),
        ("host:par-* service:disk owner:alice", [("component", "par-*"), ("resource", "disk"), ("owner", "alice")]),
        ("infos.country:no component:yes", [("infos.country", "no"), ("component", "yes")]),
        ('infos."rack: row":"a b" infos.k8s.io/app:x:y', [("infos.rack: row", "a b"), ("infos.k8s.io/app", "x:y")]),
        ('-infos."a b":c example.org:80 infos:x', [("not", 'infos."a b":c'), ("search", "example.org:80 infos:x")]),
        ("state:Critical acked:No", [("state", "2"), ("acked", "false")]),
        ("since:1h from:-2d", [("from", "-1h"), ("from", "-2d")]),
    ],
)
def test_search_text_is_parsed_into_query_parameters(text, found):
    assert list(search.read(text, NAMES)) == found


def test_arguments_with_spaces_are_quoted():
    assert search.write(["component:a b", "-state:ok", "c d"]) == 'component:"a b" -state:ok "c d"'
    assert search.write(["-infos.a b:c d", 'infos."a:b":"c d"']) == '-infos."a b":"c d" infos."a:b":"c d"'


def test_leading_minus_is_literal_when_negation_is_unsupported():
    assert list(search.read("-slow", {"state": NAMES["state"]})) == [("search", "-slow")]


@pytest.mark.parametrize(
    ("asked", "found"),
    [
        (["3"], [3, "3", ["3", "x"]]),
        (["03"], ["03"]),
        (["yes"], [True, "yes"]),
        (["1"], [1]),
        (["x", "y*"], ["yes", ["3", "x"]]),
        (["*"], [3, "3", "03", 1, True, "yes", ["3", "x"]]),
    ],
)
def test_info_search_matches_string_number_boolean_and_list_values(asked, found):
    [wanted] = search.of_infos(("a", value) for value in asked)
    values = [3, "3", "03", 1, True, "yes", ["3", "x"], None]
    assert [value for value in values if pattern.compile(wanted)({"infos": {"a": value}})] == found


def test_several_values_for_one_filter_are_combined_with_or():
    assert search.any_of("team", ["a", "b*"]) == {"$or": [{"team": "a"}, {"team": {"$like": "b*"}}]}


def test_too_many_wildcards_are_refused():
    with pytest.raises(InputError, match=r"component: 'a\*b\*c\*d\*' is not valid\. Use a name with at most 3 \*"):
        search.like(component="a*b*c*d*")


@pytest.mark.parametrize(
    ("asked", "found"),
    [
        (search.like(output="di*", resource=None), ["disk\nfull", "di k"]),
        (search.like(output="di k"), ["di k"]),
        (search.all_words("*di*k* *", ["output"]), ["disk\nfull", "DISK é"]),
        (search.all_words("Disk É", ["output"]), ["DISK é"]),
        ({"output": {"$like": "*", "$not": {"$word": "DISK"}}}, ["di k"]),
    ],
)
def test_a_wildcard_crosses_whitespace_in_a_field_filter_but_not_in_a_word_search(asked, found):
    outputs = ["disk\nfull", "DISK é", "di k", 5, None]
    assert [output for output in outputs if pattern.compile(asked)({"output": output})] == found


@pytest.mark.parametrize("operator", ["$like", "$word"])
@pytest.mark.parametrize("operand", [5, "", "a\0", "\ud800", pytest.param("a" * 1025, id="long")])
def test_a_rule_with_an_unusable_wildcard_is_refused(operator, operand):
    with pytest.raises(InputError) as refused:
        pattern.compile({"component": {operator: operand}})
    assert refused.value.field == f"pattern.component.{operator}"


def test_terms_that_may_be_tags_are_split_off_unless_they_are_negated():
    text_and_tags = search.split_tag_terms("team:a disk team:b -owner:ann host:db infos.os:bsd")
    assert text_and_tags == ("disk -owner:ann host:db", {"team": ["team:a", "team:b"], "infos.os": ["infos.os:bsd"]})


@pytest.mark.parametrize(("literal", "expected"), [(True, ["db*"]), (False, ["db*", "db1"])])
def test_a_star_is_a_wildcard_unless_the_search_is_literal(literal, expected):
    by_name = search.name_pattern({"component": "db*", "resource": None}, literal=literal)
    by_word = search.all_words("DB*", ["component"], literal=literal)
    for matches in map(pattern.compile, (by_name, by_word)):
        assert [name for name in ("db*", "db1", "web") if matches({"component": name})] == expected


@pytest.mark.parametrize(
    ("word", "expected"),
    [
        ("web1/disk", [("web1", "disk")]),
        ("/var/log", [("web1", "/var/log")]),
        ("web1//var/log", [("web1", "/var/log")]),
        ("eu/db/load", [("eu/db", "load")]),
        ("cpu%", [("web1", "cpu%")]),
        ("web2/disk", []),
        ("resource", []),
    ],
)
def test_a_word_with_a_slash_or_a_percent_sign_is_searched_in_the_names_of_host_and_service(word, expected):
    services = [("web1", "disk"), ("web1", "/var/log"), ("web1", "cpu%"), ("eu/db", "load")]
    matches = pattern.compile(search.all_words(word, ["output"], id_field="entity_id"))
    assert [names for names in services if matches({"entity_id": id_of(*names), "output": ""})] == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("team:ops disk", 'team:"night shift" disk'),
        ('-team:"ops" host:ops ops', '-team:"night shift" host:ops ops'),
        ("team:deleted disk", "disk"),
        (' team:"web"  disk ', ' team:"web"  disk '),
    ],
)
def test_replacing_the_values_of_terms_leaves_the_rest_of_a_search_as_it_was_written(text, expected):
    new_values = {("team", "ops"): "night shift", ("team", "deleted"): ""}
    assert search.replace_values(text, lambda name, value: new_values.get((name, value), value)) == expected
