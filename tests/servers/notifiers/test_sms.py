"""The SMS notifier against fake Kannel, Twilio and JSON gateways on loopback."""

from base64 import b64encode
from dataclasses import replace
from typing import Any
from urllib.parse import parse_qsl

import pytest

from canopsis.notifiers.phones import sms
from tests.support.messages import ACK_LINK, DIGEST, END, LINK, LONG, PAGE, PROBLEM, STORM, TEST, failure, message, send
from tests.support.services import (
    KEY,
    Request,
    ScriptedResponse,
    Service,
    demand,
    fields,
    json_of,
    list_of,
    serving,
    text,
)

ONE, TWO, THREE = NUMBERS = ["+33600000001", "+33600000002", "+33600000003"]
PASSWORD = f"{KEY} &é"


class Kannel(Service):
    def settings(self) -> dict[str, Any]:
        login = {"url": f"{self.url}/cgi-bin/sendsms?username=canopsis", "secret_fields": {"password": PASSWORD}}
        return login | {"method": "GET", "expect": "Accepted", "to": [ONE]}

    def take(self, request: Request) -> ScriptedResponse:
        demand(
            (request.method, request.path, request.body) == ("GET", "/cgi-bin/sendsms", b""), 404, "Unknown request."
        )
        login = (request.query.get("username"), request.query.get("password"))
        demand(login == ("canopsis", PASSWORD), 403, "Authorization failed for sendsms")
        self.seen.append(f"{request.query['to']} {request.query['text']}")
        return ScriptedResponse(202, "0: Accepted for delivery")


class Twilio(Service):
    def settings(self) -> dict[str, Any]:
        wanted = {"From": "+15550001", "To": "{{ to }}", "Body": "{{ text }}"}
        return {"url": f"{self.url}/Messages.json", "user": "AC1", "password": KEY, "fields": wanted, "to": [ONE]}

    def take(self, request: Request) -> ScriptedResponse:
        login = f"Basic {b64encode(f'AC1:{KEY}'.encode()).decode()}"
        demand(request.headers["Authorization"] == login, 401, {"code": 20003})
        demand(request.headers.get_content_type() == "application/x-www-form-urlencoded", 400, {"code": 21604})
        form = dict(parse_qsl(request.body.decode()))
        demand(request.method == "POST" and form.keys() == {"From", "To", "Body"}, 400, {"code": 21604})
        self.seen.append(f"{form['To']} {form['Body']}")
        return ScriptedResponse(201, {"status": "queued"})


class Nested(Service):
    def settings(self) -> dict[str, Any]:
        wanted = {"to": [{"number": "{{ to }}"}], "text": "{{ text }}", "flash": False, "reference": "{{ id }}"}
        return {"url": self.url, "format": "json", "headers": {"X-Key": KEY}, "fields": wanted, "to": [ONE]}

    def take(self, request: Request) -> ScriptedResponse:
        demand(request.headers["X-Key"] == KEY, 401, "no key")
        wanted = {"to": list_of(fields({"number": text()})), "text": text(160), "flash": {"type": "boolean"}}
        sent = json_of(request, fields(wanted | {"reference": {"const": "n1"}}))
        self.seen.append(f"{sent['to'][0]['number']} {sent['text']}")
        return ScriptedResponse(200)


@pytest.fixture
def gateway():
    with serving(Kannel()) as kannel:
        yield kannel


@pytest.mark.parametrize("kind", [Kannel, Twilio, Nested])
def test_special_characters_reach_the_sms_gateway_unchanged(kind):
    with serving(kind()) as gateway:
        send("sms", message(output='é "100%" &to=+1 {{ id }}\tnext'), gateway.settings())
    assert gateway.seen == [f'{ONE} CRITICAL sw1: é "100%" &to=+1 {{{{ id }}}} next {LINK}']


def test_each_sort_of_message_is_one_short_line(gateway):
    for notification in (STORM, END, TEST, replace(PROBLEM, body="Call\nme"), DIGEST, LONG["emoji"]):
        send("sms", notification, gateway.settings() | {"length": 60})
    assert [sent_text.removeprefix(f"{ONE} ") for sent_text in gateway.seen] == [
        "CRITICAL sw1 is down: 480 related alarms on 60 hosts - no...",
        "Resolved: sw1",
        "Test: This is a test",
        "Call me",
        "300 messages - [warning] db0: opened; [warning] db1: ...",
        f"CRITICAL {'🔥' * 48}...",
    ]


