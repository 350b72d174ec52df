"""The timeline of a dry run, for invented alerts and for the alarms of a site."""

from datetime import UTC, datetime

import pytest

from canopsis.core import budget
from canopsis.core.alarms.alarm import Alarm, Alert, Cause, Mark, SnoozeMark, Step
from canopsis.core.decoding.normalise import normalise
from canopsis.core.dry_run.configuration import SiteConfiguration
from canopsis.core.dry_run.scenario import SampleAction, TimedEvent
from canopsis.core.dry_run.stored_alarms import problem_started_at
from canopsis.core.dry_run.timeline import DryRunInput, run_dry
from canopsis.core.dry_run.worker import StoredEntity
from canopsis.core.facts import KnownEntity
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.references.names import Names
from canopsis.core.rules.rule import parse
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.errors import InputError

NOW = datetime(2030, 1, 7, 8, 50, tzinfo=UTC).timestamp()
"""Ten minutes before the rota is handed from Ann to Bob."""
CONTACTS = {name: Contact(id=name, name=name.title(), to=[f"{name}@x.org"]) for name in ("ann", "bob")}
ROTA = {"id": "ops", "members": ["ann", "bob"], "start": "2029-12-31T09:00:00Z"}
CHAT, DIRECT = {"to": ["chat"]}, {"notifier": "webhook"}
LATER = {"start": "2030-01-07T09:50:00Z"}
ANY = {"pattern": {"connector": "icinga"}}
WINDOW = {"maintenance-window": [{"id": "work", "start": "2030-01-07T08:00:00Z", "stop": "2030-01-07T08:55:00Z"} | ANY]}
ACKED = {"ack": Mark("eve", "", NOW)}


def run(*rules, others=None, **given):
    """Run notification rules, which send no reminders unless they ask for them."""
    rules = [{"repeat": "never"} | rule if "to" in rule else rule for rule in rules]
    documents = {"notification-rule": [{"id": f"r{n}"} | ANY | rule for n, rule in enumerate(rules)]} | (others or {})

    def compile_rules(kind):
        rule_set = build_rule_set(kind, documents.get(kind.name, []), {})
        assert rule_set.refused == ()
        return rule_set

    configuration = SiteConfiguration.build(
        compile_rules,
        directory=Directory({"chat", "pager"}, CONTACTS, {"ops": parse(Rota, ROTA)}),
        names=Names(lambda kind: {"ann": {"name": "Ann"}} if kind == "contact" else {}),
    )
    return run_dry(configuration, DryRunInput(start=NOW, **given))


def check(after=0, **fields):
    raw = {"connector": "icinga", "connector_name": "main", "component": "web", "state": 2} | fields
    return TimedEvent(NOW + after, normalise(raw, NOW + after))


def alarm(**fields):
    known = {"source_type": "component", "connector": "icinga", "connector_name": "main"}
    known["entity_id"] = f"component:{fields.get('component', 'web')}"
    known |= dict.fromkeys(("created", "updated", "last_event"), NOW - 60)
    return Alarm(**known | {"id": "a", "component": "web", "state": 2, "status": 1} | fields)


def messages(result):
    return [f"{message.t - NOW:.0f} {message.happened[0]} {message.receiver}" for message in result.messages]


def reasons(result):
    return [finding.reason for finding in result.held]


def test_an_escalation_is_followed_through_a_handover_and_a_gap():
    steps = [{"after": "15m", "to": ["rota:ops/3", "chat"]}, {"after": "2d", "to": ["pager"]}]
    result = run({"to": ["rota:ops"], "escalate": steps}, alarms=[alarm()])
    # The chat does not stand in for the missing person, so the next step follows at once.
    assert messages(result) == [
        "0 opened ann@x.org",
        "600 opened bob@x.org",
        "900 escalation chat",
        "900 escalation pager",
    ]
    assert [(finding.t - NOW, finding.detail) for finding in result.held] == [(900, "rota:ops/3")]
    first = result.messages[0]
    assert (first.person, first.subject, "For: Ann" in first.body) == ("Ann", "CRITICAL web", True)


