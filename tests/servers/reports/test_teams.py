"""Which team's report counts an alarm, its pages and its events."""

import csv
import io

import pytest

from canopsis.core.business_services import business_service
from canopsis.core.reports.sums import Sums
from canopsis.store import alarms, migrations
from canopsis.store.mongo import write
from canopsis.store.reports import progress, sums

MINUTE = 60
TODAY = "period=2037-10-23"


@pytest.fixture
def site(site):
    site.add_recipients()
    site.save("team", "dba", name="Databases", members=["ann"])
    site.save("team", "web", members=["bob"])
    site.rule(after=0, to=["alarm:team"])
    return site


def alert(site, state, name, *, team, alertname="Down"):
    labels = {"alertname": alertname, "team": team}
    site.check(state, name, alert_fingerprint=f"{alertname} {team}", alert_team=team, alert_labels=labels)
    site.pass_time(MINUTE)


def totals(site, team):
    """Return the alarms, pages and events in a team's report, or the error."""
    response = site.get(f"/report?{TODAY}&team={team}")
    if response.status != 200:
        return response.json["detail"]
    return [response.json["data"][0]["current"][name] for name in ("alarms", "pages", "events")]


def test_an_alert_counts_for_the_team_in_its_label_after_it_has_ended(site):
    alert(site, 2, "db1", team="dba")
    alert(site, 0, "db1", team="dba")
    site.catch_up()
    assert totals(site, "dba") == [1, 1, 2]


def test_an_alarm_with_alerts_of_two_teams_counts_for_both_and_each_has_its_own_pages(site):
    alert(site, 2, "db1", team="dba")
    alert(site, 2, "db1", team="web")
    alert(site, 0, "db1", team="dba")
    site.catch_up()
    assert (totals(site, "dba"), totals(site, "web")) == ([1, 1, 2], [1, 1, 1])
    assert site.report(TODAY)["current"]["alarms"] == 1
    assert {name: own["pages"] for name, own in site.people(f"{TODAY}&team=web").items()} == {"bob": 1}


def test_a_team_that_has_both_the_host_and_the_alert_counts_the_alarm_once(site):
    site.check(0, "db1")
    site.change("component:db1", team="Databases")
    alert(site, 2, "db1", team="DBA")
    site.catch_up()
    alarm_count, _, event_count = totals(site, "dba")
    assert (alarm_count, event_count) == (1, 2)


def test_alarms_count_for_the_team_of_their_silence_rule_heartbeat_or_business_service(site):
    site.save("silence-rule", "hosts", pattern={"component": "db1"}, after="5m", team="dba")
    site.save("heartbeat", "backup", component="db2", every="5m", team="dba")
    site.check(0, "db1")
    site.send(business_service.SOURCE | {"resource": "orders", "state": 2, "team": "dba"})
    for _ in range(15):
        site.pass_time(MINUTE)
    site.catch_up()
    noisiest = site.report(f"{TODAY}&team=dba")["noisiest_checks"]
    assert {check["name"].rpartition("/")[2] for check in noisiest} == {"db1", "backup", "orders"}


def test_a_declared_team_without_alarms_has_a_report_with_zeros(site):
    site.check(0)
    site.catch_up()
    assert totals(site, "dba") == [0, 0, 0]


def test_sums_under_other_spellings_count_for_the_team(site):
    stored = {f"team:{name}": Sums(counts={"alarms": 2}) for name in ("dba", "DBA", "databases", "other")}
    for period in ("2036", "2036-05"):
        write.apply(site.db, {sums.COLLECTION: sums.replacement(site.db, period, stored)})
    assert site.report("period=2036-05&team=dba")["current"]["alarms"] == 6
    assert site.get("/report/subjects").json["data"][0]["team"] == ["dba", "other", "web"]


def test_the_upgrade_counts_resolved_alarms_for_the_team_in_their_labels(site):
    site.check(2, "db1")
    site.check(0, "db1")
    site.pass_time(60 * MINUTE)
    site.catch_up()
    as_in_1_2 = {"$set": {"alert_labels": ["alertname=Down", "team=DBA"]}, "$unset": {"alert_teams": True}}
    site.db[alarms.COLLECTION].update_many({}, as_in_1_2)
    for _, _, step in migrations.STEPS:
        if step is progress.request_recount:
            step(site.db)
    site.catch_up()
    assert totals(site, "dba")[0] == 1


def test_the_noisiest_alerts_add_up_each_name_over_all_hosts(site):
    for name in ("db1/DiskFull sda", "db1/DiskFull sdb", "db2/DiskFull sda"):
        alert(site, 2, name, team="dba", alertname="DiskFull")
    alert(site, 0, "db2/DiskFull sda", team="dba", alertname="DiskFull")
    site.checks(1, "web1/load", "web2/load", "web3")
    site.catch_up()
    noisiest = site.report(TODAY).get("noisiest_alerts", [])
    counts = [(row["name"], row["alarms"], row["healed_untouched"], row["pages"]) for row in noisiest]
    assert counts == [("DiskFull", 3, 1, 3), ("load", 2, 0, 0)]
    assert "noisiest_alerts,DiskFull,alarms,3," in site.get(f"/report/export?{TODAY}&format=csv").data.decode()


def test_the_time_to_acknowledge_is_listed_for_each_person_under_their_name(site):
    site.save("contact", "ann", name="Ann Lee", user="alee", to=["ann@example.org"])
    site.checks(1, "a", "b", "c")
    for name, author in (("a", "alee"), ("b", "guest"), ("c", "alee")):
        site.wait(2 * MINUTE)
        site.send(site.event(name, event_type="ack", author=author))
    site.catch_up()
    people = site.get(f"/report/people?{TODAY}").json["data"]
    assert {person["name"]: person["current"].get("time_to_acknowledge") for person in people} == {
        "Ann Lee": {"count": 2, "median": 120, "p90": 360, "mean": 240},
        "guest": {"count": 1, "median": 240, "p90": 240, "mean": 240},
    }

    def means(query):
        text = site.get(f"/report/export?{TODAY}&format=csv{query}").data.decode("utf-8-sig")
        rows = (row for row in csv.DictReader(io.StringIO(text)) if row["figure"] == "mean_seconds" and row["name"])
        return {row["name"]: row["value"] for row in rows}

    assert (means("&people=true"), means("")) == ({"Ann Lee": "240", "guest": "240"}, {})
