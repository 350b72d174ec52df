"""``canopsis why`` and dry runs of notification rules, with the engines, the API and the CLI on one database."""

import json
import time
from dataclasses import replace
from types import SimpleNamespace

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.api.stream.history import View
from canopsis.cli import act, alarms, rules
from canopsis.cli.main import main
from canopsis.cli.why import command
from canopsis.client.apiclient import Api, ApiResponse
from canopsis.client.settings import ClientSettings
from canopsis.core.rules.notification import DEFAULT_RULE, DigestItem, Message
from canopsis.errors import InputError
from canopsis.store import notifications
from canopsis.store.alarms import AlarmQuery
from canopsis.store.notifications import Lane, about_alarm, digests
from tests.servers.store.clockwork import NOTIFY_ALL_RULE, START, Clockwork
from tests.support.clocked import Clocked
from tests.support.outbox import mark_sent
from tests.support.web import key_of

ANN = "ann@example.org"
PROBLEMS = {"connector": "icinga", "state": {"$gt": 0}}
OPS = {"pattern": PROBLEMS, "to": ["rota:ops"], "escalate": [{"after": "15m", "to": ["rota:ops/2", "chat"]}]}

EXPECTED_OUTPUT = """\
CRITICAL web/disk ({name}), opened 00:00:07 CEST

PAGED: delivered to ann [rule ops]
Delivered to: ann@example.org.
Delivery FAILED to: the notifier of the rule hook.

Messages
  00:00:07  opened, stateinc [rule hook]  FAILED after 1 attempt: HTTP 404:  [2Jno such hook
  00:00:12  opened to ann@example.org [rule ops]  delivered: 250 queued

Next, unless somebody acknowledges
  00:15:12 (in 14m58s)  nobody is on call for rota:ops/2 [rule ops]
  00:15:12 (in 14m58s)  escalation to chat [rule ops]
  01:15:12 (in 1h14m)  reminder to ann@example.org, chat [rule ops]

Events
  00:00:07  stateinc, statusinc (event e1)
    event filter owners: enrich
    notification rule hook: told of opened, stateinc
    notification rule ops: matched on opened, stateinc

Decisions
  00:00:07  the problem has not lasted long enough yet, until 00:00:12 [rule ops]
  00:00:07  the delivery to the notifier webhook failed [rule hook]
  00:00:12  opened to ann@example.org [rule ops]

Notification rules that do not apply
  dba: fails on team
"""


class Site(Clockwork):
    """It is Saturday, a few seconds past midnight; Ann is on call alone."""

    def __init__(self, database, db):
        super().__init__(db)
        self.web = Clocked(database, db, self.now)
        self.web.add_role("shop", ["*:read"], ["web*"])
        self.web.add_role("narrow", ["notifications:read"], [])
        self.save("receiver", "chat", notifier="webhook", settings={"url": "http://127.0.0.1/"})
        self.save("contact", "ann", to=["ann@example.org"])
        self.save("rota", "ops", members=["ann"], start="2037-01-05T09:00:00Z")

    def run(self, seconds: int):
        for _ in range(seconds):
            self.wait(1)

    def deliver(self, receiver: str, settle, answer: str, *more):
        for row in self.db[notifications.COLLECTION].find({"receiver": receiver or None, "state": "waiting"}):
            assert settle(self.db, notifications.claim_one(self.db, row["_id"], self.now), answer, *more)
        # The database stamps these by its own clock.
        for state in ("sent", "failed"):
            self.db[notifications.COLLECTION].update_many({"state": state}, [{"$set": {state: "$created"}}])

    def why(self, name: str = "web/disk", role: str = "reader"):
        self.web.now = self.now
        return self.web.call("GET", f"/alarms/{self.alarm(name)['_id']}/why", role=role)


@pytest.fixture
def site(mongodb, store):
    database = MongoDatabase(replace(mongodb.settings(), database=store.name))
    yield Site(database, store)
    database.close()


@pytest.fixture(autouse=True)
def in_paris():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "Europe/Paris")
        time.tzset()
        yield
    time.tzset()


