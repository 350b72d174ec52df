"""Unique entity ids, stable partitions, and the entities that an event refers to."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from canopsis.core.entities.entity import EntityFacts, connector_id, entities_of, entity_id, id_of, partition_of
from canopsis.core.entities.silence import loss_entity_of_source
from canopsis.core.event_types.perf import Perf
from canopsis.core.subject import names_in
from canopsis.core.text import MAX_NAME
from tests.support.core_samples import NOW, good, names


@pytest.mark.parametrize(
    ("component", "resource", "expected"),
    [
        ("srv1", None, "component:srv1"),
        ("srv1", "disk", "resource:srv1/disk"),
        ("a/b", None, "component:a%2Fb"),
        ("a/b", "c/d", "resource:a%2Fb/c%2Fd"),
        ("a%2Fb", "/", "resource:a%252Fb/%2F"),
        ("münchen", "µ", "resource:münchen/µ"),
        ("a b", "100%", "resource:a b/100%25"),
    ],
)
def test_entity_ids_escape_separator_characters(component, resource, expected):
    assert id_of(component, resource) == expected


def test_a_connector_has_an_id_of_its_own():
    assert connector_id("nagios", "site/1") == "connector:nagios/site%2F1"


@given(names, names, names, names)
def test_distinct_resources_have_distinct_ids(a, b, c, d):
    assert (id_of(a, b) == id_of(c, d)) == ((a, b) == (c, d))


@given(names, names)
def test_component_id_never_equals_a_resource_id(component, resource):
    assert id_of(component) != id_of(component, resource)
    assert "/" not in id_of(component)
    assert id_of(component, resource).count("/") == 1


@pytest.mark.parametrize(("id_", "expected"), [("component:srv1", 1), ("resource:srv1/disk", 2), ("component:a", 3)])
def test_partitions_do_not_move_between_versions(id_, expected):
    assert partition_of(id_, 8) == expected


@given(names, st.integers(1, 64))
def test_partition_number_is_within_range(name, partitions):
    assert 0 <= partition_of(id_of(name), partitions) < partitions


def test_entities_spread_over_all_partitions():
    counts = [0] * 8
    for number in range(4000):
        counts[partition_of(id_of(f"srv{number}", "disk"), 8)] += 1
    assert min(counts) > 400


@pytest.mark.parametrize(
    ("changes", "expected"),
    [({}, "resource:srv1/disk"), ({"resource": None, "source_type": "component"}, "component:srv1")],
)
def test_entity_id_is_derived_from_component_and_resource(changes, expected):
    event = good(**changes)
    assert entity_id(event) == event.entity_id == expected


def test_resource_event_yields_resource_component_and_connector_entities():
    speaker = "connector:nagios/nag1"
    assert entities_of(good()) == [
        EntityFacts("resource:srv1/disk", "resource", "disk", "srv1", speaker, ("component:srv1",)),
        EntityFacts("component:srv1", "component", "srv1", "srv1", speaker),
        EntityFacts(speaker, "connector", "nag1", None, speaker),
    ]


def test_component_event_yields_component_and_connector_entities():
    facts = entities_of(good(resource=None, source_type=None))
    assert [fact.id for fact in facts] == ["component:srv1", "connector:nagios/nag1"]
    assert all(fact.parents == () for fact in facts)


def test_an_events_own_entity_is_listed_before_its_related_entities():
    for event in (good(), good(resource=None, source_type=None)):
        assert entities_of(event)[0].id == event.entity_id


def test_entity_id_works_on_an_unnormalised_event():
    event = Perf(connector="Engine", connector_name="engine", component="h", resource="r", source_type="resource")
    assert entity_id(event) == "resource:h/r"
    event = Perf(connector="Engine", connector_name="engine", component="h", timestamp=NOW)
    assert entity_id(event) == "component:h"


def test_the_alarm_for_lost_failures_is_on_a_service_named_after_the_source():
    assert loss_entity_of_source("connector:icinga/poller1") == "resource:poller1/icinga lost failures"


def test_a_source_with_the_longest_name_can_still_have_an_alarm_for_lost_failures():
    _, host, service = names_in(loss_entity_of_source(connector_id("x" * MAX_NAME, "poller1")))
    assert good(component=host, resource=service).resource == service
    assert service.endswith("x lost failures")
