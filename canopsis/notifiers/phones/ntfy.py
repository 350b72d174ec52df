"""ntfy: a push notification, published as JSON."""

from __future__ import annotations

import re
from typing import Annotated, Any

from canopsis.core.rules.notification import Message
from canopsis.errors import InputError
from canopsis.notifiers.http_call import HttpSettings, basic, check_token, check_url, request
from canopsis.notifiers.notifier import Notifier, Receipt, secret, setting
from canopsis.notifiers.texts import content_of, fitted, headline_of, json_size, subject_of, tone_of

_PRIORITIES = {"ok": 2, "warning": 3, "unknown": 4, "digest": 4, "critical": 5}
_TOPIC = re.compile(r"[A-Za-z0-9_-]{1,64}")
_MOST_TITLE = 500
_MOST_MESSAGE = 3000
"""Bytes. The server makes an attachment of more than 4,096, and phones get 4,000 with all other fields."""


class NtfySettings(HttpSettings, frozen=True):
    """The server, the topic and the login."""

    url: Annotated[str, setting("The URL of the server without the topic, such as https://ntfy.sh.")]
    topic: Annotated[str, secret("The topic. On a public server, whoever knows it can read it.")]
    token: Annotated[str, secret("An access token; empty: none.")] = ""
    user: Annotated[str, setting("The user name for HTTP Basic authentication; empty: no login.")] = ""
    password: Annotated[str, secret("The password of this user.")] = ""

    def check(self) -> None:
        """Raise InputError for what the types do not tell."""
        check_url(self.url, credentials="put them in user and password")
        if not _TOPIC.fullmatch(self.topic):
            raise InputError("topic", "", "1 to 64 letters, digits, _ or -")
        if self.token:
            check_token(self.token)
        if self.token and self.user:
            raise InputError("user", self.user, "either token, or user and password")


def deliver(message: Message, settings: NtfySettings) -> Receipt:
    """Publish ``message``. Raises DeliveryError."""
    sent: dict[str, Any] = {
        "topic": settings.topic,
        "title": fitted(headline_of(message), _MOST_TITLE, json_size),
        # Of an empty message ntfy makes the word "triggered".
        "message": fitted(content_of(message) or subject_of(message), _MOST_MESSAGE, json_size),
        "priority": _PRIORITIES[tone_of(message)],
    }
    if message.link:
        sent["click"] = message.link
    answer = request(settings, "POST", f"{settings.url.rstrip('/')}/", sent, _login(settings))
    answer.confirmed(answer.at("event") == "message", "ntfy")
    return f"published as message {answer.at('id')}"


def _login(settings: NtfySettings) -> dict[str, str]:
    if settings.user:
        return basic(settings.user, settings.password)
    return {"Authorization": f"Bearer {settings.token}"} if settings.token else {}


NOTIFIER = Notifier("ntfy", "Push notifications by ntfy.", NtfySettings, deliver)
