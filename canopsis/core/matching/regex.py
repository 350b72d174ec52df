"""Regular expressions written by users. RE2 matches them in linear time."""

from collections.abc import Sequence
from functools import lru_cache
from typing import Any

import re2

from canopsis.core.text import replace_surrogates
from canopsis.errors import InvalidPattern

MAX_REGEX = 1000

FLAGS = "ims"

_ALLOWED = f"a regular expression (RE2) of at most {MAX_REGEX} characters"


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


_MAX_CACHED_LENGTH = 200

_search_cached = lru_cache(maxsize=30_000)(Regex._is_found)
"""The same labels and names are tested again and again, and a call of RE2 costs many times as much as a lookup."""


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


class RegexSet:
    """Finds which of many expressions match a text, in one pass over it."""

    __slots__ = ("_sets", "_single")

    def __init__(self, regexes: Sequence[Regex]) -> None:
        self._sets: list[tuple[int, _Compiled]] = []
        """RE2's sets, each with the position of its first expression."""
        self._single: list[tuple[int, Regex]] = []
        self._add(regexes, 0)

    def matching(self, text: str) -> list[int]:
        """Return the list indexes of the expressions that match anywhere in ``text``, in any order."""
        positions = [position for position, regex in self._single if regex.found_in(text)] if self._single else []
        for first, compiled in self._sets:
            if matches := compiled.Match(replace_surrogates(text)):
                positions += [first + match for match in matches]
        return positions

    def _add(self, regexes: Sequence[Regex], first: int) -> None:
        compiled = re2.Set.SearchSet(_OPTIONS)
        try:
            for regex in regexes:
                compiled.Add(regex.text)
            # This fails if the set needs too much memory. A set that compiles cannot fail while it matches.
            compiled.Compile()
        except re2.error:
            if len(regexes) == 1:
                self._single.append((first, regexes[0]))
                return
            half = len(regexes) // 2
            self._add(regexes[:half], first)
            self._add(regexes[half:], first + half)
        else:
            self._sets.append((first, compiled))
