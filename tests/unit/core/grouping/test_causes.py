"""Grouping alarms by cause, without hiding an active alarm under a false cause."""

from __future__ import annotations

import random
from typing import Any

import pytest

from canopsis.core.alarms.alarm import Followers
from canopsis.core.grouping.causes import UNGROUPED, CauseGraph
from canopsis.core.grouping.links import RECOVERY_GRACE
from canopsis.core.grouping.node import fields_read, node_of
from canopsis.core.grouping.rule import KIND, GroupingRule
from canopsis.core.rules.rule import parse
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.errors import InvalidRule

ALL = {"connector": {"$exists": True}}
POLLER = {"id": "poller", "pattern": ALL, "by": "field", "same": ["connector_name"], "within": "60s", "at_least": 3}
DATABASE = {"id": "db", "pattern": {"tags": "shop"}, "by": "cause", "cause": {"resource": "sql", "state": 2}}


class Room:
    """A cause graph and its alarms. The name of an entity is also the id of its alarm."""

    def __init__(self, *rules: dict[str, Any]):
        self.rules = build_rule_set(KIND, rules, {})
        assert self.rules.refused == ()
        self.causes, self.alarms, self.now = CauseGraph(self.rules), {}, 1e6

    def say(self, name: str, state: int = 2, **fields: Any):
        component, _, resource = name.partition("/")
        new = {"_id": name, "component": component, "resource": resource or None}
        old = self.alarms.get(name, new | {"connector": "icinga", "connector_name": "p1", "state": None})
        times = {} if old["state"] == state else {"updated": self.now}
        if state and not old["state"]:
            times["failed_at"] = self.now
        self.alarms[name] = old | {"state": state} | times | fields
        self.causes.put(node_of(self.alarms[name], self.rules))
        self.changed = self.causes.settle(self.now)

    def place(self, name: str, cause: str):
        self.say(name, self.alarms[name]["state"], placed={"author": "ann", "message": "", "t": 0.0, "cause": cause})

    def resolve(self, name: str):
        del self.alarms[name]
        self.causes.remove(name)
        self.causes.settle(self.now)

    def set_ok_hosts(self, **checked_at: float):
        self.causes.set_ok_hosts(checked_at)
        self.changed = self.causes.settle(self.now)

    def wait(self, seconds: float):
        self.now += seconds
        self.causes.settle(self.now)

    def groups(self) -> dict[str, list[str]]:
        found: dict[str, list[str]] = {}
        for name, each in sorted(self.causes.standing.items()):
            if each.cause is not None:
                found.setdefault(each.cause.alarm_id, []).append(name)
        return found

    def followers(self, name: str) -> Followers | None:
        return self.causes.standing.get(name, UNGROUPED).followers

    def why(self, name: str) -> tuple[str, str]:
        cause = self.causes.standing[name].cause
        return cause.by, cause.detail

    def read_again(self) -> CauseGraph:
        again = CauseGraph(self.rules)
        for name, alarm in self.alarms.items():
            again.put(node_of(alarm, self.rules), self.causes.standing.get(name, UNGROUPED))
        again.settle(self.now)
        return again


def storm(*order: str) -> Room:
    room = Room()
    for name in order or ("sw", "web", "web/http", "db/sql"):
        room.say(name, parents=[] if name == "sw" else ["sw"])
    return room


@pytest.mark.parametrize("order", [("sw", "web", "web/http", "db/sql"), ("web/http", "db/sql", "web", "sw")])
def test_alarms_behind_a_failed_switch_form_one_group_in_any_order(order):
    room = storm(*order)
    assert room.groups() == {"sw": ["db/sql", "web", "web/http"]}
    assert [room.why(name) for name in ("web", "web/http")] == [("parent", "sw"), ("host", "web")]
    assert room.followers("sw") == Followers(3, 2, 3, 2, "parent", "sw")
    assert room.followers("web") is None


def test_a_change_concerns_only_its_own_group():
    room = storm()
    room.say("other/disk")
    assert room.changed == set()
    room.say("web/ssh", parents=["sw"])
    assert room.changed == {"web/ssh", "sw"}


def test_alarm_older_than_the_cause_stays_ungrouped_until_it_changes():
    room = Room()
    room.say("web/disk", 1, parents=["sw"])
    room.wait(301)
    room.say("sw")
    assert room.groups() == {}
    room.say("web/disk", 3)
    assert room.groups() == {"sw": ["web/disk"]}


def test_a_cause_that_changes_its_state_keeps_its_followers():
    room = storm()
    room.wait(3600)
    room.say("sw", 3)
    assert room.groups() == {"sw": ["db/sql", "web", "web/http"]}


@pytest.mark.parametrize("fields", [{"state": 1}, {"cancel": {"author": "ann"}}, {"tags": ["canopsis:test"]}])
def test_a_host_that_is_not_down_is_no_cause(fields):
    room = storm()
    room.say("sw", **fields)
    assert room.groups() == {"web": ["web/http"]}


