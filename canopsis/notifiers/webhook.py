"""Webhook: posts a notification, and decides from the response whether to retry."""

from __future__ import annotations

import re
from typing import Annotated
from urllib.parse import urlsplit

import msgspec

from canopsis.core.rules.notification import Message
from canopsis.errors import DeliveryError, HttpError, InputError, bounded
from canopsis.http_client import Client, Response, host_of
from canopsis.notifiers.notifier import Notifier, Receipt, Settings, secret, secret_url, setting

MOST_SHOWN = 400
"""Characters of an answer that a receipt keeps."""

_AGAIN = frozenset({408, 425, 429})
"""Refusals of 4xx that are of the moment, not of the message."""

_FAILURE = re.compile(r'"ok"\s*:\s*false(?:.*?"error"\s*:\s*"(\w+))?|returned HTTP error (\d+)', re.DOTALL)
"""What Slack and Teams say with a status of 200 when they did not take a message."""

_FAILURES_AGAIN = frozenset({"ratelimited", "rate_limited", "internal_error", "fatal_error", "service_unavailable"})

_LONGEST_WAIT = 3600.0
_NAME = re.compile(r"[!#$%&'*+.^_`|~0-9A-Za-z-]{1,100}")
_VALUE = re.compile(r"[\t\x20-\x7e\x80-\xff]{0,4000}")
_OURS = frozenset({"content-length", "transfer-encoding", "host", "connection"})


class WebhookSettings(Settings, frozen=True):
    """Where it goes, and how."""

    url: Annotated[str, secret_url("The address that receives the message: http:// or https://.")]
    headers: Annotated[dict[str, str], secret("More HTTP headers, such as Authorization.")] = msgspec.field(
        default_factory=dict
    )
    timeout: Annotated[float, setting("Seconds before an attempt fails.", ge=0.1, le=30)] = 10.0
    verify: Annotated[bool, setting("Refuse a server whose certificate is not trusted.")] = True
    ca_file: Annotated[str, setting("Trusted certificates on the hosts of the engines; empty: the system's.")] = ""

    def check(self) -> None:
        """Raise InputError for what the types do not tell."""
        allowed = "http:// or https:// with a host, without credentials (put them in an Authorization header)"
        try:
            parts = urlsplit(self.url)
            good = parts.scheme in ("http", "https") and bool(parts.hostname) and parts.port != 0
        except ValueError:
            raise InputError("url", "", allowed) from None
        if not good or "@" in parts.netloc or not self.url.isascii() or not self.url.isprintable() or " " in self.url:
            raise InputError("url", "", allowed)
        for name, value in self.headers.items():
            if not _NAME.fullmatch(name) or name.lower() in _OURS or not _VALUE.fullmatch(value):
                raise InputError(f"headers.{name}", "", f"valid HTTP headers, except {', '.join(sorted(_OURS))}")


def deliver(message: Message, settings: WebhookSettings) -> Receipt:
    """Post ``message``. Raises DeliveryError."""
    return post(settings, message.id, body_of(message))


def post(settings: WebhookSettings, message_id: str, body: bytes) -> Receipt:
    """Post ``body``, JSON unless the headers of ``settings`` say otherwise. Raises DeliveryError."""
    headers = {"Content-Type": "application/json", "Idempotency-Key": message_id, **settings.headers}
    client = Client(settings.timeout, settings.ca_file, settings.verify, max_bytes=4 * MOST_SHOWN)
    try:
        return _receipt(client.request("POST", settings.url, body, headers))
    except HttpError as error:
        raise DeliveryError(f"{host_of(settings.url)}: {error}", again=True) from None


def body_of(message: Message) -> bytes:
    """Return what is posted: what the template of the rule made, or the alert with what the message is about."""
    if message.body is not None:
        return message.body.encode()
    own = {"notification_id": message.id, "rule": message.rule, "subject": message.subject}
    return msgspec.json.encode({**own, "happened": message.happened, **message.alert})


def _receipt(response: Response) -> Receipt:
    """Return the receipt of an answer. Raises DeliveryError."""
    status, said = response.status, response.content.decode("utf-8", "replace").strip()
    receipt = f"{status} {response.reason}{': ' if said else ''}{bounded(said, MOST_SHOWN)}"
    if 200 <= status < 300:
        if found := _FAILURE.search(said):
            code = found[1] or found[2] or ""
            raise DeliveryError(receipt, again=code in _FAILURES_AGAIN or (code.isdecimal() and _is_later(int(code))))
        return receipt
    if 300 <= status < 400:
        raise DeliveryError(f"{receipt} (redirects are not followed: set url to the new address)", again=False)
    raise DeliveryError(receipt, again=_is_later(status), after=min(response.retry_after or 0.0, _LONGEST_WAIT))


def _is_later(status: int) -> bool:
    return status >= 500 or status in _AGAIN


NOTIFIER = Notifier("webhook", "HTTP POST of JSON, or of a rendered template.", WebhookSettings, deliver)
