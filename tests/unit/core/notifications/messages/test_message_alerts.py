"""How a message names and counts the alerts of its alarm."""

import json
from dataclasses import replace
from datetime import UTC

from canopsis.core.alarms.alarm import AlertMark, AlertOverflow, Maintenance, Step
from canopsis.core.notifications.messages.context import MessageContext, PastProblem
from canopsis.core.notifications.messages.digest_summary import DigestItem, summarize_alarm
from canopsis.core.notifications.paging.log import LogEntry
from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.rule import DEFAULT_RULE
from canopsis.notifiers.buttons import buttons_of
from canopsis.notifiers.webhook import body_of
from tests.support.critical_alarms import BEGAN, critical_alarm, critical_alert


def render(alarm, happened=("opened",), **context):
    about = {"history": alarm.id, "alarm_id": alarm.id, "entity_id": alarm.entity_id}
    entry = LogEntry(at=BEGAN, kind="page", rule="r", destination="pager", happened=happened, **about)
    snapshot = OutgoingMessage(entry, MessageContext(**context)).build_snapshot(alarm)
    return replace(DEFAULT_RULE.message("", snapshot), zone=UTC)


def page_for(*firing, **context):
    return render(critical_alarm(alerts=list(firing), output=firing[-1].output), **context)


def test_a_single_alert_adds_its_labels_priority_and_link():
    message = page_for(critical_alert("disk", labels=("mount=/var",), priority="P1", url="https://prom.example/a"))
    assert message.subject == "CRITICAL db: disk fails"
    assert message.details[-3:] == ["Priority: P1", "Labels: mount=/var", "Source: https://prom.example/a"]
    assert dict(buttons_of(message)) == {"Source": "https://prom.example/a"}
    assert "javascript" not in page_for(critical_alert("disk", url="javascript:alert(1)")).text


def test_a_new_alert_comes_first_and_each_has_its_own_details():
    ack = AlertMark(kind="ack", author="ann", message="", t=BEGAN, state=2)
    old = critical_alert("disk", labels=("env=prod", "job=node"), url="https://prom.example/a", marks=(ack,))
    new = critical_alert("lag", BEGAN + 60, state=1, labels=("env=prod", "job=sql"))
    message = page_for(old, new, happened=("reminder",), occasion="new_alerts", alerts=(new.id,), new_alerts=1)
    assert message.subject == "CRITICAL db (1 new alert, 2 firing): lag fails"
    assert "Labels: env=prod" in message.details
    assert message.content.list_lines == [
        "2 firing alerts:",
        "- WARNING lag fails (job=sql; since Mon 2 Jan 08:01 UTC)",
        "- CRITICAL disk fails (job=node; since Mon 2 Jan 08:00 UTC; acknowledged) https://prom.example/a",
    ]


def test_alerts_that_are_not_named_are_counted_in_a_message_and_in_a_digest():
    merged = critical_alert("more", overflow=AlertOverflow(("a", "b", "c"), (), ()))
    message = page_for(merged, *(critical_alert(str(number)) for number in range(7)), occasion="reminder")
    assert message.subject == "CRITICAL db (reminder, 10 alerts): 6 fails"
    assert (len(message.content.items), message.content.list_footer) == (5, "and 5 more alerts")

    summary = summarize_alarm(message.alert, message.happened, message.context)
    digest = replace(message, folded=(DigestItem("n", "db", message.subject, message.happened, alarm=summary),))
    assert digest.content.list_title == "1 alarm with 10 alerts:"
    (line,) = json.loads(body_of(digest))["folded"]
    assert (line["alert_count"], line["alert_texts"][0]) == (10, "6 fails")


def test_a_summary_of_past_problems_names_or_counts_their_alerts():
    ended = tuple(f"queue {number} is full" for number in range(7))
    message = page_for(critical_alert("disk"), past=PastProblem(2, 1200), ended_alerts=ended)
    summary = summarize_alarm({**message.alert, "alerts": [], "state": 0}, message.happened, message.context)
    digest = replace(message, folded=(DigestItem("n", "db", message.subject, message.happened, alarm=summary),))
    assert digest.content.items == (
        "Was CRITICAL for 20m: db (queue 0 is full, queue 1 is full, queue 2 is full and 4 more)",
    )


def test_the_report_of_an_ended_alert_names_it_beside_those_that_fire():
    disk = critical_alert("disk")
    message = page_for(disk, past=PastProblem(2, 120, present_state=2), ended_alerts=("lag fails",))
    assert message.subject == "Was CRITICAL for 2m, now CRITICAL: db"
    assert "- Ended: lag fails" in message.details
    body = json.loads(body_of(message))
    assert (body["alerts"][0]["fingerprint"], body["ended_alerts"]) == ("disk", ["lag fails"])


def test_an_alarm_that_a_person_resolved_is_not_said_to_have_recovered():
    alarm = critical_alarm(state=0, open=False, steps=[Step("resolve", BEGAN, "ann", "disk replaced", 2, "")])
    assert render(alarm, ("statedec", "resolve")).content.reason == 'ann resolved the alarm: "disk replaced"'


def test_merged_alerts_show_only_the_labels_that_all_of_them_have():
    overflow = AlertOverflow(("a", "b"), common_tags=(), common_labels=("job=node",))
    message = page_for(critical_alert("pods", labels=("job=node", "pod=a", "pod=b"), overflow=overflow))
    assert "job=node" in message.text
    assert "pod=" not in message.text


def test_a_page_says_which_of_its_alerts_is_in_maintenance():
    window = Maintenance("work", "maintenance", "", "bob", BEGAN + 600)
    message = page_for(critical_alert("disk", maintenance=window), critical_alert("lag"))
    assert message.content.items == (
        "CRITICAL lag fails (since Mon 2 Jan 08:00 UTC)",
        "CRITICAL disk fails (since Mon 2 Jan 08:00 UTC; in maintenance)",
    )
