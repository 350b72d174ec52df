"""Changes to hosts, filters, business services, mappers and silence rules alter how an alert arrives."""

import pytest

from canopsis.core.business_services.business_service import SOURCE
from canopsis.core.entities.edits import Edit
from canopsis.core.facts import KnownEntity
from canopsis.core.paging_effect.alert_inputs import WatchedEntity
from tests.unit.core.paging_effect.sample_site import WEB_RULE, build_versions, describe_changes, event, find_effect

FILTER = {"kind": "event-filter", "id": "fix", "type": "enrich", "pattern": {"resource": "Cart"}}
SHOP = {"kind": "business-service", "id": "shop", "members": [{"pattern": {"component": {"$like": "app*"}}}]}
MAPPED_FIELDS = {"component": "{{ host }}", "resource": "Battery", "state": "{{ level }}"}
MAPPER = {
    "kind": "mapper",
    "id": "ups",
    "pattern": {"host": {"$exists": True}},
    "fields": MAPPED_FIELDS | {"alert_team": "dba"},
    "tests": [
        {"payload": {"host": "ups1", "level": 2}, "events": [{"state": 2}]},
        {"payload": {"host": "ups1", "level": 0}, "events": [{"state": 0}]},
        {"payload": {"host": "ups1", "level": "broken"}, "refused": "state"},
    ],
}
SILENCE_RULE = {
    "kind": "silence-rule",
    "id": "up",
    "pattern": {"component": {"$like": "db*"}},
    "after": "5m",
    "team": "dba",
}


@pytest.mark.parametrize(
    ("edit", "expected"),
    [
        pytest.param(Edit("component:db1", facts={"team": None}), ["!Disk, Load: Bob > nobody"], id="no team"),
        pytest.param(Edit("component:db1", facts={"tags": ["route:web"]}), ["Disk, Load: Bob > Ann, Bob"], id="tag"),
        pytest.param(Edit("component:db1", facts={"infos.rack": "7"}), [], id="attribute that no rule reads"),
        pytest.param(Edit("component:db1", "delete"), ["!Disk, Load: Bob > nobody"], id="deleted host"),
        pytest.param(Edit("resource:db1/Disk", facts={"enabled": False}), ["!Disk: Bob > nobody"], id="service"),
    ],
)
def test_edit_of_an_entity_affects_only_its_alerts_and_those_of_its_services(edit, expected):
    hosts = {"component:db1": KnownEntity(team="dba"), "component:db2": KnownEntity(team="dba")}
    events = [event("db1", "Disk"), event("db1", "Load"), event("db2", "Swap")]

    assert describe_changes(find_effect(build_versions(edits=[edit]), events, entities=hosts)) == expected


@pytest.mark.parametrize(
    ("fields", "pattern"),
    [
        pytest.param({"actions": [{"type": "tags", "add": ["shop"]}]}, {"tags": "shop"}, id="added tag"),
        pytest.param({"actions": [{"type": "tags", "remove": ["lab"]}]}, {"tags": {"$ne": "lab"}}, id="removed tag"),
        pytest.param({"actions": [{"type": "set", "field": "state", "value": 2}]}, {"state": 2}, id="state"),
        pytest.param({"actions": [{"type": "set", "field": "alert_team", "value": "x"}]}, {"team": "x"}, id="team"),
        pytest.param(
            {"actions": [{"type": "set", "field": "alert_priority", "value": "P1"}]}, {"priority": "P1"}, id="priority"
        ),
        pytest.param({"type": "change_entity", "component": "shop"}, {"component": "shop"}, id="host name"),
    ],
)
def test_deleting_the_filter_that_makes_a_rule_match_is_a_loss(fields, pattern):
    rule = WEB_RULE | {"pattern": pattern, "final": True, "priority": 1}
    versions = build_versions(stored=[FILTER | fields, rule], deleted=[FILTER])

    [change] = find_effect(versions, [event("shop1", "Cart", state=1, tags=["lab"])]).alerts

    assert change.is_loss
    assert [recipient.name for recipient in change.before] == ["Ann"]


