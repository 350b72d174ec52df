"""Stored alarms are reduced to the alerts that the rules can tell apart."""

import pytest

from canopsis.core.entities.edits import Edit
from canopsis.core.paging_effect.seen_alerts import (
    ALERT_NAME,
    AlarmGroup,
    collect_conditions,
    merge_groups,
    rebuild_checks,
)
from tests.unit.core.paging_effect.sample_site import NOW, WEB_RULE, build_versions, event, receive_events

FILTER = {"kind": "event-filter", "id": "fix", "type": "enrich", "pattern": {"resource": "Cart"}}
DROP = FILTER | {"type": "drop"}
TABLE = {"kind": "table", "id": "owners", "rows": {"db1": {"team": "dba"}, "db2": {"team": "dba"}}}


def group_values(versions, field, values):
    """Return the values of a field, in one list for each group that their alarms are merged into."""
    conditions = collect_conditions(versions)
    by_name = {f"alarm{number}": value for number, value in enumerate(values)}
    # The store reads only the fields that have conditions.
    groups = [
        AlarmGroup(values={field: value} if field in conditions else {}, alarm_id=name, count=1, names={name})
        for name, value in by_name.items()
    ]
    return [[by_name[name] for name in sorted(group.names)] for group in merge_groups(groups, conditions)]


@pytest.mark.parametrize(
    ("pattern", "field", "expected"),
    [
        ({"component": "db1"}, "component", [["db2", "db3"], ["db1"]]),
        ({"component": {"$in": ["db1", "db2"]}}, "component", [["db3", "db4"], ["db1"], ["db2"]]),
        ({"component": {"$like": "db*"}}, "component", [["db1", "db2"], ["web1"]]),
        ({"$or": [{"state": 2}, {"$not": {"component": "db1"}}]}, "component", [["db2", "db3"], ["db1"]]),
        ({"tags": "prod"}, "tags", [[["prod", "pod:1"], ["pod:2", "prod"]], [["pod:1"]]]),
        ({"output": {"$regex": "full"}}, "initial_output", [["sda is full", "sdb is full"], ["timeout"]]),
        ({"infos.rack": {"$gt": 5}}, "infos.rack", [[3], [7]]),
        ({"priority": "P1"}, "priority", [["P1"], ["P2"], ["P3"]]),
        ({"state": 2}, "component", [["db1", "db2"]]),
    ],
)
@pytest.mark.parametrize("version", ["before", "after"])
def test_alarms_are_merged_unless_a_rule_in_either_version_tells_them_apart(pattern, field, expected, version):
    rule = WEB_RULE | {"pattern": pattern}
    versions = build_versions(stored=[rule], deleted=[rule]) if version == "before" else build_versions(saved=[rule])

    assert group_values(versions, field, [value for group in expected for value in group]) == expected


@pytest.mark.parametrize(
    ("change", "field"),
    [
        pytest.param({"saved": [WEB_RULE | {"to": ["alarm:owner"]}]}, "owner", id="rule that pages the owner"),
        pytest.param({"saved": [DROP | {"pattern": {"severity": "info"}}]}, ALERT_NAME, id="field that alarms lack"),
        pytest.param({"edits": [Edit("component:db1", "delete")]}, "entity_id", id="edited host"),
    ],
)
def test_every_value_is_tried_if_the_conditions_cannot_predict_the_recipients(change, field):
    assert group_values(build_versions(**change), field, ["x", "y"]) == [["x"], ["y"]]


@pytest.mark.parametrize(
    ("fields", "is_each_tried"),
    [
        ({"type": "change_entity", "component": "shop"}, True),
        ({"actions": [{"type": "set", "field": "state", "value": 2}]}, True),
        ({"actions": [{"type": "tags", "remove": ["lab"]}]}, True),
        ({"actions": [{"type": "regex", "from": "output", "regex": "(?P<state>[0-3])"}]}, True),
        ({"actions": [{"type": "tags", "add": ["shop"]}]}, False),
    ],
)
def test_every_entity_is_tried_if_an_edited_filter_may_have_replaced_a_value(fields, is_each_tried):
    versions = build_versions(stored=[FILTER | fields], deleted=[FILTER])

    groups = group_values(versions, "entity_id", ["component:a", "component:b"])

    assert len(groups) == (2 if is_each_tried else 1)


