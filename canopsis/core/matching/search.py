"""The search language of lists: ``state:critical component:web1 disk`` in place of several parameters.

The field of the console reads the same (``web/ui/query.js``).
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from typing import Any

from canopsis.core.alarms.status import NAMES, STATES
from canopsis.core.entities import subject
from canopsis.core.entities.facts import INFOS
from canopsis.core.matching import wildcards
from canopsis.core.parameters import Parameter, declared_name
from canopsis.core.schedules.durations import has_unit

REST = "search"
"""The parameter for words that have no name."""

NOT = "not"
"""The parameter for what is left out."""

OTHER_NAMES: Mapping[str, str] = subject.ALIASES | {
    "severity": "state",
    "since": "from",
    "until": "to",
}
"""What other tools call a parameter."""

# These terms were plain words, and found tags, before they became filters. ``host:`` is left out: a tag would keep the
# database from using the index of components, which a search through the whole history needs.
_TAG_PREFIXES = ("team", "owner", "parent", "assignee", "service", "severity")

_NAME = r'\w+(?:\.(?:"[^"]*"|[^\s:"]+))?'
# Two of them are no exclusion: ``--config`` is a word.
_TOKEN = re.compile(rf'((?:-(?!-)|(?:not|NOT)\s+)?)((?:({_NAME}):)?(?:"([^"]*)"?|(\S+)))')
_ARGUMENT = re.compile(r"(-?)(?:(\w+\.)([^:]+):|(\w+:))?(.*)", re.DOTALL)
_WHOLE = re.compile("0|-?[1-9][0-9]{0,17}")
_NUMBERS: Mapping[str, Mapping[str, str]] = {
    "state": {word: str(number) for number, word in enumerate(STATES)},
    "status": {word: str(number) for number, word in NAMES.items()},
}
_FLAGS = {"yes": "true", "no": "false"}
_TRUTHS = {"yes": True, "true": True, "no": False, "false": False}


def read(text: str, names: Mapping[str, Parameter]) -> Iterator[tuple[str, str]]:
    """Yield the parameters that ``text`` stands for; ``names`` are those that it may name."""
    rest = []
    for found in _TOKEN.finditer(text):
        excludes, term, given, quoted, plain = found.groups()
        name = given if given in names else OTHER_NAMES.get(given, (given or "").replace('"', ""))
        declared = declared_name(name, names)
        if excludes and NOT in names:
            yield NOT, term
        elif declared and not excludes:
            words = (plain if quoted is None else quoted).split(",")
            yield name, ",".join(_value(name, names[declared], each) for each in words)
        else:
            rest.append(found[0].replace('"', ""))
    if any(rest):
        yield REST, " ".join(filter(None, rest))


def split_tag_terms(text: str) -> tuple[str, dict[str, list[str]]]:
    """Take the terms that may also be tags, such as ``team:blue``, out of ``text``.

    Returns the rest of the text, and those terms by the name before their colon.
    """
    rest = []
    by_name: dict[str, list[str]] = {}
    for found in _TOKEN.finditer(text):
        excludes, term, name = found[1], found[2], found[3] or ""
        if not excludes and (name in _TAG_PREFIXES or name.startswith(f"{INFOS}.")):
            by_name.setdefault(name, []).append(term)
        else:
            rest.append(found[0])
    return " ".join(rest), by_name


def _value(name: str, parameter: Parameter, word: str) -> str:
    if name in ("from", "to") and has_unit(word):
        return f"-{word}"
    meant = _FLAGS if parameter.schema.get("type") == "boolean" else _NUMBERS.get(name, {})
    return meant.get(word, word)


def like(**names: str | None) -> dict[str, Any]:
    """Return the pattern of the ``names`` that are not None; ``*`` is any text. Raises InputError naming the field."""
    return {field: _like(field, name) for field, name in names.items() if name is not None}


def _like(field: str, name: str) -> object:
    if "*" not in name:
        return name
    wildcards.like(name, field)  # Refuse it here, under the name that the user typed.
    return {"$like": name}


def named(names: Mapping[str, str | None], *, literal: bool) -> dict[str, Any]:
    """Return the pattern of ``like``; with ``literal``, a ``*`` is an ordinary character. Raises InputError."""
    return {field: name for field, name in names.items() if name is not None} if literal else like(**names)


def any_of(field: str, names: Iterable[str]) -> dict[str, Any]:
    """Return the pattern that finds one of ``names`` in ``field``; ``*`` is any text. Raises InputError."""
    return _either([{field: _like(field, each)} for each in names])


def of_infos(asked: Iterable[tuple[str, str]], stored: Callable[[str], str] = str) -> list[dict[str, Any]]:
    """Return a pattern for each info that is ``asked`` for by name and value: it has one of the values.

    ``stored`` returns the key under which documents have an info. Raises InputError.
    """
    choices: dict[str, list[dict[str, Any]]] = {}
    for name, value in asked:
        choices.setdefault(name, []).append({f"{INFOS}.{stored(name)}": _info(f"{INFOS}.{name}", value)})
    return [_either(each) for each in choices.values()]


def _info(field: str, value: str) -> object:
    """Return what finds an info: a search is text, so ``3`` also means the number, and ``yes`` also true."""
    if value == "*":
        return {"$exists": True}
    if value in _TRUTHS:
        return {"$in": [value, _TRUTHS[value]]}
    return {"$in": [value, int(value)]} if _WHOLE.fullmatch(value) else _like(field, value)


def _either(patterns: list[dict[str, Any]]) -> dict[str, Any]:
    return patterns[0] if len(patterns) == 1 else {"$or": patterns}


def all_words(text: str, fields: Collection[str], *, literal: bool = False) -> dict[str, Any]:
    """Return the pattern that finds each word of ``text`` in one of ``fields``; for ``literal``, see ``named``."""
    if literal:
        tests = [{"$regex": re.escape(word), "$options": "i"} for word in text.split()]
    else:
        tests = [{"$word": word} for word in text.split() if word.strip("*")]
    every = [{"$or": [{field: test} for field in fields]} for test in tests]
    return {"$and": every} if every else {}


def write(words: Collection[str]) -> str:
    """Return words of a command line as one text: a word with a blank is what had quotes there."""
    return " ".join(each if '"' in each else _ARGUMENT.sub(_with_quotes, each, count=1) for each in words)


def _with_quotes(found: re.Match[str]) -> str:
    sign, family, key, name, value = found.groups("")
    return sign + (f"{family}{_quoted(key)}:" if family else name) + _quoted(value)


def _quoted(text: str) -> str:
    return f'"{text}"' if re.search(r"\s", text) else text
