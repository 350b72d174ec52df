"""Struct introspection, validation errors, and concurrent first use."""

import subprocess
import sys
from typing import Annotated, Literal

import msgspec
import pytest

from canopsis.core.event_filter.rule import FilterRule
from canopsis.core.on_call.rota import Rota
from canopsis.core.structs import choices, to_input_error
from canopsis.errors import shorten

_THREADS = """
import sys, threading
sys.setswitchinterval(1e-6)
import msgspec
from {module} import {name}
together = threading.Barrier(16)
def work():
    together.wait()
    for _ in range(100):
        msgspec.convert({value!r}, {name})
threads = [threading.Thread(target=work) for _ in range(16)]
for thread in threads: thread.start()
for thread in threads: thread.join()
"""

_USER = {"_id": "alice", "authkeys": [{"id": "main", "sha256": "00"}]}
_ALARM = {
    "_id": "a1", "rev": 1, "open": True, "entity_id": "component:c", "source_type": "component", "connector": "k",
    "connector_name": "n", "component": "c", "state": 2, "status": 1, "created": 1.0, "updated": 1.0, "last_event": 1.0,
    "ack": {"author": "a", "message": "m", "t": 1.0},
    "steps": [{"type": "stateinc", "t": 1.0, "author": "a", "message": "m", "value": 2, "e": "e1"}],
}  # fmt: skip

_RULE = {"id": "r", "type": "enrich", "pattern": {"a": 1}, "actions": [{"type": "set", "field": "b", "value": 2}]}


class Described(msgspec.Struct):
    """A struct with an annotated field."""

    size: Annotated[Literal["small", "large"] | None, msgspec.Meta(description="How large.")] = None


def test_allowed_literal_values_are_found_inside_an_annotated_type():
    assert choices(Described, "$.size") == ["large", "small"]


def test_choices_lists_the_literals_allowed_at_a_path():
    assert choices(FilterRule, "$.on_success") == ["break", "drop", "pass"]
    assert choices(FilterRule, "$.actions[0].type")[:2] == ["set", "append"]
    for elsewhere in ("$", "$.priority", "$.priority[0]", "$.priority.type", "$.nothing", "$.actions[0].field"):
        assert choices(FilterRule, elsewhere) == []


NAMED = msgspec.Meta(pattern="^[a-z]+$", extra={"allowed": "small letters"})


class Word(msgspec.Struct, forbid_unknown_fields=True, tag="word"):
    """A struct with a field of fixed choices."""

    word: Literal["a", "b"] = "a"
    name: Annotated[str, NAMED] = "x"


class Number(msgspec.Struct, forbid_unknown_fields=True, tag="number"):
    """An alternative to ``Word``."""

    number: int


class Container(msgspec.Struct, forbid_unknown_fields=True):
    """A struct that nests the others."""

    name: Annotated[str, NAMED]
    things: list[Word | Number] = []
    pair: tuple[int, int] = (0, 0)
    either: Word | list[int] = []
    by_key: dict[str, int] = {}


@pytest.mark.parametrize(
    ("document", "field", "value", "allowed"),
    [
        ("text", "", "text", "expected `object`, got `str`"),
        ({}, "name", None, "small letters"),
        ({"name": "A"}, "name", "A", "small letters"),
        ({"name": "a", "nmae": 1}, "nmae", 1, "the fields name, things, pair, either, by_key"),
        ({"name": "a", "things": [{"type": "word"}, {"type": "wrod"}]}, "things[1].type", "wrod", "word, number"),
        ({"name": "a", "things": [{"type": "word", "word": "c"}]}, "things[0].word", "c", "a, b"),
        ({"name": "a", "things": [{"type": "word", "name": "A"}]}, "things[0].name", "A", "small letters"),
        ({"name": "a", "things": [{"type": "number"}]}, "things[0].number", None, "object missing required field"),
        ({"name": "a", "pair": [1, "2"]}, "pair[1]", "2", "expected `int`, got `str`"),
        ({"name": "a", "either": {"type": "word", "word": "c"}}, "either.word", "c", "a, b"),
        ({"name": "a", "by_key": {"x": "y"}}, "by_key", {"x": "y"}, "expected `int`, got `str`"),
    ],
    ids=str,
)
def test_validation_error_names_field_value_and_allowed_values(document, field, value, allowed):
    with pytest.raises(msgspec.ValidationError) as caught:
        msgspec.convert(document, Container)
    error = to_input_error(caught.value, document, Container)
    assert (error.field, error.value) == (field, shorten(value))
    assert error.allowed.startswith(allowed)


@pytest.mark.parametrize(
    ("module", "name", "value"),
    [
        ("canopsis.store.access.users", "User", _USER),
        ("canopsis.store.alarms.collection", "Alarm", _ALARM),
        ("canopsis.core.event_filter.rule", "FilterRule", _RULE),
    ],
)
@pytest.mark.long
def test_concurrent_first_use_of_a_struct_is_safe(module, name, value):
    # Without preparation about one run in three ends with SIGSEGV.
    code = _THREADS.format(module=module, name=name, value=value)
    for _ in range(5):
        done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("name", ["infos.site", "tags[3]", ".hidden", "two\nlines", "`"])
def test_an_unknown_field_is_named_as_it_was_written(name):
    sent = {"id": "r", name: "paris"}
    with pytest.raises(msgspec.ValidationError) as caught:
        msgspec.convert(sent, FilterRule)
    error = to_input_error(caught.value, sent, FilterRule)
    assert (error.field, error.value) == (name, "'paris'")
    assert "pattern" in error.allowed


def test_a_list_that_is_too_long_is_reported_with_its_length_and_the_limit():
    document = {"id": "ops", "members": ["ann"] * 101}
    with pytest.raises(msgspec.ValidationError) as caught:
        msgspec.convert(document, Rota)
    error = to_input_error(caught.value, document, Rota)
    assert (error.field, error.allowed) == ("members", "at most 100")
    assert "101 items" in str(error)
