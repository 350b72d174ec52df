"""Validators for single event fields. Each takes the received value and returns the value to store.

An invalid entity name or state raises InvalidEvent. Most other fields are corrected or dropped, with a warning.
"""

import re
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache
from typing import Any

import msgspec

from canopsis.core.events.extra_fields import MAX_FLOAT, fix_unicode_or_warn
from canopsis.core.events.timestamps import parse_iso_timestamp
from canopsis.core.events.warnings import Warnings
from canopsis.core.schedules.durations import parse_duration
from canopsis.core.status import STATES
from canopsis.core.subject import SOURCE_TYPES
from canopsis.core.text import MAX_NAME, NAMES, is_name, name_of, shorten_name
from canopsis.errors import InvalidEvent, shorten

FieldCheck = Callable[[Any, Warnings], Any]

MAX_OUTPUT = 4096
MAX_LONG_OUTPUT = 65536
"""Maximum characters. Longer text is truncated and ends with ``…``."""

MAX_TAGS = 256
MAX_URL = 4096

MAX_DURATION = 366 * 86_400
"""The longest snooze, in seconds."""

EARLIEST = 946684800
"""The earliest plausible event timestamp: 2000-01-01, UTC."""

MAX_CLOCK_SKEW = 60.0
"""Seconds that a source's clock may run ahead without causing a warning."""

EVENT_ID = re.compile(r"[A-Za-z0-9_.:-]{1,64}")
EVENT_IDS = "1 to 64 letters, digits or any of _ . : -"
_WEB_URL = re.compile(rf"(?i)(?=https?://)\S{{8,{MAX_URL}}}")
_DIGIT = re.compile(r"\s*([0-3])(?:\.0+)?\s*")
_SECONDS = re.compile(r"[0-9]{1,12}(?:\.[0-9]{1,9})?")
_TIMES = "seconds since the epoch (UTC), from 2000-01-01 to now"
_STATES = "0 (OK), 1 (warning), 2 (critical) or 3 (unknown)"
_WORDS = {word: state for state, word in enumerate(STATES)}
NAMED_SCALES = {
    "nagios": (0, 1, 2, 3),
    "severity": (0, 1, 1, 2),
    "canopsis4": (0, 1, 3, 2),
}
"""The predefined state scales. Each maps a source's numbers 0 to 3 to Canopsis states."""

SCALES = f"{', '.join(NAMED_SCALES)}, or the states for 0 to 3, such as ok,warning,critical,unknown"


class _Missing:
    def __repr__(self) -> str:
        return "nothing"


MISSING = _Missing()


def name_check(field: str) -> FieldCheck:
    """Return a validator for a name field. It trims, normalises and shortens the name, and accepts integers."""

    def check(value: object, warnings: Warnings) -> str:
        return value if is_name(value) else _name(field, value, warnings)

    return check


def _name(field: str, value: object, warnings: Warnings) -> str:
    text = _as_text(field, value, warnings) if type(value) is int else value
    kept = name_of(text) if type(text) is str else ""
    if not kept and type(text) is str and (kept := name_of(shorten_name(text))):
        warnings.add(field, text, "is shortened", NAMES)
    if not kept:
        raise InvalidEvent(field, value, NAMES)
    fix_unicode_or_warn(field, str(text), warnings)
    return kept


def _resource(value: object, warnings: Warnings) -> str | None:
    return None if value == "" else _RESOURCE(value, warnings)


_RESOURCE = name_check("resource")
resource: FieldCheck = _resource
"""The validator of the ``resource`` field. An empty string becomes None."""


def text_check(field: str, limit: int) -> FieldCheck:
    """Return a validator for a text field. It replaces NUL, truncates to ``limit`` and converts other types to text."""

    def check(value: object, warnings: Warnings) -> str:
        if type(value) is str and len(value) <= limit and value.isascii() and "\0" not in value:
            return value
        text = _as_text(field, value, warnings)
        if len(text) > limit:
            text = text[: limit - 1] + "…"
        return fix_unicode_or_warn(field, text, warnings).replace("\0", "\ufffd")

    return check


def _as_text(field: str, value: object, warnings: Warnings) -> str:
    if type(value) is str:
        return value
    warnings.add(field, value, "is taken as a text")
    try:
        return shorten(value) if type(value) in {int, float} else msgspec.json.encode(value).decode()
    except msgspec.MsgspecError, TypeError, ValueError, OverflowError, RecursionError:
        return shorten(value)


