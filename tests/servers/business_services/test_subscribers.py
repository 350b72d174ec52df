"""Readers subscribe to a status page, and the sender mails them through a real mail server."""

import asyncio
import re
import threading

import pytest
from aiosmtpd.controller import Controller

from canopsis.api.status_pages import sign_up
from canopsis.engines.notification_sender.engine import NotificationSender
from canopsis.engines.notification_sender.options import SenderOptions
from canopsis.errors import StoreError
from canopsis.runtime.context import StoreContext
from canopsis.store import status_pages
from canopsis.store.status_pages import subscribers
from tests.servers.business_services.shop import Shop, iso
from tests.support.inbox import Inbox
from tests.support.servers import HOST, eventually, free_port

pytestmark = pytest.mark.long

SITE, API, FORM = "https://status.example.org", "/status-pages/acme", "/status-page/acme/subscribe"
ANN, BOB = "ann@example.org", "bob@example.org"
HOUR, DAY = 3600, 86_400
PAGE = {
    "title": "Acme",
    "access": "public",
    "subscriptions": True,
    "public_url": SITE,
    "mails_per_minute": 120,
    "services": [{"business_service": "shop", "name": "Store"}, {"business_service": "web", "name": "Portal"}],
}


class SelectiveInbox(Inbox):
    """Gives some recipients an error, and does not respond for those at slow.example.org until ``release`` is set."""

    def __init__(self):
        super().__init__()
        self.errors = {}
        self.stalled = []
        self.release = threading.Event()

    async def handle_RCPT(self, _server, _session, envelope, address, _options):  # noqa: N802 - the name is aiosmtpd's
        if address.endswith("@slow.example.org"):
            self.stalled.append(address)
            await asyncio.to_thread(self.release.wait, 60)
        envelope.rcpt_tos.append(address)
        return self.errors.get(address, "250 OK")

    async def handle_DATA(self, server, session, envelope):  # noqa: N802 - the name is aiosmtpd's
        return self.errors.get("DATA") or await super().handle_DATA(server, session, envelope)


class MailingShop(Shop):
    def __init__(self, web, inbox):
        super().__init__(web)
        self.inbox = inbox
        self.configure()

    def restart(self):
        super().restart()
        self.sender = NotificationSender(SenderOptions())

    def configure(self, **fields):
        assert self.call("PUT", API, PAGE | fields).status in (200, 201)

    def visit(self, method, path, client="192.0.2.1", **options):
        self.web.now = self.now
        return self.web.client.open(path, method=method, environ_base={"REMOTE_ADDR": client}, **options)

    def sign_up(self, address, form=FORM, **options):
        return self.visit("POST", form, data={"address": address}, **options)

    def subscribe(self, address, form=FORM, **options):
        assert self.sign_up(address, form, **options).status_code == 200
        [confirmation] = self.deliver()
        assert self.visit("POST", link_in(confirmation, "confirm")).status_code == 200

    def add(self, address, **fields):
        assert self.call("POST", f"{API}/subscribers", {"address": address} | fields).status == 201

    def publish(self, **fields):
        self.now += 1
        body = {"title": "Checkout fails", "message": "We <know>."} | fields
        return self.call("POST", f"{API}/updates", body, "operator").json["data"][0]

    def run_sender(self):
        self.sender.beat(self.now, StoreContext(self.db, self.now))

    def deliver(self, after=15):
        """Run the sender twice, and return the new mails. A slow machine may not send them all in one turn."""
        before = len(self.inbox.mails)
        for seconds in (after, 5):
            self.now += seconds
            self.run_sender()
            eventually(lambda: self.sender.is_idle)
        return self.inbox.mails[before:]

    def states(self):
        return {subscriber["address"]: subscriber["state"] for subscriber in self.get(f"{API}/subscribers")}


def text_of(mail, kind="plain"):
    return mail.get_body((kind,)).get_content()


def link_in(mail, action):
    return re.search(rf"{SITE}(/status-page/acme/{action}/\S+)", text_of(mail))[1]


def recipients(mails):
    return sorted(mail["To"] for mail in mails)


