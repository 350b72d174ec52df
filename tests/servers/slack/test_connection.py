"""Slack gives an app three seconds to acknowledge a click or a command."""

import threading
from contextlib import closing

import pytest
from flask import Flask

from canopsis.api.slack import connection, interactions
from canopsis.base.translations import load_catalogue
from canopsis.core.slack import SlackSettings
from canopsis.engines.notification_sender.slack import layout
from tests.support.servers import eventually
from tests.support.slack import CHANNEL_ID, Workspace

SLACK_TIMEOUT = 3
CLICK = {"type": "block_actions", "channel": {"id": CHANNEL_ID}, "user": {"id": "UALICE"}, "message": {}}
COMMAND = {"command": "/oncall", "text": "", "channel_id": CHANNEL_ID, "user_id": "UALICE"}


@pytest.mark.long
@pytest.mark.parametrize(("kind", "payload"), [("interactive", CLICK), ("slash_commands", COMMAND)])
def test_requests_are_acknowledged_in_time_while_the_servers_are_slow_and_get_their_reply_later(
    kind, payload, monkeypatch
):
    servers_respond = threading.Event()
    for handler in ("handle_click", "handle_command"):
        monkeypatch.setattr(connection, handler, lambda *_: servers_respond.wait(30) and "Done.")

    with closing(Workspace()) as slack:
        settings = SlackSettings.from_stored(slack.settings | {"id": "default"})
        with closing(connection.SlackConnection(settings, Flask(__name__))) as socket:
            socket.ensure_connected()
            eventually(lambda: slack.sockets)
            for number in range(10):
                slack.sockets[0].send_json({"envelope_id": str(number), "type": kind, "payload": payload})
            try:
                eventually(lambda: len(slack.acknowledgements) == 10, SLACK_TIMEOUT)
            finally:
                servers_respond.set()
            eventually(lambda: [reply["text"] for reply in slack.private_replies] == ["Done."] * 10)
            assert len(slack.acknowledgements) == 10


def test_every_text_of_the_app_has_its_french():
    assert {*interactions.ENGLISH.values(), *layout.ENGLISH.values()} - load_catalogue("fr").keys() == set()