@pytest.fixture
def run(site, monkeypatch, capsys):
    """Run a command as an operator in Paris; return its exit code and what it prints."""

    def ask(_self, method, target, body, headers, **_options):
        site.web.now = site.now
        got = site.web.client.open(target, method=method, data=body, headers=headers)
        return ApiResponse(got.status_code, got.status[4:], got.data, got.content_type)

    monkeypatch.setattr(Api, "_ask", ask)
    for module in (command, rules, alarms, act):
        monkeypatch.setattr(module, "site_api", lambda: Api(ClientSettings(("http://site",), key_of("operator"))))
        monkeypatch.setattr(module, "time", SimpleNamespace(time=lambda: site.now), raising=False)
    return lambda *argv: (main(argv), "".join(capsys.readouterr()))


def test_the_explanation_shows_who_was_notified_who_is_next_and_which_rules_matched(site, run):
    site.save("event-filter", "owners", type="enrich", pattern=PROBLEMS, actions=[{"type": "tags", "add": ["x"]}])
    site.save("notification-rule", "ops", **OPS)
    site.save("notification-rule", "hook", **NOTIFY_ALL_RULE | {"pattern": PROBLEMS})
    site.save("notification-rule", "dba", pattern={"team": "dba", "state": 2}, to=["chat"])
    site.check(2, event_id="e1")
    site.run(6)
    site.deliver("ann@example.org", mark_sent, "250 queued")
    site.deliver("", notifications.mark_failed, "HTTP 404: \x1b[2Jno\nsuch hook")
    site.run(1)
    name = site.alarm()["display_name"]
    code, text = run("why", "web/disk")
    assert (code, text) == (0, EXPECTED_OUTPUT.format(name=name))
    assert run("why", name.lower()) == run("why", site.alarm()["_id"]) == (0, text)
    assert json.loads(run("why", name, "--json")[1]) == site.why().json["data"][0]

    site.wait(898)
    site.deliver("chat", notifications.schedule_retry, "HTTP 429", site.now + 30)
    site.act("ack")
    site.run(1)
    text = run("why", "web/disk")[1]
    assert "00:15:12  escalation to chat [rule ops]  NOT YET DELIVERED, next attempt 00:15:42: HTTP 429" in text
    assert (
        "Held back\n  nobody is on call for rota:ops/2 [rule ops]\n  ann has acknowledged the alarm [rule ops]" in text
    )
    assert "Next" not in text


def test_the_explanation_reports_unmatched_rules_and_why_a_resolved_alarm_notified_nobody(site, run):
    site.check(2, "web/disk /var")
    assert "No notification rule matches this alarm.\nNobody was told.\n" in run("why", "web/disk /var")[1]
    site.save("notification-rule", "ops", **OPS)
    site.save("maintenance-window", "work", pattern={"component": "db"}, stop="2037-10-23T23:00:00Z")
    site.check(2, "db")
    text = run("why", "db")[1]
    assert "Nobody was told.\n\nHeld back\n  the maintenance window work covers the alarm, until 01:00:00 [rule" in text
    assert "maintenance window work applies, until 01:00:00" in text
    site.check(0, "db")
    site.wait(600)
    explanation = site.why("db").json["data"][0]
    assert (explanation["open"], explanation["matching"], explanation["unmatched"]) == (False, ["ops"], [])
    assert [(finding["reason"], finding["detail"]) for finding in explanation["held"]] == [("maintenance", "work")]
    assert run("why", "db")[1].startswith("RESOLVED db")
    code, text = run("why", "nothing/here")
    assert (code, "no alarm 'nothing/here'" in text, "HOST/SERVICE" in text) == (1, True, True)


