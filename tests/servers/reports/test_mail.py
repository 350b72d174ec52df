"""A schedule's report goes through the outbox and the sender to a real mail server."""

import pytest
from aiosmtpd.controller import Controller

from canopsis.core.reports.subjects import Subject
from canopsis.engines.notification_sender.engine import NotificationSender
from canopsis.engines.notification_sender.options import SenderOptions
from canopsis.runtime.context import StoreContext
from canopsis.store import notifications
from canopsis.store.reports import periods, sums
from tests.support.inbox import Inbox
from tests.support.servers import HOST, eventually, free_port

HOUR, DAY = 3600, 86_400
UNTIL_MONDAY = 2 * DAY + 2 * HOUR
"""The clock starts on a Friday, at 22:00 UTC."""


def queued(site):
    return [document["subject"] for document in site.db[notifications.COLLECTION].find(sort=[("created", 1)])]


@pytest.fixture
def scheduled(site):
    site.check(2)
    site.save("report-schedule", "monday", to=["lead@example.org"], formats=["pdf", "csv"], language="fr")
    site.catch_up()
    return site


def test_the_weekly_report_is_mailed_once_on_monday_morning(scheduled):
    site = scheduled
    site.now += UNTIL_MONDAY + 5 * HOUR
    site.catch_up()
    assert queued(site) == []

    site.now += HOUR
    # The engine dies once, after it has queued the mail and before it has recorded that.
    site.sum_up(lambda writes: 1 if notifications.COLLECTION in writes[0] and not queued(site) else None)
    site.catch_up()
    assert queued(site) == ["Rapport d’exploitation, du 19 octobre 2037 au 25 octobre 2037"]  # noqa: RUF001

    site.db[notifications.COLLECTION].delete_many({})
    site.catch_up()
    assert queued(site) == []


@pytest.fixture
def inbox(site):
    mailbox = Inbox()
    smtp = Controller(mailbox, hostname=HOST, port=free_port())
    smtp.start()
    site.save("mail-server", "default", host=HOST, port=smtp.port, security="none", sender="canopsis@example.org")
    yield mailbox
    smtp.stop()


def send_queued(site):
    sender = NotificationSender(SenderOptions(console_url="https://canopsis.example.org/console"))
    sender.beat(site.now, StoreContext(site.db, site.now))
    eventually(lambda: site.db[notifications.COLLECTION].find_one({"state": "sent"}))
    sender.close()


def test_the_weekly_report_reaches_the_mail_server_without_a_request(scheduled, inbox):
    site = scheduled
    site.now += UNTIL_MONDAY + 6 * HOUR
    site.catch_up()
    send_queued(site)
    [mail] = inbox.mails
    assert (mail["To"], mail["Subject"].partition(", ")[2]) == (
        "lead@example.org",
        "du 19 octobre 2037 au 25 octobre 2037",
    )
    assert [part.get_filename() for part in mail.iter_attachments()] == ["report-2037-W43.pdf", "report-2037-W43.csv"]


def test_a_requested_report_arrives_with_its_files_and_a_link(scheduled, inbox):
    site = scheduled
    site.now += UNTIL_MONDAY
    site.catch_up()
    assert site.web.call("POST", "/report-schedules/monday/send", role="admin").status == 202
    site.catch_up()

    send_queued(site)
    [mail] = inbox.mails
    assert mail["To"] == "lead@example.org"
    assert "Problèmes\u00a0: 1\r\n" in mail.get_body().get_content()
    assert "https://canopsis.example.org/console?screen=reports&period=2037-W43" in mail.get_body().get_content()
    files = {
        attachment.get_filename(): attachment.get_payload(decode=True)[:4] for attachment in mail.iter_attachments()
    }
    assert files == {"report-2037-W43.pdf": b"%PDF", "report-2037-W43.csv": "\ufeffs".encode()}

    [listed] = site.get("/notifications?rule=report:monday").json["data"]
    assert "attachments" not in site.get(f"/notifications/{listed['_id']}").json["data"][0]


def test_a_damaged_day_and_a_schedule_that_fails_do_not_stop_the_other_reports(scheduled):
    site = scheduled
    site.save("report-schedule", "a-team", to=["lead@example.org"], team="blue")
    site.catch_up()
    site.db[periods.COLLECTION].insert_one({"_id": "2037-09-01", "stale": "x", "activity": b"damaged"})
    site.db[sums.COLLECTION].insert_one({"_id": f"2037-10-20 {Subject('team', 'blue').key}", "z": b"damaged"})
    site.now += UNTIL_MONDAY + 7 * HOUR
    site.catch_up()
    assert len(queued(site)) == 1
    assert site.skipped_reports() == ["report schedule a-team", "report totals of 2037-09-01"]
