"""Mattermost: a post in Markdown, sent to an incoming webhook."""

from __future__ import annotations

import re
from typing import Annotated
from urllib.parse import quote

from canopsis.core.rules.notification import Message
from canopsis.notifiers.http_call import HttpSettings, check_url, request
from canopsis.notifiers.notifier import Notifier, Receipt, secret_url, setting
from canopsis.notifiers.texts import OPEN, UNSEEN, content_of, fitted, headline_of, tone_of, without_mentions

_MOST_POST = 4000
"""Characters that every server keeps in one post. It splits a longer one, and with it the block of code."""

_MARKUP = re.compile(r"[\\`*_~\[\]<>&|#$!]")
_FENCE = re.compile(r"`(?=``)")


class MattermostSettings(HttpSettings, frozen=True):
    """The webhook, and where it posts."""

    url: Annotated[str, secret_url("The URL of an incoming webhook.")]
    channel: Annotated[
        str, setting("The name of a channel as in its URL, or @user; empty: the webhook's channel.", max_length=200)
    ] = ""
    mention: Annotated[str, setting("Whom a problem mentions, such as @here or @alice.", max_length=200)] = ""

    def check(self) -> None:
        """Raise InputError for what the types do not tell."""
        check_url(self.url)


def deliver(message: Message, settings: MattermostSettings) -> Receipt:
    """Post ``message``. Raises DeliveryError."""
    post = {"text": _text(message, settings)} | ({"channel": settings.channel} if settings.channel else {})
    answer = request(settings, "POST", settings.url, post)
    return answer.confirmed(answer.content.strip() == b"ok", "Mattermost").receipt


def _text(message: Message, settings: MattermostSettings) -> str:
    headline = _MARKUP.sub(r"\\\g<0>", without_mentions(headline_of(message)))
    mention = "" if tone_of(message) == "ok" else settings.mention
    link = message.link and f"[{OPEN}]({quote(message.link, safe=':/?&=#%[]')})"
    head, foot = f"##### {headline}\n", f"{mention} {link}".strip()
    # Mattermost finds neither markup nor mentions in code.
    code = fitted(_FENCE.sub(f"`{UNSEEN}", content_of(message)), _MOST_POST - len(f"{head}```\n\n```\n{foot}"))
    return f"{head}```\n{code}\n```\n{foot}" if code else head + foot


NOTIFIER = Notifier("mattermost", "Mattermost, by an incoming webhook.", MattermostSettings, deliver)
