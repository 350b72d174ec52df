"""Shift reminders and handover announcements, from the rota to a real mail server."""

from contextlib import closing

import msgspec
import pytest
from aiosmtpd.controller import Controller

from canopsis.core.notifications.recipients import directory
from canopsis.engines.notification_sender.engine import NotificationSender
from canopsis.engines.notification_sender.options import SenderOptions
from canopsis.engines.on_call.shift_changes import ShiftChanges
from canopsis.engines.on_call.shift_notices import ShiftNotices
from canopsis.engines.reports.engine import ReportEngine
from canopsis.runtime.context import StoreContext
from canopsis.runtime.contract import Effects
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import notifications, rules
from canopsis.store.access import users
from canopsis.store.live_rules import LiveDeclared
from canopsis.store.mongo import write
from canopsis.store.notifications import shift_notices
from tests.servers.store.clockwork import START, Clockwork
from tests.servers.store.paging_site import at
from tests.support.inbox import Inbox
from tests.support.receiver import Receiver
from tests.support.servers import HOST, eventually, free_port

HOUR, DAY = 3600, 86_400
OPS = {"members": ["ann", "bob"], "start": at(0), "announce": ["room"]}
REMINDER = "bob@example.org: Reminder: Bob is on call for ops from Fri 30 Oct 23:00 CET"


class Site(Clockwork):
    def restart(self):
        self.failed = FailedItems()
        notices, declared = ShiftNotices(self.failed), LiveDeclared(directory.KINDS)
        self.beats = {"shifts": lambda now, ctx: notices.step(declared.current(ctx), now, ctx) or Effects()}

    def watch_changes(self):
        """Also notify changes from now on, and forget the notices of the rotas that exist."""
        self.save("mail-server", "default", host=HOST, sender="canopsis@example.org")
        changes, declared = ShiftChanges(self.failed), LiveDeclared(directory.KINDS)
        self.beats["changes"] = lambda now, ctx: changes.step(declared.current(ctx), now, ctx) or Effects()
        self.wait(1)
        self.db[notifications.COLLECTION].delete_many({})

    def go_to(self, seconds):
        self.wait(START + seconds - self.now)

    def queued(self):
        rows = self.db[notifications.COLLECTION].find(sort=[("order", 1)])
        return [f"{msgspec.json.decode(row['alert'])['receiver']}: {row['subject']}" for row in rows]


@pytest.fixture
def site(store):
    site = Site(store)
    site.save("receiver", "room", notifier="log")
    for notifier in ("twilio_voice", "sms", "pagerduty"):
        site.save("receiver", notifier, notifier=notifier, settings={"to": "+15555550100"})
    site.save("contact", "ann", name="Ann", to=["ann@example.org"])
    site.save("rota", "ops", **OPS)
    to = ["twilio_voice", "sms", "pagerduty", "bob@example.org"]
    site.save("contact", "bob", name="Bob", to=to, remind=["3d", "1h"], timezone="Europe/Paris")
    return site


def test_each_reminder_and_handover_is_sent_once_and_rings_no_phone(site):
    sent_at = []
    for hour in (day * 24 + offset for day in range(1, 15) for offset in (-2, -1, 0, 1)):
        site.go_to(hour * HOUR)
        sent_at += [hour] * (len(site.queued()) - len(sent_at))
    assert site.queued() == [REMINDER, REMINDER, "room: Bob is now on call for ops", "room: Ann is now on call for ops"]
    assert sent_at == [4 * 24, 7 * 24 - 1, 7 * 24, 14 * 24]


def test_an_edit_notifies_who_goes_on_and_off_call_once_also_without_reminders(site):
    site.watch_changes()
    for _ in range(2):
        site.save("rota", "ops", members=["bob"], start=at(0))
        site.wait(HOUR)
    assert site.queued() == [
        "ann@example.org: Ann is no longer on call for ops",
        "bob@example.org: Bob is now on call for ops",
    ]


def test_somebody_without_a_quiet_address_gets_an_sms_about_going_on_call(site, request):
    gateway = Receiver()
    request.addfinalizer(gateway.close)
    site.save(
        "receiver", "sms", notifier="sms", settings={"url": gateway.url, "format": "json", "to": ["+15555550100"]}
    )
    site.save("contact", "bob", name="Bob", to=["twilio_voice", "sms"])
    site.watch_changes()
    site.save("rota", "ops", members=["bob"], start=at(0))
    site.wait(1)
    assert site.queued() == ["ann@example.org: Ann is no longer on call for ops", "sms: Bob is now on call for ops"]

    with closing(NotificationSender(SenderOptions())) as sender:
        sender.beat(site.now, StoreContext(site.db, site.now))
        eventually(lambda: gateway.bodies)
    [sms] = gateway.bodies
    assert sms["text"].startswith("Bob is now on call for ops. On call from now")


