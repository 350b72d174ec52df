"""The sender with a real outbox and a fake clock: retries, lanes, rate limits and digests."""

import itertools
import threading
import time
from collections.abc import Callable
from typing import Any
from unittest.mock import Mock

import pytest

from canopsis.core.notifications.messages.ack_links import parse_link_id
from canopsis.core.notifications.messages.context import split_context
from canopsis.core.rules.notification import BY_HAND, FiledTicket, Message
from canopsis.engines.notification_sender import delivery, outbox, threads
from canopsis.engines.notification_sender.engine import NotificationSender
from canopsis.engines.notification_sender.manifest import MANIFEST
from canopsis.engines.notification_sender.options import SenderOptions
from canopsis.engines.notification_sender.resolving_alarms import ResolvingAlarms
from canopsis.engines.status_pages import subscribers
from canopsis.errors import ConfigError, DeliveryError, StoreError, TransportError
from canopsis.notifiers.mail import MailSettings
from canopsis.notifiers.notifier import Notifier
from canopsis.notifiers.phones.sms import SmsSettings
from canopsis.notifiers.webhook import WebhookSettings
from canopsis.ops.support import deliveries
from canopsis.ops.wait import until
from canopsis.runtime.beat import BeatPublisher, BeatScheduler, BeatTask
from canopsis.runtime.context import StoreContext
from canopsis.runtime.monitoring.counters import Counters
from canopsis.runtime.partitions.assignment import Instance
from canopsis.store import notifications, rules
from canopsis.store.mongo import write
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.write import apply
from canopsis.store.notifications import Lane, NotificationQuery, ack_links, digests, lanes, tickets
from canopsis.store.rules import RuleUpdate
from canopsis.transport.settings import AmqpSettings
from tests.servers.store.conftest import plans, values
from tests.support.servers import eventually

NOW = 1_800_000_000.0
ROOM = Lane("receiver", "room")
HANDOVER = {"occasion": "handover"}
UNAVAILABLE = DeliveryError("503", again=True)


class Sending:
    """A sender whose notifiers record their messages. ``before`` can delay a delivery, and ``error`` makes it fail."""

    def __init__(self, db: Store, monkeypatch: pytest.MonkeyPatch):
        self.db, self.now = db, NOW
        self.error: Exception | None = None
        self.before: Callable[[Any], object] = lambda _settings: None
        self.got: list[tuple[float, Any, Message]] = []
        self._numbers = itertools.count()
        kinds = {"webhook": WebhookSettings, "pager": WebhookSettings, "mail": MailSettings, "sms": SmsSettings}
        kinds["teams"] = WebhookSettings
        made = {
            kind: Notifier(kind, "", settings_type, self._deliver, kind == "pager")
            for kind, settings_type in kinds.items()
        }
        monkeypatch.setattr(delivery, "notifier_of", made.__getitem__)
        # Only the test's clock advances, however slow the machine is.
        monkeypatch.setattr(delivery.SenderSnapshot, "age", 0.0)
        monkeypatch.setattr(delivery.SenderSnapshot, "now", property(lambda _briefing: self.now))
        self.restart()

    def restart(self, **options: Any):
        self.sender = NotificationSender(SenderOptions(**{"attempts": 3, "give_up": 1000.0} | options))

    def save(self, kind: str, name: str, /, **fields: Any):
        rules.put(self.db, RuleUpdate(kind, {"id": name} | fields))

    def receiver(self, name: str = "room", **fields: Any):
        self.save("receiver", name, **{"notifier": "webhook", "settings": {"url": f"http://{name}.test"}} | fields)

    def rule(self, name: str = "r", **fields: Any):
        direct = {} if "to" in fields else {"notifier": "webhook", "settings": {"url": f"http://{name}.test"}}
        self.save("notification-rule", name, pattern={"state": 2}, on=["opened", "resolve"], **direct, **fields)

    def put(self, host: str, word: str = "opened", to: str = "room", rule: str = "r", **more: Any) -> str:
        number = next(self._numbers)
        alert = {"alarm_id": host, "entity_id": f"component:{host}", "event_id": f"e{number}", "component": host}
        facts = {"resource": None, "kind": word, "steps": [] if word == "opened" else [{"type": word}]}
        facts |= {"state": 0 if word == "resolve" else 2} | more
        write = notifications.build_insert(rule, alert | facts, [word], self.now - 1 + number * 1e-4, to)
        if split_context(facts)[1].comes_in_bulk:
            write.document["handover"] = True
        notifications.add(self.db, write)
        return str(write.document["_id"])

    def beat(self):
        self.sender.beat(self.now, StoreContext(self.db, self.now))

    def after(self, seconds: float = 0.0) -> list[str]:
        """Advance the clock, run one sender cycle, and return the subjects of the delivered messages."""
        self.now += seconds
        before = len(self.got)
        self.beat()
        self.settle()
        return [message.subject for *_, message in self.got[before:]]

    def settle(self):
        assert until(lambda: self.sender.is_idle, 60)

    def row(self, key: str) -> Document:
        notification = notifications.get(self.db, key)
        assert notification is not None
        return notification

    def listed(self, **asked: Any) -> list[Document]:
        return notifications.listing(self.db, NotificationQuery(**asked)).data

    @property
    def last(self) -> Message:
        return self.got[-1][2]

    def _deliver(self, message: Message, settings: Any) -> str:
        self.before(settings)
        if self.error is not None:
            raise self.error
        self.got.append((self.now, settings, message))
        return "200 OK"