@pytest.fixture
def site(web):
    inbox = SelectiveInbox()
    smtp = Controller(inbox, hostname=HOST, port=free_port())
    smtp.start()
    shop = MailingShop(web, inbox)
    shop.save("mail-server", "default", host=HOST, port=smtp.port, security="none", sender="status@example.org")
    yield shop
    inbox.release.set()
    shop.sender.close()
    smtp.stop()


def test_an_unconfirmed_address_gets_one_mail_after_100_submissions_and_no_updates(site):
    for number in range(100):
        assert site.sign_up(ANN.upper() if number % 2 else ANN, client=f"192.0.2.{number}").status_code == 200
        if number % 25 == 0:
            site.deliver()
    site.publish()
    site.deliver()
    assert [mail["Subject"] for mail in site.inbox.mails] == ["[Acme] Confirm your subscription"]


def test_only_a_pressed_button_confirms_and_only_within_48_hours(site):
    site.sign_up(ANN)
    site.sign_up(BOB)
    links = {mail["To"]: link_in(mail, "confirm") for mail in site.deliver()}
    assert "<button" in site.visit("GET", links[ANN]).text
    assert site.states() == {ANN: "unconfirmed", BOB: "unconfirmed"}

    site.now += 47 * HOUR
    assert [site.visit("POST", links[ANN]).status_code for _ in range(2)] == [200, 200]
    site.now += HOUR
    assert site.visit("POST", links[BOB]).status_code == 404
    assert site.states() == {ANN: "subscribed", BOB: "unconfirmed"}
    site.subscribe(BOB)


def test_the_form_neither_reveals_nor_changes_a_subscription(site):
    site.add(ANN, services=["web"])
    assert site.sign_up(ANN).text == site.sign_up(BOB).text
    assert site.get(f"{API}/subscribers?search=ann")[0]["services"] == ["web"]
    assert site.db[subscribers.COLLECTION].distinct("address", {"purge_at": {"$exists": True}}) == [BOB]


def test_sign_ups_are_limited_for_each_client_and_each_page(site, monkeypatch):
    monkeypatch.setattr(sign_up, "MAX_PER_PAGE", 21)
    assert [site.sign_up(f"{number}@example.org").status_code for number in range(22)] == [200] * 20 + [429] * 2
    assert [site.sign_up(address, client="192.0.2.2").status_code for address in (ANN, BOB)] == [200, 429]
    site.now += HOUR
    assert site.sign_up(BOB).status_code == 200


def test_signing_up_needs_an_allowed_address_and_access_to_the_page(site):
    site.configure(subscriber_domains=["Example.org"])
    assert [site.sign_up(address).status_code for address in (ANN, "ann@example.com", "ann")] == [200, 400, 400]
    for fields in ({"subscriptions": False}, {"access": "off"}, {"access": "private"}, {"access": "link"}):
        site.configure(**fields)
        assert site.sign_up(BOB).status_code == 404


@pytest.mark.parametrize("content_type", ["application/x-www-form-urlencoded", "multipart/form-data"])
def test_a_get_changes_nothing_and_the_one_click_post_also_stops_queued_mail(site, content_type):
    site.subscribe(ANN)
    site.configure(mails_per_minute=1)
    site.publish()
    site.publish()
    [mail] = site.deliver()
    link = link_in(mail, "unsubscribe")
    assert dict(mail.raw_items())["List-Unsubscribe"] == f"<{SITE}{link}>"
    assert mail["List-Unsubscribe-Post"] == "List-Unsubscribe=One-Click"
    assert site.visit("GET", link).status_code == 200
    assert [subscriber["queued"] for subscriber in site.get(f"{API}/subscribers")] == [1]

    assert (
        site.visit("POST", link, data={"List-Unsubscribe": "One-Click"}, content_type=content_type).status_code == 200
    )
    assert (site.deliver(after=HOUR), site.states()) == ([], {})


