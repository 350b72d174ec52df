"""``canopsis config test``, on the example of the manual."""

import json
import re
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from canopsis.cli import config

MANUAL = (Path(__file__).parents[3] / "docs/testing-changes.md").read_text()
SITE, TESTS, ALERTS, ACTIONS, *_ = re.findall(r"```yaml\n(.*?)```", MANUAL, re.DOTALL)
LABELS = {"alertname": "PostgresDown", "instance": "db1", "severity": "critical", "route": "db"}
TEST = {"name": "outage", "at": "2027-01-09 03:00", "alerts": [{"labels": LABELS}]}


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    """Return a function that writes the folder ``site``, tests it, and returns the exit code and all output."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("SMTP_PASSWORD", raising=False)

    def run_tests(tests=TESTS, *options, site=SITE, files=None):
        text = tests if isinstance(tests, str) else json.dumps(tests)
        for name, content in ({"paging.yml": site, "tests/databases.yml": text} | (files or {})).items():
            (tmp_path / "site" / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / "site" / name).write_text(content)
        code = config.main(["test", "site/", "--gaps-from", "2027-01-09", *options])
        return code, "".join(capsys.readouterr())

    return run_tests


def test_the_example_of_the_manual_passes_without_a_site_or_its_secret(run):
    assert run() == (0, "4 checks: 4 passed, 0 failed\n")


def test_a_failure_shows_the_timeline_as_in_the_manual(run):
    code, output = run(site=SITE.replace("[ann, bob]", "[bob, ann]"))
    assert code == 1
    assert re.search(r"```text\n(.*?)```", MANUAL, re.DOTALL)[1] in output


def test_a_label_with_an_equals_sign_fails_the_test_and_is_explained(run):
    code, output = run(site=SITE.replace("route:db", "route=db"))
    assert code == 1
    for line in ('Write "route:db".', "Nobody would be notified.", "not databases: fails on tags"):
        assert line in output


def test_the_folder_of_a_team_is_read_with_its_own_tests(run):
    rule = "notification-rule: {web: {pattern: {tags: 'route:web'}, to: [Eve]}}"
    test = TEST | {"name": "web", "alerts": [{"labels": LABELS | {"route": "web"}}], "not_paged": ["Eve"]}
    code, output = run(files={"web/rules.yml": rule, "web/tests/web.yml": json.dumps(test)})
    assert code == 1
    assert "FAILED site/web/tests/web.yml: web\n  Expected no page to Eve, but Eve is paged after 5s" in output


@pytest.mark.parametrize(
    ("expected", "passes"),
    [
        ({"paged": ["ANN", "ann@example.org", "rota:dba"]}, True),
        ({"paged": ["Bob"]}, False),
        ({"paged": [{"to": "Eve", "within": "15m"}]}, False),
        ({"paged": [{"to": "Eve", "after": "15m", "within": "16m", "rule": "databases"}]}, True),
        ({"paged": [{"to": "Ann", "after": "20m"}]}, False),
        ({"paged": [{"to": "Ann", "via": "ann@example.org"}]}, True),
        ({"paged": [{"to": "Ann", "via": "push"}]}, False),
        ({"paged": ["Ann"], "nobody_else": True}, False),
        ({"paged": ["Ann"], "nobody_else": True, "duration": "10m"}, True),
        ({"nobody_else": True}, False),
        ({"not_paged": [{"to": "Eve", "within": "10m"}]}, True),
        ({"paged": ["Bob"], "not_paged": ["Ann"], "at": "2027-01-11 09:00", "timezone": "Europe/Paris"}, True),
        ({"paged": ["Ann"], "not_paged": ["Bob"], "at": "2027-01-11T08:30+01:00", "duration": "20m"}, True),
        ({"paged": ["Ann"], "actions": [{"action": "ack", "after": "1m", "alarm": "db2"}]}, False),
    ],
)
def test_an_expectation_is_compared_with_the_pages(run, expected, passes):
    code, output = run(TEST | expected)
    assert (code, "From " in output) == (int(not passes), not passes), output


def test_a_page_of_the_fallback_does_not_hide_a_rule_that_reaches_nobody(run):
    site = SITE.replace('to: ["rota:dba"]', 'to: ["alarm:team"]').replace("escalate", "# escalate")
    assert "Expected a page to Ann, but only the fallback sends one." in run(TEST | {"paged": ["Ann"]}, site=site)[1]
    assert run(TEST | {"paged": [{"to": "Ann", "fallback": True}]}, site=site)[0] == 0
    assert run(TEST | {"paged": ["Eve"], "nobody_else": True, "hosts": {"db1": {"team": "Eve"}}}, site=site)[0] == 0


def test_every_kind_of_alert_in_the_manual_opens_its_alarm(run):
    grafana = {"alerts": [{"status": "firing", "labels": {"alertname": "Slow", "instance": "api1"}}]}
    test = f"name: all\nat: 2027-01-09 03:00\nnobody_else: true\n{ALERTS}{ACTIONS}"
    code, output = run(test, "--verbose", files={"tests/grafana.json": json.dumps(grafana)})
    alarms = re.findall(r"^  ((?:WARNING|CRITICAL) .*)", output, re.MULTILINE)
    assert code == 0
    assert alarms == [
        "WARNING db1/DiskFull",
        "CRITICAL web1/http",
        "CRITICAL api1/Slow",
        "CRITICAL opsgenie/Checkout is down",
    ]


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        (
            {"not_paged": ["Bobb"]},
            "not_paged[0].to: there is no person, rota, team or receiver Bobb. Did you mean Bob?",
        ),
        ({"not_paged": [{"rule": "database"}]}, "not_paged[0].rule: there is no notification rule database. Did you"),
        ({"not_paged": [{"via": "sms"}]}, "not_paged[0].via: there is no receiver sms"),
        ({"not_paged": [{"to": "Eve", "after": "2h"}]}, "not_paged[0].after: '2h' is after the end of the test"),
        ({"paged": []}, "or the test cannot fail"),
        ({"pagd": ["Ann"]}, "pagd: there is no such field"),
        ({"at": "sunday"}, "at: 'sunday' is not valid. Use a date with the year first"),
        ({"at": "0001-01-01 00:00"}, "is out of range"),
        ({"alerts": [{"labels": LABELS, "source": "grafana/x?componnt=host"}]}, "alerts[0].source: 'componnt'"),
        ({"alerts": [{"labels": {"version": 1.1}}]}, "alerts[0].labels.version: it is not a text. Put it in quotes."),
        ({"timezone": "Paris"}, "timezone: 'Paris' is not valid"),
        ({"alerts": [{}]}, "alerts[0].labels"),
        ({"alerts": [{"payload": {"a": 1}}]}, "alerts[0].source"),
        ({"alerts": [{"payload": {"a": 1}, "source": "grafna/x"}]}, "alerts[0].source: 'grafna/x' is not valid"),
        ({"alerts": [{"payload_file": "none.json", "source": "grafana/x"}]}, "site/tests/none.json cannot be read"),
        ({"alerts": [{"event": {"connector": "x"}}]}, "alerts[0].connector_name"),
        ({"actions": [{"action": "resolve", "duration": "1m"}]}, "actions[0].duration: the action resolve has no"),
    ],
)
def test_a_mistake_in_a_test_fails_it_and_names_the_field(run, fields, error):
    code, output = run(TEST | {"paged": ["Ann"]} | fields)
    assert code == 1
    assert error in output


@pytest.mark.parametrize(
    ("files", "error"),
    [
        (
            {"a.yml": "rota: {web: {members: [anne], start: 2027-01-04T09:00Z}}"},
            "site/a.yml: rota web: members[0]: there is no person anne",
        ),
        ({"z.yml": "contact: {ann: {to: [a@example.org]}}"}, "site/z.yml: contact ann: it is also in site/paging.yml"),
        ({"a.yml": "receiver: {chat: {notifier: slack}}"}, "site/a.yml: receiver chat: settings.url"),
        ({"a.yml": "contact: {a: {to: ['contact:b']}, b: {to: ['contact:a']}}"}, "refer to each other in a cycle"),
    ],
)
def test_an_invalid_item_is_reported_with_its_file(run, files, error):
    code, output = run(files=files)
    assert code == 1
    assert error in output


def test_a_test_outside_its_folder_is_reported(run):
    code, output = run(files={"databases.yml": TESTS})
    assert (code, "move it to a subfolder named tests" in output) == (2, True)


def test_hours_without_anybody_fail_unless_gaps_are_allowed(run):
    late = "rota: {web: {members: [eve], start: 2027-01-12T09:00Z}}\n"
    files = {"web.yml": late + "notification-rule: {web: {pattern: {tags: 'route:web'}, to: ['rota:web']}}"}
    code, output = run(files=files)
    assert (code, "rule web: reaches nobody from" in output) == (1, True)
    code, output = run(TESTS, "--allow-gaps", files=files)
    assert (code, "warning: rule web: reaches nobody from" in output) == (0, True)


def test_the_junit_report_has_each_test_and_the_timeline_of_a_failure(run):
    run([TEST | {"name": "<good>\x1b", "paged": ["Ann"]}, TEST | {"paged": ["Bob"]}], "--junit", "out/report.xml")
    report = ET.parse("out/report.xml").getroot()  # noqa: S314 - the test has written it
    assert (report.get("tests"), report.get("failures")) == ("4", "1")
    (failure,) = report.findall("testsuite[@name='site/tests/databases.yml']/testcase[@name='outage']/failure")
    assert failure.get("message") == "Expected a page to Bob, but there is none."
    assert "page to Ann" in failure.text


def site_with(rule=None, **items):
    """Return a site in which Ann and Bob take turns for the team db. ``items`` replace the kinds that they name."""
    site = {
        "notification-settings": {"default": {"timezone": "America/Los_Angeles"}},
        "mail-server": {"default": {"host": "smtp.example.org", "sender": "canopsis@example.org"}},
        "contact": {name: {"to": [f"{name}@example.org"]} for name in ("ann", "bob", "mia")},
        "rota": {"db": {"members": ["ann", "bob"], "start": "2027-01-04T09:00"}},
        "team": {"db": {"members": ["ann", "bob"], "rota": "db", "manager": "mia"}},
        "notification-rule": {"critical": {"pattern": {"state": {"$gte": 2}}, "to": ["team:db"]} | (rule or {})},
    }
    return json.dumps(site | items)


OFFICE_HOURS = {"hours": ["Mon-Fri 09:00-18:00"]}
TO_MANAGER = {"escalate": [{"after": "15m", "to": ["team:db/manager"]}]}
ANN_ALONE = {"members": ["ann"], "start": "2027-01-04T09:00"}


def test_hours_without_a_zone_follow_the_clocks_of_the_site(run):
    test = TEST | {"at": "2027-01-12T11:00-08:00", "paged": [{"to": "bob", "within": "1m"}]}
    assert run(test, site=site_with(OFFICE_HOURS)) == (0, "3 checks: 3 passed, 0 failed\n")


@pytest.mark.parametrize(
    ("site", "error"),
    [
        (site_with(OFFICE_HOURS, **{"notification-settings": {}}), "notification-rule critical: timezone"),
        (
            site_with(
                receiver={"sms": {"notifier": "sms", "settings": {"url": "https://sms.example.org"}}},
                contact={"cy": {"to": ["cy@example.org"], "channels": [{"to": "sms"}]}},
            ),
            "contact cy: phone",
        ),
    ],
    ids=["hours without any zone", "an SMS without a phone"],
)
def test_what_a_plan_rejects_fails_the_test(run, site, error):
    code, output = run(site=site)
    assert code == 1
    assert error in output


@pytest.mark.parametrize(
    ("site", "warning"),
    [
        (site_with(TO_MANAGER, rota={"db": ANN_ALONE | {"hours": ["08:00-24:00"]}}), "step 1 reaches nobody"),
        (site_with(team={"db": {"members": ["ann", "bob"]}}), "team db: it has no rota"),
        (site_with(TO_MANAGER, team={"db": {"rota": "db"}}), "Give the team a manager"),
        (site_with({"escalate": [{"after": "5m", "to": ["team:db/2"]}]}, rota={"db": ANN_ALONE}), "a second person"),
        (site_with({"after": 15}), "after: 15 means seconds"),
        (site_with(OFFICE_HOURS | {"final": True}), "it holds critical alerts for up to 2d15h"),
        (site_with({"pattern": {"state": 2}}), "no rule pages for the state unknown"),
    ],
    ids=["daily gap", "no rota", "no manager", "no second", "no unit", "final office hours", "only critical"],
)
def test_a_likely_mistake_gets_a_warning(run, site, warning):
    assert warning in run(site=site)[1]


def test_a_test_file_that_cannot_be_read_exits_with_2(run):
    assert run("- {name: [")[0] == 2


def test_each_team_among_the_responders_of_an_opsgenie_alert_is_paged(run):
    teams = {"db": {"members": ["ann"]}, "web": {"members": ["bob"]}}
    payload = {"message": "Down", "priority": "P1", "responders": [{"type": "team", "name": name} for name in teams]}
    test = TEST | {"alerts": [{"source": "opsgenie/shop", "payload": payload}], "paged": ["ann", "bob"]}
    assert run(test, site=site_with({"to": ["alarm:team"]}, team=teams))[0] == 0