@pytest.fixture
def out(store, monkeypatch):
    made = Sending(store, monkeypatch)
    yield made
    made.settle()


def opened(*hosts: str) -> list[str]:
    return [f"CRITICAL {host}" for host in hosts]


def test_a_rule_with_a_notifier_of_its_own_sends_each_message_in_order(out):
    out.rule()
    hosts = [f"h{number}" for number in range(12)]
    keys = [out.put(host, to="") for host in hosts]
    assert out.after() == opened(*hosts)
    assert out.row(keys[0]).items() >= {"state": "sent", "receipt": "200 OK", "subject": opened("h0")[0]}.items()
    assert out.last.link == ""


def test_delivery_uses_the_settings_of_the_receiver_and_the_template_of_the_rule(out):
    out.restart(console_url="https://c.example.org/x/", threads=1)
    out.receiver()
    out.save("mail-server", "default", host="mx.test", sender="c@example.org")
    out.rule(to=["room"], subject="own {{ component }}")
    out.put("a b"), out.put("b", rule="gone"), out.put("c", rule=BY_HAND), out.put("d", to="ann@example.org")
    assert out.after() == ["own a b", *opened("b", "c"), "own d"]
    assert [message.rule for *_, message in out.got] == ["r", "gone", BY_HAND, "r"]
    (_, room, first), *_, (_, mail, _) = out.got
    assert (room.url, mail.to, mail.host) == ("http://room.test", ["ann@example.org"], "mx.test")
    assert first.link == "https://c.example.org/x/console?screen=alarms&item=a+b"
    assert [notification["alarm_id"] for notification in out.listed(receiver="ann@example.org")] == ["d"]


@pytest.mark.parametrize("url", ["c.example.org", "https://c/?screen=alarms", "https://a:b@c", "http://a b"])
def test_an_invalid_console_url_is_rejected(url):
    with pytest.raises(ConfigError, match=r"console_url: .* such as https://"):
        MANIFEST.check(SenderOptions(console_url=url))


@pytest.mark.parametrize(
    ("attempts", "waited", "after", "pause"),
    [(0, 0, 0.0, 5), (1, 0, 0.0, 10), (0, 0, 90.0, 90), (2, 0, 0.0, None), (0, 1000, 0.0, None)],
)
def test_a_failed_delivery_is_retried_up_to_the_attempt_limit(out, attempts, waited, after, pause):
    out.receiver()
    key = out.put("a")
    out.db.notifications.update_one({"_id": key}, {"$set": {"attempts": attempts}})
    out.error = DeliveryError("503", again=True, after=after)
    out.after(waited)
    notification = out.row(key)
    assert (notification["state"], notification["reason"]) == ("waiting" if pause else "failed", "503")
    assert notification.get("wake_at") == (pause and out.now + pause)


@pytest.mark.parametrize(
    ("error", "state", "reason"),
    [
        (DeliveryError("400", again=False), "failed", "400"),
        (KeyError("S3CRET"), "waiting", "the notifier failed with KeyError; see the log of the process"),
    ],
)
def test_a_notifier_exception_sets_the_state_and_reason_of_the_notification(out, error, state, reason):
    out.receiver()
    key, out.error = out.put("a"), error
    out.after()
    assert (out.row(key)["state"], out.row(key)["reason"]) == (state, reason)
    out.error = None
    out.put("b")
    assert out.after(1) == (opened("b") if state == "failed" else [])