def label_check(field: str) -> FieldCheck:
    """Return a validator for an optional name field, which corrects an invalid name instead of rejecting it."""

    def check(value: object, warnings: Warnings) -> str:
        return value if is_name(value) else "" if value == "" else _label(field, value, warnings)

    return check


def _label(field: str, value: object, warnings: Warnings) -> str:
    """Convert a value to a valid name, or to an empty string if that is impossible."""
    text = fix_unicode_or_warn(field, _as_text(field, value, warnings), warnings)
    kept = name_of(text)
    if kept or not text.strip():
        return kept
    if field in ("alert_fingerprint", "alert_group"):
        # Two keys that were cut to the same text would be one alert, or one group.
        text = shorten_name(text)
    printable = "".join(char if char.isprintable() else " " for char in text[:MAX_NAME])
    kept = name_of(printable if len(text) <= MAX_NAME else printable[:-1] + "…")
    warnings.add(field, text, "is corrected" if kept else "is left out", NAMES)
    return kept


def event_id(value: object, warnings: Warnings) -> str:
    """Validate an event id chosen by the client. An invalid id becomes empty, so that a new one is generated."""
    if type(value) is str and (value == "" or EVENT_ID.fullmatch(value)):
        return value
    if type(value) is int and 0 <= value < 1 << 63:
        return _as_text("event_id", value, warnings)
    warnings.add("event_id", value, "is replaced by a new one", EVENT_IDS)
    return ""


def alarm_id(value: object, _warnings: Warnings, field: str = "alarm_id") -> str:
    """Validate an optional alarm id. An invalid id raises an error, as ignoring it could affect the wrong alarm."""
    if type(value) is str and (value == "" or EVENT_ID.fullmatch(value)):
        return value
    raise InvalidEvent(field, value, f"the id of an alarm: {EVENT_IDS}")


def computed_check(field: str) -> FieldCheck:
    """Return a validator for a field that only Canopsis may set. It drops the received value with a warning."""

    def check(value: object, warnings: Warnings) -> str:
        warnings.add(field, value, "is left out")
        return ""

    return check


def duration(value: object, _warnings: Warnings) -> float:
    """Parse a duration, given as seconds or as text such as ``15m``, and return it in seconds."""
    seconds = value
    if type(value) is str and _SECONDS.fullmatch(value.strip()):
        seconds = float(value)
    elif type(value) is str:
        with suppress(ValueError):
            seconds = parse_duration(value, MAX_DURATION)
    if (type(seconds) is int or type(seconds) is float) and 0 < seconds <= MAX_DURATION:
        return float(seconds)
    allowed = f"seconds, more than 0 and at most {MAX_DURATION} (a year), or a time such as 15m, 1h30m or 30d"
    raise InvalidEvent("duration", value, allowed)


def source_type(value: object, warnings: Warnings) -> str | None:
    """Validate ``source_type``. An invalid value gives None, so that the type is derived from the resource."""
    if type(value) is str and value in SOURCE_TYPES:
        return value
    warnings.add("source_type", value, "is left out", " or ".join(SOURCE_TYPES))
    return None


def state(value: object, _warnings: Warnings) -> int:
    number = _digit(value, 3)
    if number is None:
        raise InvalidEvent("state", value, _STATES)
    return number


def rescale_state(state: int, scale: object) -> int:
    """Convert a state number from a source's own scale to a Canopsis state. Raises InvalidEvent."""
    states = _scale(scale) if type(scale) is str and len(scale) <= MAX_NAME else None
    if states is None:
        raise InvalidEvent("state_scale", scale, SCALES)
    return states[state]


@lru_cache(maxsize=256)
def _scale(text: str) -> tuple[int, ...] | None:
    if text in NAMED_SCALES:
        return NAMED_SCALES[text]
    words = [_WORDS.get(word.strip().lower()) for word in text.split(",")]
    present_words = tuple(word for word in words if word is not None)
    return present_words if len(words) == len(present_words) == len(_WORDS) else None


def is_scale(text: str) -> bool:
    """Return whether a text is a valid mapping of a source's state numbers: a preset's name, or four state names."""
    return _scale(text) is not None


def state_type(value: object, warnings: Warnings) -> int:
    """Parse a state type: 0 (soft) or 1 (hard). An invalid value counts as hard."""
    number = _STATE_TYPES.get(value.lower()) if type(value) is str else _digit(value, 1)
    if number is None:
        warnings.add("state_type", value, "is taken as 1 (hard)", "0 (soft) or 1 (hard)")
        return 1
    return number