def test_a_page_is_mailed_while_5000_mails_wait_behind_a_stalled_one(site):
    common = {"page": "acme", "token": "t", "confirmed": 0, "services": [], "added_by": "admin"}
    crowd = [common | {"_id": str(number), "address": f"{number}@slow.example.org"} for number in range(5000)]
    site.db[subscribers.COLLECTION].insert_many(crowd)
    site.save("notification-rule", "on-call", pattern={"component": "router"}, to=[ANN])
    site.sender = NotificationSender(SenderOptions(threads=1, mail_threads=1))
    site.publish()
    site.run_sender()
    eventually(lambda: site.inbox.stalled)

    site.report(2, "router")
    site.run_for(60)
    assert site.notified_changes() == ["opened"]
    site.run_sender()

    eventually(lambda: site.inbox.mails)
    assert recipients(site.inbox.mails) == [ANN]
    assert len(site.inbox.stalled) == 1
    assert site.db[subscribers.COLLECTION].count_documents({"queue": {"$size": 1}, "error": None}) == 5000


def test_subscribers_wait_while_a_page_is_being_mailed(site):
    site.add(ANN)
    site.save("notification-rule", "on-call", pattern={"component": "router"}, to=["duty@slow.example.org"])
    site.report(2, "router")
    site.run_for(60)
    assert site.notified_changes() == ["opened"]
    site.publish()
    site.run_sender()
    eventually(lambda: site.inbox.stalled and site.sender._subscribers.is_idle)
    assert site.inbox.mails == []
    site.inbox.release.set()
    site.deliver()
    assert [mail["To"] for mail in site.inbox.mails] == ["duty@slow.example.org", ANN]


@pytest.mark.parametrize(
    ("step", "mail_count"),
    [("announcements.enqueue", 2), ("mark_announced", 2), ("announcements.get", 2), ("subscribers.finish_mail", 3)],
)
def test_a_crash_loses_no_mail_and_repeats_at_most_the_one_being_sent(site, monkeypatch, step, mail_count):
    def crash(*_arguments):
        raise StoreError("the sender stops here")

    site.add(ANN)
    site.add(BOB)
    site.publish()
    with monkeypatch.context() as patch:
        patch.setattr(f"{status_pages.__name__}.{step}", crash)
        site.run_sender()
        eventually(lambda: site.sender.is_idle)
    assert len(site.inbox.mails) < 2

    site.restart()
    site.deliver(after=180)
    assert len(site.inbox.mails) == mail_count
    assert recipients({mail["Message-ID"]: mail for mail in site.inbox.mails}.values()) == [ANN, BOB]


def test_a_deferred_mailbox_gets_its_mails_in_order_and_bad_ones_stop_nobody(site):
    for address in (ANN, BOB, "gone@example.org"):
        site.add(address)
    site.db[subscribers.COLLECTION].insert_one({"_id": "damaged", "page": "acme", "due": 0})
    site.inbox.errors = {ANN: "451 Try later", "gone@example.org": "550 No such user"}
    site.publish(incident=site.publish()["incident"], phase="resolved")
    assert recipients(site.deliver()) == [BOB, BOB]
    assert "550 No such user" in site.get(f"{API}/subscribers?search=gone")[0]["error"]

    site.inbox.errors = {}
    assert [(mail["To"], mail["Subject"]) for mail in site.deliver(after=60)] == [
        (ANN, "[Acme] Investigating: Checkout fails"),
        (ANN, "[Acme] Resolved: Checkout fails"),
    ]


def test_two_status_pages_take_turns_and_stay_below_30_mails_a_minute_by_default(site):
    defaults = {name: value for name, value in PAGE.items() if name != "mails_per_minute"}
    for page in ("acme", "other"):
        site.call("PUT", f"/status-pages/{page}", defaults | {"title": page})
        for number in range(16):
            site.call("POST", f"/status-pages/{page}/subscribers", {"address": f"{number}@example.org"})
        site.call("POST", f"/status-pages/{page}/updates", {"title": "Down", "message": "We know."})
    for _ in range(30):
        site.now += 2
        site.run_sender()
        eventually(lambda: site.sender.is_idle)
    counts = [sum(page in mail["Subject"] for mail in site.inbox.mails) for page in ("acme", "other")]
    assert all(8 <= count <= 12 for count in counts), counts