def test_only_the_hosts_in_the_changed_rows_of_a_table_are_tried_separately():
    versions = build_versions(stored=[TABLE], saved=[TABLE | {"rows": {"db1": {"team": "dba"}}}])

    assert group_values(versions, "component", ["db1", "db2", "db3"]) == [["db1", "db3"], ["db2"]]


@pytest.mark.parametrize(
    ("field", "expected"),
    [
        pytest.param("entity_id", [["component:a", "component:b"], ["component:app1"]], id="former member"),
        pytest.param("entity_tags", [[["a"], ["b"]], [["shop"]]], id="new member"),
        pytest.param("resource", [["a", "b"], ["shop error budget"]], id="error budget"),
        pytest.param("business_services", [[["a"], ["b"]], [["shop"]]], id="service"),
    ],
)
def test_alarms_of_an_edited_business_service_and_of_its_members_are_tried_separately(field, expected):
    shop = {"kind": "business-service", "id": "shop", "members": [{"entity": "app1"}]}
    versions = build_versions(stored=[shop], saved=[shop | {"members": [{"pattern": {"tags": "shop"}}]}])

    assert group_values(versions, field, [value for group in expected for value in group]) == expected


def test_merged_group_has_the_newest_alarm_and_counts_all_without_changing_its_parts():
    older = AlarmGroup(values={"team": "dba"}, alarm_id="1", count=2, names={"Locks"})
    newer = AlarmGroup(values={"team": "dba"}, alarm_id="2", count=3, names={"Disk"})
    other_team = AlarmGroup(values={"team": "web"}, alarm_id="3", count=4, names={"Down"})

    merged = merge_groups([other_team, older, newer], {})

    assert merged == [AlarmGroup(values={"team": "dba"}, alarm_id="2", count=5, names={"Disk", "Locks"}), other_team]
    assert (older.alarm_id, older.count, older.names) == ("1", 2, {"Locks"})


def test_only_conditions_that_compare_texts_let_the_store_ignore_other_values():
    rule = WEB_RULE | {"pattern": {"component": {"$ne": "db1"}, "resource": {"$like": "Disk*"}}}

    conditions = collect_conditions(build_versions(saved=[rule]))

    assert conditions["component"].only_compares
    assert not conditions["resource"].only_compares


def test_cache_key_of_conditions_ignores_their_order_but_not_their_values():
    def describe(hosts):
        versions = build_versions(saved=[WEB_RULE | {"pattern": {"component": {"$in": hosts}}}])
        return collect_conditions(versions)["component"].describe()

    assert describe(["db1", "db2"]) == describe(["db2", "db1"]) != describe(["db1"])


@pytest.mark.parametrize("has_log", [True, False])
def test_each_alert_of_an_alarm_is_rebuilt_with_its_own_tags_and_state(has_log):
    events = [
        event("lb", "Shared", alert_fingerprint="a", tags=["route:web"], state=1),
        event("lb", "Shared", alert_fingerprint="b", tags=["route:db"], state=2),
    ]
    [alarm], log = receive_events(build_versions(), events)

    checks = rebuild_checks(alarm, log if has_log else {}, NOW)

    assert sorted((check.state, check.tags) for check in checks) == [(1, ["route:web"]), (2, ["route:db"])]


def test_every_problem_state_of_a_recovered_alarm_is_rebuilt_after_its_events_have_expired():
    events = [event("web1", "Down", tags=["route:web"], state=state) for state in (1, 2, 0)]
    [alarm], _ = receive_events(build_versions(), events)

    checks = rebuild_checks(alarm, {}, NOW)

    assert [(check.state, check.tags) for check in checks] == [(1, ["route:web"]), (2, ["route:web"])]