def test_the_explanation_shows_who_was_notified_through_the_root_cause_within_the_users_scope(site, run):
    site.save("notification-rule", "ops", **OPS | {"pattern": {"component": "web", "state": 2}, "to": ["chat"]})
    site.save("notification-rule", "network", pattern={"component": "sw"}, to=["net@example.org"])
    site.check(2, "web", parents=["sw"])
    site.check(2, "sw")
    site.run(6)
    row = site.db[notifications.COLLECTION].find_one({"receiver": "chat"})
    first = DEFAULT_RULE.message("digest", json.loads(row["alert"]))
    lines = (DigestItem(row["_id"], row["alarm_id"], first.subject, first.happened),)
    lane = Lane("receiver", "chat")
    digests.add(site.db, lane, Message("digest", "", (), "many", None, first.alert, folded=lines), site.now)
    digests.find_pending(site.db, lane)
    site.deliver("chat", mark_sent, "HTTP 200")

    text = run("why", "web")[1]
    assert "about its cause sw: opened to chat [rule ops]  delivered in a digest: HTTP 200" in text
    assert "(in 14m59s)  about its cause sw: escalation to chat" in text
    assert "behind sw: the parent sw is down" in text
    assert "net@example.org" not in text
    # The chat does not stand in for the missing second on call, so the fallback follows, and later a reminder.
    expected = [("gap", "rota:ops/2"), ("told", "chat"), ("told", ANN), ("told", f"chat, {ANN}")]
    assert [(finding["reason"], finding["detail"]) for finding in site.why("web").json["data"][0]["next"]] == expected

    response = site.why("web", "shop")
    (explanation,) = response.json["data"]
    assert (explanation["withheld"], explanation["messages"], explanation["next"], explanation["unmatched"]) == (
        ["cause", "rules"],
        [],
        [],
        [],
    )
    assert [finding["reason"] for finding in explanation["held"]] == ["folded"]
    assert (b"chat" in response.data, len(explanation["events"])) == (False, 2)
    assert site.why("sw", "shop").status == 404
    (explanation,) = site.why("web", "narrow").json["data"]
    assert (explanation["withheld"], explanation["events"]) == (["events", "rules"], [])


@pytest.fixture
def similar(site):
    """One page about db1 has counted the similar alarm web1."""
    site.save("grouping-rule", "disks", by="field", pattern={"resource": "disk"}, same=["resource"], at_least=2)
    site.save("notification-rule", "ops", pattern=PROBLEMS, to=[ANN])
    site.check(2, "db1/disk")
    site.check(1, "web1/disk")
    site.run(6)
    site.deliver(ANN, mark_sent, "250 queued")
    site.run(1)
    return site


def test_the_explanation_shows_the_page_that_counts_an_alarm_among_similar_ones(similar, run):
    lines = run("why", "web1/disk")[1].splitlines()
    assert lines[2:4] == [f"PAGED: delivered to {ANN} [rule ops]", f"Delivered to: {ANN}."]
    assert f"together with db1/disk: opened to {ANN} [rule ops]  delivered" in lines[6]

    response = similar.why("web1/disk", "shop")
    (explanation,) = response.json["data"]
    assert (explanation["problem_state"]["state"], explanation["problem_state"]["reason"]) == ("paged", "withheld")
    assert ("cause" in explanation["withheld"], explanation["messages"], explanation["next"]) == (True, [], [])


def test_an_alarm_that_joins_similar_ones_waits_for_their_next_summary(similar, run):
    similar.check(1, "web2/disk")
    similar.run(6)
    text = run("why", "web2/disk")[1]
    assert "WAITING: the alert waits" in text
    (explanation,) = similar.why("web2/disk").json["data"]
    assert explanation["next"][0]["t"] == explanation["created"] - 2 + 300


def test_a_page_about_a_similar_alarm_is_still_shown_long_after_the_end(similar, run):
    for name in ("db1/disk", "web1/disk"):
        similar.check(0, name)
    for _ in range(6):
        similar.wait(600)
        similar.deliver(ANN, mark_sent, "250 queued")
    assert f"Delivered to: {ANN}." in run("why", "web1/disk")[1]


