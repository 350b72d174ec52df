"""Slack: a Block Kit message with buttons, posted to an incoming webhook."""

from __future__ import annotations

from functools import partial
from html import escape
from typing import Annotated, Any

from canopsis.core.notifications.message import Message
from canopsis.notifiers.buttons import ACKNOWLEDGE, Button, buttons_of, post_with_fallback
from canopsis.notifiers.http_call import HttpSettings, check_url, request
from canopsis.notifiers.notifier import Notifier, Receipt, secret_url, setting
from canopsis.notifiers.texts import fitted, headline_of, utf16_size, without_mentions
from canopsis.notifiers.webhook import taken

_MAX_HEADER = 150
_MAX_SECTION = 3000
_MAX_FIELD = 2000
_MAX_FIELDS = 10


class SlackSettings(HttpSettings, frozen=True):
    """The Slack incoming webhook, which posts to one channel."""

    url: Annotated[str, secret_url("The URL of an incoming webhook.")]
    mention: Annotated[str, setting("Whom a problem mentions, such as <!here> or <@U012AB3CD>.", max_length=200)] = ""

    def check(self) -> None:
        check_url(self.url)


def deliver(message: Message, settings: SlackSettings) -> Receipt:
    response = post_with_fallback(
        partial(request, settings, "POST", settings.url, keep_alive=True),
        with_buttons=_build_post(message, settings, with_buttons=True),
        without_buttons=_build_post(message, settings, with_buttons=False),
    )
    return taken(response).confirmed(response.content.strip() == b"ok", "Slack").receipt


def _build_post(message: Message, settings: SlackSettings, *, with_buttons: bool) -> dict[str, Any]:
    headline, content, buttons = headline_of(message), message.content, buttons_of(message)
    is_header_cut = _size(headline) > _MAX_HEADER

    blocks: list[dict[str, Any]] = [{"type": "header", "text": _plain_text(headline, _MAX_HEADER)}]
    blocks += _sections(message.subject if is_header_cut else "", content.reason, content.output)
    fields = [_plain_text(f"{label}: {value}", _MAX_FIELD) for label, value in content.facts]
    for start in range(0, len(fields), _MAX_FIELDS):
        blocks.append({"type": "section", "fields": fields[start : start + _MAX_FIELDS]})
    blocks += _sections(content.next_step, "\n".join(content.list_lines))

    footer = [settings.mention] if settings.mention and message.needs_attention else []
    if not with_buttons:
        footer += [f"<{_escape(url)}|{label}>" for label, url in buttons]
    # One section each, because a section's length is limited and URLs can be long.
    blocks += [
        {"type": "section", "text": {"type": "mrkdwn", "text": text}} for text in footer if len(text) <= _MAX_SECTION
    ]
    if with_buttons and buttons:
        blocks.append({"type": "actions", "elements": [_button(button) for button in buttons]})

    # When a message has blocks, Slack uses the text for push notifications.
    return {"text": _escape(without_mentions(headline)), "blocks": blocks, "unfurl_links": False}


def _sections(*texts: str) -> list[dict[str, Any]]:
    return [{"type": "section", "text": _plain_text(text, _MAX_SECTION)} for text in texts if text]


def _button(button: Button) -> dict[str, Any]:
    element = {"type": "button", "text": {"type": "plain_text", "text": button.label}, "url": button.url}
    return element | {"style": "primary"} if button.label == ACKNOWLEDGE else element


def _plain_text(text: str, limit: int) -> dict[str, Any]:
    return {"type": "plain_text", "text": _escape(fitted(text, limit, _size)), "emoji": False}


def _escape(text: str) -> str:
    return escape(text, quote=False)


def _size(text: str) -> int:
    return utf16_size(_escape(text))


NOTIFIER = Notifier("slack", "Slack, by an incoming webhook.", SlackSettings, deliver)
