"""Alarms of heartbeats and silent entities have a team, so that the address alarm:team reaches somebody."""

import pytest

from canopsis.core.entities import selection
from canopsis.core.rules.kinds import kinds
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError
from canopsis.store.entities import members
from tests.servers.store.clockwork import Clockwork

SOURCE, SOURCE_ALARM = "connector:icinga/poller1", "poller1/icinga events"
BACKUP = "heartbeats/backup"
CALL = {"connector": "canopsis", "connector_name": "heartbeat"}


@pytest.fixture
def site(store):
    return Clockwork(store)


def opening_team(site, name):
    """Return the team of an alarm that has not been written since it opened."""
    alarm = site.alarm(name)
    assert alarm["rev"] == 1
    return alarm["team"]


def is_in_scope(site, facts, name):
    return members.find(site.db, selection.read(facts, "facts")).holds(site.alarm(name)["entity_id"])


def watch_source(site, **fields):
    site.check(0, "poller1", team="hosting")
    site.save("silence-rule", "pollers", watch="source", pattern={"connector": "icinga"}, after="2m", **fields)


def test_a_missed_heartbeat_has_its_team_from_the_start_and_keeps_it(site):
    site.check(0, "heartbeats", team="hosting")
    site.save("heartbeat", "backup", every="1h", team="dba")
    site.wait(2 * 3600)
    assert opening_team(site, BACKUP) == "dba"
    assert is_in_scope(site, "team:dba", BACKUP)

    site.change("component:heartbeats", team="network", owner="ann")
    site.restart()
    site.check(0, BACKUP, **CALL)
    site.wait(0)
    assert [site.alarm(BACKUP)[name] for name in ("state", "team", "owner")] == [0, "dba", "ann"]


def test_an_open_alarm_follows_the_team_of_its_heartbeat(site):
    site.check(2, BACKUP, team="dba", **CALL)
    for team in ("dba", "storage", ""):
        site.save("heartbeat", "backup", every="1h", enabled=False, team=team)
        assert site.alarm(BACKUP)["team"] == (team or None)


def test_a_team_that_a_person_set_is_neither_replaced_nor_removed(site):
    site.save("heartbeat", "backup", every="1h", team="dba")
    site.change("resource:heartbeats/backup", team="storage", pinned=["team"])
    site.check(2, BACKUP, team="dba", **CALL)
    site.delete("heartbeat", "backup")
    assert site.alarm(BACKUP)["team"] == "storage"


def test_a_silent_source_alarm_prefers_the_rules_team_over_the_hosts_team(site):
    watch_source(site, team="monitoring")
    site.wait(200)
    assert opening_team(site, SOURCE_ALARM) == "monitoring"
    assert is_in_scope(site, "team:monitoring", SOURCE_ALARM)

    site.change("component:poller1", team="network")
    site.restart()
    site.act("comment", SOURCE_ALARM, output="restarting it")
    assert site.alarm(SOURCE_ALARM)["team"] == "monitoring"


def test_a_silent_source_alarm_prefers_the_sources_own_team_over_the_hosts_team(site):
    watch_source(site)
    site.change(SOURCE, team="monitoring")
    site.wait(200)
    assert opening_team(site, SOURCE_ALARM) == "monitoring"

    site.change(SOURCE, team="")
    assert site.alarm(SOURCE_ALARM)["team"] == "hosting"


def test_a_rule_gives_its_team_only_to_hosts_without_one(site):
    site.check(0, "web")
    site.check(0, "db", team="dba")
    site.save("silence-rule", "hosts", pattern={"component": {"$in": ["web", "db"]}}, after="5m", team="noc")
    site.wait(331)
    assert (opening_team(site, "web"), opening_team(site, "db")) == ("noc", "dba")

    site.delete("silence-rule", "hosts")
    assert (site.alarm("web")["team"], site.alarm("db")["team"]) == (None, "dba")


def test_a_silence_rule_assigns_its_team_to_a_service_only_while_the_host_has_none(site):
    site.check(2)
    site.save("silence-rule", "services", watch="service", pattern={"component": "web"}, after="1h", team="noc")
    assert site.alarm()["team"] == "noc"
    site.change("component:web", team="shop")
    assert site.alarm()["team"] == "shop"
    site.change("component:web", team="")
    assert site.alarm()["team"] == "noc"


def test_a_rule_for_hosts_without_a_team_still_matches_after_giving_them_one(site):
    site.check(0, "web")
    site.save("silence-rule", "orphans", pattern={"team": None}, after="5m", team="noc")
    site.wait(331)
    assert opening_team(site, "web") == "noc"


@pytest.mark.parametrize(
    ("kind", "fields"), [("heartbeat", {"every": "1h"}), ("silence-rule", {"after": "5m", "pattern": {"team": "a"}})]
)
def test_a_team_name_with_a_control_character_is_rejected(kind, fields):
    with pytest.raises(InputError, match="rule wrong: team: "):
        parse(kinds()[kind].struct, {"id": "wrong", "team": "dba\n"} | fields)