@pytest.fixture
def problems(site):
    """A problem in each state: web1 is paged through its cause sw, and web2 has just failed."""
    site.save("contact", "ann", name="Ann Lee", to=["ann@example.org"])
    site.save("notification-rule", "ops", pattern={"state": 2}, to=["rota:ops", "room@example.org"])
    site.check(2, "web1", parents=["sw"])
    for name, state in {"sw": 2, "acked": 2, "warning": 1, "recovered": 1}.items():
        site.check(state, name)
    site.act("ack", "acked")
    site.run(6)
    for receiver in ("ann@example.org", "room@example.org"):
        site.deliver(receiver, mark_sent, "250 queued")
    site.check(0, "recovered")
    site.check(2, "web2")
    site.run(2)
    site.web.now = site.now


@pytest.mark.usefixtures("problems")
def test_the_problem_state_filter_agrees_with_each_alarms_notification_explanation(site):
    def list_hosts(query, role="reader"):
        return sorted(alarm["component"] for alarm in site.web.data("GET", f"/alarms?{query}", role=role))

    expected = {"paged": ["sw", "web1"], "waiting": ["web2"], "muted": ["acked"], "not_notified": ["warning"]}
    for state, hosts in expected.items():
        assert list_hosts(f"problem_state={state}") == hosts
        assert {site.why(host).json["data"][0]["problem_state"]["state"] for host in hosts} == {state}
    assert site.why("recovered").json["data"][0]["problem_state"] is None

    assert list_hosts("q=problem_state:paged,waiting host:web*") == ["web1", "web2"]
    assert list_hosts("q=-problem_state:paged -problem_state:muted") == ["recovered", "warning", "web2"]
    assert list_hosts("problem_state=paged&show=resolved") == []
    assert list_hosts("problem_state=paged&fold=true") == ["sw"]
    assert list_hosts("problem_state=paged&fold=true", "shop") == ["web1"]
    first = site.web.call("GET", "/alarms?problem_state=paged&sort=component&limit=1").json
    assert (first["total"], first["data"][0]["component"]) == (2, "sw")
    assert list_hosts(f"problem_state=paged&sort=component&after={first['next']}") == ["web1"]
    assert [group["value"] for group in site.web.data("GET", "/alarm-groups?problem_state=muted")] == ["acked"]


@pytest.mark.usefixtures("problems")
def test_the_problem_state_shows_only_the_recipients_and_cause_that_the_caller_may_see(site, run):
    assert "\nPAGED: about its cause sw: delivered to room@example.org, Ann Lee [rule ops]\n" in run("why", "web1")[1]
    assert site.why("web1", "narrow").json["data"][0]["problem_state"]["reached"] == ["r***@***", "Ann Lee"]
    hidden = site.why("web1", "shop").json["data"][0]["problem_state"]
    assert (hidden["state"], hidden["reason"], "reached" in hidden) == ("paged", "withheld", False)


def test_a_live_stream_rejects_the_problem_state_filter():
    with pytest.raises(InputError, match="poll the list of alarms"):
        View(AlarmQuery(problem_state=["paged"]), None)


def test_a_long_notification_history_keeps_its_first_and_last_entries(store):
    alert = {"alarm_id": "a", "entity_id": "x"}
    rows = [notifications.build_insert("r", alert | {"event_id": str(n)}, ["reminder"], START + n) for n in range(200)]
    store[notifications.COLLECTION].insert_many([row.document for row in rows])
    deliveries, is_cut = about_alarm.deliveries(store, "a")
    assert ([delivery.t - START for delivery in deliveries], is_cut) == ([*range(25), *range(175, 200)], True)


