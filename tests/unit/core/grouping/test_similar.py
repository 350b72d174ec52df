"""A group of similar alerts is known by its key, lasts while any member fires, and has a title."""

import random

import pytest

from canopsis.core.alarms.alarm import GroupTitle
from canopsis.core.grouping.default_rules import DEFAULT_RULES
from canopsis.core.grouping.follower_counts import FollowerCounts
from canopsis.core.rules.rule import document_of
from tests.unit.core.grouping.test_causes import POLLER, Scenario, assert_active_alarms_are_listed
from tests.unit.core.grouping.test_labels import labelled

DEFAULTS = [document_of(rule) for rule in DEFAULT_RULES]
DAY = 86_400


def fire(scenario: Scenario, name: str, state: int = 2, *, group: str | None = None, **labels: str):
    labels = {"alertname": name.split("/")[1]} | labels
    scenario.set_state(name, state, connector="alertmanager", alert_group=group, **labelled(**labels))


def lines(scenario: Scenario) -> list[set[str]]:
    """Return the active alarms of each line that has several."""
    groups = ({head, *members} for head, members in scenario.groups().items() if head in scenario.alarms)
    active = ({name for name in group if scenario.alarms[name]["state"]} for group in groups)
    return sorted((group for group in active if len(group) > 1), key=sorted)


def title(scenario: Scenario) -> GroupTitle | None:
    [head] = scenario.groups()
    return scenario.followers(head).title


def keys(scenario: Scenario) -> set[str]:
    return {(place.cause or place.followers).similar for place in scenario.causes.standing.values()}


def test_a_sources_own_groups_are_kept_whatever_their_alerts_are_called():
    scenario = Scenario(*DEFAULTS)
    fire(scenario, "a/PodDown", group="shop")
    fire(scenario, "b/DiskFull", group="shop")
    fire(scenario, "c/PodDown", group="mail")
    fire(scenario, "d/PodDown")
    assert lines(scenario) == [{"a/PodDown", "b/DiskFull"}]


def test_alerts_straight_from_prometheus_are_grouped_by_name_and_cluster_however_far_apart():
    scenario = Scenario(*DEFAULTS)
    for host, cluster in (("a", "eu"), ("b", "us"), ("c", "eu"), ("d", "us"), ("e", "")):
        fire(scenario, f"{host}/PodDown", cluster=cluster)
        scenario.wait(DAY)
    fire(scenario, "f/DiskFull", cluster="eu")
    assert lines(scenario) == [{"a/PodDown", "c/PodDown"}, {"b/PodDown", "d/PodDown"}]


def test_the_default_rules_leave_other_checks_alone():
    scenario = Scenario(*DEFAULTS)
    for host in "ab":
        scenario.set_state(f"{host}/disk", tags=["cluster:eu"])
    assert scenario.groups() == {}


def test_long_keys_that_differ_only_at_the_end_stay_apart():
    scenario = Scenario(*DEFAULTS)
    for host, namespace in zip("abcd", "xxyy", strict=True):
        fire(scenario, f"{host}/PodDown", group="r" * 240 + namespace)
    assert len(keys(scenario)) == 2


def test_a_sites_own_rule_goes_before_the_default_rules():
    scenario = Scenario(*DEFAULTS, POLLER)
    fire(scenario, "a/PodDown")
    fire(scenario, "b/PodDown")
    assert scenario.why("b/PodDown") == ("field", "prometheus-alerts")
    fire(scenario, "c/DiskFull")
    assert lines(scenario) == [{"a/PodDown", "b/PodDown", "c/DiskFull"}]
    assert [key.split()[0] for key in keys(scenario)] == ["poller"]


@pytest.mark.parametrize("reloads", [False, True])
def test_a_group_lasts_and_takes_new_members_while_any_member_fires(reloads):
    scenario = Scenario(POLLER)
    for host in "abcd":
        scenario.set_state(f"{host}/x")
    key = keys(scenario)
    for host in "ab":
        scenario.wait(3600)
        scenario.set_state(f"{host}/x", 0)
        scenario.resolve(f"{host}/x")
        if reloads:
            scenario.causes = scenario.read_again()
    assert lines(scenario) == [{"c/x", "d/x"}]
    scenario.set_state("e/x")
    assert (lines(scenario), keys(scenario)) == ([{"c/x", "d/x", "e/x"}], key)