def test_host_follows_when_all_parents_fail_and_service_when_any_dependency_fails():
    room = Room()
    room.say("web/disk", parents=["a", "b"])
    room.say("web/shop", parents=["db", "a", "b"], needs=["db"])
    room.say("a")
    assert room.groups() == {}
    room.say("db")
    assert room.groups() == {"db": ["web/shop"]}
    room.say("b")
    assert "web/disk" in room.groups()["b"]


def test_the_services_of_a_host_follow_its_parent_unless_it_reported_ok_after_the_failure():
    room = storm()
    assert room.causes.hosts_behind_failed_parents() == {"db": room.now}
    room.set_ok_hosts(db=room.now)
    assert room.changed == set()
    room.set_ok_hosts(db=room.now + 1)
    assert room.groups() == {"sw": ["web", "web/http"]}
    room.set_ok_hosts()
    assert room.groups() == {"sw": ["db/sql", "web", "web/http"]}


def test_an_ok_check_counts_until_the_parent_fails_again():
    room = storm("sw", "db/sql")
    room.set_ok_hosts(db=room.now + 1)
    room.wait(10)
    room.say("sw", 3)
    assert room.groups() == {}
    room.say("sw", 0)
    assert room.causes.hosts_behind_failed_parents() == {}
    room.say("sw", 2)
    assert room.groups() == {"sw": ["db/sql"]}


def test_service_on_an_ok_host_still_follows_its_failed_dependency():
    room = storm("sw", "db")
    room.say("web/shop", parents=["db", "sw"], needs=["db"])
    room.set_ok_hosts(web=room.now + 1)
    assert room.why("web/shop") == ("parent", "db")


def test_a_host_that_recovers_before_its_parent_gives_its_services_time_to_recover():
    room = storm("sw", "web", "web/http")
    room.wait(100)
    room.causes.set_ok_hosts({"web": room.now})
    room.say("web", 0)
    assert room.groups() == {"sw": ["web", "web/http"]}
    room.resolve("web")
    assert room.groups() == {}


def test_group_persists_during_recovery_then_releases_active_followers():
    room = storm()
    room.wait(100)
    room.say("sw", 0)
    room.say("web", 0)
    assert room.followers("sw") == Followers(3, 2, 2, 2, "parent", "sw")
    room.wait(1)
    room.say("web/new", parents=["sw"])
    room.say("db/sql", 1)
    assert room.groups() == {"sw": ["web", "web/http"]}
    room.say("web/http", 0)
    room.resolve("web")
    assert room.groups() == {"sw": ["web/http"]}
    room.resolve("sw")
    assert room.groups() == {"sw": ["web/http"]}, "what is over keeps its cause"
    room.say("web/http", 2)
    assert room.groups() == {}


def test_resolving_a_cause_regroups_followers_under_intermediate_causes():
    room = storm()
    room.say("sw", 0)
    room.resolve("sw")
    assert room.groups() == {"web": ["web/http"]}


def test_recovered_cause_releases_its_followers_after_ten_minutes():
    room = storm()
    room.say("sw", 0)
    room.wait(RECOVERY_GRACE - 1)
    assert len(room.groups()["sw"]) == 3
    room.wait(1)
    assert room.groups() == {"web": ["web/http"]}


def test_hosts_that_are_each_others_parents_have_one_cause():
    room = Room()
    for name, parent in (("b", "c"), ("a", "b"), ("c", "a")):
        room.say(name, parents=[parent])
        room.wait(1)
    assert room.groups() == {"b": ["a", "c"]}


def test_a_rule_says_which_alarm_means_that_a_host_is_down():
    room = Room({"id": "down", "pattern": {"resource": "InstanceDown"}, "by": "host"})
    room.say("web/http", parents=["sw"])
    room.say("sw/InstanceDown")
    assert room.groups() == {"sw/InstanceDown": ["web/http"]}
    room.say("sw")
    assert room.groups() == {"sw": ["sw/InstanceDown", "web/http"]}


def test_a_rule_keeps_alarms_out_of_groups():
    room = Room({"id": "own", "pattern": {"resource": "intrusion"}, "by": "never"}, POLLER | {"at_least": 2})
    for name in ("web", "web/intrusion", "web/http"):
        room.say(name)
    assert room.groups() == {"web": ["web/http"]}


def test_a_rule_names_the_cause_among_those_that_share_a_field():
    room = Room(DATABASE | {"same": ["infos.site"], "within": "10s"})
    room.say("old/shop", tags=["shop"], infos={"site": "paris"})
    room.wait(11)
    for name, site in (
        ("a/shop", "paris"),
        ("b/shop", "lyon"),
        ("c/shop", ""),
        ("d1/sql", "paris"),
        ("d2/sql", "paris"),
    ):
        room.say(name, tags=["shop"], infos={"site": site})
    assert room.groups() == {"d1/sql": ["a/shop"]}
    assert room.why("a/shop") == ("cause", "db")
    assert {"infos", "tags", "resource"} <= set(fields_read(room.rules))


def test_a_rule_counts_only_while_it_is_in_force():
    room = Room(DATABASE | {"start": "2030-01-01T00:00:00Z"})
    room.say("a/shop", tags=["shop"])
    room.say("db/sql")
    assert room.groups() == {}


