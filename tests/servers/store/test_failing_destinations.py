"""The status warns about the receivers, mail addresses and rules whose notifications are not delivered."""

import time

import pytest

from canopsis.core.reports.report_schedule import OUTBOX_PREFIX
from canopsis.store import notifications, rules
from canopsis.store.notifications import failures
from tests.support.outbox import mark_sent

LONG_AGO = failures.RETRY_GRACE + 1


@pytest.fixture(autouse=True)
def _configuration(store):
    save(store, "notification-rule", "night")
    save(store, "receiver", "chat")
    save(store, "contact", "ann", name="Ann Lee", to=["ann@example.org"])


def save(db, kind, item_id, **fields):
    rules.put(db, rules.RuleUpdate(kind, {"id": item_id} | fields))


def attempt(db, alarm, *, receiver="", age=0.0, rule="night"):
    """Queue a notification, and claim it as a sender would."""
    now = time.time()
    alert = {"alarm_id": alarm, "entity_id": f"component:{alarm}", "event_id": alarm}
    write = notifications.build_insert(rule, alert, ["opened"], now - age, receiver)
    notifications.add(db, write)
    return notifications.claim_one(db, write.document["_id"], now + 60)


def failing(db):
    return {
        destination.label: (destination.error, destination.is_retried)
        for destination in failures.find_failing(db, time.time())
    }


def test_each_failing_destination_is_listed_with_its_latest_error(store):
    notifications.schedule_retry(store, attempt(store, "a", receiver="chat", age=LONG_AGO), "503", time.time() + 60)
    notifications.mark_failed(store, attempt(store, "b", receiver="chat"), "404")
    notifications.mark_failed(store, attempt(store, "c"), "410")
    notifications.mark_failed(store, attempt(store, "d", receiver="ann@example.org", age=3 * 86_400), "550")
    save(store, "report-schedule", "weekly")
    notifications.mark_failed(store, attempt(store, "e", rule=f"{OUTBOX_PREFIX}weekly"), "552")
    assert failing(store) == {
        "report schedule weekly": ("552", False),
        "receiver chat": ("404", False),
        "notification rule night": ("410", False),
        "mail to ann@example.org (Ann Lee)": ("550", False),
    }


def test_a_new_retry_an_old_failure_and_a_first_attempt_are_not_reported(store):
    notifications.schedule_retry(store, attempt(store, "a", receiver="chat", age=5), "503", time.time() + 60)
    notifications.mark_failed(store, attempt(store, "b", receiver="chat", age=failures.RECEIVER_LOOKBACK + 1), "404")
    notifications.mark_failed(store, attempt(store, "c", age=failures.RULE_LOOKBACK + 1), "404")
    attempt(store, "d", receiver="chat", age=LONG_AGO)
    assert failing(store) == {}


def test_a_successful_delivery_clears_the_warning_for_that_destination_only(store):
    for receiver in ("chat", ""):
        claimed = attempt(store, "a", receiver=receiver, age=LONG_AGO)
        notifications.schedule_retry(store, claimed, "timed out", time.time() + 60)
    mark_sent(store, attempt(store, "b", receiver="chat"), "200")
    assert failing(store) == {"notification rule night": ("timed out", True)}


def test_correcting_an_address_or_deleting_a_destination_ends_its_warning(store):
    for receiver in ("ann@example.org", "chat", ""):
        notifications.mark_failed(store, attempt(store, "a", receiver=receiver), "550")
    save(store, "contact", "ann", to=["ann.lee@example.org"])
    rules.delete(store, "receiver", "chat")
    rules.delete(store, "notification-rule", "night")
    assert failing(store) == {}