def warnings_of(out: Sending) -> list[str]:
    return rules.get(out.db, "notification-rule", "r").get("warnings", [])


@pytest.mark.parametrize("hosts", ["a", "abc"], ids=["alone", "in a digest"])
def test_a_failing_template_sends_the_default_text_and_warns_until_the_rule_is_saved(out, hosts):
    out.receiver(per_minute=1)
    out.rule(to=["room"], subject="{{ infos.site }}")
    for host in hosts:
        out.put(host)
    [subject] = out.after()
    assert subject.startswith("CRITICAL a")
    assert "infos.site" in "".join(warnings_of(out))
    [problem] = deliveries.check_templates(out.db)
    assert problem.text().startswith("rule r: subject: ")
    out.rule(to=["room"], subject="{{ infos.site | default('no site') }}")
    out.put("d", infos={})
    assert out.after(61) == ["no site"]
    assert "infos.site" not in "".join(warnings_of(out))


@pytest.mark.parametrize(
    ("part", "function", "error"),
    [
        ("links", "store.notifications.ack_links.save", StoreError("S3CRET")),
        ("links", "store.notifications.ack_links.ensure_key", KeyError("S3CRET")),
        ("recent changes", "store.recent_changes.is_empty", StoreError("S3CRET")),
        ("templates", "core.rules.template.Template.render", OverflowError("S3CRET")),
    ],
)
def test_a_page_goes_out_without_the_part_that_fails(out, monkeypatch, part, function, error):
    monkeypatch.setattr(f"canopsis.{function}", Mock(side_effect=error))
    out.restart(console_url="https://c.example.org")
    out.receiver()
    out.rule(to=["room"], body="{{ component }}")
    out.put("a")
    assert out.after() == opened("a")
    [warning] = [warning for warning in warnings_of(out) if warning.startswith(part)]
    assert "S3CRET" not in warning


def test_a_notifier_that_crashes_gets_the_page_again_without_extras(out):
    out.restart(console_url="https://c.example.org")
    out.receiver()
    out.rule(to=["room"])
    out.before = Mock(side_effect=[ValueError("bad link"), None])
    out.put("a", context={"runbooks": ["Restart"]})
    assert out.after() == opened("a")
    assert (out.last.link, out.last.ack_link, out.last.context.runbooks) == ("", "", ())
    assert "ValueError" in "".join(warnings_of(out))


def test_missing_configuration_delays_a_message(out):
    out.rule("moved", to=["room"])
    keys = [out.put("a", to="", rule=rule) for rule in ("moved", "gone")] + [out.put("a")]
    assert out.after() == []
    assert [out.row(key)["state"] for key in keys] == ["failed", "waiting", "waiting"]
    assert [out.row(key)["reason"] for key in keys] == [
        "the rule moved has no notifier of its own any more",
        "there is no active rule gone; enable it to send this notification",
        "there is no receiver room; create it, or change the rule",
    ]
    out.receiver()
    assert out.after(5) == opened("a")


def test_a_message_that_keeps_crashing_the_sender_is_marked_failed(out):
    out.receiver()
    key = out.put("a")
    out.db.notifications.update_one({"_id": key}, {"$set": {"attempts": 3}})
    assert out.after() == []
    assert out.row(key)["reason"] == "the sending process stopped without reporting a result; see its log"


@pytest.mark.parametrize(("asked", "rest"), [(0, 2), (30, 30), (3000, 60)])
def test_deliveries_to_an_unavailable_receiver_back_off(out, asked, rest):
    out.receiver()
    out.put("a"), out.put("b")
    out.error = DeliveryError("429", again=True, after=asked)
    out.after()
    out.error = None
    assert out.after(rest - 1) == []
    assert opened("b")[0] in out.after(1)


@pytest.mark.parametrize(("host", "wait", "first_state"), [("b", 0, "waiting"), ("a", 60, "failed")])
def test_a_full_mailbox_does_not_hold_up_pages_to_the_rest_of_its_list(out, host, wait, first_state):
    out.restart(attempts=100, give_up=86_400.0)
    out.receiver()
    first = out.put("a")
    out.error = DeliveryError("452 for bob", again=True, reached=["ann"])
    out.after()
    out.error = DeliveryError("452 for bob", again=True)
    for _ in range(8):
        out.after(600)

    page = out.put(host, "stateinc")
    out.after(wait)
    out.after(1)
    assert out.row(page)["attempts"] == 1
    assert out.row(first)["state"] == first_state


