"""Sending an alarm to a receiver manually: the queued message, and the rejected cases."""

import hashlib

import pytest
from msgspec import structs

from canopsis.store import notifications
from canopsis.store.access import users
from canopsis.store.access.users import AuthKey, User
from canopsis.store.mongo.operations import Insert
from canopsis.store.paging import delivery_log
from tests.support.web import key_of, stored_alarm

RECEIVERS = {
    "desk": {"notifier": "glpi", "settings": {"url": "https://glpi.example.org", "user_token": "S3CRET"}},
    "room": {"notifier": "webhook", "settings": {"url": "https://chat.example.org/S3CRET"}},
}
TICKET = {"author": "canopsis", "message": "", "t": 1.0, "number": "17", "system": "desk"}


@pytest.fixture(scope="module", autouse=True)
def _site(web, site_db):
    for name, receiver in RECEIVERS.items():
        assert web.call("PUT", f"/api/v1/receivers/{name}", body=receiver).status == 201
    others = [stored_alarm(3, open=False), stored_alarm(4, tickets=[TICKET]), stored_alarm(5)]
    site_db.alarms.insert_many([stored_alarm(1), stored_alarm(2), *others])


@pytest.fixture
def send_requests(web, site_db):
    """Return a function that lists the logged messages, apart from an earlier one about a5."""
    site_db[notifications.COLLECTION].delete_many({})
    earlier_id = send(web, "a5").json["data"][0]["event_id"]
    alarm_ids = [f"a{number}" for number in range(1, 6)]
    return lambda: [entry for entry in delivery_log.read_entries(site_db, alarm_ids) if entry.event_id != earlier_id]


def send(web, alarm: str, receiver: str = "desk", role: str = "operator"):
    return web.post(f"/api/v1/alarms/{alarm}/send", {"receiver": receiver}, role)


@pytest.mark.parametrize(("alarm", "receiver"), [("a1", "desk"), ("a4", "room"), ("a5", "room")])
def test_a_manual_send_request_queues_a_page(web, send_requests, alarm, receiver):
    response = send(web, alarm, receiver)
    assert response.status == 202
    event_id = response.json["data"][0]["event_id"]
    assert [(request.alarm_id, request.event_id, request.receiver) for request in send_requests()] == [
        (alarm, event_id, receiver)
    ]


def test_an_alarm_can_be_sent_to_the_receiver_that_notified_its_assignee(web, site_db, send_requests):
    send(web, "a1", "room")
    [page] = send_requests()
    assignment = structs.replace(page, kind="update", happened=("assign",))
    row = delivery_log.with_entry(Insert({}), assignment).document
    site_db[notifications.COLLECTION].update_one({"_id": page.id}, {"$set": row})
    assert send(web, "a1", "room").status == 202


@pytest.mark.parametrize(
    ("asked", "status", "why"),
    [
        (("a1", "jira"), 400, "there is no receiver jira. Choose desk"),
        (("a1", "ann@example.org"), 400, "there is no receiver ann@example.org"),
        (("a1", "desk", "reader"), 403, "alarms:act"),
        (("a9",), 404, "a9"),
        (("a3",), 409, "it is resolved"),
        (("a4",), 409, "it has the ticket 17 there"),
        (("a5",), 409, "it was sent before"),
    ],
)
def test_a_rejected_send_request_explains_why_and_publishes_nothing(web, send_requests, asked, status, why):
    response = send(web, *asked)
    assert (response.status, send_requests()) == (status, [])
    assert why in response.json["detail"]


def test_a_scoped_user_sees_ticket_receivers_but_can_send_only_alarms_in_their_scope(web, site_db, send_requests):
    role = {"rights": ["alarms:read", "alarms:act"], "perimeter": ["web2"]}
    assert web.call("PUT", "/api/v1/roles/web2", body=role).status == 201
    key = AuthKey("main", hashlib.sha256(key_of("web2").encode()).hexdigest())
    users.save(site_db, User(name="web2", roles=["web2"], authkeys=[key]))
    assert web.get("/api/v1/tracking-receivers", "web2").json["data"] == [{"id": "desk", "notifier": "glpi"}]
    assert [send(web, alarm_id, role="web2").status for alarm_id in ("a1", "a2")] == [404, 202]
    assert [request.alarm_id for request in send_requests()] == ["a2"]