@pytest.mark.parametrize("change", [{"state": 0}, {"state": 1}, {"cancel": {"author": "ann"}}])
def test_the_worst_active_member_heads_the_line(change):
    scenario = Scenario(POLLER)
    for host in "abc":
        scenario.set_state(f"{host}/x")
    scenario.set_state("a/x", **change)
    [(head, members)] = scenario.groups().items()
    assert head != "a/x"
    assert {head, *members} == {"a/x", "b/x", "c/x"}


def test_a_group_that_has_ended_keeps_its_line_and_takes_no_new_member():
    scenario = Scenario(POLLER)
    for host in "abc":
        scenario.set_state(f"{host}/x")
    key = keys(scenario)
    for host in "abc":
        scenario.set_state(f"{host}/x", 0)
    scenario.set_state("d/x")
    assert (scenario.groups(), keys(scenario)) == ({"c/x": ["a/x", "b/x"]}, key)
    assert scenario.read_again().standing == scenario.causes.standing


@pytest.mark.parametrize("step", [1, -1], ids=["oldest first", "newest first"])
def test_a_rolling_recovery_seldom_changes_the_head(step):
    scenario, names, heads = Scenario(POLLER), [f"web{number:03}/x" for number in range(200)], set()
    for name in names:
        scenario.set_state(name)
        scenario.wait(1)
    for name in names[::step]:
        scenario.set_state(name, 0)
        heads |= scenario.groups().keys()
    assert len(heads) < 15


def test_the_title_counts_the_pods_that_fire():
    scenario = Scenario(*DEFAULTS)
    for pod in ("cart-1", "cart-2", "cart-3"):
        fire(scenario, f"{pod}/PodCrashLooping/shop", pod=pod, namespace="shop")
    assert title(scenario) == GroupTitle(3, "pods", "PodCrashLooping", namespace="shop")
    scenario.set_state("cart-3/PodCrashLooping/shop", 0)
    assert title(scenario).count == 2
    scenario.set_state("cart-2/PodCrashLooping/shop", 0)
    assert title(scenario) is None


def test_the_title_ignores_the_pod_and_the_namespace_of_an_exporter():
    scenario = Scenario(*DEFAULTS)
    for host in "ab":
        fire(scenario, f"{host}/DiskFull", pod=f"node-exporter-{host}", namespace="monitoring", cluster="eu")
    assert title(scenario) == GroupTitle(2, "hosts", "DiskFull", cluster="eu")


def test_the_title_names_only_what_all_members_share():
    scenario = Scenario(*DEFAULTS)
    fire(scenario, "db1/DiskFull", group="db1", cluster="eu")
    fire(scenario, "db1/HighLoad", group="db1")
    assert title(scenario) == GroupTitle(2, "alarms", host="db1")


@pytest.mark.parametrize("seed", range(20))
def test_alerts_with_one_key_share_one_line_and_a_reload_changes_nothing(seed):
    chance, scenario = random.Random(seed), Scenario(*DEFAULTS)
    names = [f"h{number}/{alert}" for number in range(5) for alert in ("A", "B")]
    for _ in range(200):
        name = chance.choice(names)
        if name in scenario.alarms and chance.random() < 0.3:
            scenario.resolve(name)
        else:
            fire(scenario, name, chance.choice([0, 0, 1, 2]))
        scenario.wait(chance.choice([1, 400]))
        firing = [
            {name for name, alarm in scenario.alarms.items() if alarm["state"] and name[-1] == alert} for alert in "AB"
        ]
        assert lines(scenario) == sorted((group for group in firing if len(group) > 1), key=sorted)
        assert_active_alarms_are_listed(scenario)
        active = {name for name, alarm in scenario.alarms.items() if alarm["state"]}
        reloaded = scenario.read_again().standing
        assert [reloaded.get(name) for name in active] == [scenario.causes.standing.get(name) for name in active]


def test_one_more_member_does_not_recompute_the_others(monkeypatch):
    scenario, recomputed = Scenario(*DEFAULTS), []
    for number in range(50):
        fire(scenario, f"h{number}/PodDown")
    [head] = scenario.groups()
    update = FollowerCounts.update

    def record(counts, name, *arguments):
        recomputed.append(name)
        update(counts, name, *arguments)

    monkeypatch.setattr(FollowerCounts, "update", record)
    fire(scenario, "new/PodDown")
    assert (set(recomputed), title(scenario).count) == ({head, "new/PodDown"}, 51)