def test_deleting_a_filter_keeps_the_tags_and_the_team_that_the_source_has_sent():
    tagging = FILTER | {"actions": [{"type": "tags", "add": ["shop"]}]}
    events = [event("shop1", "Cart", tags=["route:web"], alert_team="dba"), event("web1", "Down", tags=["route:web"])]

    assert find_effect(build_versions(stored=[tagging], deleted=[tagging]), events).alerts == []


def test_member_that_leaves_a_business_service_loses_the_rule_of_that_service():
    rule = WEB_RULE | {"pattern": {"business_services": "shop"}}
    versions = build_versions(stored=[SHOP, rule], saved=[SHOP | {"members": [{"entity": "app1/Cart"}]}])

    effect = find_effect(versions, [event("app1", "Cart"), event("app2", "Search"), event("db1", "Locks")])

    assert describe_changes(effect) == ["!Search: Ann > nobody"]


@pytest.mark.parametrize("name", ["shop", "shop error budget"])
@pytest.mark.parametrize("change", [{"saved": [SHOP]}, {"deleted": [SHOP]}], ids=["no team", "deleted"])
def test_alarm_of_a_business_service_loses_its_page_with_the_team_or_the_service(name, change):
    versions = build_versions(stored=[SHOP | {"team": "dba"}], **change)

    effect = find_effect(versions, [SOURCE | {"resource": name, "state": 2, "team": "dba"}])

    assert describe_changes(effect) == [f"!{name}: Bob > nobody"]


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        pytest.param({"saved": [MAPPER | {"fields": MAPPED_FIELDS}]}, ["!Battery: Bob > nobody"], id="no team"),
        pytest.param({"deleted": [MAPPER]}, ["!Battery: Bob > nobody"], id="deleted"),
        pytest.param(
            {"saved": [MAPPER | {"id": "first", "priority": 1, "fields": MAPPED_FIELDS}]},
            ["!Battery: Bob > nobody"],
            id="new mapper takes the payload",
        ),
        pytest.param({"saved": [MAPPER | {"description": "Power"}]}, [], id="description"),
    ],
)
def test_changed_mapper_is_tried_on_the_problems_in_the_stored_tests(change, expected):
    effect = find_effect(build_versions(stored=[MAPPER], **change))

    assert describe_changes(effect) == expected
    assert all((change.states, change.alarms) == ([2], 0) for change in effect.alerts)


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        pytest.param({"after": "10m"}, [], id="longer silence"),
        pytest.param({"pattern": {"component": "db1"}}, ["!db2: Bob > nobody"], id="fewer hosts"),
        pytest.param({"team": ""}, ["!db1, db2: Bob > nobody"], id="no team"),
        pytest.param({"after": "never"}, ["!db1, db2: Bob > nobody"], id="no alarm"),
    ],
)
def test_changed_silence_rule_is_tried_on_the_hosts_that_it_watches(fields, expected):
    hosts = [WatchedEntity(f"component:{name}", KnownEntity(), (), state=2, is_learnt=False) for name in ("db1", "db2")]
    versions = build_versions(stored=[SILENCE_RULE], saved=[SILENCE_RULE | fields])

    assert describe_changes(find_effect(versions, watched=hosts)) == expected


def test_new_silence_rule_can_take_the_page_from_a_source_that_is_watched_without_a_rule():
    source = WatchedEntity("connector:icinga/main", KnownEntity(team="dba"), (), state=2, is_learnt=True)
    rule = SILENCE_RULE | {"watch": "source", "pattern": {"connector": "icinga"}, "after": "never"}

    [change] = find_effect(build_versions(saved=[rule]), watched=[source]).alerts

    assert (change.is_loss, change.teams, change.after) == (True, ["Databases"], [])
