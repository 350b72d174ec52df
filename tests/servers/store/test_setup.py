"""The set-up checklist's last step is done once a test page has reached a person."""

import pytest

from canopsis.store import notifications, rules, setup

TEST_SERVICE = "resource:test-page/test-1"


def deliver(db, destination, entity_id=TEST_SERVICE):
    for notifier in ("log", "webhook"):
        settings = {"settings": {"url": "http://127.0.0.1/"}} if notifier == "webhook" else {}
        rules.put(db, rules.RuleUpdate("receiver", {"id": notifier, "notifier": notifier} | settings))
    alert = {"alarm_id": "a", "entity_id": entity_id, "event_id": "e"}
    entry = notifications.build_insert("page", alert, ["opened"], 0.0, destination)
    db[notifications.COLLECTION].insert_one(entry.document | {"state": "sent"})


@pytest.mark.parametrize(
    ("destination", "entity_id"),
    [("log", TEST_SERVICE), ("webhook", TEST_SERVICE), ("ann@example.org", "component:test")],
)
def test_other_deliveries_do_not_count_as_the_test_page(store, destination, entity_id):
    deliver(store, destination, entity_id)
    assert not setup.progress(store, 0.0).test


def test_a_test_page_to_a_person_counts_even_after_it_has_expired(store):
    deliver(store, "ann@example.org")
    assert setup.progress(store, 0.0).test
    store[notifications.COLLECTION].delete_many({})
    assert setup.progress(store, 0.0).test


def test_a_test_page_to_a_webhook_counts_once_it_is_acknowledged(store):
    deliver(store, "webhook")
    store.alarms.insert_one({"_id": "a", "ack": {"author": "ann"}})
    assert setup.progress(store, 0.0).test
