"""Grouping rules compare the labels of alerts."""

import pytest

from canopsis.core.grouping.rule import KIND, GroupingRule
from canopsis.core.rules.rule import parse
from canopsis.core.rules.unknown_fields import find_field_warnings
from canopsis.errors import InvalidRule
from tests.unit.core.grouping.test_causes import ALL, Scenario

SWITCH = {"id": "switch", "by": "cause", "pattern": {"resource": "ServerDown"}, "cause": {"resource": "SwitchDown"}}


def labelled(**labels: str) -> dict[str, list[str]]:
    """Return the fields of an alarm whose only alert has these labels."""
    return {
        "alert_labels": [f"{name}={value}" for name, value in labels.items()],
        "tags": [f"{name}:{value}" for name, value in labels.items() if name != "alertname"],
    }


def fail_switch_in_oslo(same: str) -> Scenario:
    scenario = Scenario(SWITCH | {"same": [same]})
    scenario.set_state("sw/SwitchDown", **labelled(site="oslo", severity="critical"))
    scenario.set_state("oslo1/ServerDown", **labelled(site="oslo", severity="critical"))
    scenario.set_state("rome1/ServerDown", **labelled(site="rome", severity="critical"))
    return scenario


def test_a_cause_explains_only_the_alerts_with_its_own_value_of_a_label():
    assert fail_switch_in_oslo("tags.site").groups() == {"sw/SwitchDown": ["oslo1/ServerDown"]}


def test_a_shared_severity_is_not_a_shared_tag():
    assert "rome1/ServerDown" not in fail_switch_in_oslo("tags").groups().get("sw/SwitchDown", [])


def test_a_rule_that_compares_all_tags_gets_a_warning():
    [warning] = find_field_warnings(KIND, SWITCH | {"same": ["tags"]})
    assert "write tags.site" in warning
    assert find_field_warnings(KIND, SWITCH | {"same": ["tags.site"]}) == []


@pytest.mark.parametrize("name", ["site", "labels.site"])
def test_the_error_for_a_bare_label_shows_how_to_write_it(name):
    with pytest.raises(InvalidRule, match=r"write tags\.site"):
        parse(GroupingRule, SWITCH | {"same": [name]})


def test_the_error_for_the_alias_of_a_field_offers_both_the_field_and_the_label():
    with pytest.raises(InvalidRule, match=r"Use component, or tags\.host for the label"):
        parse(GroupingRule, SWITCH | {"same": ["host"]})


def test_the_tag_of_a_plain_check_counts_as_a_label():
    scenario = fail_switch_in_oslo("tags.site")
    scenario.set_state("oslo2/ServerDown", tags=["site:oslo"])
    scenario.set_state("oslo3/ServerDown", tags=["website:oslo"])
    assert scenario.groups() == {"sw/SwitchDown": ["oslo1/ServerDown", "oslo2/ServerDown"]}


def test_the_label_of_an_alert_outranks_the_tag_of_its_host():
    scenario = fail_switch_in_oslo("tags.site")
    scenario.set_state("probe/ServerDown", alert_labels=["site=rome"], tags=["site:rome", "site:oslo"])
    assert scenario.groups() == {"sw/SwitchDown": ["oslo1/ServerDown"]}


@pytest.mark.parametrize("other", ["site=rome", "site="])
def test_an_alarm_follows_no_cause_that_explains_only_one_of_its_alerts(other):
    scenario = fail_switch_in_oslo("tags.site")
    scenario.set_state("oslo1/ServerDown", alert_labels=["site=oslo", other, "site"])
    assert scenario.groups() == {}


def test_alarms_without_any_of_the_labels_have_nothing_in_common():
    scenario = Scenario(SWITCH | {"same": ["tags.site", "tags.rack"]})
    scenario.set_state("sw/SwitchDown")
    scenario.set_state("web/ServerDown")
    assert scenario.groups() == {}


def test_alerts_that_both_lack_one_label_agree_in_it():
    scenario = Scenario({"id": "name", "by": "field", "pattern": ALL, "same": ["tags.alertname", "tags.cluster"]})
    scenario.set_state("a/x", **labelled(alertname="DiskFull"))
    scenario.set_state("b/y", **labelled(alertname="DiskFull"))
    scenario.set_state("c/x", **labelled(alertname="DiskFull", cluster="eu"))
    scenario.set_state("d/x", **labelled(alertname="HighLoad"))
    assert scenario.groups() == {"a/x": ["b/y"]}