@pytest.mark.parametrize(
    ("rule", "fields", "held", "sent"),
    [
        (CHAT, ACKED, ["acknowledged"], []),
        (CHAT, {"snooze": SnoozeMark("eve", "", 0, NOW + 90)}, ["snoozed"], ["90 opened chat"]),
        (CHAT | {"after": "3m"}, {}, ["young"], ["120 opened chat"]),
        (CHAT | {"start": "2030-01-09T08:50:00Z"}, {}, ["off_hours"], ["172800 opened chat"]),
        ({"to": ["alarm:team"]}, {}, ["unknown"], ["0 opened ann@x.org", "600 opened bob@x.org"]),
        ({"nobody": True}, {}, ["nobody"], []),
        (CHAT | {"repeat": None}, {}, [], ["0 opened chat", "3600 reminder chat"]),
        (CHAT | {"repeat": None}, {"state": 1}, [], ["0 opened chat"]),
        (CHAT | {"repeat": "4h"}, {}, [], ["0 opened chat", "14400 reminder chat"]),
        (DIRECT, ACKED, [], ["0 opened webhook"]),
        (DIRECT | LATER, {}, ["off_hours"], []),
    ],
)
def test_an_open_alarm_is_tried_as_if_nobody_had_been_notified(rule, fields, held, sent):
    result = run(rule, alarms=[alarm(**fields)])
    assert (reasons(result), messages(result)) == (held, sent)


@pytest.mark.parametrize("given", [{"alarms": [alarm()]}, {"events": [check()]}], ids=["stored", "invented"])
def test_a_window_delays_the_page_until_its_end(given):
    result = run(CHAT | {"after": 0}, others=WINDOW, **given)
    assert (reasons(result), messages(result)) == (["maintenance"], ["300 opened chat"])


@pytest.mark.parametrize("fields", [{}, {"alert_fingerprint": "disk"}], ids=["check", "alert"])
def test_a_window_that_begins_later_pauses_the_escalation(fields):
    window = {"id": "work", "start": "2030-01-07T08:52:00Z", "stop": "2030-01-07T09:00:00Z"} | ANY
    rule = CHAT | {"escalate": [{"after": "5m", "to": ["pager"]}]}
    result = run(rule, others={"maintenance-window": [window]}, events=[check(**fields)])
    assert [message.t - NOW for message in result.messages if message.receiver == "pager"] == [900]


def test_a_grouped_alarm_is_notified_through_its_cause():
    result = run(CHAT, alarms=[alarm(cause=Cause("c", "sw", "parent", "sw", "c")), alarm(id="c", component="sw")])
    assert (reasons(result), [message.about for message in result.messages]) == (["folded"], ["sw"])


def test_the_delay_counts_from_the_start_of_the_alert_that_the_rule_matches():
    alerts = [Alert("disk", 2, "disk full", since=NOW - 60), Alert("lag", 2, "lag", since=NOW - 10, ends=NOW + 5)]
    result = run({"pattern": {"output": "lag"}, "to": ["chat"], "after": "30s"}, alarms=[alarm(alerts=alerts)])
    assert messages(result) == ["20 opened chat"]


def test_an_alarm_that_has_ended_is_tried_in_its_worst_state_and_with_its_team():
    steps = [Step("stateinc", NOW - 60, "", "disk full", 2, "e1"), Step("statedec", NOW - 30, "", "fine", 0, "e2")]
    ended = alarm(open=False, state=0, status=0, steps=steps, alert_teams=["bob"])
    result = run({"pattern": {"state": 2}, "to": ["alarm:team"]}, alarms=[ended])
    assert (result.alarm_id, messages(result)) == ("a", ["5 opened bob@x.org"])
    assert "disk full" in result.messages[0].body