def test_disabling_a_login_notifies_the_stand_in_and_the_manager_of_the_team(site):
    site.save("contact", "max", to=["max@example.org"])
    site.save("team", "network", rota=["ops"], manager="max")
    site.watch_changes()
    users.save(site.db, users.User(name="ann", enabled=False))
    site.wait(1)
    assert sorted(site.queued()) == [
        "bob@example.org: Bob is now on call for ops",
        "max@example.org: Ann can no longer be on call for ops",
        "room: Bob is now on call for ops",
    ]


def test_crashes_between_queueing_and_recording_repeat_nothing(site):
    site.watch_changes()
    beats, site.beats = site.beats, {}
    site.save("rota", "ops", **OPS, overrides=[{"contact": "bob", "start": at(0), "stop": at(DAY)}])
    for _ in range(2):
        for beat in beats.values():
            write.apply(site.db, beat(site.now, StoreContext(site.db, site.now)).write)
        site.now += 90
    site.beats = beats
    site.wait(0)
    assert sorted(site.queued()) == [
        "ann@example.org: Ann is now second on call for ops",
        "bob@example.org: Bob is now on call for ops",
        "room: Bob is now on call for ops",
    ]


def test_an_outage_gives_one_reminder_and_only_the_latest_handover(site):
    site.go_to(7 * DAY - 60)
    site.go_to(22 * DAY)
    assert site.queued() == [REMINDER, "room: Bob is now on call for ops"]


def test_the_end_of_the_hours_is_not_announced_but_a_gap_is(site):
    site.save("rota", "ops", **OPS, hours=["18:00-09:00"])
    site.delete("contact", "bob")
    site.db[notifications.COLLECTION].delete_many({})
    for _ in range(4):
        site.wait(12 * HOUR)
    site.save("rota", "ops", announce=["room"])
    assert site.queued() == ["room: Nobody is now on call for ops"]


def test_a_disabled_user_gets_no_reminder(site):
    users.save(site.db, users.User(name="bob", enabled=False))
    site.go_to(5 * DAY)
    assert site.queued() == []


def test_a_damaged_record_does_not_stop_the_other_notices(site):
    site.db[shift_notices.COLLECTION].update_one({"_id": "shifts/rota ops"}, {"$set": {"at": "damaged"}})
    site.go_to(5 * DAY)
    assert (site.queued(), site.failed.names()) == ([REMINDER], ["shift notices of rota ops"])


def test_a_site_without_notices_keeps_no_records_and_reads_none(site, monkeypatch):
    site.delete("contact", "bob")
    site.save("rota", "ops", members=["ann"], start=at(0))
    assert shift_notices.read_records(site.db) == {}
    monkeypatch.setattr(shift_notices, "read_records", lambda _db: pytest.fail("the records were read"))
    site.wait(HOUR)


def test_two_senders_mail_a_reminder_once_outside_the_queue_of_pages(site):
    inbox = Inbox()
    smtp = Controller(inbox, hostname=HOST, port=free_port())
    site.watch_changes()
    site.save("mail-server", "default", host=HOST, port=smtp.port, security="none", sender="canopsis@example.org")
    site.now += 5 * DAY
    ctx = StoreContext(site.db, site.now)
    write.apply(site.db, ReportEngine().beat(site.now, ctx).write)
    assert notifications.due_lanes(site.db, site.now) == [("rule", "shifts:mail")]

    senders = [NotificationSender(SenderOptions(console_url="https://canopsis.example.org")) for _ in range(2)]
    smtp.start()
    try:
        for sender in senders:
            sender.beat(site.now, ctx)
        eventually(lambda: site.db[notifications.COLLECTION].find_one({"state": "sent"}))
    finally:
        for sender in senders:
            sender.close()
        smtp.stop()
    [mail] = inbox.mails
    assert f"{mail['To']}: {mail['Subject']}" == REMINDER
    assert mail.get_content().splitlines() == [
        "Shift: ops, from Fri 30 Oct 23:00 CET until Fri 6 Nov 23:00 CET",
        "",
        "https://canopsis.example.org/console?screen=on-call",
    ]


def test_an_absence_is_announced_and_the_stand_in_is_notified(site):
    site.watch_changes()
    absence = {"id": "leave", "contact": "ann", "start": at(DAY), "stop": at(2 * DAY)}
    rules.put(site.db, rules.RuleUpdate("absence", absence))
    site.wait(1)
    site.go_to(DAY)
    assert [notice for notice in site.queued() if "Reminder" not in notice] == [
        "ann@example.org: The shifts of Ann for ops have changed",
        "bob@example.org: The shifts of Bob for ops have changed",
        "room: Bob is now on call for ops",
    ]


def test_somebody_with_only_calls_and_push_gets_a_push_about_going_on_call(site):
    site.save("contact", "bob", name="Bob", to=["twilio_voice"], channels=[{"to": "push:bob"}])
    site.watch_changes()
    site.save("rota", "ops", members=["bob"], start=at(0))
    site.wait(1)
    assert "push:bob: Bob is now on call for ops" in site.queued()