@pytest.mark.parametrize("remedy", [{"mails_per_day": 2}, {"mail_server": "bulk"}])
def test_subscribers_leave_a_share_of_the_daily_quota_to_pages_even_after_a_restart(site, monkeypatch, remedy):
    monkeypatch.setattr("canopsis.engines.status_pages.subscribers.SHARED_MAILS_PER_DAY", 1)
    [server] = site.get("/mail-servers")
    site.save("mail-server", "bulk", **{name: server[name] for name in ("host", "port", "security", "sender")})
    site.add(ANN)
    site.publish()
    site.publish()
    assert len(site.deliver()) == 1
    site.restart()
    assert site.deliver(after=20 * HOUR) == []
    assert "Raise mails_per_day" in site.get(f"{API}/subscribers")[0]["error"]
    site.configure(**remedy)
    assert len(site.deliver(after=HOUR)) == 1


@pytest.mark.parametrize(
    "errors",
    [{"DATA": "554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException"}, {ANN: "550 5.4.5 Too many"}],
)
def test_mail_waits_for_an_hour_when_the_account_has_reached_its_quota(site, errors):
    site.add(ANN)
    site.inbox.errors = errors
    site.publish()
    site.deliver()
    site.inbox.errors = {}
    assert site.deliver(after=HOUR / 2) == []
    assert recipients(site.deliver(after=HOUR / 2)) == [ANN]


def test_only_an_address_that_does_not_exist_is_suspended_until_it_is_added_again(site):
    gone = {ANN: "550 5.1.1 User unknown in relay recipient table", BOB: "550 No such user"}
    kept = {"cy@example.org": "550 5.7.1 Denied", "di@example.org": "550 Relay not permitted"}
    site.inbox.errors = gone | kept
    for address in site.inbox.errors:
        site.add(address)
    site.publish()
    site.deliver()
    assert site.states() == dict.fromkeys(gone, "suspended") | dict.fromkeys(kept, "subscribed")
    site.inbox.errors = {}
    site.add(BOB)
    site.publish()
    assert recipients(site.deliver()) == [BOB, *kept]


def test_mail_beyond_the_daily_limit_is_sent_on_the_next_days(site):
    site.configure(mails_per_day=1)
    addresses = [ANN, BOB, "cy@example.org"]
    for address in addresses:
        site.add(address)
    site.publish()
    mails = site.deliver()
    for _ in range(2):
        mails += site.deliver(after=DAY + 2 * HOUR)
    assert sorted(recipients(mails)) == addresses


def test_an_update_that_has_waited_for_a_day_gives_way_to_a_later_one_of_its_incident(site):
    site.add(ANN)
    site.configure(public_url="")
    first = site.publish()
    site.publish(title="Mail is slow")
    site.publish(incident=first["incident"], phase="resolved")
    site.deliver()
    site.configure()
    subjects = [mail["Subject"] for mail in site.deliver(after=DAY) + site.deliver()]
    assert subjects == ["[Acme] Investigating: Mail is slow", "[Acme] Resolved: Checkout fails"]


def test_withdrawn_and_month_old_updates_are_not_mailed(site):
    site.add(ANN)
    site.configure(public_url="")
    site.publish(title="Old")
    site.deliver()
    site.now += 30 * DAY - HOUR
    mistake = site.publish(title="Mistake")
    site.publish(title="Two\nlines")
    site.deliver()
    assert "Set public_url" in site.get(f"{API}/subscribers")[0]["error"]

    site.call("DELETE", f"{API}/updates/{mistake['_id']}")
    site.configure()
    assert [mail["Subject"] for mail in site.deliver(after=HOUR)] == ["[Acme] Investigating: Two lines"]


