"""The wildcard ``*`` of rules, scopes, views and searches, as regular expressions that RE2 and MongoDB read alike."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from os.path import commonprefix

from canopsis.errors import InvalidPattern

MOST_STARS = 3
"""In one name or word: MongoDB backtracks, so each one multiplies the time."""

MAX_LENGTH = 1024

_AT_ONCE = 4000
"""Bytes of the names of one expression: escaped and compiled, it must fit into the 32 KB that MongoDB allows."""

_USABLE = re.compile(rf"[^\0\ud800-\udfff]{{1,{MAX_LENGTH}}}")


def expression(text: str, star: str, most: int = 0) -> str:
    """Return ``text`` escaped, with ``star`` in place of each ``*``, or of the first ``most``."""
    return star.join(map(re.escape, re.split(r"\*+", text, maxsplit=most)))


def like(text: object, field: str) -> str:
    """Return the expression of ``$like``: the whole value, where ``*`` is any text. Raises InvalidPattern."""
    name = _text(text, field)
    if name.count("*") > MOST_STARS:
        raise InvalidPattern(field, name, f"a name with at most {MOST_STARS} *; each matches any text")
    return f"^{expression(name, '(?s:.*)')}$"


def word(text: object, field: str) -> str:
    """Return the expression of ``$word``: anywhere, in any case, where ``*`` is any text without a space.

    Raises InvalidPattern.
    """
    return "(?i)" + expression(_text(text, field).strip("*"), r"\S*", MOST_STARS)


def one_of(names: Iterable[str]) -> Iterator[str]:
    """Yield expressions that together find exactly ``names``, however many, without trying them one by one."""
    part: list[str] = []
    size = 0
    for name in sorted(names):
        part.append(name)
        size += len(name.encode()) + 1
        if size > _AT_ONCE:
            yield _tree(part)
            part, size = [], 0
    if part:
        yield _tree(part)


def _tree(names: Sequence[str]) -> str:
    """Return the expression of sorted names, in which what they begin with alike stands once."""
    shared = commonprefix(names)  # noqa: RUF071 - these are no paths
    if len(names) == 1:
        return re.escape(shared)
    rests = groupby((each[len(shared) :] for each in names), lambda rest: rest[:1])
    return f"{re.escape(shared)}(?:{'|'.join(_tree(list(alike)) for _, alike in rests)})"


def _text(text: object, field: str) -> str:
    if type(text) is not str or not _USABLE.fullmatch(text):
        raise InvalidPattern(field, text, f"a text of 1 to {MAX_LENGTH} characters, without NUL")
    return text


OPERATORS = {"$like": like, "$word": word}
"""The operators of patterns that MongoDB lacks, and their regular expressions."""