def test_a_problem_began_when_the_alarm_last_left_ok():
    steps = [
        Step(kind, t, "", "", state, "e")
        for kind, state, t in (("stateinc", 1, 10), ("statedec", 0, 20), ("stateinc", 1, 30), ("stateinc", 2, 40))
    ]
    assert (problem_started_at(alarm(steps=steps)), problem_started_at(alarm(steps=steps[:1]))) == (30, NOW - 60)


def test_two_rules_send_one_message_and_a_failing_template_is_reported():
    result = run(CHAT, CHAT, {"to": ["pager"], "body": "{{ nothing }}"}, events=[check()])
    assert messages(result) == ["5 opened chat", "5 opened pager"]
    assert ["undefined" in message.failure for message in result.messages] == [False, True]


def test_a_webhook_rule_shows_the_subject_that_the_webhook_gets():
    (message,) = run(DIRECT | {"on": ["opened"]}, events=[check()]).messages
    assert message.subject == "[critical] web: opened"


def test_the_hosts_behind_a_switch_share_its_page_and_its_acknowledgement():
    def read_entity(entity_id):
        return StoredEntity(KnownEntity(parents=("sw",) if entity_id == "component:web" else ()))

    rule = CHAT | {"escalate": [{"after": "5m", "to": ["pager"]}]}
    given = {"events": [check(), check(2, component="sw")], "read_entity": read_entity}
    assert messages(run(rule, **given)) == ["7 opened chat", "307 escalation pager"]
    result = run(rule, actions=[SampleAction(action="ack", after="1m", alarm="sw")], **given)
    assert [(message.receiver, message.about) for message in result.messages] == [("chat", "sw")]
    assert {alarm.name: alarm.cause for alarm in result.alarms} == {"web": "sw", "sw": ""}


def test_an_acknowledgement_is_reported_and_ends_after_the_timeout_of_the_rule():
    rules = CHAT | {"ack_timeout": "10m"}, {"to": ["pager"], "on": ["ack"]}
    result = run(*rules, events=[check()], actions=[SampleAction(action="ack", after=60)])
    assert messages(result) == ["5 opened chat", "60 ack pager", "660 reminder chat"]


def test_an_alert_that_gets_worse_does_not_wait_for_the_snooze_of_a_similar_one():
    similar = {"grouping-rule": [{"id": "same", "by": "field", "same": ["resource"]} | ANY]}
    web, db = ({"component": host, "resource": "disk"} for host in ("web", "db"))
    events = [check(0, state=1, **web), check(1, state=1, **db), check(41, **db)]
    snooze = SampleAction(action="snooze", after=20, duration=30)
    result = run(CHAT | {"after": 30}, others=similar, events=events, actions=[snooze])
    assert messages(result)[0] == "41 opened chat"


def test_a_recovery_is_reported_when_the_alarm_is_resolved():
    result = run(CHAT | {"pattern": {"state": 2}, "on": ["opened", "resolve"]}, events=[check(), check(100, state=0)])
    assert messages(result) == ["5 opened chat", "160 resolve chat"]


def test_the_event_filter_drops_an_alert_or_gives_it_a_team():
    filters = [
        {"id": "lab", "type": "drop", "pattern": {"component": "lab"}},
        {
            "id": "owners",
            "type": "enrich",
            "pattern": {"component": "web"},
            "actions": [{"type": "set", "field": "team", "value": "ANN"}],
        },
    ]
    events = [check(component="lab"), check(), check(component="db", state=0), check(component="new", state_type=0)]
    result = run({"to": ["alarm:team"]}, others={"event-filter": filters}, events=events)
    assert messages(result) == ["5 opened ann@x.org"]
    assert result.alarms[0].teams == ["ann"]
    assert [(event.name, event.reason) for event in result.ignored] == [
        ("lab", "dropped"),
        ("db", "ok"),
        ("new", "soft"),
    ]


def test_the_rules_that_do_not_apply_are_explained_with_the_closest_first():
    far, near = {"pattern": {"state": 1, "team": "dba"}}, {"pattern": {"state": 2, "team": "dba"}}
    rules = CHAT | far, CHAT | near, CHAT | {"final": True, "priority": 1}, CHAT
    (tried,) = run(*rules, events=[check()]).alarms
    assert tried.matching == ["r2"]
    assert [(rule.rule, rule.fields, rule.taken_by) for rule in tried.unmatched] == [
        ("r3", [], "r2"),
        ("r1", ["team"], ""),
        ("r0", ["state", "team"], ""),
    ]