def test_separate_bursts_form_separate_groups_above_a_minimum_size():
    room = Room(POLLER)
    room.say("lone/x")
    room.wait(61)
    room.say("a/x", 1)
    room.say("b/x")
    room.say("elsewhere/x", connector_name="p2")
    room.say("planned/x", maintenance={"window": "w"})
    assert room.groups() == {}
    room.say("c/x", 1)
    room.wait(30)
    room.say("d/x")
    room.wait(31)
    for name in "efg":
        room.say(f"{name}/x")
    assert room.groups() == {"b/x": ["a/x", "c/x", "d/x"], "e/x": ["f/x", "g/x"]}
    assert room.why("a/x") == ("field", "poller")


def test_recovering_burst_keeps_its_members_and_accepts_no_new_ones():
    room = Room(POLLER)
    for name in "abcd":
        room.say(f"{name}/x")
    for name in "abc":
        room.say(f"{name}/x", 0)
    room.say("e/x")
    assert room.groups() == {"a/x": ["b/x", "c/x", "d/x"]}
    room.resolve("a/x")
    assert room.groups() == {"a/x": ["b/x", "c/x"]}


def test_unrelated_burst_member_is_not_regrouped_under_the_switch():
    room = Room(POLLER)
    for name in "abc":
        room.say(f"{name}/x", parents=["sw"])
    room.say("other/disk", 1)
    assert room.groups() == {"a/x": ["b/x", "c/x", "other/disk"]}
    room.say("sw")
    assert room.groups() == {"sw": ["a/x", "b/x", "c/x"]}


def test_alarms_are_grouped_on_any_shared_tag():
    room = Room(POLLER | {"same": ["tags"], "at_least": 2})
    for name, tags in (("a/x", ["red"]), ("b/x", ["big", "red"]), ("c/x", ["blue"]), ("d/x", [])):
        room.say(name, tags=tags)
    assert room.groups() == {"a/x": ["b/x"]}


def test_operator_can_ungroup_an_alarm_or_choose_its_cause():
    room = storm()
    room.place("db/sql", "")
    assert room.groups() == {"sw": ["web", "web/http"]}
    room.place("sw", "power")
    room.say("power", 1)
    assert room.groups() == {"power": ["sw", "web", "web/http"]}
    assert room.why("sw") == ("hand", "ann")
    room.say("power", 1, cancel={"author": "ann"})
    assert room.groups() == {"sw": ["web", "web/http"]}


@pytest.mark.parametrize("seed", range(30))
def test_every_active_alarm_is_listed_or_counted_in_a_group(seed):
    chance = random.Random(seed)
    room = Room(DATABASE, POLLER | {"same": ["tags"]}, POLLER | {"id": "second", "at_least": 4})
    hosts = [f"h{number}" for number in range(6)]
    parents = {host: chance.sample(hosts, chance.randrange(3)) for host in hosts}
    names = [f"{host}{service}" for host in hosts for service in ("", "/sql", "/x")]
    for _ in range(300):
        name, dice = chance.choice(names), chance.random()
        if dice < 0.15 and name in room.alarms:
            room.resolve(name)
        elif dice < 0.2 and name in room.alarms:
            room.place(name, chance.choice(["", *(each for each in names if each != name)]))
        elif dice < 0.3:
            room.wait(chance.choice([1, 40, 400]))
        else:
            tags = chance.sample(["shop", "a", "b"], chance.randrange(3))
            room.say(name, chance.choice([0, 0, 1, 2, 3]), parents=parents[name[:2]], tags=tags)
        check_the_lines(room)
    again = room.read_again()
    room.causes = again
    check_the_lines(room)


def check_the_lines(room: Room):
    groups = room.groups()
    for head, members in groups.items():
        burning = [name for name in members if room.alarms[name]["state"]]
        if head in room.alarms:
            assert room.causes.standing[head].cause is None
            assert (room.followers(head).alarms, room.followers(head).burning) == (len(members), len(burning))
        else:
            assert burning == []
    assert {name for name in room.causes.standing if room.followers(name)} == groups.keys() & room.alarms.keys()


def test_groups_are_the_same_after_a_reload():
    room = storm()
    room.say("sw", 0)
    room.say("web", 0)
    assert room.read_again().standing == room.causes.standing


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"by": "cause"}, "cause"),
        ({"by": "field", "cause": {"state": 2}}, "cause"),
        ({"by": "cause", "cause": {"state": {"$near": 2}}}, "cause.state"),
        ({"by": "host", "same": ["team"]}, "same"),
        ({"by": "field", "same": ["site"]}, "same[0]"),
        ({"by": "field", "within": "soon"}, "within"),
    ],
)
def test_invalid_grouping_rule_is_rejected(fields, field):
    with pytest.raises(InvalidRule) as refused:
        KIND.demand_good(parse(GroupingRule, {"id": "r", "pattern": ALL} | fields))
    assert refused.value.field.startswith(field)


def test_removing_an_unknown_alarm_changes_nothing():
    room = Room()
    room.say("web"), room.say("web/disk")
    room.causes.remove("db")
    assert (room.causes.settle(room.now), room.groups()) == (set(), {"web": ["web/disk"]})
