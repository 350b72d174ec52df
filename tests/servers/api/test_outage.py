"""During a broker or database outage a client that retries gets 503 promptly, and the API recovers by itself."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from tests.support.servers import Server, eventually
from tests.support.web import WebResponse

pytestmark = [pytest.mark.long, pytest.mark.own_server("rabbitmq", "mongodb")]

EVENTS = "/api/v1/events"
IN_TIME = 25.0
"""The maximum response time in seconds, even during an outage."""


def event(event_id: str) -> dict[str, Any]:
    return {
        "connector": "shell",
        "connector_name": "t",
        "component": "web1",
        "state": 0,
        "event_id": event_id,
    }


def in_time(ask: Callable[[], WebResponse]) -> WebResponse:
    begin = time.monotonic()
    answer = ask()
    assert time.monotonic() - begin < IN_TIME
    return answer


def assert_unavailable(answer: WebResponse, server: str):
    assert answer.status == 503, answer.data
    assert int(answer.headers["Retry-After"]) > 0
    assert answer.headers["Content-Type"] == "application/problem+json"
    assert answer.json["server"] == server


@pytest.fixture
def stoppable_broker(web, rabbitmq, tap):
    """The broker, which is always running again after the test."""
    assert tap.messages() == []
    # A worker caches a broker outage for a second, and the previous test may have checked only the other worker.
    eventually(lambda: {a.status for a in busy(lambda n: web.post_retrying(EVENTS, event(f"settle{n}")), 20)} == {202})
    tap.messages()
    # Mnesia, unlike Khepri, persists declarations within two seconds, and loses a queue if killed sooner.
    rabbitmq.ctl("eval", "catch mnesia:sync_log().")
    yield rabbitmq
    if not rabbitmq.pids():
        rabbitmq.start()


@pytest.fixture
def stoppable_database(web, rabbitmq, mongodb):
    """The database, which is always running again after the test."""
    web.forget_outages(rabbitmq, mongodb)
    yield mongodb
    if not mongodb.pids():
        mongodb.start()


def busy(ask: Callable[[int], WebResponse], count: int = 40) -> list[WebResponse]:
    """Send many requests concurrently, and return the responses. Each must arrive in time."""
    with ThreadPoolExecutor(20) as pool:
        return list(pool.map(lambda number: in_time(lambda: ask(number)), range(count)))


def test_event_intake_recovers_after_the_broker_is_killed_and_restarted(web, tap, stoppable_broker):
    assert web.post_retrying(EVENTS, event("before")).status == 202
    assert [published_event["event_id"] for published_event in tap.events()] == ["before"]
    stoppable_broker.kill()
    for answer in busy(lambda number: web.post_retrying(EVENTS, event(f"lost{number}"))):
        assert_unavailable(answer, "rabbitmq-server")
    ready = in_time(lambda: web.get("/api/v1/readyz", None))
    assert (ready.status, ready.json["servers"]) == (503, ["rabbitmq-server"])
    assert web.get("/api/v1/healthz", None).status == 200
    assert web.get("/api/v1/alarms").status == 200
    [status] = in_time(lambda: web.get("/api/v1/status")).json["data"]
    assert status["healthy"] is False
    stoppable_broker.start()
    eventually(lambda: web.post_retrying(EVENTS, event("after")).status == 202)
    # "before" may be redelivered if its ack was lost. Events that got a 503 must never arrive.
    assert {published_event["event_id"] for published_event in tap.events()} - {"before"} == {"after"}
    eventually(lambda: web.get("/api/v1/readyz", None).status == 200)


def test_a_broker_restart_between_requests_loses_no_event(web, tap, stoppable_broker):
    for response in busy(lambda number: web.post_retrying(EVENTS, event(f"a{number}"))):
        assert response.status == 202
    stoppable_broker.kill()
    stoppable_broker.start()
    # Send sequentially, because many simultaneous reconnects can exceed the API's timeout.
    for number in range(40):
        assert web.post_retrying(EVENTS, event(f"b{number}")).status == 202
    event_ids = {published_event["event_id"] for published_event in tap.events()}
    assert {f"b{number}" for number in range(40)} <= event_ids


def test_a_frozen_broker_causes_timely_503_responses_until_it_recovers(web, tap, stoppable_broker):
    assert web.post_retrying(EVENTS, event("before")).status == 202
    with stoppable_broker.frozen():
        for answer in busy(lambda number: web.post_retrying(EVENTS, event(f"silent{number}")), 10):
            assert_unavailable(answer, "rabbitmq-server")
        assert in_time(lambda: web.get("/api/v1/readyz", None)).status == 503
        assert web.get("/api/v1/healthz", None).status == 200
    eventually(lambda: web.post_retrying(EVENTS, event("after")).status == 202)
    assert "after" in {published_event["event_id"] for published_event in tap.events()}


def test_events_sent_to_a_frozen_broker_keep_the_ids_given_in_the_error_response(web, tap, stoppable_broker):
    unnamed = [{name: value for name, value in event("").items() if name != "event_id"} for _ in range(2)]
    with stoppable_broker.frozen():
        answers = busy(lambda _: web.post_retrying(EVENTS, unnamed), 16)
    told: list[str] = []
    for response in answers:
        assert_unavailable(response, "rabbitmq-server")
        assert "may or may not" in response.json["detail"]
        assert [(receipt["index"], receipt["status"]) for receipt in response.json["data"]] == [
            (0, "unknown"),
            (1, "unknown"),
        ]
        told += [receipt["event_id"] for receipt in response.json["data"]]
    assert len(set(told)) == 32
    eventually(lambda: web.post_retrying(EVENTS, event("after")).status == 202)
    event_ids: set[str] = set()

    def came() -> bool:
        event_ids.update(published_event["event_id"] for published_event in tap.events())
        return bool(event_ids & set(told))

    # The broker now reads its buffered connections, so some unconfirmed events arrive after all.
    eventually(came)
    assert event_ids - {"after"} <= set(told)
    again = [event(event_id) for event_id in told]
    assert web.post_retrying(EVENTS, again).status == 202
    assert {published_event["event_id"] for published_event in tap.events()} == set(told)


def test_event_intake_recovers_after_a_broker_memory_alarm(web, tap, stoppable_broker):
    assert web.post_retrying(EVENTS, event("before")).status == 202
    stoppable_broker.ctl("set_vm_memory_high_watermark", "absolute", "1MB")
    try:
        eventually(lambda: in_time(lambda: web.post_retrying(EVENTS, event("full"))).status == 503)
        assert_unavailable(in_time(lambda: web.post_retrying(EVENTS, event("full"))), "rabbitmq-server")
    finally:
        stoppable_broker.ctl("set_vm_memory_high_watermark", "absolute", "2GB")
    eventually(lambda: web.post_retrying(EVENTS, event("after")).status == 202)
    assert "after" in {published_event["event_id"] for published_event in tap.events()}


def test_the_api_recovers_after_the_database_is_killed_and_restarted(web, tap, stoppable_database):
    assert web.get("/api/v1/alarms").status == 200
    assert web.post_retrying(EVENTS, event("before")).status == 202
    stoppable_database.kill()
    for path in ("alarms", "alarms/a1", "events", "entities", "metrics", "metrics/component:a/load", "dead-letters"):
        assert_unavailable(in_time(lambda path=path: web.get(f"/api/v1/{path}")), "mongodb")
    for answer in busy(lambda _: web.get("/api/v1/alarms")):
        assert_unavailable(answer, "mongodb")
    assert_unavailable(in_time(lambda: web.post("/api/v1/alarms/a1/ack")), "mongodb")
    assert_unavailable(in_time(lambda: web.get("/api/v1/alarms", "a stranger")), "mongodb")
    login = {"username": "some-reader", "password": "correct horse"}
    assert_unavailable(in_time(lambda: web.post("/api/v1/login", login, None)), "mongodb")
    eventually(lambda: in_time(lambda: web.get("/api/v1/readyz", None)).json["servers"] == ["mongodb"])
    assert web.get("/api/v1/readyz", None).status == 503
    # Only one of the two workers may have the caller's key cached.
    eventually(lambda: in_time(lambda: web.get("/api/v1/status")).status == 200)
    assert web.get("/api/v1/healthz", None).status == 200
    stoppable_database.start()
    eventually(lambda: web.get("/api/v1/alarms").status == 200)
    eventually(lambda: web.get("/api/v1/readyz", None).status == 200)
    assert [published_event["event_id"] for published_event in tap.events()] == ["before"]


def test_a_sender_with_a_cached_key_can_post_during_a_database_outage(web, tap, stoppable_database):
    for _ in range(10):
        assert web.post_retrying(EVENTS, event("before")).status == 202
    stoppable_database.kill()
    answers = busy(lambda number: web.post_retrying(EVENTS, event(f"during{number}")))
    assert [answer.status for answer in answers if answer.status not in (202, 503)] == []
    assert any(answer.status == 202 for answer in answers)
    accepted = {answer.json["data"][0]["event_id"] for answer in answers if answer.status == 202}
    assert accepted <= {published_event["event_id"] for published_event in tap.events()}
    stoppable_database.start()
    eventually(lambda: web.get("/api/v1/alarms").status == 200)


def test_a_frozen_database_causes_503_responses_until_it_recovers(web, stoppable_database):
    assert web.get("/api/v1/alarms").status == 200
    with stoppable_database.frozen():
        for answer in busy(lambda _: web.get("/api/v1/alarms"), 10):
            assert_unavailable(answer, "mongodb")
        assert web.get("/api/v1/healthz", None).status == 200
    eventually(lambda: web.get("/api/v1/alarms").status == 200)


@pytest.mark.parametrize("name", ["rabbitmq", "mongodb"])
def test_the_web_server_starts_while_the_broker_or_database_is_unavailable(
    web, stoppable_broker, stoppable_database, name
):
    servers: dict[str, Server] = {"rabbitmq": stoppable_broker, "mongodb": stoppable_database}
    server = servers[name]
    web.stop()
    server.kill()
    web.start(stoppable_broker, stoppable_database)
    assert web.get("/api/v1/readyz", None).status == 503
    server.start()
    eventually(lambda: web.get("/api/v1/readyz", None).status == 200)
    eventually(lambda: web.post_retrying(EVENTS, event("after")).status == 202)


def test_no_worker_crashed_during_the_outage_tests(web):
    web.assert_no_worker_was_lost()