def test_a_resolution_waits_for_the_earlier_message_of_another_rule(out):
    out.receiver()
    out.put("a", rule="first"), out.put("a", "resolve", rule="second")
    out.error = UNAVAILABLE
    out.after()
    out.error = None
    assert out.after(3) == []
    assert out.after(2) == [*opened("a"), "Resolved: a"]


def test_notifications_are_sent_while_a_broker_outage_holds_up_a_ticket_event(out):
    class Down(BeatPublisher):
        def connection(self):
            raise TransportError("away")

    out.receiver()
    tickets.keep(
        out.db, "mark", "n1", tickets.TicketAnnouncement("e1", "a", {"component": "a"}, "desk", FiledTicket("T-1"))
    )
    beating = BeatTask(out.sender, 0.0, measured=False)
    beats = BeatScheduler(
        out.db, Down(AmqpSettings(), "sender"), Instance("sender", "host", 1), Counters([]), [beating]
    )
    for host in "ab":
        out.now = time.time()
        out.put(host)
        beats.turn(time.monotonic())
        out.settle()
    assert [message.subject for *_, message in out.got] == opened("a", "b")


def test_a_changed_receiver_is_used_for_the_next_delivery(out):
    for host in ("old", "new"):
        out.receiver(settings={"url": f"http://{host}.test"})
        out.put(host)
        out.after()
    assert [settings.url for _, settings, _ in out.got] == ["http://old.test", "http://new.test"]


def test_a_later_message_does_not_overtake_a_failed_one_for_the_same_alarm(out):
    out.receiver()
    out.put("a")
    out.error = UNAVAILABLE
    out.after()
    out.error = None
    out.put("a", "resolve")
    assert [out.after(3), out.after(2)] == [[], [*opened("a"), "Resolved: a"]]


def test_a_queue_far_below_the_rate_limit_is_counted_once_rather_than_per_message(out, monkeypatch):
    out.receiver(per_minute=10_000)
    for number in range(20):
        out.put(f"host{number}")
    counts, is_crowded = [], digests.is_crowded
    monkeypatch.setattr(digests, "is_crowded", lambda *arguments: counts.append(1) or is_crowded(*arguments))
    assert (len(out.after()), len(counts)) == (20, 1)


def test_a_queue_under_a_low_rate_limit_is_not_counted_for_each_message(out, monkeypatch):
    out.receiver(per_minute=100)
    for number in range(15):
        out.put(f"host{number}")
    counts, is_crowded = [], digests.is_crowded
    monkeypatch.setattr(digests, "is_crowded", lambda *arguments: counts.append(1) or is_crowded(*arguments))
    assert len(out.after()) == 15
    assert len(counts) <= 3


def test_one_sender_cycle_serves_more_receivers_than_there_are_threads(out):
    out.save("mail-server", "default", host="mx.test", sender="c@example.org")
    for number in range(50):
        out.put("a", to=f"p{number}@example.org")
    assert len(out.after()) == 50


def test_only_a_few_threads_send_mail_and_the_others_stay_free(out):
    out.restart(mail_threads=2)
    out.save("mail-server", "default", host="mx.test", sender="c@example.org")
    out.receiver()
    connected, server_responds = [], threading.Event()
    out.before = lambda settings: isinstance(settings, MailSettings) and (connected.append(1), server_responds.wait(60))
    for number in range(10):
        out.put("mail", to=f"p{number}@example.org")
    out.put("chat")
    out.beat()
    try:
        eventually(lambda: out.got and len(connected) >= 2)
        assert out.db.notifications.count_documents({"alarm_id": "mail", "attempts": 1}) == 2
    finally:
        server_responds.set()
    out.settle()
    assert len(out.got) == 11


def test_the_retry_of_a_pager_does_not_wait_for_failing_mailboxes(out):
    out.restart(mail_threads=1)
    out.save("mail-server", "default", host="mx.test", sender="c@example.org")
    out.receiver(notifier="pager")
    for number in range(3):
        out.put("mail", to=f"p{number}@example.org")
    out.error = UNAVAILABLE
    out.after()
    out.now += 1
    out.put("page")
    out.after()

    server_responds = threading.Event()
    out.error, out.before = None, lambda settings: isinstance(settings, MailSettings) and server_responds.wait(60)
    out.now += 30
    out.beat()
    try:
        eventually(lambda: out.got)
        assert out.last.subject == opened("page")[0]
    finally:
        server_responds.set()