def test_an_open_ended_run_stops_despite_frequent_reminders_and_says_when():
    result = run(CHAT | {"repeat": "1m", "escalate": [{"after": "300d", "to": ["pager"]}]}, events=[check()])
    assert NOW + 3600 < result.stop == result.messages[-1].t < NOW + 86_400


@pytest.mark.parametrize("others", range(6))
def test_a_page_that_two_rules_owe_at_once_is_that_of_the_first_rule(others):
    # Other alarms give these two other ids, which must not decide whose templates the page gets.
    events = [check(component=f"other{number}", connector="nagios") for number in range(others)]
    events += [check(state=1, parents=["sw"]), check(component="sw")]
    rules = [{"pattern": {"connector": "icinga", "state": state}, "to": ["pager"], "after": 30} for state in (2, 1)]
    sent = run(*rules, DIRECT, events=events).messages
    assert [message.rule for message in sent if message.receiver == "pager"] == ["r0"]


def test_an_alert_of_a_disabled_host_is_ignored():
    result = run(CHAT, events=[check()], read_entity=lambda _entity_id: StoredEntity(KnownEntity(enabled=False)))
    assert (messages(result), [(event.name, event.reason) for event in result.ignored]) == ([], [("web", "disabled")])


@pytest.mark.parametrize(("host", "escalations"), [("web", []), ("db", ["305 escalation pager"])])
def test_an_acknowledgement_from_a_source_stops_the_escalation_only_of_its_own_alarm(host, escalations):
    rule = CHAT | {"escalate": [{"after": "5m", "to": ["pager"]}]}
    result = run(rule, events=[check(), check(60, event_type="ack", author="eve", component=host)])
    assert [message for message in messages(result) if "escalation" in message] == escalations


def test_a_second_acknowledgement_is_reported_as_having_no_effect():
    actions = [SampleAction(action="ack", after=60), SampleAction(action="ack", after=120)]
    result = run(CHAT, events=[check()], actions=actions)
    assert [(event.t - NOW, event.reason, event.detail) for event in result.ignored] == [(120, "no_effect", "ack")]


def test_only_the_opening_counts_as_a_page_of_a_rule_with_a_notifier():
    rule = DIRECT | {"on": ["opened", "ack", "resolve"]}
    result = run(rule, events=[check(), check(100, state=0)], actions=[SampleAction(action="ack", after=60)])
    assert [message.kind for message in result.messages] == ["page", "update", "resolution"]


def test_a_service_leaves_the_group_of_a_switch_when_its_host_reports_ok():
    def read_entity(entity_id):
        return StoredEntity(KnownEntity(parents=("sw",) if entity_id == "component:web" else ()))

    def list_paged(*events):
        return [message.about for message in run(CHAT, events=events, read_entity=read_entity).messages]

    assert list_paged(check(component="sw"), check(1, resource="http")) == ["sw"]
    assert list_paged(check(component="sw"), check(1, resource="http"), check(3, state=0)) == ["sw", "web/http"]


def test_the_work_of_a_dry_run_includes_its_messages():
    addresses = [f"m{number}@example.org" for number in range(50)]
    with budget.limited(200_000):
        assert len(run({"to": addresses[:1], "repeat": "1m"}, events=[check()], duration=1800).messages) == 30
    with pytest.raises(InputError, match="too much work"), budget.limited(200_000):
        run({"to": addresses, "repeat": "1m"}, events=[check()], duration=1800)


def test_the_work_for_unrelated_alerts_grows_with_their_number():
    for count in (20, 200):
        events = [check(10 * number, component=f"host{number}") for number in range(count)]
        with budget.limited(4000 * count):
            assert len(run(CHAT, events=events).messages) == count
