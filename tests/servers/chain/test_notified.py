"""Events lead to webhook notifications once and in order, despite crashes and outages."""

from typing import Any

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.handlers import Mailbox

from canopsis.core.rules.notification import KIND
from canopsis.engines.chain import default_chain
from canopsis.engines.notification_sender import delivery
from canopsis.store import notifications, rules
from canopsis.store.mongo.operations import Document
from canopsis.store.rules import RuleUpdate
from tests.servers.chain.feeding import check
from tests.servers.chain.test_chain import GROUPINGS
from tests.support.chain_processes import with_options
from tests.support.logged import logged
from tests.support.receiver import Receiver
from tests.support.servers import eventually, free_port

PATTERN = {"connector": "test"}


@pytest.fixture
def receiver():
    made = Receiver()
    yield made
    made.close()


def save(site, url: str, name: str = "r", **fields: Any):
    settings = {"url": url, "timeout": 2} | fields.pop("settings", {})
    rule = {"id": name, "pattern": PATTERN, "on": ["opened", "resolve"], "notifier": "webhook", "settings": settings}
    assert rules.put(site.db, RuleUpdate(KIND.name, rule | fields)) is not None


def stored(site, **condition: Any) -> list[Document]:
    return list(site.db[notifications.COLLECTION].find(condition, sort=[("order", 1)]))


@pytest.mark.main_path
@GROUPINGS
def test_an_alarm_is_notified_once_when_it_opens_and_once_when_it_resolves(site, feed, receiver, grouping):
    chain = with_options(default_chain(partitions=4, beat_interval=1.0), "alarm", resolve_delay=0.0)
    site.configure(grouping(chain))
    save(site, receiver.url, pattern=PATTERN | {"state": 2}, settings={"headers": {"X-Key": "s3cret"}})
    save(site, receiver.url, "minor", pattern=PATTERN | {"state": 1}, on=["opened", "stateinc", "resolve"])
    site.start()
    feed.events([check("web", 2, event_id="one"), check("web", 2, event_id="one"), check("db", 1, event_id="two")])
    eventually(lambda: len(receiver.bodies) == 2)
    feed.events([check("web", 0, event_id="three"), check("db", 0)])
    eventually(lambda: len(receiver.bodies) == 4)
    told = {(body["rule"], body["component"], *body["happened"]) for body in receiver.bodies}
    assert told == {
        ("r", "web", "opened"),
        ("r", "web", "resolve"),
        ("minor", "db", "opened", "stateinc"),
        ("minor", "db", "resolve"),
    }
    assert receiver.headers[0].items() >= {"Content-Type": "application/json"}.items()
    assert any(header.get("X-Key") == "s3cret" for header in receiver.headers)
    eventually(lambda: len(stored(site, state="sent", receipt="200 OK: thank you", attempts=1)) == 4)
    assert logged(site.db, _id="one")[0]["trail"][-1] == {
        "engine": "notification",
        "what": "told",
        "rule": "r",
        "reason": "opened",
    }


def test_mail_is_held_until_a_mail_server_is_configured_and_then_sent(site, feed, tmp_path, monkeypatch, request):
    monkeypatch.setattr(delivery, "FIRST_PAUSE", 0.2)
    smtp = Controller(Mailbox(tmp_path / "mail"), hostname="127.0.0.1", port=free_port())
    smtp.start()
    request.addfinalizer(smtp.stop)
    rule = {"id": "m", "pattern": PATTERN, "on": ["opened"], "notifier": "mail", "settings": {"to": ["b@example.org"]}}
    rules.put(site.db, RuleUpdate(KIND.name, rule))
    for process in ("cleaner", "worker", "sender"):
        site.run_in_thread(process)
    site.await_running()
    feed.events([check("web", 2)])
    eventually(lambda: stored(site, state="waiting", reason={"$regex": "there is no mail server"}))
    server = {"id": "default", "host": smtp.hostname, "port": smtp.port, "security": "none", "sender": "a@example.org"}
    rules.put(site.db, RuleUpdate("mail-server", server))
    eventually(lambda: stored(site, state="sent"))
    assert [(mail["From"], mail["To"]) for mail in smtp.handler.mailbox] == [("a@example.org", "b@example.org")]


@pytest.mark.long
def test_temporary_delivery_failures_are_retried_and_rejections_are_not(site, feed, receiver, monkeypatch):
    monkeypatch.setattr(delivery, "FIRST_PAUSE", 0.2)
    receiver.statuses += [500, 0, 400]
    save(site, receiver.url, settings={"timeout": 0.5})
    site.run_in_thread("cleaner")
    site.run_in_thread("worker")
    site.run_in_thread("sender")
    site.await_running()
    feed.events([check("web", 2)])
    eventually(lambda: stored(site, state="failed"))
    (notification,) = stored(site)
    assert (notification["attempts"], notification["reason"], receiver.bodies) == (3, "400 Bad Request: thank you", [])
    assert notifications.retry(site.db, notification["_id"], "ann", notification["queued"])
    eventually(lambda: stored(site, state="sent", attempts=1, retried_by="ann"))
    assert len(receiver.bodies) == 1
    save(site, f"http://127.0.0.1:{free_port()}/", "nobody")
    feed.events([check("db", 2)])
    eventually(lambda: stored(site, rule="nobody", state="waiting", reason={"$regex": "Connection refused"}))


@pytest.mark.long
def test_no_notification_is_lost_when_processes_are_killed(site, feed, receiver):
    save(site, receiver.url)
    site.start()
    names = [f"host{number}" for number in range(60)]
    for at in range(0, 60, 10):
        feed.events([check(name, 2) for name in names[at : at + 10]])
        eventually(lambda at=at: len(stored(site)) > at)
        for process in ("worker", "sender"):
            site.chain.processes[process].kill()
            site.chain.add(process)
    eventually(lambda: {body["component"] for body in receiver.bodies} == set(names), 200)
    assert len(stored(site)) == 60


@pytest.mark.long
def test_a_delivery_in_flight_when_its_sender_dies_is_sent_by_the_next_sender(site, feed, receiver):
    receiver.statuses.append(0)
    save(site, receiver.url, settings={"timeout": 30})
    site.start()
    feed.events([check("web", 2), check("web", 2, event_id="again", output="still")])
    # If the sender died between its claim and its request, the next sender would get the hanging response.
    eventually(lambda: not receiver.statuses)
    site.chain.processes["sender"].kill()
    site.chain.add("sender")
    eventually(lambda: stored(site, state="sent", attempts=2))
    assert [body["component"] for body in receiver.bodies] == ["web"]