def test_a_batch_claims_only_messages_that_are_alone_in_an_unlocked_receiver_queue(out):
    for name in ("alone", "busy", "busy", "locked", "later", "spent"):
        out.put("a", to=name)
    out.put("a", to="")
    out.db.notifications.update_one({"receiver": "later"}, {"$set": {"wake_at": NOW + 5}})
    lanes.take(out.db, [Lane("receiver", "locked")], "other", NOW, 15)
    lanes.take(out.db, [Lane("receiver", "spent")], "dead", NOW - 15, 15)
    wanted = [*(Lane("receiver", name) for name in ("alone", "busy", "locked", "later", "spent")), Lane("rule", "r")]

    requests = [outbox.TurnRequest(lane, 1, NOW) for lane in wanted]
    starts = outbox._start_turns(StoreContext(out.db, NOW), ResolvingAlarms(), requests)

    outcomes = [start and start.only_message is not None for start in starts]
    assert outcomes == [True, False, None, False, False, True]
    assert out.db.notifications.count_documents({"attempts": 1}) == 2


def test_a_partly_read_receiver_queue_is_not_mistaken_for_a_single_message(out):
    for name in "a" * 7 + "bb":
        out.put("web", to=name)
    assert notifications.only_pending(out.db, [Lane("receiver", "a"), Lane("receiver", "b")]) == []


def test_a_batch_leaves_out_the_messages_that_another_sender_has_claimed(out):
    keys = [out.put("a", to=name) for name in "xyz"]
    rows = notifications.only_pending(out.db, [Lane("receiver", name) for name in "xyz"])
    notifications.claim_one(out.db, keys[0], NOW + 14)
    claimed = [notifications.ClaimedNotification.of(row) for row in notifications.claim_rows(out.db, rows, NOW + 15)]
    assert [notification.id for notification in claimed] == keys[1:]
    notifications.claim_one(out.db, keys[1], NOW + 30)
    assert notifications.mark_sent(
        out.db, [notifications.Delivery(notification, "ok") for notification in claimed]
    ) == {keys[2]}
    assert [out.row(key)["state"] for key in keys] == ["waiting", "waiting", "sent"]


def test_mail_to_an_unreachable_server_does_not_starve_a_pager_of_threads(out):
    out.restart(threads=2)
    out.save("mail-server", "default", host="mx.test", sender="c@example.org")
    out.receiver(notifier="pager")
    timeouts = threading.Semaphore(0)
    out.before = lambda settings: isinstance(settings, MailSettings) and timeouts.acquire(timeout=60)
    for number in range(10):
        out.put("mail", to=f"p{number}@example.org")
    out.beat()
    out.put("page")
    out.beat()
    timeouts.release()
    try:
        eventually(lambda: len(out.got) == 2)
    finally:
        timeouts.release(10)
    assert out.got[1][2].subject == opened("page")[0]


def test_messages_beyond_the_rate_limit_are_combined_into_one_digest(out):
    out.restart(console_url="http://c/console")
    out.receiver(per_minute=4)
    out.rule("bad", to=["room"], subject="{{ nothing }}")
    out.put("a"), out.put("b")
    assert out.after() == opened("a", "b")
    keys = [out.put("a", "resolve"), out.put("c", state=1), out.put("d", rule="bad")]
    assert out.after(1) == ["CRITICAL d (+1 warning, 1 resolved)"]
    digest = out.last
    assert [line.notification_id for line in digest.folded] == keys
    assert digest.details == ["3 alarms:", "- CRITICAL d", "- WARNING c", "- Resolved: a"]
    assert (digest.alert["alarm_id"], digest.link) == ("a", f"http://c/console?screen=notifications&digest={digest.id}")
    assert out.row(digest.id).items() >= {"state": "sent", "folded": 3, "subject": digest.subject}.items()
    rows = {
        (notification["_id"], notification["state"], notification["subject"])
        for notification in out.listed(digest=digest.id)
    }
    assert rows == {(line.notification_id, "folded", line.subject) for line in digest.folded}
    assert notifications.count_waiting(out.db) == 0


