"""Telegram: a message of a bot, by ``sendMessage`` of the Bot API."""

from __future__ import annotations

import re
from dataclasses import replace
from html import escape
from typing import Annotated, Any

from canopsis.core.rules.notification import Message
from canopsis.errors import InputError
from canopsis.notifiers.http_call import Answer, HttpSettings, check_url, request
from canopsis.notifiers.notifier import Notifier, Receipt, secret, setting
from canopsis.notifiers.texts import OPEN, content_of, fitted, headline_of, utf16_size, without_mentions

_MOST_TEXT = 4096
"""Without the markup."""

_TOKEN = re.compile(r"[0-9]+:[A-Za-z0-9_-]+")
_CHAT = re.compile(r"-?[0-9]+|@[A-Za-z0-9_]+")


class TelegramSettings(HttpSettings, frozen=True):
    """The bot, and the chat that it writes to."""

    token: Annotated[str, secret("The token of the bot, from @BotFather.")]
    # YAML reads an id as a number; a form asks for a text.
    chat: Annotated[
        str | int,
        setting("The id of a chat, such as -1001234567890, or @channel.", extra_json_schema={"type": "string"}),
    ]
    topic: Annotated[int, setting("The id of a topic in a forum; 0: none.", ge=0)] = 0
    url: Annotated[str, setting("The URL of the API.")] = "https://api.telegram.org"

    def check(self) -> None:
        """Raise InputError for what the types do not tell."""
        check_url(self.url)
        if not _TOKEN.fullmatch(self.token):
            raise InputError("token", "", "the token from @BotFather: digits, a colon, then letters and digits")
        if not _CHAT.fullmatch(str(self.chat)):
            raise InputError("chat", self.chat, "the id of a chat, such as -1001234567890, or @ and a channel's name")


def deliver(message: Message, settings: TelegramSettings) -> Receipt:
    """Send ``message``. Raises DeliveryError."""
    sent: dict[str, Any] = {"chat_id": settings.chat, "text": _text(message), "parse_mode": "HTML"}
    sent["link_preview_options"] = {"is_disabled": True}
    if settings.topic:
        sent["message_thread_id"] = settings.topic
    answer = _judged(request(settings, "POST", f"{settings.url.rstrip('/')}/bot{settings.token}/sendMessage", sent))
    answer.confirmed(answer.at("ok") is True, "Telegram")
    return f"sent as message {answer.at('result', 'message_id')}"


def _judged(answer: Answer) -> Answer:
    """Return the answer with the status and the time to wait that Telegram gives in the body."""
    code, wait = answer.at("error_code"), answer.at("parameters", "retry_after")
    status = code if isinstance(code, int) else answer.status
    return replace(answer, status=status, retry_after=wait if isinstance(wait, int) else answer.retry_after)


def _text(message: Message) -> str:
    headline = without_mentions(headline_of(message))
    content = fitted(content_of(message), _MOST_TEXT - utf16_size(f"{headline}\n\n{OPEN}"), utf16_size)
    # Telegram finds no mentions, commands or links in <pre>.
    parts = (
        f"<b>{escape(headline, quote=False)}</b>",
        content and f"<pre>{escape(content, quote=False)}</pre>",
        message.link and f'<a href="{escape(message.link)}">{OPEN}</a>',
    )
    return "\n".join(filter(None, parts))


NOTIFIER = Notifier("telegram", "Telegram, by a bot.", TelegramSettings, deliver)