def test_a_dry_run_shows_the_timeline_of_an_alarm_now_or_at_another_time(site, run, tmp_path):
    site.save("maintenance-window", "work", pattern=PROBLEMS, start="2037-10-25T09:00:00Z", stop="2037-10-25T10:00:00Z")
    site.check(2)
    site.wait(60)
    (tmp_path / "ops.json").write_text(json.dumps({"id": "ops"} | OPS))
    attempt = ("rules", "try", str(tmp_path / "ops.json"), "--alarm", "web/disk")
    assert run(*attempt)[1].splitlines() == [
        "From Sat 2037-10-24 00:01:04 CEST, for 1h15m:",
        "  +0s      page to ann via ann@example.org [rule ops]: CRITICAL web disk",
        "  +15m     nobody is on call for rota:ops/2 [rule ops]",
        "  +15m     escalation to chat [rule ops]: [critical] web/disk: escalation",
        "  +1h15m   reminder to ann via ann@example.org [rule ops]: CRITICAL web disk (reminder)",
        "  +1h15m   reminder to chat [rule ops]: [critical] web/disk: reminder",
        "CRITICAL web/disk",
        "  rules that apply: ops",
    ]
    text = run(*attempt, "--at", "sunday 10:30")[1]
    assert "+0s      the maintenance window work covers the alarm, until Sun 2037-10-25 11:00:00" in text
    assert "+30m     page to ann" in text
    assert "+0s      page to ann" in run(*attempt, "--at", "yesterday 10:30")[1]
    assert "escalation" not in run(*attempt, "--for", "10m")[1]
    assert run(*attempt, "--at", "2050-01-01")[0] == 1
    assert "No notification rule matches." in run("rules", "try", "--alarm", "web/disk")[1]
    assert site.notified_changes() == []


def test_a_dry_run_of_an_alarm_that_has_ended_names_the_receiver(site, run):
    site.save("notification-rule", "critical", pattern={"connector": "icinga", "state": 2}, to=["chat"])
    site.check(2)
    site.check(0)
    site.wait(120)
    code, text = run("rules", "try", "--alarm", "web/disk")
    assert (code, "to chat" in text) == (0, True), text


def test_a_dry_run_of_an_event_also_tries_the_notification_rules(site, run, tmp_path):
    site.save("notification-rule", "critical", pattern={"component": "db1", "state": 2}, to=["chat"])
    event, filters = tmp_path / "event.json", tmp_path / "filters.yml"
    event.write_text('{"connector": "icinga", "connector_name": "main", "component": "db1", "state": 2}')
    code, text = run("rules", "try", "--event", str(event))
    assert (code, "to chat" in text) == (0, True), text
    filters.write_text("{id: lab, type: drop, pattern: {component: db1}}")
    text = run("rules", "try", str(filters), "--event", str(event))[1]
    assert "db1: the event filter lab drops it\n  Nobody would be notified." in text
    assert site.db.alarms.count_documents({}) == 0


def test_labels_and_a_payload_page_the_team_that_the_host_has_on_the_site(site, run, tmp_path):
    site.save("notification-rule", "teams", pattern={"state": 2, "tags": "env:prod"}, to=["alarm:team"])
    site.check(0, "db1", team="ann")
    text = run("rules", "try", "--labels", "alertname=Down", "instance=db1:9100", 'env="prod"', "--verbose")[1]
    assert "+5s      page to ann via ann@example.org [rule teams]" in text
    assert "| Labels: env=prod" in text
    payload = tmp_path / "grafana.json"
    payload.write_text('{"alerts": [{"status": "firing", "labels": {"alertname": "Down", "instance": "db1"}}]}')
    text = run("rules", "try", "--payload", str(payload), "--source", "grafana/prod")[1]
    assert text.endswith(
        "  team: ann\n  tags: instance:db1\n  No notification rule matches.\n  not teams: fails on tags\n"
    )
    code, text = run("rules", "try", "--labels", "critical")
    assert (code, "--labels: 'critical' is not valid. Use NAME=VALUE" in text) == (2, True)


def test_a_rule_on_a_field_that_no_alarm_has_is_saved_with_a_warning(site, run, tmp_path, monkeypatch):
    monkeypatch.setattr(rules, "site_api", lambda: Api(ClientSettings(("http://site",), key_of("admin"))))
    file = tmp_path / "rule.yml"
    file.write_text("{kind: notification-rule, id: ops, pattern: {severity: critical}, to: [chat]}")
    code, text = run("rules", "apply", str(file))
    (warning,) = site.web.call("GET", "/notification-rules/ops").json["data"][0]["warnings"]
    assert (code, text.splitlines()[-1]) == (0, f"warning: notification-rule ops: {warning}")

    file.write_text(file.read_text().replace("severity", "tags"))
    assert "warning" not in run("rules", "apply", str(file))[1]
    assert "warnings" not in site.web.call("GET", "/notification-rules/ops").json["data"][0]


