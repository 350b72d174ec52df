"""Regular expressions written by users. RE2 matches them in linear time."""

import re
from collections.abc import Sequence
from functools import lru_cache
from itertools import takewhile
from typing import Any

import re2

from canopsis.core.text import replace_surrogates
from canopsis.errors import InvalidPattern

MAX_REGEX = 1000

FLAGS = "ims"

_ALLOWED = f"a regular expression (RE2) of at most {MAX_REGEX} characters"

_MAX_PREFIX_BYTES = 200
_ANCHORED = re.compile(r"\^(?!(?:\(\?[a-zA-Z-]*\))*[*?{])")
"""Matches an expression that begins with ``^``, unless a repetition makes that optional."""
_SYNTAX = re.compile(r"\\.|\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]])*+\]|[()|]", re.DOTALL)
"""Matches escapes, character classes, parentheses and ``|``."""


type _Compiled = Any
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
        return _search_cached(self, value) if len(value) <= _MAX_CACHED_LENGTH else self._is_found(value)

    def _is_found(self, value: str) -> bool:
        # Webhook payloads are matched before validation, and RE2 cannot encode their invalid bytes.
        return self._search(replace_surrogates(value)) is not None

    def groups(self, value: str) -> dict[str, str] | None:
        """Return the named groups of the first match, omitting unmatched groups. Return None if there is no match."""
        match = self._search(replace_surrogates(value))
        return None if match is None else {name: text for name, text in match.groupdict().items() if text is not None}

    def required_prefix(self) -> str:
        """Return a text with which every matching value begins. It is empty if none is known."""
        if not _is_anchored(self.text):
            return ""
        try:
            lowest, highest = re2.compile(f"(?:{self.text})(?s:.*)", _OPTIONS).possiblematchrange(_MAX_PREFIX_BYTES)
        except re2.error:
            return ""
        shared = bytes(
            byte for byte, _ in takewhile(lambda pair: pair[0] == pair[1], zip(lowest, highest, strict=False))
        )
        # The shared bytes can end inside a character.
        return shared.decode(errors="ignore")


def _is_anchored(text: str) -> bool:
    """Return True only for an expression that can match nowhere but at the start of a value."""
    if not _ANCHORED.match(text) or "\\Q" in text:
        return False
    depth = 0
    for part in _SYNTAX.findall(text):
        depth += (part == "(") - (part == ")")
        if part == "|" and not depth:
            return False
    return True


_MAX_CACHED_LENGTH = 200

_search_cached = lru_cache(maxsize=30_000)(Regex._is_found)
"""Caches search results. The same labels recur in every event, and a lookup is much faster than RE2."""


def compile(text: object, path: str, options: object = "") -> Regex:
    """Compile a user's regular expression. ``options`` may contain the flags ``i``, ``m`` and ``s``.

    Raises InvalidPattern for the field ``path``.
    """
    if type(text) is not str or len(text) > MAX_REGEX:
        raise InvalidPattern(path, text, _ALLOWED)
    if type(options) is not str or not set(options) <= set(FLAGS):
        raise InvalidPattern(f"{path}.$options", options, "letters of i, m, s")
    flagged = with_flags(text, options)
    try:
        return Regex(flagged, re2.compile(flagged, _OPTIONS))
    except (re2.error, UnicodeError) as error:
        why = error.args[0].decode("utf-8", "replace") if isinstance(error, re2.error) else str(error)
        raise InvalidPattern(path, text, f"{_ALLOWED} ({why})") from None


def with_flags(text: str, options: str) -> str:
    return f"(?{''.join(sorted(set(options)))}){text}" if options else text


def compile_generated(text: str) -> Regex:
    """Compile a regular expression that Canopsis generated. The length limit for user input does not apply."""
    return Regex(text, re2.compile(text, _OPTIONS))


class RegexSet:
    """Finds which of many valid expressions match a text, in one pass over it."""

    __slots__ = ("_sets", "_single")

    def __init__(self, expressions: Sequence[str]) -> None:
        self._sets: list[tuple[int, _Compiled]] = []
        """RE2's sets, each with the position of its first expression."""
        self._single: list[tuple[int, Regex]] = []
        self._add(expressions, 0)

    def matching(self, text: str) -> list[int]:
        """Return the list indexes of the expressions that match anywhere in ``text``, in any order."""
        positions = [position for position, regex in self._single if regex.found_in(text)] if self._single else []
        for first, compiled in self._sets:
            if matches := compiled.Match(replace_surrogates(text)):
                positions += [first + match for match in matches]
        return positions

    def _add(self, expressions: Sequence[str], first: int) -> None:
        compiled = re2.Set.SearchSet(_OPTIONS)
        try:
            for expression in expressions:
                compiled.Add(expression)
            # This fails if the set needs too much memory. A set that compiles cannot fail while it matches.
            compiled.Compile()
        except re2.error:
            if len(expressions) == 1:
                self._single.append((first, compile_generated(expressions[0])))
                return
            half = len(expressions) // 2
            self._add(expressions[:half], first)
            self._add(expressions[half:], first + half)
        else:
            self._sets.append((first, compiled))
