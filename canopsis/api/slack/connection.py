"""A Socket Mode connection: an outgoing WebSocket, over which Slack sends clicks and commands."""

from __future__ import annotations

import select
from contextlib import closing, suppress
from typing import Any

from flask import Flask
from slack_sdk.errors import SlackClientNotConnectedError
from slack_sdk.socket_mode import SocketModeClient
from slack_sdk.socket_mode.request import SocketModeRequest
from slack_sdk.socket_mode.response import SocketModeResponse

from canopsis.api.slack.interactions import handle_click, handle_command
from canopsis.core.slack import SlackSettings
from canopsis.errors import DeliveryError, bounded
from canopsis.notifiers.chat._slack_client import SlackClient
from canopsis.notifiers.chat.slack import preview_text
from canopsis.notifiers.notifier import tls_context
from canopsis.outbound.http_client import host_of
from canopsis.outbound.proxy import site_proxy


class SlackConnection(SocketModeClient):
    """It reconnects by itself only when Slack asks for that. Call ``ensure_connected`` regularly."""

    def __init__(self, settings: SlackSettings, app: Flask) -> None:
        self._app = app
        self._last_error = ""
        client = SlackClient(settings)
        client.ssl = tls_context(settings.ca_file, verify=True)
        super().__init__(
            settings.app_token,
            web_client=client,
            auto_reconnect_enabled=False,
            concurrency=4,
            on_error_listeners=[self._record_error],
        )
        self.socket_mode_request_listeners.append(self._handle_envelope)

    def issue_new_wss_url(self) -> str:
        url, proxy = super().issue_new_wss_url(), site_proxy()
        self.proxy = proxy.url if proxy.applies_to(url) else None
        self.proxy_headers = proxy.login_headers()
        return url

    def ensure_connected(self) -> None:
        """Raises DeliveryError."""
        self._close_if_dropped()
        self._last_error = "the handshake was rejected"
        self.connect_to_new_endpoint()
        if not self.is_connected():
            reason = f"No WebSocket connection to {host_of(self.wss_uri or '')}: {self._last_error}."
            raise DeliveryError(f"{reason} Allow it in your firewall or proxy.", again=True)

    def _handle_envelope(self, _client: object, envelope: SocketModeRequest) -> None:
        payload, command_response, click_reply = envelope.payload, None, ""
        # The API's operations and its audit trail expect a request.
        with self._app.test_request_context("/slack", method="POST"):
            if envelope.type == "slash_commands":
                command_response = {"response_type": "ephemeral", "text": preview_text(handle_command(payload))}
            elif payload.get("type") == "block_actions":
                click_reply = handle_click(payload)
        # The envelope is acknowledged only now, so that Slack warns the person if this process dies before.
        with suppress(SlackClientNotConnectedError):
            self.send_socket_mode_response(SocketModeResponse(envelope.envelope_id, command_response))
        if click_reply:
            self._reply_privately(payload, click_reply)

    def _reply_privately(self, click: dict[str, Any], text: str) -> None:
        reply = {"channel": click["channel"]["id"], "user": click["user"]["id"], "text": preview_text(text)}
        self.web_client.chat_postEphemeral(**reply)
        # Slack does not report whether the person is looking at the channel or at the thread.
        if thread_ts := click["message"].get("thread_ts"):
            self.web_client.chat_postEphemeral(**reply, thread_ts=thread_ts)

    def _close_if_dropped(self) -> None:
        # If the peer closes without a close frame, the SDK reads in a busy loop until several pings have failed.
        session = self.current_session
        if session is None or (sock := session.sock) is None:
            return
        with suppress(ValueError):  # The SDK has just closed the socket.
            poller = select.poll()
            poller.register(sock, select.POLLRDHUP)
            if poller.poll(0):
                session.close()

    def _record_error(self, error: Exception) -> None:
        self._last_error = bounded(str(error))


def check_app_token(settings: SlackSettings, app: Flask) -> None:
    """Open a connection, because a firewall can allow the API and still block the WebSocket. Raises DeliveryError."""
    with closing(SlackConnection(settings, app)) as connection:
        connection.ensure_connected()
