"""The doctor warns about receivers and rules whose notifications are not delivered."""

import time

from canopsis.ops.support import deliveries
from canopsis.store import notifications
from tests.support.outbox import mark_sent


def attempt(db, alarm, *, receiver="", age=0.0):
    """Queue a notification of the rule night, and claim it as a sender would."""
    now = time.time()
    alert = {"alarm_id": alarm, "entity_id": f"component:{alarm}", "event_id": alarm}
    write = notifications.waiting("night", alert, ["opened"], now - age, receiver)
    notifications.add(db, write)
    return notifications.claim_one(db, write.document["_id"], now + 60)


def warnings(db):
    return {problem.where: problem.what for problem in deliveries.check_destinations(db, time.time())}


def test_failed_and_retried_notifications_are_counted_for_each_destination(store):
    notifications.schedule_retry(store, attempt(store, "a", receiver="chat", age=5), "timed out", time.time() + 60)
    notifications.failed(store, attempt(store, "b", receiver="chat"), "404\x1b[2J")
    notifications.failed(store, attempt(store, "c"), "410")
    notifications.failed(store, attempt(store, "d", receiver="old", age=deliveries.LOOKBACK_SECONDS + 1), "404")
    attempt(store, "e", receiver="first-attempt")
    assert warnings(store) == {
        "receiver chat": "2 notifications not delivered, the latest error: 404 [2J",
        "notification rule night": "1 notification not delivered, the latest error: 410",
    }


def test_a_later_delivery_ends_the_warning_of_its_destination_only(store):
    for receiver in ("chat", ""):
        notifications.schedule_retry(
            store, attempt(store, "a", receiver=receiver, age=5), "timed out", time.time() + 60
        )
    mark_sent(store, attempt(store, "b", receiver="chat"), "200")
    assert list(warnings(store)) == ["notification rule night"]