@pytest.mark.parametrize("notifier", ["webhook", "pager"])
def test_the_rate_limit_holds_across_senders(out, notifier):
    out.receiver(per_minute=3, notifier=notifier)
    keys = []
    for number in range(40):
        keys += [out.put(f"h{number}")] if number < 14 else []
        out.after(7.3)
        out.restart()
    times = [at for at, *_ in out.got]
    assert min(later - first for first, later in zip(times, times[3:], strict=False)) >= 60
    told = [[line.notification_id for line in message.folded] or [message.id] for *_, message in out.got]
    assert [key for some in told for key in some] == keys
    assert (len(told) == len(keys)) == (notifier == "pager")


def test_the_rate_limit_counts_an_attempt_from_when_it_finishes(out):
    out.receiver(per_minute=1)
    out.put("a")
    out.before = lambda _settings: setattr(out, "now", out.now + 10)
    out.after()
    out.put("b")
    assert out.after(59) == []
    assert out.after(1) == opened("b")


def test_a_dead_senders_message_counts_toward_the_limit_and_is_resent_when_its_claim_expires(out):
    out.receiver(per_minute=2)
    out.put("a")
    held = lanes.take(out.db, [ROOM], "dead", NOW, delivery.CLAIM_SECONDS)[ROOM]
    assert notifications.claim(out.db, ROOM, NOW, delivery.CLAIM_SECONDS, set())
    assert out.after(14) == []
    assert out.after(1) == opened("a")
    assert not lanes.spend(out.db, held, out.now)
    out.put("b")
    assert out.after(59) == []
    assert out.after(1) == opened("b")


def test_a_live_sender_keeps_its_lock_during_a_slow_delivery(out, monkeypatch):
    monkeypatch.setattr(delivery, "RENEW_SECONDS", 0.01)
    out.receiver()
    out.put("a")
    asked, answer, first = threading.Event(), threading.Event(), out.sender
    out.before = lambda _settings: asked.is_set() or (asked.set(), answer.wait(60))
    out.beat()
    try:
        assert asked.wait(60)
        out.now += 50
        eventually(lambda: out.db[lanes.COLLECTION].find_one({"until": {"$gt": out.now}}))
        out.restart()
        assert out.after() == []
    finally:
        answer.set()
        out.sender = first
    out.settle()
    assert len(out.got) == 1


def test_setting_the_clock_back_blocks_delivery_for_at_most_a_minute(out):
    out.receiver(per_minute=1)
    out.put("a")
    out.after()
    out.now -= 3600
    out.put("b")
    assert (out.after(), out.after(60)) == ([], opened("b"))


def test_a_message_names_the_team_while_programs_still_get_its_id(out):
    out.receiver()
    out.save("team", "dba", name="Databases", members=["bob"])
    out.put("a", team="dba", assignee={"name": "dba"})
    out.after()
    assert {"Team: Databases", "Assigned to: Databases"} <= set(out.last.details)
    assert out.last.alert["team"] == "dba"


def test_a_digest_names_the_person_who_acknowledged(out):
    out.receiver(per_minute=1)
    out.save("contact", "bob", name="Bob Durand", to=["room"])
    for host in "ab":
        out.put(host, "ack", ack={"author": "bob", "message": "", "t": NOW})
    out.after()
    assert "".join(out.last.details).count("Bob Durand acknowledged") == 2


def test_messages_queued_during_an_outage_are_sent_as_one_digest(out):
    out.restart(attempts=12)
    out.receiver(per_minute=5)
    out.error = UNAVAILABLE
    for number in range(8):
        for prefix in "abc":
            out.put(f"{prefix}{number}")
        out.after(61)
    out.error = None
    assert [subject[:13] for subject in out.after(61)[1:]] == ["CRITICAL 23 x"]
    assert notifications.count_waiting(out.db) == 0


def test_a_resolution_waits_for_the_digest_of_its_alarm_and_other_alarms_do_not(out):
    out.receiver(per_minute=5)
    for host in "abcdef":
        out.put(host)
    out.error = DeliveryError("429", again=True, after=500)
    out.after()
    out.error = None
    out.put("a", "resolve")
    assert out.after(61) == []
    out.put("z")
    assert out.after(1) == [*opened("z"), "CRITICAL 6 x alarm on a, b, c and 3 more", "Resolved: a"]


def test_a_digest_lists_a_distinct_alarm_before_many_identical_ones(out):
    out.receiver()
    for number in range(120):
        host = f"web{number % 30}"
        out.put(f"alarm{number}", component=host, resource=f"c{number}", output="socket timeout", parents=["sw-par-1"])
    out.put("pay01", resource="api", output="connection refused")
    assert out.after() == ["CRITICAL pay01 api: connection refused (+120 critical)"]
    assert out.last.details == [
        "121 alarms:",
        "- CRITICAL pay01 api: connection refused",
        "- CRITICAL 120 x socket timeout on 30 hosts behind sw-par-1",
    ]
    assert out.last.webhook_subject == "121 messages: 121 critical"


