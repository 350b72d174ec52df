"""Durations as people write them in rules: ``90``, ``15m``, ``1h30m``."""

from __future__ import annotations

import re

from msgspec import Meta

from canopsis.errors import InputError

Duration = str | float
"""Seconds, or a text with units."""

LONGEST = 366 * 86_400

_UNITS = {"w": 604_800, "d": 86_400, "h": 3600, "m": 60, "s": 1}
_NUMBER = r"[0-9]{1,9}(?:\.[0-9]{1,3})?"
_PART = re.compile(rf"({_NUMBER}) ?([wdhms])(?:(?<=m)in)? ?")
_PARTS = re.compile(rf"(?:{_PART.pattern}){{1,5}}")


def duration(description: str, examples: str = "90s, 15m, 1h30m or 2d") -> Meta:
    """Return the meaning of a field that is a ``Duration``."""
    return Meta(description=f"{description} Such as {examples}.", extra_json_schema={"format": "x-duration"})


def seconds_of(value: Duration, field: str, least: float = 0.0) -> float:
    """Return a duration in seconds. Raises InputError naming ``field``."""
    found = _read(value.strip().lower()) if isinstance(value, str) else value
    if found is None or not least <= found <= LONGEST:
        allowed = f"{text_of(least)} to {text_of(LONGEST)}: seconds, or a time such as 90s, 15m, 1h30m or 2d"
        raise InputError(field, value, allowed)
    return float(found)


def _read(text: str) -> float | None:
    if re.fullmatch(_NUMBER, text):
        return float(text)
    if not _PARTS.fullmatch(text):
        return None
    return sum(float(number) * _UNITS[unit] for number, unit in _PART.findall(text))


def text_of(seconds: float) -> str:
    """Return a duration as ``seconds_of`` reads it, in its two largest units."""
    left = round(seconds)
    parts: list[str] = []
    for unit in "dhms":
        number, left = divmod(left, _UNITS[unit])
        if number or parts:
            parts.append(f"{number}{unit}" if number else "")
    return "".join(parts[:2]) or "0s"
