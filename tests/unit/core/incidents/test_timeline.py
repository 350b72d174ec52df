"""What the timeline of a major incident copies from other records."""

import pytest
from msgspec.structs import replace

from canopsis.core.alarms.alarm import ServiceReport
from canopsis.core.event_types.ack import Ack
from canopsis.core.incidents import timeline
from canopsis.core.incidents.texts import ENGLISH
from canopsis.core.notifications.why.explanation import Delivery
from canopsis.core.recent_changes import build_changes
from canopsis.core.runbooks.run import AUTOMATIC, RunStep
from tests.support.core_samples import NOW, act, alarm_after, check
from tests.unit.core.runbooks.test_runs import manual_run
from tests.unit.core.status_pages.test_content import update

ALARM = alarm_after(check(2, 0, "e1", "Disk full"), act(Ack, 5, "e2", "ann", "Mine"), check(0, 60, "e3", "Disk OK"))
COPY = timeline.copy_alarm(ALARM, cause_id="", step_count=0)
RUN = replace(manual_run(), name="Clean up")


def rows(entries):
    return [(timeline.format_label(entry, ENGLISH), entry.who, entry.text) for entry in entries]


def test_state_changes_and_actions_are_copied():
    labels = [label for label, _, _ in rows(timeline.copy_steps(COPY, ALARM.steps))]
    assert labels == ["Critical: srv1", "Acknowledged: srv1", "OK: srv1"]


def test_copying_again_adds_no_entries():
    assert len({step.id for step in timeline.copy_steps(COPY, ALARM.steps * 2)}) == 3


def test_the_alarm_of_a_business_service_brings_that_service_and_those_above_it():
    alarm = replace(ALARM, business_service=ServiceReport("shop", "Online shop"), business_services=["sales"])
    copy = timeline.copy_alarm(alarm, cause_id="", step_count=0)
    assert (copy.name, copy.business_services) == ("Online shop", ["shop", "sales"])


def test_only_sent_and_failed_notifications_are_copied():
    waiting = Delivery(notification_id="n", rule="night", t=NOW, created=NOW, happened=[], state="waiting", attempts=1)
    sent = replace(waiting, state="sent", receiver="Bob", subject="Disk full", answer="250")
    deliveries = [waiting, sent, replace(sent, state="failed", answer="550")]
    assert rows(timeline.copy_deliveries(COPY, deliveries)) == [
        ("Notified: srv1", "Bob", "Disk full"),
        ("Notification failed: srv1", "Bob", "550"),
    ]


def test_an_open_run_shows_its_start_and_its_ticked_steps():
    steps = [RunStep(text="Look", state="succeeded", by="bob"), RunStep(job="fix", state="succeeded"), RunStep()]
    assert rows(timeline.copy_run(COPY, replace(RUN, steps=steps))) == [
        ("Runbook started: srv1", "ann", "Clean up"),
        ("Runbook step done: srv1", "bob", "Look"),
    ]


def test_a_failed_run_ends_with_its_reason():
    run = replace(RUN, state="failed", ended_at=NOW, steps=[RunStep(job="fix", state="failed", reason="timed out")])
    assert rows(timeline.copy_run(COPY, run))[-1] == ("Runbook stopped: srv1", "", "Clean up: timed out")


@pytest.mark.parametrize("fields", [{"is_dry_run": True}, {"number": AUTOMATIC, "launched_at": None}])
def test_a_run_that_did_nothing_is_left_out(fields):
    assert rows(timeline.copy_run(COPY, replace(RUN, **fields))) == []


def test_changes_and_published_updates_are_copied_with_their_authors():
    [change] = build_changes({"component:web1": "web1"}, t=NOW, summary="Deployed 4.2", author="bob")
    assert rows([timeline.copy_change(change), timeline.copy_update(update(1), "Customers")]) == [
        ("Change: web1", "bob", "Deployed 4.2"),
        ("Published: Customers", "ann", "Orders fail: We are on it."),
    ]
