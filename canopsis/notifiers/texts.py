"""The parts of a message for notifiers that lay it out themselves, and how to make them fit."""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Callable

import msgspec

from canopsis.core.alarms.status import STATES
from canopsis.core.rules.notification import Message

OPEN = "Open in Canopsis"
"""The label of the link."""

UNSEEN = "\N{ZERO WIDTH SPACE}"

_ICONS = {"ok": "🟢", "warning": "🟠", "critical": "🔴", "unknown": "🟣", "digest": "📋"}
_MENTION = re.compile(r"(?<![A-Za-z0-9])@(?=\w)|<(?=[!@#])")
_CUT = "..."
"""Not the one sign: it would halve what an SMS holds."""


def tone_of(message: Message) -> str:
    """Return the name of the state to show: ``ok`` for an end, ``digest`` for several messages."""
    if message.folded:
        return "digest"
    return "ok" if message.is_end else STATES[message.alert["state"]]


def subject_of(message: Message) -> str:
    """Return the subject; a template may have made none, which most services refuse."""
    return message.subject or message.rule


def headline_of(message: Message) -> str:
    """Return the subject behind a sign in the colour of the state."""
    return f"{_ICONS[tone_of(message)]} {subject_of(message)}"


def content_of(message: Message) -> str:
    """Return the text without subject and link; it may be empty."""
    return ("\n".join(message.details) if message.body is None else message.body).strip()


def without_mentions(text: str) -> str:
    """Return ``text`` as it looks, but so that no chat finds ``@channel`` or ``<!here>`` in it."""
    return _MENTION.sub(rf"\g<0>{UNSEEN}", text)


def fitted(text: str, limit: int, size: Callable[[str], int] = len) -> str:
    """Return ``text``, or as much of its beginning as has a ``size`` within ``limit`` with the mark of a cut.

    No character may have a size below 1.
    """
    if len(text) <= limit and size(text) <= limit:
        return text
    kept = bisect_right(range(1, limit + 1), limit, key=lambda length: size(text[:length] + _CUT))
    return text[:kept] + _CUT


def utf16_size(text: str) -> int:
    """Return the length of ``text`` as Java and JavaScript count it: an emoji is two."""
    return len(text.encode("utf-16-le")) // 2


def json_size(text: str) -> int:
    """Return the bytes that ``text`` takes in JSON."""
    return len(msgspec.json.encode(text))
