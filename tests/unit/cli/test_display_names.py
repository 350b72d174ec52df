"""Commands show names to a person, and ids to a script."""

import json
import sys

import pytest

from canopsis.cli.main import main
from canopsis.client.apiclient import ApiResponse

ALARM = {"_id": "a", "state": 2, "status": 1, "created": 0.0, "component": "sw1", "team": "net"}
HOST = {"_id": "component:sw1", "type": "component", "name": "sw1", "state": 2, "services": {}, "team": "net"}
PERIOD = {"start": "2025-01-01T00:00:00Z", "stop": "2025-01-02T00:00:00Z"}


@pytest.fixture(autouse=True)
def lists(api):
    """The lists that the key may read, by the end of their path."""
    readable = {
        "teams": [{"id": "net", "name": "Core Network"}],
        "contacts": [{"id": "bob", "user": "bdurand", "name": "Bob Durand"}],
        "alarms": [ALARM | {"ack": {"author": "bdurand"}, "assignee": {"name": "net"}}],
        "steps": [{"t": 0, "type": "ack", "value": 2, "author": "bdurand", "message": ""}],
        "alarm-groups": [{"value": "net", "count": 1, "state": 2, "unhandled": 1}],
        "hosts": [HOST],
        "entities": [HOST | {"inherited": {"owner": "bob"}}],
        "rotas": [{"id": "ops", "name": "Night watch"}],
        "on-call": [{"rota": "ops", "shadows": []} | dict.fromkeys(("first", "second", "next", "until", "gap"))],
        "overrides": [{"id": "o1", "contact": "bob"} | PERIOD],
    }

    def respond(request):
        data = readable.get(request.path.rpartition("/")[2])
        return ApiResponse(200 if data else 403, "", json.dumps({"data": data, "total": 1, "older": None}).encode())

    api.respond = respond
    return readable


@pytest.fixture
def run(capsys, monkeypatch):
    def run_command(line, *, is_terminal=True):
        monkeypatch.setattr(sys.stdout, "isatty", lambda: is_terminal)
        assert main(line.split()) == 0
        return capsys.readouterr().out

    return run_command


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("alarms", "Bob Durand"),
        ("alarms --steps", "Bob Durand"),
        ("alarms --columns assignee", "Core Network"),
        ("alarms --group-by team", "Core Network"),
        ("hosts", "Core Network"),
        ("entities list", "Bob Durand"),
        ("on-call now", "Night watch"),
        ("on-call overrides ops", "Bob Durand"),
    ],
)
def test_a_terminal_shows_names_while_pipes_and_json_keep_the_ids(run, line, name):
    assert name in run(line)
    assert name not in run(line, is_terminal=False)
    assert name not in run(f"{line} --json")


def test_a_key_that_may_not_read_names_still_gets_the_list(run, lists):
    del lists["teams"], lists["contacts"]
    assert run("alarms --columns team,ack").split()[2:4] == ["net", "bdurand"]
