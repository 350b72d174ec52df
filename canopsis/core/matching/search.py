"""The search language of lists: ``state:critical component:web1 disk`` in place of several parameters.

The field of the console reads the same (``web/ui/query.js``).
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Any

from canopsis.core.alarms.status import NAMES, STATES
from canopsis.core.entities import subject
from canopsis.core.matching import wildcards

REST = "search"
"""The parameter for words that have no name."""

NOT = "not"
"""The parameter for what is left out."""

OTHER_NAMES: Mapping[str, str] = subject.ALIASES | {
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


def like(**names: str | None) -> dict[str, Any]:
    """Return the pattern of the ``names`` that are not None; ``*`` is any text. Raises InputError naming the field."""
    return {field: _like(field, name) for field, name in names.items() if name is not None}


def _like(field: str, name: str) -> object:
    if "*" not in name:
        return name
    wildcards.like(name, field)  # Refuse it here, under the name that the user typed.
    return {"$like": name}


def all_words(text: str, fields: Collection[str]) -> dict[str, Any]:
    """Return the pattern that finds each word of ``text`` in one of ``fields``."""
    every = [{"$or": [{field: {"$word": word}} for field in fields]} for word in text.split() if word.strip("*")]
    return {"$and": every} if every else {}


def write(words: Collection[str]) -> str:
    """Return words of a command line as one text: a word with a blank is what had quotes there."""
    return " ".join(re.sub(r"^(-?(?:\w+:)?)(.*\s.*)$", r'\1"\2"', each) for each in words)
