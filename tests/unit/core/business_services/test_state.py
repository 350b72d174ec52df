"""The state of a business service follows from its members and from what it needs."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from canopsis.core.business_services.business_service import BusinessService, count_levels, find_cycle, nesting_depths
from canopsis.core.business_services.explain import health_of
from canopsis.core.business_services.graph import MISSING, Graph, OwnMarks
from canopsis.core.business_services.health import HEALTHY, Status, without_data
from canopsis.core.business_services.members import SILENT, status_of_alarm, status_of_damaged_alarm, status_of_entity
from canopsis.core.business_services.replay import replay, transitions_of
from canopsis.core.facts import KnownEntity, subject_of
from canopsis.core.maintenance.availability import Interval
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError, InvalidRule

OK, WARNING, CRITICAL, UNKNOWN = map(Status, range(4))
PLANNED = Status(2, maintenance=True, excused=True)
ACKNOWLEDGED = Status(2, handled=True)
NO_RESERVE = Status(redundancy_lost=True)


def service(service_id="shop", **fields):
    return parse(BusinessService, {"id": service_id} | fields)


def put(graph, host, status, pool="web"):
    entity_id = f"component:{host}"
    graph.put_entity(entity_id, subject_of(entity_id, KnownEntity({"pool": pool})), status)


def evaluated(statuses, links=None, **fields):
    members = [{"entity": f"h{index}"} | (links or {}).get(index, {}) for index in range(len(statuses))]
    graph = Graph([service(members=members, **fields)])
    for index, status in enumerate(statuses):
        put(graph, f"h{index}", status)
    graph.settle()
    return graph


@pytest.mark.parametrize(
    ("members", "fields", "expected"),
    [
        ([OK, CRITICAL], {"needs": "any"}, NO_RESERVE),
        ([OK, CRITICAL], {"needs": "any", "warn_below": "all"}, WARNING),
        ([PLANNED, CRITICAL], {"needs": "any"}, CRITICAL),
        ([PLANNED, OK], {}, PLANNED),
        ([PLANNED, CRITICAL], {}, CRITICAL),
        ([PLANNED, PLANNED._replace(excused=False)], {}, PLANNED._replace(excused=False)),
        ([ACKNOWLEDGED], {}, ACKNOWLEDGED),
        ([ACKNOWLEDGED, CRITICAL], {}, CRITICAL),
        ([WARNING, UNKNOWN], {}, UNKNOWN),
        ([CRITICAL, UNKNOWN], {}, CRITICAL),
        ([OK, WARNING, CRITICAL], {"needs": 2}, WARNING),
        ([OK, OK, OK, CRITICAL], {"needs": 2}, OK),
        ([OK, OK, CRITICAL], {"needs": "all but 1"}, NO_RESERVE),
        ([OK, OK, CRITICAL], {"needs": "66%"}, NO_RESERVE),
        ([OK, OK, CRITICAL], {"needs": "67 %"}, CRITICAL),
        ([CRITICAL], {"cap": "warning"}, WARNING),
        ([OK, CRITICAL], {"needs": "exactly one"}, OK),
        ([OK, OK], {"needs": "exactly one"}, CRITICAL),
        ([CRITICAL], {"needs": "none"}, OK),
        ([OK, SILENT], {}, without_data("members")),
        ([CRITICAL, SILENT], {}, CRITICAL),
        ([CRITICAL, SILENT], {"needs": "any"}, without_data("members")),
        ([OK, SILENT], {"needs": "any"}, NO_RESERVE),
    ],
)
def test_a_business_service_combines_member_states_according_to_how_many_it_needs(members, fields, expected):
    assert evaluated(members, **fields).nodes["shop"].status == expected


def test_a_weight_counts_a_member_several_times():
    heavy = {0: {"weight": 3}}
    assert evaluated([CRITICAL, OK, OK], heavy, needs="50%").nodes["shop"].status == CRITICAL
    assert evaluated([OK, CRITICAL, CRITICAL], heavy, needs="50%").nodes["shop"].status == NO_RESERVE


def test_a_state_mapping_can_count_a_critical_member_as_a_warning():
    assert evaluated([CRITICAL], {0: {"states": {"critical": "warning"}}}).nodes["shop"].status == WARNING


def test_a_pattern_that_matches_nothing_is_unknown_with_the_reason():
    graph = Graph([service(members=[{"pattern": {"infos.pool": "web"}}], needs="any")])
    graph.settle()
    health = health_of(graph, graph.nodes["shop"], {})
    assert (health.state, [member.no_data for member in health.members]) == (3, ["empty"])
    assert '{"infos.pool": "web"} has no data (the pattern matches nothing)' in health.output


def test_the_when_missing_setting_applies_to_a_missing_member_but_not_to_a_silent_one():
    expected = {0: {"when_missing": "ok"}}
    assert evaluated([MISSING], expected).nodes["shop"].status == OK
    assert evaluated([SILENT], expected).nodes["shop"].status == without_data("members")


def test_a_business_service_with_fewer_members_than_it_needs_has_no_data():
    graph = Graph([service(members=[{"pattern": {"infos.pool": "web"}}], needs=2)])
    put(graph, "web1", OK)
    graph.settle()
    assert graph.nodes["shop"].status == without_data("too_few")
    assert "it needs 2, and has too few members" in health_of(graph, graph.nodes["shop"], {}).output


def test_an_entity_that_two_entries_select_counts_once():
    graph = Graph([service(members=[{"entity": "web1"}, {"pattern": {"infos.pool": "web"}}], needs="all")])
    put(graph, "web1", OK)
    graph.settle()
    assert (graph.nodes["shop"].total, graph.nodes["shop"].status) == (1, OK)


def test_a_problem_that_a_delay_rule_holds_back_does_not_count_yet():
    assert status_of_alarm({"state": 2, "pending_until": 5.0}) == HEALTHY


def test_the_message_names_the_checks_behind_a_nested_business_service():
    web = service("web", name="Web farm", members=[{"pattern": {"infos.pool": "web"}}], needs=2)
    graph = Graph([service(members=[{"business_service": "web"}, {"entity": "db1"}]), web])
    for host, status in {"web1": CRITICAL, "web2": CRITICAL, "web3": OK}.items():
        put(graph, host, status)
    put(graph, "db1", WARNING, pool="db")
    graph.settle()
    assert health_of(graph, graph.nodes["shop"], {}).output == (
        "shop is critical (0 of 2 members OK, needs all): Web farm is critical because of web1, web2."
    )


def test_a_change_evaluates_only_the_business_services_that_contain_the_member():
    graph = Graph([service(name, members=[{"entity": name}]) for name in ("a", "b")])
    graph.settle()
    graph.set_status("component:a", CRITICAL)
    assert graph.settle() == {"a"}


def test_a_cycle_is_found_with_its_path():
    children = {"a": ["x", "b"], "b": ["x", "c"], "c": ["a"], "x": []}
    assert find_cycle("a", children.__getitem__) == ["a", "b", "c", "a"]
    assert find_cycle("x", children.__getitem__) == []


def test_a_cycle_makes_only_the_business_services_that_depend_on_it_unknown():
    pairs = {"a": "b", "b": "a", "above": "a"}
    looped = [service(name, members=[{"business_service": child}]) for name, child in pairs.items()]
    graph = Graph([*looped, service("other", members=[{"entity": "h"}])])
    put(graph, "h", OK)
    graph.settle()
    assert {name: node.status.state for name, node in graph.nodes.items()} == {"a": 3, "b": 3, "above": 3, "other": 0}


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"needs": "most"}, "needs: 'most' is not valid. Use all, any, a number"),
        ({"needs": 0}, "needs: 0 is not valid"),
        ({"needs": "101%"}, "needs: '101%' is not valid"),
        ({"needs": 2}, "at most 1"),
        ({"warn_below": "none"}, "warn_below: 'none' is not valid"),
        ({"members": [{}]}, "exactly one of entity, pattern and business_service"),
        ({"members": [{"entity": "a"}, {"entity": "component:a"}]}, "it is also members[0]"),
        ({"members": [{"entity": "web*"}]}, "use a pattern with $like"),
        ({"members": [{"entity": "business-services/web"}]}, "the field business_service instead"),
        ({"members": [{"pattern": {"state": 2}}]}, "members[0].pattern: 'state' is not valid"),
        ({"members": [{"pattern": {"team": {"$near": 1}}}]}, "members[0].pattern.team"),
        ({"members": [{"entity": "db1/"}]}, "members[0].entity: 'db1/'"),
        ({"members": [{"business_service": "a b"}]}, "members[0].business_service: 'a b'"),
        ({"team": "a\nb"}, "team: "),
        ({"sla": {"target": 999}}, "sla.target: 999"),
        ({"sla": {"hours": ["weekdays"]}}, "sla.hours[0]: 'weekdays'"),
        ({"sla": {"holidays": ["25/12/2026"]}}, "sla.holidays[0]: '25/12/2026'"),
        ({"sla": {"holidays": ["2027-01-02/2026-12-24"]}}, "the earlier day first"),
        ({"sla": {"timezone": "Paris"}}, "sla.timezone: 'Paris'"),
    ],
)
def test_a_wrong_definition_names_the_field_and_the_value(fields, message):
    with pytest.raises(InvalidRule, match=re.escape(message)):
        service(**{"members": [{"entity": "a"}]} | fields)


NESTED = [
    service("web", members=[{"pattern": {"infos.pool": "web"}}, {"entity": "h0", "weight": 2}], needs="50%"),
    service("db", members=[{"pattern": {"infos.pool": "db"}}, {"pattern": {"component": "h1"}}], needs="any"),
    service(
        "shop", members=[{"business_service": "web"}, {"business_service": "db", "states": {"critical": "warning"}}]
    ),
    service("all", members=[{"business_service": "shop"}, {"business_service": "web"}, {"entity": "h2"}], needs=2),
]
STATUSES = st.sampled_from([OK, WARNING, CRITICAL, UNKNOWN, PLANNED, ACKNOWLEDGED, SILENT])


@given(st.lists(st.lists(st.tuples(st.integers(0, 4), st.sampled_from(["web", "db", None]), STATUSES)), max_size=12))
def test_incremental_evaluation_equals_evaluation_from_scratch(batches):
    def apply(graph, number, pool, status):
        if pool is None:
            graph.put_entity(f"component:h{number}", None, MISSING)
        else:
            put(graph, f"h{number}", status, pool)

    incremental, latest = Graph(NESTED), {}
    for batch in batches:
        for change in batch:
            apply(incremental, *change)
            latest[change[0]] = change
        scratch = Graph(NESTED)
        for change in latest.values():
            apply(scratch, *change)
        for graph in (incremental, scratch):
            graph.settle()
        for name, node in scratch.nodes.items():
            assert health_of(incremental, incremental.nodes[name], {}) == health_of(scratch, node, {})


def test_member_inherits_maintenance_and_ack_status_from_its_alarm():
    assert status_of_alarm({"state": 2, "maintenance": {"window": "w"}}) == PLANNED
    assert status_of_alarm({"state": 2, "ack": {"author": "ann"}}) == ACKNOWLEDGED


@pytest.mark.parametrize(("sources", "expected"), [([], MISSING), (["a"], SILENT), (["a", "b"], CRITICAL)])
def test_member_has_data_while_any_of_its_sources_is_active(sources, expected):
    assert status_of_entity(CRITICAL, sources, silent={"a"}) == expected


def test_maintenance_on_a_business_service_marks_its_outage_as_planned():
    graph = evaluated([CRITICAL])
    for changed in ({"shop"}, set()):
        graph.set_own("shop", OwnMarks(maintenance=True, excused=True))
        assert (graph.settle(), graph.nodes["shop"].status) == (changed, PLANNED)


def test_a_nested_business_service_that_is_not_loaded_counts_with_its_supplied_status():
    graph = Graph([service(members=[{"business_service": "web"}])], outside={"web": WARNING})
    graph.settle()
    assert graph.nodes["shop"].status == WARNING


def test_parent_service_lookup_is_recursive_but_member_entity_lookup_is_not():
    graph = Graph(NESTED)
    assert {node.definition.id for node in graph.containing([graph.nodes["db"]])} == {"db", "shop", "all"}
    assert [entity_id for entity_id, _, _ in graph.entities_of(graph.nodes["all"])] == ["component:h2"]


def test_the_fingerprint_changes_only_with_the_definition():
    first, same, other = (service(members=[{"entity": "a"}], sla={"target": target}) for target in (99, 99, 98))
    assert first.fingerprint == same.fingerprint != other.fingerprint


def test_a_replay_shows_no_outage_for_a_failover_within_one_second():
    timelines = {
        entity_id: transitions_of(Interval(t, t + 1, state, False) for t, state in enumerate(states))
        for entity_id, states in {"component:h0": [0, 2, 2], "component:h1": [2, 0, 2]}.items()
    }
    changes = replay(evaluated([OK, OK], needs="any"), timelines)
    assert list(changes) == [("shop", (0, NO_RESERVE)), ("shop", (2, CRITICAL))]


def test_nesting_depth_is_the_longest_chain_and_excludes_cycles():
    children = {"a": ["b", "c"], "b": ["c"], "c": [], "x": ["y"], "y": ["x"], "z": ["x", "c"]}
    assert nesting_depths(children) == {"a": 3, "b": 2, "c": 1}
    assert [count_levels(name, children.__getitem__) for name in "acx"] == [2, 0, 50]


def test_a_corrupt_entity_causes_no_data_only_in_business_services_that_contain_it():
    with pytest.raises(InputError):
        status_of_alarm({"state": None})
    members = [{"pattern": {"resource": "http"}, "when_missing": "ok"}]
    graph = Graph(parse(BusinessService, {"id": name, "members": members}) for name in ("shop", "mail"))
    graph.put_unreadable_entity("resource:web/http", ["shop"], status_of_damaged_alarm({"state": None}))
    graph.settle()
    assert [bool(node.status.no_data) for node in graph.nodes.values()] == [True, False]


@pytest.mark.parametrize(("needs", "tolerated"), [("all", 0), ("any", 9), (1, 0), ("30%", 7)])
def test_fractional_weights_add_up_exactly(needs, tolerated):
    members = [{"entity": f"h{number}", "weight": 0.1, "when_missing": "ok"} for number in range(10)]
    graph = Graph([parse(BusinessService, {"id": "pool", "members": members, "needs": needs})])
    for failed in range(11):
        graph.settle()
        assert bool(graph.nodes["pool"].status.state) == (failed > tolerated)
        graph.set_status(f"component:h{failed}", CRITICAL)