@pytest.mark.parametrize("change", ["off", "private", "new link"])
def test_losing_access_stops_mail_to_those_who_signed_up_themselves(site, change):
    site.configure(access="link")
    query = site.call("POST", f"{API}/link").json["data"][0]["path"].partition("?")[2]
    site.subscribe(ANN, f"{FORM}?{query}")
    site.add(BOB)
    site.publish()
    assert recipients(site.deliver()) == [ANN, BOB]

    site.publish()
    if change == "new link":
        site.call("POST", f"{API}/link")
    else:
        site.configure(access=change)
    assert recipients(site.deliver()) == [BOB]
    assert site.states() == {ANN: "suspended", BOB: "subscribed"}


def test_subscribers_get_updates_of_their_services_in_their_language_but_no_state_changes(site):
    site.subscribe(ANN, headers={"Accept-Language": "fr"})
    site.add(BOB, services=["web"])
    site.report(2, "db1/postgres")
    site.publish(services=[{"business_service": "shop"}])
    [mail] = site.deliver()
    assert mail["To"] == ANN
    assert "Services concernés\u00a0: Store" in text_of(mail)
    assert "We &lt;know&gt;." in text_of(mail, "html")
    assert not re.findall("some-operator|postgres", text_of(mail) + text_of(mail, "html"))


def test_planned_work_is_announced_moved_and_cancelled_once_each(site):
    def plan(start):
        times = {"start": iso(start), "stop": iso(start + HOUR)}
        site.save("maintenance-window", "secret", business_services=["shop"], reason="secret", **times)

    site.add(ANN)
    tomorrow = site.now + DAY
    plan(tomorrow)
    site.deliver()
    site.restart()
    assert site.deliver() == []
    plan(tomorrow + 30 * DAY)
    [moved] = site.deliver()
    assert "Previously: 24 Oct 2037, 22:00" in text_of(moved)
    site.delete("maintenance-window", "secret")
    site.deliver()
    assert [mail["Subject"] for mail in site.inbox.mails] == [
        "[Acme] Planned maintenance: Store",
        "[Acme] Maintenance changed: Store",
        "[Acme] Maintenance cancelled: Store",
    ]
    assert not any("secret" in mail.as_string() for mail in site.inbox.mails)


def test_the_list_is_for_administrators_has_a_limit_and_is_deleted_with_its_page(site, monkeypatch):
    monkeypatch.setattr(subscribers, "MAX_SUBSCRIBERS", 1)
    site.add(ANN)
    assert site.call("POST", f"{API}/subscribers", {"address": BOB}).json["field"] == "address"
    assert site.call("GET", f"{API}/subscribers", role="operator").status == 403
    assert ANN in str(site.get("/audit"))
    site.call("DELETE", API)
    site.configure()
    assert site.states() == {}


def test_an_import_adds_addresses_and_keeps_what_its_file_does_not_give(site, monkeypatch):
    path, body = f"{API}/subscriber-imports", {"content": f"email,language\n{ANN},fr\n{BOB},\nnobody,"}
    site.add(ANN, services=["web"])
    assert site.call("POST", path, body, "operator").status == 403
    preview = site.call("POST", path, body | {"dry_run": True})
    assert (preview.status, [row["outcome"] for row in preview.json["data"]]) == (207, ["refused", "changed", "added"])
    assert list(site.states()) == [ANN]

    site.call("POST", path, body)
    stored = [(row["services"], row["language"]) for row in site.get(f"{API}/subscribers")]
    assert stored == [(["web"], "fr"), ([], "en")]
    site.publish(services=[{"business_service": "shop"}])
    assert recipients(site.deliver()) == [BOB]

    monkeypatch.setattr("canopsis.api.status_pages.subscribers.MAX_SUBSCRIBERS", 2)
    assert [site.call("POST", path, {"content": text}).status for text in (BOB, "cy@example.org")] == [200, 400]


def test_an_old_list_does_not_subscribe_a_reader_again_who_has_unsubscribed(site):
    site.subscribe(ANN)
    site.publish()
    [mail] = site.deliver()
    site.visit("POST", link_in(mail, "unsubscribe"))
    site.call("POST", f"{API}/subscriber-imports", {"content": f"{ANN}\n{BOB}"})
    assert list(site.states()) == [BOB]
