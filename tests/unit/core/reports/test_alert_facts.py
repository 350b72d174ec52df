"""The teams and the alert names under which an alarm is reported."""

import pytest

from canopsis.core.alarms.alarm import Alert
from canopsis.core.reports.alert_facts import find_alert_facts, find_firing_facts


def resolve_team(text):
    return {"Databases": "dba"}.get(text, text)


@pytest.mark.parametrize(
    ("alarm", "teams"),
    [
        pytest.param(
            {"alert_teams": ["Databases", "web"], "alert_labels": ["team=web"]}, ["dba", "web"], id="recorded"
        ),
        pytest.param(
            {"alert_labels": ["team=Databases", "team=", "teams=x"], "alerts": [{"team": "web"}, {}]},
            ["dba", "web"],
            id="stored by 1.2.0",
        ),
        pytest.param({}, [], id="none"),
    ],
)
def test_an_alarm_counts_for_every_team_that_its_alerts_have_named(alarm, teams):
    assert find_alert_facts(alarm, resolve_team)["alert_teams"] == teams


@pytest.mark.parametrize(
    ("alarm", "names"),
    [
        ({"alert_labels": ["alertname=DiskFull", "alertname=DiskSlow"], "resource": "disk"}, ["DiskFull", "DiskSlow"]),
        ({"resource": "disk"}, ["disk"]),
        ({"resource": None}, []),
    ],
)
def test_an_alarm_has_the_names_of_its_alerts_or_else_that_of_its_service(alarm, names):
    assert find_alert_facts(alarm, resolve_team)["alert_names"] == names


def test_firing_alerts_with_the_same_name_count_once():
    alerts = [Alert(key, 2, labels=("alertname=DiskFull",), team=team) for key, team in (("a", "Databases"), ("b", ""))]
    assert find_firing_facts(alerts, "disk", resolve_team) == {"alert_teams": ["dba"], "alert_names": ["DiskFull"]}
