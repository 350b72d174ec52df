"""Regular expressions written by users. RE2 matches them in linear time."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, TypeAlias

import re2

from canopsis.errors import InvalidPattern

MAX_REGEX = 1000

FLAGS = "ims"

_ALLOWED = f"a regular expression (RE2) of at most {MAX_REGEX} characters"
_QUOTE = "\\Q"
"""Starts literal text in RE2. If left open, it would swallow any expression that is appended."""


_Compiled: TypeAlias = Any
"""An object of the re2 library, which has no type annotations."""


def _options() -> _Compiled:
    options = re2.Options()
    options.log_errors = False
    return options


_OPTIONS = _options()


class Regex:
    """A compiled RE2 expression. ``text`` is its source with inline flags, and ``names`` lists its named groups."""

    __slots__ = ("_search", "names", "text")

    def __init__(self, text: str, compiled: _Compiled) -> None:
        self.text = text
        self.names = tuple(compiled.groupindex)
        self._search = compiled.search

    def found_in(self, value: str) -> bool:
        """Return whether the expression matches anywhere in ``value``."""
        return self._search(value) is not None

    def groups(self, value: str) -> dict[str, str] | None:
        """Return the named groups of the first match, omitting unmatched groups. Return None if there is no match."""
        found = self._search(value)
        return None if found is None else {name: text for name, text in found.groupdict().items() if text is not None}


def compile(text: object, path: str, options: object = "") -> Regex:
    """Compile a user's regular expression. ``options`` may contain the flags ``i``, ``m`` and ``s``.

    Raises InvalidPattern for the field ``path``.
    """
    if type(text) is not str or len(text) > MAX_REGEX:
        raise InvalidPattern(path, text, _ALLOWED)
    if type(options) is not str or not set(options) <= set(FLAGS):
        raise InvalidPattern(f"{path}.$options", options, "letters of i, m, s")
    flagged = f"(?{''.join(sorted(set(options)))}){text}" if options else text
    try:
        return Regex(flagged, re2.compile(flagged, _OPTIONS))
    except (re2.error, UnicodeError) as error:
        why = error.args[0].decode("utf-8", "replace") if isinstance(error, re2.error) else str(error)
        raise InvalidPattern(path, text, f"{_ALLOWED} ({why})") from None


def compile_generated(text: str) -> Regex:
    """Compile a regular expression that Canopsis generated. The length limit for user input does not apply."""
    return Regex(text, re2.compile(text, _OPTIONS))


def can_be_combined(regex: Regex) -> bool:
    """Return whether the expression can safely be joined to others with ``|``."""
    return _QUOTE not in regex.text


def combine_regexes(regexes: Sequence[Regex]) -> Regex | None:
    """Combine expressions into one that matches if any of them does. Return None if it is too large for RE2."""
    text = "|".join(f"(?:{regex.text})" for regex in regexes)
    try:
        return Regex(text, re2.compile(text, _OPTIONS))
    except re2.error:
        return None
