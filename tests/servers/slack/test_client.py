"""How the Slack app reads failures, tests its tokens, and posts without a database."""

from contextlib import closing

import pytest
from flask import Flask

from canopsis.api.slack.connection import check_app_token
from canopsis.core.slack import SlackSettings
from canopsis.errors import DeliveryError
from canopsis.notifiers.chat._slack_client import SlackClient
from canopsis.notifiers.chat.slack_app import build_post
from canopsis.ops.watchdog.fallback import Fallback, select_needed
from tests.support.messages import PROBLEM
from tests.support.services import ScriptedResponse
from tests.support.slack import BOT_TOKEN, Workspace, mentions_in, not_ok


@pytest.fixture
def slack():
    with closing(Workspace()) as workspace:
        yield workspace


@pytest.fixture
def client(slack):
    return SlackClient(SlackSettings(id="default", **slack.settings))


@pytest.mark.parametrize(
    ("response", "is_retried", "pause"),
    [
        (not_ok("token_revoked"), False, 0),
        (not_ok("internal_error"), True, 0),
        (not_ok("ratelimited", 429, {"Retry-After": "30"}), True, 30),
        (ScriptedResponse(200, f"<html>Blocked: Bearer {BOT_TOKEN}</html>"), True, 0),
    ],
)
def test_only_temporary_failures_are_retried(slack, client, response, is_retried, pause):
    slack.failures["chat.postMessage"] = [response]
    with pytest.raises(DeliveryError) as caught:
        client.post("#ops", build_post(PROBLEM))
    assert (caught.value.again, caught.value.after) == (is_retried, pause)
    assert BOT_TOKEN not in str(caught.value)


def test_a_page_whose_blocks_are_rejected_is_posted_as_text(slack, client):
    slack.failures["chat.postMessage"] = [not_ok("invalid_blocks")]
    client.post("#ops", build_post(PROBLEM, user_ids=["UALICE"]))
    [post] = slack.posts
    assert ("blocks" in post, mentions_in(post)) == (False, {"@UALICE"})


def test_the_token_tests_find_a_missing_scope_and_a_blocked_websocket(slack, client):
    slack.scopes, slack.allows_sockets = "commands", False
    with pytest.raises(DeliveryError, match="lacks chat:write"):
        client.check_bot_token()
    with pytest.raises(DeliveryError, match="No WebSocket connection"):
        check_app_token(client.settings, Flask(__name__))


def test_the_watchdog_keeps_the_tokens_only_if_the_fallback_posts_with_them(slack):
    documents = {
        "slack-settings": [{"id": "default", **slack.settings}],
        "receiver": [{"id": "room", "notifier": "slack_app", "settings": {"channel": "#ops"}}],
        "notification-settings": [{"id": "default", "fallback": ["room"]}],
        "contact": [],
    }
    assert Fallback(select_needed(documents)).send(["room"], lambda _name: PROBLEM)["room"].is_delivered
    assert len(slack.posts) == 1
    documents["notification-settings"][0]["fallback"] = ["rota:ops"]
    assert BOT_TOKEN not in str(select_needed(documents))
