"""Sends notifications as a Telegram bot, with ``sendMessage`` of the Bot API."""

import re
from dataclasses import replace
from html import escape
from typing import Annotated, Any

import msgspec

from canopsis.core.notifications.messages.message import Message
from canopsis.errors import InputError
from canopsis.notifiers.buttons import DASHBOARD, SOURCE, buttons_of, fit_links, post_with_fallback
from canopsis.notifiers.http_call import HttpResponse, HttpSettings, check_url, request
from canopsis.notifiers.notifier import Notifier, Receipt, secret, setting
from canopsis.notifiers.texts import fit_content, headline_of, utf16_size, without_mentions

_MAX_TEXT = 4096
"""Telegram's limit on the length of a message, not counting markup."""

_LAYOUT_SIZE = 150
"""Characters reserved for the line breaks, colons and dashes between the parts of a message."""

_MAX_LINKS = 1500
"""The maximum number of characters for URLs that are written in the text instead of shown as buttons."""

_TOKEN = re.compile(r"[0-9]+:[A-Za-z0-9_-]+")
_CHAT = re.compile(r"-?[0-9]+|@[A-Za-z0-9_]+")


class TelegramSettings(HttpSettings, frozen=True):
    """The Telegram bot, and the chat that it writes to."""

    token: Annotated[str, secret("The token of the bot, from @BotFather.")]
    # YAML parses a chat id as a number, but forms should show a text field.
    chat: Annotated[
        str | int,
        setting("The id of a chat, such as -1001234567890, or @channel.", extra_json_schema={"type": "string"}),
    ]
    topic: Annotated[int, setting("The id of a topic in a forum; 0: none.", ge=0)] = 0
    url: Annotated[str, setting("The URL of the API.")] = "https://api.telegram.org"

    def check(self) -> None:
        check_url(self.url)
        if not _TOKEN.fullmatch(self.token):
            raise InputError("token", "", "the token from @BotFather: digits, a colon, then letters and digits")
        if not _CHAT.fullmatch(str(self.chat)):
            raise InputError("chat", self.chat, "the id of a chat, such as -1001234567890, or @ and a channel's name")


def deliver(message: Message, settings: TelegramSettings) -> Receipt:
    response, remark = _send(message, settings), ""
    if new_chat := response.at("parameters", "migrate_to_chat_id"):
        response = _send(message, msgspec.structs.replace(settings, chat=str(new_chat)))
        remark = f"; the group has become the supergroup {new_chat}, so set that as the chat"
    response.confirmed(response.at("ok") is True, "Telegram")
    return f"sent as message {response.at('result', 'message_id')}{remark}"


def _send(message: Message, settings: TelegramSettings) -> HttpResponse:
    url = f"{settings.url.rstrip('/')}/bot{settings.token}/sendMessage"
    return post_with_fallback(
        lambda body: _with_api_status(request(settings, "POST", url, body, keep_alive=True)),
        with_buttons=_build_post(message, settings, with_buttons=True),
        without_buttons=_build_post(message, settings, with_buttons=False),
    )


def _with_api_status(response: HttpResponse) -> HttpResponse:
    """Return the response with the error code and the retry delay that Telegram reports in the JSON body."""
    code, wait = response.at("error_code"), response.at("parameters", "retry_after")
    status = code if isinstance(code, int) else response.status
    return replace(response, status=status, retry_after=wait if isinstance(wait, int) else response.retry_after)


def _build_post(message: Message, settings: TelegramSettings, *, with_buttons: bool) -> dict[str, Any]:
    buttons = buttons_of(message)
    # Telegram also drops a text link whose URL it rejects, so the fallback spells the URLs out.
    links = [] if with_buttons else [f"{label}: {url}" for label, url in buttons]
    if with_buttons:
        # Telegram would reject all buttons for a host without a dot, which is common in the links of Prometheus.
        of_source = [button for button in buttons if button.label in (DASHBOARD, SOURCE)]
        rejected = [button for button in of_source if "." not in button.url.split("/")[2]]
        links = [f"{label}: {url}" for label, url in rejected]
        buttons = [button for button in buttons if button not in rejected]

    post: dict[str, Any] = {
        "chat_id": settings.chat,
        "text": _format_text(message, "\n".join(fit_links(links, _MAX_LINKS))),
        "parse_mode": "HTML",
        "link_preview_options": {"is_disabled": True},
    }
    if settings.topic:
        post["message_thread_id"] = settings.topic
    if with_buttons and buttons:
        post["reply_markup"] = {"inline_keyboard": [[{"text": label, "url": url}] for label, url in buttons]}
    return post


def _format_text(message: Message, links: str) -> str:
    headline = headline_of(message)
    content = fit_content(message.content, _MAX_TEXT - _LAYOUT_SIZE - _size(headline) - len(links), _size)
    paragraphs = (
        f"<b>{_escape(headline)}</b>",
        _escape(content.reason),
        # Telegram finds no mentions, commands or links in <pre>.
        content.output and f"<pre>{escape(content.output, quote=False)}</pre>",
        "\n".join(f"<b>{label}:</b> {_escape(value)}" for label, value in content.facts),
        _escape(content.next_step),
        _escape("\n".join(content.list_lines)),
        escape(links, quote=False),
    )
    return "\n\n".join(filter(None, paragraphs))


def _escape(text: str) -> str:
    return escape(without_mentions(text), quote=False)


def _size(text: str) -> int:
    return utf16_size(without_mentions(text))


NOTIFIER = Notifier("telegram", "Telegram, by a bot.", TelegramSettings, deliver)
