"""Sanitises the extra fields of an event (keys that no event type defines), so that MongoDB can store them."""

from typing import Any

from canopsis.core.events.warnings import Warnings
from canopsis.core.text import has_control, replace_surrogates
from canopsis.errors import InvalidEvent, shorten

MAX_EXTRA = 1 << 20
"""Approximate maximum size of an event's extra fields, in bytes of JSON."""

MAX_DEPTH = 20
MAX_FLOAT = 1.7976931348623157e308

_DEEP = f"values nested at most {MAX_DEPTH} deep"
_KEYS = "keys that are texts without control characters"
_DROPPED: Any = object()
_MAX_OVERHEAD = 12
"""The most bytes that ``_sizes`` counts for a field, besides the characters of its key and its text."""


def make_storable(value: dict[str, Any], warnings: Warnings) -> dict[str, Any]:
    """Return an event's extra fields, with values that MongoDB cannot store corrected or dropped.

    The limits are 20 levels of nesting, no control characters in keys, 64-bit integers, finite floats and 1 MiB in
    total. Valid input is returned without a copy.
    """
    if is_plain(value):
        return value
    try:
        sizes = _sizes(value)
    except InvalidEvent:
        value = {key: item for key, item in _sanitise_items(value, "", 0, warnings) if item is not _DROPPED}
        sizes = _sizes(value)
    return value if sum(sizes.values()) <= MAX_EXTRA else _without_the_biggest(value, sizes, warnings)


def is_plain(value: dict[str, Any]) -> bool:
    """Return True for the usual extra fields of an alert, if they are valid: texts, floats and objects of texts."""
    keys, texts = list(value), list[Any]()
    for item in value.values():
        if type(item) is dict:
            keys += item
            texts += item.values()
        elif type(item) is not float or not -MAX_FLOAT <= item <= MAX_FLOAT:
            texts.append(item)
    try:
        all_keys, all_texts = "".join(keys), "".join(texts)
    except TypeError:
        return False
    is_small = len(all_keys) + len(all_texts) + _MAX_OVERHEAD * len(keys) <= MAX_EXTRA
    return is_small and all_keys.isprintable() and all_texts == replace_surrogates(all_texts)


def _without_the_biggest(value: dict[str, Any], sizes: dict[str, int], warnings: Warnings) -> dict[str, Any]:
    left, total = dict(value), sum(sizes.values())
    heaviest_last = sorted(sizes, key=sizes.__getitem__)
    while total > MAX_EXTRA:
        key = heaviest_last.pop()
        total -= sizes[key]
        del left[key]
        allowed = f"at most {MAX_EXTRA} bytes of extra fields; it has {sizes[key]}"
        warnings.add(key, value[key], "is left out", allowed)
    return left


def _sizes(value: dict[str, Any]) -> dict[str, int]:
    """Estimate the JSON size of each field in bytes. Raise InvalidEvent for a value that cannot be stored."""
    return {key: _measure_key(key, "extra") + _measure(item, key, 1) for key, item in value.items()}


def _measure_key(key: object, path: str) -> int:
    if (
        type(key) is str
        and (key.isascii() or key == replace_surrogates(key))
        and (key.isprintable() or not has_control(key))
    ):
        return len(key) + 4
    raise InvalidEvent(path, key, _KEYS)


def _measure(value: object, path: str, depth: int) -> int:
    if type(value) is str:
        if value != replace_surrogates(value):
            raise InvalidEvent(path, value, "valid Unicode")
        return len(value) + 3
    if value is None or type(value) is bool:
        return 5
    if type(value) is int or type(value) is float:
        return _measure_number(value, path)
    return _measure_inside(value, path, depth)


def _measure_inside(value: object, path: str, depth: int) -> int:
    if depth >= MAX_DEPTH:
        raise InvalidEvent(path, value, _DEEP)
    if type(value) is dict:
        return sum(_measure_key(key, path) + _measure(item, path, depth + 1) for key, item in value.items())
    if type(value) is list:
        return sum(_measure(item, path, depth + 1) for item in value) + 2
    raise InvalidEvent(path, value, "JSON")


def _measure_number(value: float, path: str) -> int:
    if not (-(1 << 63) <= value < 1 << 63 if type(value) is int else -MAX_FLOAT <= value <= MAX_FLOAT):
        raise InvalidEvent(path, value, "integers of 64 bits and finite numbers")
    return 8


def _sanitise_items(value: dict[Any, Any], path: str, depth: int, warnings: Warnings) -> list[tuple[str, Any]]:
    sanitised = []
    for key, item in value.items():
        name = _sanitise_key(key, path or "extra", warnings)
        if name is not None:
            sanitised.append((name, _sanitise(item, f"{path}.{name}" if path else name, depth + 1, warnings)))
    return sanitised


def _sanitise_key(key: object, path: str, warnings: Warnings) -> str | None:
    if type(key) is not str:
        warnings.add(path, key, "is left out", _KEYS)
        return None
    name = "".join(
        char if char.isprintable() or not has_control(char) else "\ufffd" for char in replace_surrogates(key)
    )
    if name != key:
        warnings.add(path, key, "has U+FFFD in place of characters that cannot be stored", _KEYS)
    return name


def _sanitise(value: Any, path: str, depth: int, warnings: Warnings) -> Any:  # noqa: ANN401 - JSON
    if type(value) is str:
        return fix_unicode_or_warn(path, value, warnings)
    if value is None or type(value) is bool:
        return value
    if type(value) is int or type(value) is float:
        return _sanitise_number(value, path, warnings)
    if type(value) not in {dict, list} or depth >= MAX_DEPTH:
        warnings.add(path, value, "is left out", _DEEP)
        return _DROPPED
    if type(value) is dict:
        return {key: item for key, item in _sanitise_items(value, path, depth, warnings) if item is not _DROPPED}
    items = (_sanitise(item, f"{path}[{index}]", depth + 1, warnings) for index, item in enumerate(value))
    return [item for item in items if item is not _DROPPED]


def _sanitise_number(value: float, path: str, warnings: Warnings) -> object:
    try:
        _measure_number(value, path)
    except InvalidEvent as error:
        text = shorten(value)
        warnings.add(path, value, "is kept as a text", error.allowed)
        return text
    return value


def fix_unicode_or_warn(path: str, text: str, warnings: Warnings) -> str:
    repaired = replace_surrogates(text)
    if repaired != text:
        warnings.add(path, text, "is not UTF-8 everywhere: U+FFFD replaces the invalid bytes")
    return repaired