def test_double_width_gsm_characters_do_not_overflow_one_sms(gateway):
    send("sms", replace(PROBLEM, body="[x]" * 50), gateway.settings())
    text = gateway.seen[0].removeprefix(f"{ONE} ")
    assert len(text) + text.count("[") + text.count("]") == 160


def test_the_acknowledge_link_is_sent_if_it_leaves_room_for_the_subject(gateway):
    for length in (160, 60):
        send("sms", PAGE, gateway.settings() | {"length": length})
    send("sms", replace(PAGE, subject="x" * 200), gateway.settings())
    assert [sent_text.removeprefix(f"{ONE} ") for sent_text in gateway.seen] == [
        f"CRITICAL sw1: no answer to ping {ACK_LINK}",
        "CRITICAL sw1: no answer to ping",
        f"{'x' * 118}... {ACK_LINK}",
    ]


@pytest.mark.parametrize(
    ("said", "reached", "after"),
    [(ScriptedResponse(500), [ONE, THREE], 0), (ScriptedResponse(429, "", {"Retry-After": "9"}), [ONE], 9)],
)
def test_a_retry_goes_only_to_the_numbers_not_yet_reached(gateway, said, reached, after):
    settings, gateway.script = gateway.settings() | {"to": NUMBERS}, [None, said]
    error = failure("sms", PROBLEM, settings)
    assert (error.again, error.reached, error.after) == (True, reached, after)
    send("sms", replace(PROBLEM, reached=frozenset(error.reached)), settings)
    assert sorted(sent_text.split()[0] for sent_text in gateway.seen) == NUMBERS


def test_a_slow_gateway_defers_the_remaining_numbers_to_the_next_attempt(gateway, monkeypatch):
    monkeypatch.setattr(sms, "MAX_ATTEMPT_SECONDS", 0.0)
    error = failure("sms", PROBLEM, gateway.settings() | {"to": NUMBERS})
    assert (error.again, error.reached, str(error).endswith("2 not tried yet")) == (True, [ONE], True)


def test_a_rejected_number_does_not_block_the_other_numbers(gateway):
    gateway.script = [ScriptedResponse(400, "no such number")]
    receipt = send("sms", PROBLEM, gateway.settings() | {"to": [ONE, TWO]})
    assert receipt == f"not for {ONE}: 400 Bad Request: no such number; {TWO}: 202 Accepted: 0: Accepted for delivery"


@pytest.mark.parametrize(
    ("sent", "not_sent"),
    [
        ({"messages": [{"status": "0"}]}, {"messages": [{"status": "9", "error-text": "Quota Exceeded"}]}),
        ({"validReceivers": [ONE], "invalidReceivers": []}, {"validReceivers": [], "invalidReceivers": [ONE]}),
        ({"success": True}, {"success": False, "error": "Out of quota"}),
        ("ID: 5c1e07a2", "ERR: 301, No Credit Left"),
    ],
    ids=["Vonage", "OVHcloud", "Textbelt", "Clickatell"],
)
def test_a_known_gateway_error_in_a_200_response_fails_the_delivery_by_default(gateway, sent, not_sent):
    gateway.script = [ScriptedResponse(200, sent), ScriptedResponse(200, not_sent)]
    settings = gateway.settings() | {"expect": ""}
    assert send("sms", PROBLEM, settings).startswith(f"{ONE}: 200 OK")
    assert not failure("sms", PROBLEM, settings).again


def test_a_200_without_the_expected_text_fails_and_shows_no_secret(gateway):
    gateway.script = [ScriptedResponse(200, f"ERR no credit for password={KEY}%20%26%C3%A9")]
    error = failure("sms", PROBLEM, gateway.settings())
    assert error.again is False
    assert (
        str(error) == f"not for {ONE}: 200 OK: ERR no credit for password=******** "
        "(the answer lacks Accepted: check the gateway, or the setting expect)"
    )


def test_a_number_reaches_the_gateway_without_its_spaces(gateway):
    send("sms", PROBLEM, gateway.settings() | {"to": ["+33 6 00 00 00 01"]})
    assert gateway.shown.split()[0] == ONE
