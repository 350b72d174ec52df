"""Programs that were written for a release keep working. See "Keep the public interface" in docs/extending.md."""

import dataclasses
from importlib import import_module

import msgspec
import pytest

from canopsis.api.app import RESOURCES
from canopsis.api.reference.names import FORMER_SCHEMA_NAMES, SCHEMA_NAMES
from canopsis.api.reference.naming import operation_id, places
from canopsis.api.reference.openapi import document
from canopsis.core.rules.notification import USUAL, Escalation, NotificationRule, Telling
from canopsis.errors import DeliveryError
from canopsis.notifiers.notifier import tls_context
from tests.unit.public_interface.interface_behaviour import Subscriber
from tests.unit.public_interface.interface_parts import public_modules
from tests.unit.public_interface.interface_snapshot import (
    RELEASES,
    REPOSITORY,
    describe,
    describe_behaviour,
    find_breaks,
    from_text,
)

ENDPOINTS = [endpoint for resource in RESOURCES for endpoint in resource.endpoints]

OPENED_TO_TEAMS_IN_1_1_0 = ("/api/v1/rotas", "/api/v1/on-call")
"""Since that release, a role with a team's scope reaches the team's rota. The upgrade steps warn of it."""


@pytest.fixture(scope="module")
def current():
    return describe(REPOSITORY)


@pytest.mark.parametrize("release", sorted(path.stem for path in RELEASES.glob("*.txt")))
def test_public_interface_of_every_release_is_preserved(release, current):
    breaks = find_breaks(from_text((RELEASES / f"{release}.txt").read_text()), current)
    assert not breaks, "\n".join(breaks)


@pytest.mark.full
@pytest.mark.parametrize("snapshot", sorted(RELEASES.glob("behaviour/*.txt")), ids=lambda path: path.stem)
def test_subscribers_get_the_same_alerts_and_roles_keep_the_same_rights(snapshot):
    released = from_text(snapshot.read_text())
    is_1_0_0 = snapshot.stem == "1.0.0"
    for subject, members in released.items():
        if is_1_0_0 and subject.split()[-1].startswith(OPENED_TO_TEAMS_IN_1_1_0):
            members.discard("scope:denied")
    breaks = find_breaks(released, describe_behaviour())
    assert not breaks, "\n".join(breaks)


def test_a_redelivered_storm_repeats_its_regroup_alerts_with_the_same_ids():
    subscriber = Subscriber()
    subscriber.send({"state": 2})
    check = {"state": 2, "timestamp": subscriber.alerts[0][1]["timestamp"]}
    storm = [check | {"resource": f"check{number}", "event_id": f"e{number}"} for number in range(60)]
    subscriber.send(*storm)
    subscriber.send(*storm)
    ids = [body["event_id"] for _, body in subscriber.alerts if body["event_type"] == "regroup"]
    assert (len(set(ids)), ids[:60]) == (60, ids[60:])


@pytest.mark.parametrize(
    ("released", "today", "expected"),
    [
        ("schema A: x", "schema B: x", ["schema A is gone"]),
        ("schema A: x y", "schema A: x z", ["schema A has lost y"]),
        ("python f(): 0:a 1:b", "python f(): 0:b 1:a", ["python f() has lost 0:a 1:b"]),
        ("python f(): 0:a", "python f(): !b 0:a b", ["python f() now requires b"]),
        ("python f(): !a 0:a", "python f(): 0:a 1:b", []),
        ("command c: --to --to=a --to=b", "command c: --to --to=a", ["command c has lost --to=b"]),
        ("command c: --to --to=a", "command c: --to", []),
    ],
)
def test_only_incompatible_changes_count_as_breaks(released, today, expected):
    assert find_breaks(from_text(released), from_text(today)) == expected


def test_the_manual_lists_only_names_that_exist():
    for module, names in public_modules().items():
        assert set(names) <= set(dir(import_module(module)))


def test_every_schema_has_a_declared_name():
    served = document(ENDPOINTS, {})
    schemas = served["components"]["schemas"]
    place_of = {name: place for place, name in reversed(list(places(served, {name: name for name in schemas})))}
    lines = [f'    "{name.rstrip("_")}": "{place}",' for name, place in place_of.items() if name not in SCHEMA_NAMES]
    assert not lines, "Add to SCHEMA_NAMES in canopsis/api/reference/names.py, with new names:\n" + "\n".join(lines)
    assert SCHEMA_NAMES.keys() | FORMER_SCHEMA_NAMES.keys() <= schemas.keys()


def test_renaming_a_handler_or_a_class_does_not_change_the_document():
    def renamed_handler(_call): ...

    [original] = [endpoint for endpoint in ENDPOINTS if endpoint.path == "/api/v1/tracking-receivers"]
    fields = [(field.name, field.type) for field in msgspec.structs.fields(original.answer)]
    # The new name is one that another schema has.
    renamed_class = msgspec.defstruct("Alarm", fields, namespace={"__doc__": original.answer.__doc__}, module=__name__)
    renamed = dataclasses.replace(original, handler=renamed_handler, answer=renamed_class)

    assert document([renamed if endpoint is original else endpoint for endpoint in ENDPOINTS], {}) == document(
        ENDPOINTS, {}
    )


def test_the_id_of_a_new_operation_is_made_of_its_method_and_path():
    assert operation_id("GET", "/api/v1/run-books/{book_id}") == "get_run_books_book_id"


def test_a_notifier_learns_of_an_unreadable_ca_file_as_a_failed_delivery(tmp_path):
    with pytest.raises(DeliveryError, match="cannot be read") as raised:
        tls_context(str(tmp_path / "missing.pem"), True)
    assert raised.value.again


def test_extensions_can_still_construct_a_compiled_notification_rule_by_its_old_name():
    rule = NotificationRule(id="r", pattern={}, to=["a"], escalate=[Escalation(after="5m", to=["b"])])
    compiled = Telling(rule, frozenset(rule.on), USUAL.subject, None, 0.0, None, (300.0,))
    assert [(step.to, step.delay) for step in compiled.steps] == [(["a"], 0.0), (["b"], 300.0)]
