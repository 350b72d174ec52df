"""The requests and output of ``canopsis ticket``."""

import json

import pytest

from canopsis.cli import ticket
from canopsis.client.apiclient import ApiResponse
from tests.unit.cli.cli_fakes import ALARM_ID

ACCEPTED = {"alarm_id": "a1", "event_id": "e1", "status": "accepted"}
WAITING = {"_id": "n1", "event_id": "e1", "state": "waiting"}
ANOTHER = {"_id": "n0", "event_id": "e0", "state": "sent", "receipt": "of a rule"}


def answer(api, *answers: list[dict[str, str]]):
    """Answer with each in turn, and with the last one from then on."""
    left = list(answers)
    api.respond = lambda _: ApiResponse(200, "OK", json.dumps({"data": left.pop(0) if left[1:] else left[0]}).encode())


@pytest.mark.parametrize(
    ("result", "code", "expected_text"),
    [
        ({"state": "sent", "receipt": "made OPS-7"}, 0, "desk: made OPS-7"),
        ({"reason": "503 Busy"}, 1, "desk: 503 Busy; it is tried again"),
        (
            {"state": "failed", "reason": "401"},
            1,
            "401; to try again: canopsis api POST /api/v1/notifications/n1/retry",
        ),
    ],
)
def test_command_waits_for_the_result_of_its_own_notification(api, capsys, result, code, expected_text):
    answer(api, [{"_id": "a1"}], [ACCEPTED], [ANOTHER, WAITING], [ANOTHER, WAITING | result])
    assert ticket.main(["k7qx-27ab", "desk"]) == code
    assert (api.asked[1].path, api.asked[1].json) == ("/api/v1/alarms/a1/send", {"receiver": "desk"})
    assert expected_text in capsys.readouterr()[code]


@pytest.mark.parametrize(("seconds", "code"), [("0", 0), ("0.01", 1)])
def test_pending_ticket_is_a_failure_only_when_waiting_was_requested(api, capsys, seconds, code):
    answer(api, [ACCEPTED], [])
    assert ticket.main([ALARM_ID, "desk", "--wait", seconds]) == code
    assert "desk: queued" in capsys.readouterr()[code]


def test_api_error_is_printed(api, capsys):
    api.refuse(409, "it has the ticket OPS-7 there")
    assert ticket.main([ALARM_ID, "desk"]) == 1
    assert "OPS-7" in capsys.readouterr().err