_STATE_TYPES = {"0": 0, "soft": 0, "1": 1, "hard": 1, "": 1}


def flag_check(field: str) -> FieldCheck:
    """Return a validator for a boolean field. It also accepts 0, 1 and strings, as scripts send them."""

    def check(value: object, warnings: Warnings) -> bool:
        flag = _FLAGS.get(str(value).lower()) if isinstance(value, int | str) else None
        if flag is None:
            warnings.add(field, value, "is taken as false", "true or false")
        return bool(flag)

    return check


_FLAGS = {"true": True, "1": True, "false": False, "0": False, "": False}


def _digit(value: object, maximum: int) -> int | None:
    if type(value) is str and (match := _DIGIT.fullmatch(value)) is not None:
        value = int(match[1])
    if (type(value) is int or type(value) is float) and 0 <= value <= maximum and value == int(value):
        return int(value)
    return None


def timestamp(value: object, now: float, warnings: Warnings) -> tuple[float, float | None]:
    """Return an event's timestamp, and the original value if that was implausible and replaced.

    The current time replaces a timestamp that is missing, zero, invalid, in the future or before 2000.
    """
    if value is None or value == "":
        return now, None
    seconds = _parse_time(value) if type(value) is str else value
    if (type(seconds) is int or type(seconds) is float) and -MAX_FLOAT <= seconds <= MAX_FLOAT:
        if EARLIEST <= seconds <= now:
            return float(seconds), None
        return now, _report_implausible_time(float(seconds), now, warnings)
    warnings.add("timestamp", value, "is not a time: the time of receipt is taken", _TIMES)
    return now, None


def _parse_time(text: str) -> float | None:
    """Parse Unix seconds, or an ISO 8601 time with a zone. Return None for any other text."""
    text = text.strip()
    return float(text) if _SECONDS.fullmatch(text) else parse_iso_timestamp(text)


def _report_implausible_time(seconds: float, now: float, warnings: Warnings) -> float | None:
    """Warn about an implausible timestamp and return it. For zero or slight clock skew, silently return None."""
    if seconds == 0 or now < seconds <= now + MAX_CLOCK_SKEW:
        return None
    why = "is ahead of the server's clock"
    if EARLIEST <= seconds / 1000 <= now + 1000 * MAX_CLOCK_SKEW:
        why = "looks like milliseconds"
    elif seconds < EARLIEST:
        why = "is before 2000"
    allowed = f"seconds since the epoch (UTC); a clock may be {MAX_CLOCK_SKEW:.0f} s ahead"
    warnings.add("timestamp", seconds, f"{why}: the time of receipt is taken", allowed)
    return seconds


def time_check(field: str) -> FieldCheck:
    """Return a validator for the start or expiry of an alert, which may be in the future. It gives None if invalid."""

    def check(value: object, warnings: Warnings) -> float | None:
        seconds = _parse_time(value) if type(value) is str else value
        if (type(seconds) is int or type(seconds) is float) and EARLIEST <= seconds <= MAX_FLOAT:
            return float(seconds)
        warnings.add(field, value, "is left out", "seconds since the epoch (UTC)")
        return None

    return check


alert_ends = time_check("alert_ends")


def is_alert_url(text: str) -> bool:
    return not text or (_WEB_URL.fullmatch(text) is not None and text.isprintable())


def alert_url(value: object, warnings: Warnings) -> str:
    if type(value) is str and is_alert_url(value):
        return value
    warnings.add("alert_url", value, "is left out", f"an http or https address of at most {MAX_URL} characters")
    return ""


def tags(value: object, warnings: Warnings) -> list[str]:
    """Validate a list of tags and remove duplicates. A single string counts as one tag."""
    given = [value] if type(value) is str else value
    if type(given) is not list:
        warnings.add("tags", value, "is left out", f"a list of at most {MAX_TAGS} texts")
        return []
    if len(given) > MAX_TAGS:
        warnings.add("tags", f"{len(given)} tags", f"are too many: the first {MAX_TAGS} are kept")
    kept = [
        tag if is_name(tag) else _label(f"tags[{index}]", tag, warnings) for index, tag in enumerate(given[:MAX_TAGS])
    ]
    return [tag for tag in dict.fromkeys(kept) if tag]