def test_a_shift_handover_sends_open_alarms_as_one_summary_even_below_the_rate_limit(out):
    out.receiver()
    out.put("a", "comment")
    for host, state in zip("abc", (2, 1, 2), strict=True):
        out.put(host, state=state, context=HANDOVER)
    out.put("new")
    assert out.after() == ["You are now on call: 3 open alarms (2 critical, 1 warning)", *opened("new")]


def test_past_problems_share_one_summary_with_their_durations(out):
    out.receiver()
    for host in "abcde":
        out.put(host, state=0, context={"occasion": "problem", "past": {"state": 2, "seconds": 1200}})
    assert out.after() == ["5 problems ended before anybody was notified"]
    assert "Was CRITICAL for 20m: e" in out.last.text


def test_problems_that_waited_for_the_same_hours_share_one_message(out):
    out.receiver()
    for host in "abcde":
        out.put(host, state=1, context={"occasion": "problem", "waited_for_hours": True})
    assert out.after() == ["WARNING 5 x alarm on a, b, c and 2 more"]


def test_a_handover_with_one_alarm_is_sent_as_a_normal_message(out):
    out.receiver()
    out.put("a", context=HANDOVER), out.put("new")
    assert out.after() == ["CRITICAL a (handover)", *opened("new")]


def test_a_handover_does_not_use_up_the_rate_limit_ahead_of_a_new_problem(out):
    out.receiver(per_minute=1)
    out.put("a", state=1, context=HANDOVER), out.put("b", state=1, context=HANDOVER), out.put("new")
    assert out.after() == ["CRITICAL new (+2 warning)"]
    assert "You are now on call" in out.last.text


def test_a_digest_that_an_older_release_stored_is_delivered(out):
    out.receiver()
    lines = [
        {"notification_id": f"n{host}", "alarm_id": host, "subject": f"[critical] {host}: opened", "happened": []}
        for host in "ab"
    ]
    alert = {"alarm_id": "a", "entity_id": "component:a", "event_id": "e", "people": []}
    write = notifications.build_insert("", alert, ["digest"], NOW - 1, "room")
    write.document.update(alarm_id="", subject="2 messages: 2 critical", folded=2, lines=lines, alarms=["a", "b"])
    notifications.add(out.db, write)
    assert out.after() == ["2 messages: 2 critical"]
    assert out.last.details == ["- [critical] a: opened", "- [critical] b: opened"]
    assert out.last.webhook_subject is None


@pytest.mark.parametrize(("withdrawn", "subjects"), [("a", ["CRITICAL b (+1 critical)"]), ("abc", [])])
def test_withdrawn_pages_are_removed_from_a_digest_before_it_is_retried(out, withdrawn, subjects):
    out.receiver(per_minute=1)
    ids = {host: out.put(host) for host in "abc"}
    out.error = DeliveryError("503", again=True)
    out.after()
    out.error = None
    apply(out.db, {notifications.COLLECTION: notifications.build_withdrawal([ids[host] for host in withdrawn])})
    assert out.after(61) == subjects
    assert [host for host in ids if out.row(ids[host])["state"] == "withdrawn"] == list(withdrawn)
    assert notifications.count_waiting(out.db) == 0


def test_a_digest_that_failed_can_be_retried(out):
    out.receiver(per_minute=1)
    first, _ = out.put("a"), out.put("b")
    out.error = DeliveryError("400", again=False)
    out.after()
    (failed,) = out.listed(state="failed")
    assert out.row(first)["digest"] == failed["_id"]
    assert not notifications.retry(out.db, first, "ann", out.now)
    assert notifications.retry(out.db, failed["_id"], "ann", out.now)
    out.error = None
    assert (out.after(60), out.last.id) == (["CRITICAL a (+1 critical)"], failed["_id"])


def test_a_queued_digest_is_not_sent_to_a_receiver_that_has_become_a_pager(out):
    out.receiver(per_minute=1)
    out.put("a"), out.put("b")
    out.error = UNAVAILABLE
    out.after()
    out.error = None
    out.receiver(notifier="pager")
    assert out.after(60) == []
    assert [notification["folded"] for notification in out.listed(state="failed")] == [2]


