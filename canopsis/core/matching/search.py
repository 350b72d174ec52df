"""Translates a search such as ``state:critical component:web1 disk`` into query parameters and patterns.

The console's search box parses the same syntax in ``web/ui/query.js``.
"""

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from typing import Any

from canopsis.core import subject
from canopsis.core.facts import INFOS
from canopsis.core.matching import wildcards
from canopsis.core.parameters import Parameter, declared_name
from canopsis.core.schedules.durations import has_unit
from canopsis.core.status import NAMES, STATES

TEXT_PARAMETER = "search"
"""The query parameter that receives the free-text words of a search."""

NOT_PARAMETER = "not"
"""The query parameter that receives negated search terms."""

PARAMETER_ALIASES: Mapping[str, str] = subject.ALIASES | {
    "severity": "state",
    "since": "from",
    "until": "to",
}
"""Aliases for query parameters, as other monitoring tools name them."""

# Before these terms became filters, they were plain words that matched tags, so they still do. ``host:`` does not: also
# matching tags would stop MongoDB from using the component index, which history searches need.
_TAG_PREFIXES = ("team", "owner", "parent", "assignee", "service", "severity")

_NAME = r'\w+(?:\.(?:"[^"]*"|[^\s:"]+))?'
# One leading hyphen negates a term. Two do not: ``--config`` is an ordinary word.
_TOKEN = re.compile(rf'((?:-(?!-)|(?:not|NOT)\s+)?)((?:({_NAME}):)?(?:"([^"]*)"?|(\S+)))')
_PHRASE_OR_WORD = re.compile(r'"([^"]*)"(?!\S)|(\S+)')
_MAX_SLASHES = 3
"""Only the first slashes of a word are tried as the one between a host and its service."""
_ARGUMENT = re.compile(r"(-?)(?:(\w+\.)([^:]+):|(\w+:))?(.*)", re.DOTALL)
_INTEGER = re.compile("0|-?[1-9][0-9]{0,17}")
_NUMBERS: Mapping[str, Mapping[str, str]] = {
    "state": {word: str(number) for number, word in enumerate(STATES)},
    "status": {word: str(number) for number, word in NAMES.items()},
}
_FLAGS = {"yes": "true", "no": "false"}
_BOOLEANS = {"yes": True, "true": True, "no": False, "false": False}


def read(text: str, names: Mapping[str, Parameter]) -> Iterator[tuple[str, str]]:
    """Parse a search into pairs of query parameter and value. ``names`` holds the parameters that it may use."""
    rest = []
    for match in _TOKEN.finditer(text):
        excludes, term, given, quoted, plain = match.groups()
        name = given if given in names else PARAMETER_ALIASES.get(given, (given or "").replace('"', ""))
        declared = declared_name(name, names)
        if excludes and NOT_PARAMETER in names:
            yield NOT_PARAMETER, term
        elif declared and not excludes:
            words = (plain if quoted is None else quoted).split(",")
            yield name, ",".join(_parameter_value(name, names[declared], word) for word in words)
        else:
            rest.append(match[0])
    if rest:
        yield TEXT_PARAMETER, " ".join(rest)


def replace_values(text: str, replace: Callable[[str, str], str]) -> str:
    """Return a search in which each ``NAME:VALUE`` has the value ``replace(name, value)``. An empty one removes it."""

    def replace_term(match: re.Match[str]) -> str:
        sign, _, name, quoted, plain = match.groups()
        value = plain if quoted is None else quoted
        new = replace(name, value) if name else value
        if new == value:
            return match[0]
        return f"{sign}{name}:{_quote(new)}" if new else ""

    replaced = _TOKEN.sub(replace_term, text)
    return text if replaced == text else replaced.strip()


def split_tag_terms(text: str) -> tuple[str, dict[str, list[str]]]:
    """Take the terms that may also be tags, such as ``team:blue``, out of ``text``.

    Returns the rest of the text, and those terms by the name before their colon.
    """
    rest = []
    by_name: dict[str, list[str]] = {}
    for match in _TOKEN.finditer(text):
        excludes, term, name = match[1], match[2], match[3] or ""
        if not excludes and (name in _TAG_PREFIXES or name.startswith(f"{INFOS}.")):
            by_name.setdefault(name, []).append(term)
        else:
            rest.append(match[0])
    return " ".join(rest), by_name


def _parameter_value(name: str, parameter: Parameter, word: str) -> str:
    if name in ("from", "to") and has_unit(word):
        return f"-{word}"
    synonyms = _FLAGS if parameter.schema.get("type") == "boolean" else _NUMBERS.get(name, {})
    if word.lower() in synonyms:
        return synonyms[word.lower()]
    schema: Any = parameter.schema.get("items", parameter.schema)
    return word.lower() if word.lower() in schema.get("enum", ()) else word