def test_a_feed_to_a_program_is_no_page(site, run):
    site.save("notification-rule", "hook", **NOTIFY_ALL_RULE | {"pattern": PROBLEMS})
    site.check(2)
    site.run(1)
    site.deliver("", mark_sent, "HTTP 200")
    site.run(1)
    assert run("why", "web/disk")[1].splitlines()[2:4] == [
        "NOT NOTIFIED: only a program is sent its changes, and no rule pages for it [rule hook]",
        "Sent, but not in place of a page: the notifier of the rule hook.",
    ]
    assert len(site.web.data("GET", "/alarms?problem_state=not_notified")) == 1


def test_a_message_to_a_chat_room_is_not_shown_as_the_page_of_a_person(site, run):
    site.save("notification-rule", "room", pattern=PROBLEMS, to=["chat"])
    site.save("notification-rule", "ops", pattern=PROBLEMS, to=["rota:ops"], after="10s")
    site.check(2)
    site.run(6)
    site.deliver("chat", mark_sent, "HTTP 200")
    for seconds, reason in ((1, "young"), (5, "delivering")):
        site.run(seconds)
        assert site.why().json["data"][0]["problem_state"]["reason"] == reason
    site.deliver("ann@example.org", notifications.mark_failed, "550")
    site.run(1)
    text = run("why", "web/disk")[1]
    assert "NOT NOTIFIED" in text
    assert "Delivered to" not in text


def test_failures_that_open_no_alarm_are_explained(site, run):
    site.save("event-filter", "noise", type="drop", pattern={"component": "lab"})
    site.check(0)
    site.wait(1)
    site.check(2, output="full", timestamp=site.now - 3600)
    site.check(2, "web/http", state_type=0)
    assert 'CRITICAL "full" from icinga was ignored: its time' in run("why", "web/disk")[1]
    assert "was ignored: it is a soft state" in run("why", "web/http")[1]
    assert "The event filter noise would drop a critical check of lab/disk" in run("why", "lab/disk")[1]
    site.db.entities.update_one({"_id": "component:web"}, {"$set": {"enabled": False}})
    assert "web is disabled" in run("why", "web/disk")[1]


@pytest.fixture
def paged(site):
    """Ann has been paged for the alert "full", under a rule for P1."""
    site.save("notification-rule", "ops", pattern={"priority": "P1"}, to=["ann@example.org"], after="5s")
    site.check(2, alert_fingerprint="full", output="full", alert_priority="P1", tags=["mount:/"], alert_url="http://a")
    site.run(6)
    site.deliver("ann@example.org", mark_sent, "250 queued")
    site.run(1)
    return site


def test_an_alarm_is_not_paged_while_one_of_its_alerts_has_reached_nobody(paged, run):
    paged.check(2, alert_fingerprint="slow", output="slow")
    paged.run(6)
    assert run("why", "web/disk")[1].splitlines()[2:18] == [
        'NOT NOTIFIED: the alert "slow": no rule pages for it',
        "Messages about some of its alerts went to: ann@example.org.",
        "",
        "Alerts",
        "  CRITICAL full",
        "    key: icinga/full",
        "    since: Sat 24 Oct 00:00 CEST",
        "    priority: P1",
        "    labels: mount:/",
        "    source: http://a",
        "    paged: ann@example.org",
        "    PAGED: delivered to ann@example.org [rule ops]",
        "  CRITICAL slow",
        "    key: icinga/slow",
        "    since: Sat 24 Oct 00:00 CEST",
        "    NOT NOTIFIED: no rule pages for it",
    ]
    assert len(paged.web.data("GET", "/alarms?problem_state=not_notified")) == 1
    assert b"ann@example.org" not in paged.why(role="narrow").data

    paged.act("ack", alert_fingerprint="slow")
    assert paged.why().json["data"][0]["problem_state"]["state"] == "paged"
    listed = run("alarms", "--alerts")[1].splitlines()
    assert {"    paged: ann@example.org", "    muted: acknowledged by ann"} <= set(listed)


