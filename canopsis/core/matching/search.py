"""The search language of lists: ``state:critical component:web1 disk`` in place of several parameters.

The field of the console reads the same (``web/ui/query.js``).
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping

from canopsis.core.alarms.status import NAMES, STATES
from canopsis.errors import InputError

REST = "search"
"""The parameter for words that have no name."""

NOT = "not"
"""The parameter for what is left out."""

MOST_STARS = 3
"""In one name: the time that a name takes grows with each of them."""

OTHER_NAMES: Mapping[str, str] = {
    "host": "component",
    "service": "resource",
    "severity": "state",
    "owner": "acked_by",
    "since": "from",
    "until": "to",
}
"""What other tools call a parameter."""

# Two of them are no exclusion: ``--config`` is a word.
_TOKEN = re.compile(r'((?:-(?!-)|(?:not|NOT)\s+)?)((?:(\w+):)?(?:"([^"]*)"?|(\S+)))')
_AGO = re.compile("[0-9]+[smhd]")
_NUMBERS: Mapping[str, Mapping[str, str]] = {
    "state": {word: str(number) for number, word in enumerate(STATES)},
    "status": {word: str(number) for number, word in NAMES.items()},
}
_FLAGS = {"yes": "true", "no": "false"}


def read(text: str, names: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield the parameters that ``text`` stands for; ``names`` are those that it may name."""
    rest = []
    for found in _TOKEN.finditer(text):
        excludes, term, given, quoted, plain = found.groups()
        name = given if given in names else OTHER_NAMES.get(given, "")
        if excludes and NOT in names:
            yield NOT, term
        elif name in names and not excludes:
            yield name, ",".join(_value(name, each) for each in (plain if quoted is None else quoted).split(","))
        else:
            rest.append(found[0].replace('"', ""))
    if any(rest):
        yield REST, " ".join(filter(None, rest))


def _value(name: str, word: str) -> str:
    if name in ("from", "to") and _AGO.fullmatch(word):
        return f"-{word}"
    return _NUMBERS.get(name, _FLAGS).get(word, word)


def expression(field: str, name: str) -> str:
    """Return the regular expression of a name in which each ``*`` is any text. Raises InputError naming ``field``."""
    parts = name.split("*")
    if len(parts) > MOST_STARS + 1:
        raise InputError(field, name, f"a name with at most {MOST_STARS} *, each for any text")
    return f"^{'.*'.join(map(re.escape, parts))}$"


def within(word: str) -> str:
    """Return the regular expression of a word that is looked for in a text: a ``*`` in it is any text without a blank.

    At its ends it says nothing.
    """
    return r"\S*".join(map(re.escape, re.split(r"\*+", word.strip("*"), maxsplit=MOST_STARS)))


def write(words: Collection[str]) -> str:
    """Return words of a command line as one text: a word with a blank is what had quotes there."""
    return " ".join(re.sub(r"^(-?(?:\w+:)?)(.*\s.*)$", r'\1"\2"', each) for each in words)
