"""Slack: blocks of plain text, posted to an incoming webhook."""

from __future__ import annotations

from html import escape
from typing import Annotated, Any

from canopsis.core.rules.notification import Message
from canopsis.notifiers.http_call import HttpSettings, check_url, request
from canopsis.notifiers.notifier import Notifier, Receipt, secret_url, setting
from canopsis.notifiers.texts import OPEN, content_of, fitted, headline_of, tone_of, utf16_size, without_mentions
from canopsis.notifiers.webhook import taken

_MOST_HEADER = 150
_MOST_SECTION = 3000


class SlackSettings(HttpSettings, frozen=True):
    """The webhook, which belongs to one channel."""

    url: Annotated[str, secret_url("The URL of an incoming webhook.")]
    mention: Annotated[str, setting("Whom a problem mentions, such as <!here> or <@U012AB3CD>.", max_length=200)] = ""

    def check(self) -> None:
        """Raise InputError for what the types do not tell."""
        check_url(self.url)


def deliver(message: Message, settings: SlackSettings) -> Receipt:
    """Post ``message``. Raises DeliveryError."""
    answer = taken(request(settings, "POST", settings.url, _post(message, settings)))
    return answer.confirmed(answer.content.strip() == b"ok", "Slack").receipt


def _post(message: Message, settings: SlackSettings) -> dict[str, Any]:
    headline, content = headline_of(message), content_of(message)
    if _size(headline) > _MOST_HEADER:
        content = f"{message.subject}\n\n{content}".strip()
    blocks = [_plain("header", headline, _MOST_HEADER)]
    if content:
        blocks.append(_plain("section", content, _MOST_SECTION))
    mention = "" if tone_of(message) == "ok" else settings.mention
    link = message.link and f"<{_escaped(message.link)}|{OPEN}>"
    if footer := f"{mention} {link}".strip():
        blocks.append({"type": "section", "text": {"type": "mrkdwn", "text": footer}})
    # Beside blocks, the text is what a phone shows in its notification.
    return {"text": _escaped(without_mentions(headline)), "blocks": blocks, "unfurl_links": False}


def _plain(kind: str, text: str, limit: int) -> dict[str, Any]:
    return {"type": kind, "text": {"type": "plain_text", "text": _escaped(fitted(text, limit, _size)), "emoji": False}}


def _escaped(text: str) -> str:
    return escape(text, quote=False)


def _size(text: str) -> int:
    return utf16_size(_escaped(text))


NOTIFIER = Notifier("slack", "Slack, by an incoming webhook.", SlackSettings, deliver)