@pytest.mark.parametrize(("is_snoozed", "reason", "seconds"), [(False, "joined", 298), (True, "snoozed", 600)])
def test_the_forecast_has_the_page_for_an_alert_that_has_joined(paged, is_snoozed, reason, seconds):
    due_at = paged.now + seconds
    paged.check(2, alert_fingerprint="slow", alert_priority="P1")
    if is_snoozed:
        paged.act("snooze", alert_fingerprint="slow", duration=seconds)
    paged.run(1)
    explanation = paged.why().json["data"][0]
    assert [listed["problem_state"]["reason"] for listed in explanation["alerts"]] == ["delivered", reason]
    # The second is the default reminder of a critical alarm.
    assert [finding["t"] for finding in explanation["next"]] == [due_at, due_at + 3600]


def test_a_dry_run_judges_each_alert_by_its_own_fields(paged):
    paged.check(1, alert_fingerprint="slow", output="slow", alert_team="ann")
    paged.act("ack", alert_fingerprint="full")
    due_at = paged.now + 60
    paged.run(10)
    paged.web.now = paged.now
    tried = [
        {"id": "team", "pattern": {"state": 1}, "to": ["alarm:team"], "after": "1m"},
        {"id": "mixed", "pattern": {"state": 1, "tags": "mount:/"}, "to": ["chat"]},
    ]
    body = {"rules": tried, "alarm_ids": [paged.alarm()["_id"]]}
    (result,) = paged.web.data("POST", "/notification-rules/try", body)
    assert {(finding["rule"], finding["reason"]) for finding in result["held"]} == {
        ("ops", "acknowledged"),
        ("team", "young"),
    }
    (page,) = result["messages"]
    assert (page["t"], page["rule"], page["receiver"]) == (due_at, "team", "ann@example.org")
    assert page["subject"].endswith(": slow")


@pytest.mark.parametrize(
    ("pattern", "covered"), [({"state": 1, "team": "dba"}, [(1, "slow")]), ({"priority": "P1", "team": "dba"}, [])]
)
def test_the_preview_of_a_window_shows_the_alert_that_it_would_cover(paged, pattern, covered):
    paged.check(1, alert_fingerprint="slow", output="slow", alert_team="dba")
    (preview,) = paged.web.data("POST", "/maintenance-windows/preview", {"type": "pause", "pattern": pattern})
    assert [(alarm["state"], alarm["output"]) for alarm in preview["alarms"]["items"]] == covered


@pytest.mark.parametrize(
    ("pattern", "fields"),
    [
        ({"state": 2}, {}),
        ({"team": "dba"}, {"alert_fingerprint": "full", "alert_team": "dba"}),
        ({"tags": "env:lab"}, {"alert_fingerprint": "full", "tags": ["env:lab"]}),
    ],
    ids=["state", "team", "tag"],
)
def test_the_explanation_and_a_dry_run_name_the_rule_that_applies_instead(site, run, pattern, fields):
    site.save("notification-rule", "first", priority=10, final=True, pattern=pattern, to=["chat"])
    site.save("notification-rule", "ops", pattern={"component": "web"}, to=["rota:ops"])
    site.save("notification-rule", "rest", otherwise=True, to=["rota:ops"])
    site.check(2, **fields)
    site.run(6)
    skipped = "do not apply\n  ops: the rule first applies instead\n  rest: the rule first applies instead\n"
    assert run("why", "web/disk")[1].endswith(skipped)
    assert [message["receiver"] for message in site.why().json["data"][0]["messages"]] == ["chat"]
    code, text = run("rules", "try", "--alarm", "web/disk")
    assert code == 0
    assert "rules that apply: first\n  not ops: the rule first applies instead" in text

    site.check(0, **fields)
    site.run(1)
    assert run("why", "web/disk")[1].endswith(skipped)
    site.wait(120)
    assert run("why", "web/disk")[1].endswith(skipped)