def test_a_digest_is_split_at_its_maximum_size(out, monkeypatch):
    monkeypatch.setattr(digests, "MAX_DIGEST_MESSAGES", 3)
    out.receiver(per_minute=2)
    for host, word in itertools.product("abc", ("opened", "resolve")):
        out.put(host, word)
    assert out.after() == ["CRITICAL b (+1 resolved)", "Resolved: b (+1 resolved)"]


@pytest.mark.parametrize(("to", "operations"), [("room", 6), ("ann@example.org", 7)])
def test_sending_a_single_message_needs_few_database_operations(out, watched, monkeypatch, to, operations):
    monkeypatch.setattr(delivery, "RENEW_SECONDS", 3600.0)
    db, commands = watched
    out.receiver()
    out.save("mail-server", "default", host="mx.test", sender="c@example.org")
    out.put("a", to=to)
    out.after()
    # Until the configuration is recorded as applied, every other cycle reads it.
    for _ in range(4):
        write.apply(out.db, out.sender.beat(out.now, StoreContext(out.db, out.now)).afterwards)
        out.settle()
    out.db = db
    commands.sent.clear()
    # Both measured cycles must include the poll for status page subscriptions.
    pause = subscribers.POLL_SECONDS + 5
    out.after(pause)
    idle = len(commands.names())
    out.put("b", to=to)
    commands.sent.clear()
    assert out.after(pause) == opened("b")
    checks_for_recent_changes = 1  # All messages of the same second share it.
    assert len(commands.names()) - idle == operations + checks_for_recent_changes


def test_sender_queries_do_not_scan_past_notifications(out, watched):
    old = {"rule": "r", "receiver": "room", "alarm_id": "a", "state": "folded", "digest": "old", "order": 1.0}
    first = out.row(out.put("a"))
    out.db.notifications.insert_many(old | {"_id": f"n{n}", "created": first["created"]} for n in range(300))
    out.put("a", to=""), out.put("b", to="other")

    def read(db: Store):
        notifications.due_lanes(db, NOW), notifications.only_pending(db, [ROOM])
        digests.is_crowded(db, ROOM, 10), digests.find_candidates(db, ROOM, ()), digests.find_pending(db, ROOM)
        for lane in (ROOM, Lane("rule", "r")):
            assert notifications.claim(db, lane, NOW, 15.0, set())
        for asked in ({"receiver": "other"}, {"digest": "new"}, {"state": "failed"}):
            notifications.listing(db, NotificationQuery(**asked))

    for asked, plan in plans(watched, read, "executionStats"):
        assert max(*values(plan, "totalKeysExamined"), *values(plan, "totalDocsExamined")) <= 5, asked


def test_a_stopping_sender_records_its_current_delivery_and_starts_no_other(out, monkeypatch):
    monkeypatch.setattr(threads, "TURN_SECONDS", 60.0)
    out.receiver()
    ending, key = threading.Event(), out.put("web")
    out.before = lambda _settings: ending.wait(60)
    out.beat()
    ending.set()
    out.sender.close()
    assert out.row(key)["state"] == "sent"
    out.put("db")
    assert out.after() == []


def test_a_receiver_without_a_number_sends_to_the_phone_of_each_contact_with_a_limit_for_each(out):
    out.receiver("sms", notifier="sms", per_minute=1)
    for name, phone in (("ann", "+15555550100"), ("bob", "+15555550101")):
        out.save("contact", name, to=["sms"], phone=phone)
        out.put(name, to=f"sms/{name}")
    out.after()
    numbers = {message.subject: settings.to for _, settings, message in out.got}
    assert numbers == {"CRITICAL ann": ["+15555550100"], "CRITICAL bob": ["+15555550101"]}


def test_teams_gets_at_most_25_posts_in_five_minutes(out):
    out.receiver(notifier="teams")
    for number in range(50):
        out.put(f"host{number}")
        out.after(6)
    assert 15 <= len(out.got) <= 25


def test_a_digest_has_a_link_for_its_unhandled_alarms(out):
    out.restart(console_url="https://c.example.org")
    out.receiver(per_minute=1)
    out.put("a"), out.put("b"), out.put("b", "resolve"), out.put("c")
    out.after()
    link = ack_links.get(out.db, parse_link_id(out.last.ack_link.rpartition("/")[2]))
    assert [listed.alarm_id for listed in link.listed] == ["a", "c"]
