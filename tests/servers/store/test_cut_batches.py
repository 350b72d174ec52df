"""A worker dies between two writes of a batch, and the next one gets the batch again."""

import pytest

from canopsis.store import notifications
from canopsis.store.mongo import write
from canopsis.store.mongo.fences import UNFENCED
from tests.servers.store.clockwork import Clockwork


@pytest.fixture
def site(store):
    return Clockwork(store)


def cut_after_the_transaction(site, monkeypatch, *events):
    with monkeypatch.context() as patch:
        patch.setattr(write, "apply", lambda db, writes: write.apply_guarded(db, write.split(writes)[0], UNFENCED))
        site.send(*events)
    site.restart()
    site.send(*events)


def test_a_notification_shows_the_alarm_as_it_was_before_later_events_in_its_batch(site, monkeypatch):
    site.notify_on("opened", pattern={"ack": None})
    opening = site.event("web/disk", state=2, event_id="e1")
    ack = site.event("web/disk", event_type="ack", author="ann", event_id="e2")
    cut_after_the_transaction(site, monkeypatch, opening, ack)
    assert site.notified_changes() == ["opened"]


def test_a_sent_notification_stays_sent_when_its_event_is_redelivered(site):
    site.notify_on("opened")
    site.check(2, event_id="e1")
    site.db[notifications.COLLECTION].update_many({}, {"$set": {"state": "sent"}})
    site.check(2, event_id="e1")
    assert [document["state"] for document in site.db[notifications.COLLECTION].find()] == ["sent"]