def like(**names: str | None) -> dict[str, Any]:
    """Build a pattern from field values in which ``*`` is a wildcard. None values are skipped. Raises InputError."""
    return {field: _like(field, name) for field, name in names.items() if name is not None}


def _like(field: str, name: str) -> object:
    if "*" not in name:
        return name
    wildcards.like(name, field)  # Validate now, so that the error names the user's field.
    return {"$like": name}


def name_pattern(names: Mapping[str, str | None], *, literal: bool) -> dict[str, Any]:
    """Build a pattern from field values, skipping None. ``*`` is a wildcard unless ``literal``. Raises InputError."""
    return {field: name for field, name in names.items() if name is not None} if literal else like(**names)


def any_of(field: str, names: Iterable[str]) -> dict[str, Any]:
    """Build a pattern that matches if ``field`` has one of ``names``, with ``*`` as a wildcard. Raises InputError."""
    return _either([{field: _like(field, name)} for name in names])


def of_infos(asked: Iterable[tuple[str, str]], stored: Callable[[str], str] = str) -> list[dict[str, Any]]:
    """Build one search pattern per custom attribute from (name, value) pairs. Values for one name are ORed.

    ``stored`` converts an attribute's name to its key in stored documents. Raises InputError.
    """
    choices: dict[str, list[dict[str, Any]]] = {}
    for name, value in asked:
        choices.setdefault(name, []).append({f"{INFOS}.{stored(name)}": _info_condition(f"{INFOS}.{name}", value)})
    return [_either(choice) for choice in choices.values()]


def _info_condition(field: str, value: str) -> object:
    """Build the condition for a custom attribute. The text ``3`` also matches the number, and ``yes`` matches true."""
    if value == "*":
        return {"$exists": True}
    if value in _BOOLEANS:
        return {"$in": [value, _BOOLEANS[value]]}
    return {"$in": [value, int(value)]} if _INTEGER.fullmatch(value) else _like(field, value)


def _either(patterns: list[dict[str, Any]]) -> dict[str, Any]:
    return patterns[0] if len(patterns) == 1 else {"$or": patterns}


def split_text(text: str) -> list[str]:
    """Split the free text of a search into its words and its quoted phrases, which lose their quotes."""
    parts = (word or " ".join(phrase.split()) for phrase, word in _PHRASE_OR_WORD.findall(text))
    return [part for part in parts if part]


def all_words(
    text: str,
    fields: Collection[str],
    *,
    literal: bool = False,
    id_field: str = "",
    alternatives: Callable[[str], Iterable[dict[str, Any]]] = lambda _word: (),
) -> dict[str, Any]:
    """Build a pattern that requires each word or quoted phrase of ``text`` in one of ``fields``.

    Args:
        literal: Take ``*`` as an ordinary character.
        id_field: The field with an entity's id, in which a name such as ``host/service`` is searched.
        alternatives: Returns other patterns that also count as finding a word.
    """
    every = []
    for word in split_text(text):
        if not literal and not word.strip("*"):
            continue
        # Quotes inside a word may be part of a pasted output, or may only enclose a value, as in env:"my lab".
        spellings = filter(None, dict.fromkeys([word, word.replace('"', "")]))
        choices = [{field: _contains(spelling, literal=literal)} for spelling in spellings for field in fields]
        if id_field:
            choices += [{id_field: _contains(spelling, literal=literal)} for spelling in _spellings_in_ids(word)]
        every.append({"$or": [*choices, *alternatives(word)]})
    return {"$and": every} if every else {}


def _contains(word: str, *, literal: bool) -> dict[str, str]:
    if literal or " " in word:
        # A browser shows a line break or several spaces as one space.
        return {"$regex": r"\s+".join(map(re.escape, word.split())), "$options": "i"}
    return {"$word": word}


def _spellings_in_ids(word: str) -> list[str]:
    """Return how a word with ``/`` or ``%`` may be written in an entity id, which escapes both within each name."""
    if "/" not in word and "%" not in word:
        return []
    parts = word.replace("%", "%25").split("/")
    places = range(1, min(len(parts), _MAX_SLASHES + 1))
    return ["%2F".join(parts), *("%2F".join(parts[:place]) + "/" + "%2F".join(parts[place:]) for place in places)]


def write(words: Collection[str]) -> str:
    """Join command-line arguments into one search, restoring the quotes around values that contain spaces."""
    return " ".join(word if '"' in word else _ARGUMENT.sub(_with_quotes, word, count=1) for word in words)


def _with_quotes(match: re.Match[str]) -> str:
    sign, family, key, name, value = match.groups("")
    return sign + (f"{family}{_quote(key)}:" if family else name) + _quote(value)


def _quote(text: str) -> str:
    return f'"{text}"' if re.search(r"\s", text) else text
