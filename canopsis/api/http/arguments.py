"""Parse a request's query string into the struct that its endpoint declares."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import replace
from functools import cache
from typing import Any
from urllib.parse import unquote_to_bytes

import msgspec
from werkzeug.datastructures import MultiDict

from canopsis.core.entities.scope import Scope
from canopsis.core.matching import search
from canopsis.core.parameters import Parameter, choice, integer, text, words
from canopsis.errors import InputError
from canopsis.store.mongo.query import MAX_LIMIT, MAX_SKIP, Listing, Paging, Query, Weigh, free

EVERYWHERE = ("authkey",)
"""Parameters that any request may have."""

_PLACE = 4096
"""Characters of the place where a page ends: it has names of entities."""

_LIMIT = replace(integer("Maximum number of results.", 0, MAX_LIMIT), name="limit", default=50)
_START = replace(integer("Number of results to skip.", 0, MAX_SKIP), name="start", default=0)
_AFTER = replace(text("Cursor: the `next` value of the previous page.", _PLACE), name="after")
_TEXT = replace(words("All filters as one query, such as `state:critical component:web1 disk`."), name="q")
_PAGING = "paging"


class Foreign(msgspec.Struct, frozen=True):
    """The query of a call that another product makes: it may have more parameters than are known."""


@cache
def parameters_of(kind: type[msgspec.Struct] | None) -> Mapping[str, Parameter]:
    """Return the parameters of a query by the fields of its struct; a list has order and page too."""
    if kind is None:
        return {}
    fields = msgspec.structs.fields(kind)
    found = {each.name: _parameter(each) for each in fields if each.name != _PAGING}
    if issubclass(kind, Query) and kind.PAGED:
        paging = *_sorting(kind.LIST), _LIMIT, _START, *([_AFTER] if kind.LIST.by_key else [])
        found |= {each.name: each for each in (*paging, *([_TEXT] if search.REST in found else []))}
    return found


def named_in_text(kind: type[msgspec.Struct]) -> Set[str]:
    """Return the names of the parameters that the text ``q`` may name: those that filter, as in the console."""
    return {each.encode_name for each in msgspec.structs.fields(kind)} - {_PAGING, search.REST}


def _parameter(field: msgspec.structs.FieldInfo) -> Parameter:
    [declared] = [each for each in field.type.__metadata__ if isinstance(each, Parameter)]
    default = None if field.default in (msgspec.NODEFAULT, "", False) else field.default
    return replace(declared, name=field.encode_name, default=default)


def _sorting(listing: Listing) -> tuple[Parameter, ...]:
    """Return the parameter ``sort`` where there is a choice: a field, or ``-`` and a field for descending."""
    if len(listing.sortable) < 2:
        return ()
    names = [sign + each for each in listing.sortable for sign in ("", "-")]
    description = f"Sort order; prefix a name with - for descending. {listing.note}".strip()
    return (replace(choice(description, names), name="sort", default=None if listing.note else listing.default_sort),)


def read(
    kind: type[msgspec.Struct] | None,
    given: MultiDict[str, str],
    now: float,
    weigh: Weigh = free,
    within: Scope | None = None,
) -> Any:  # noqa: ANN401 - of that kind
    """Return the query of a request, of the struct ``kind``; None where a call has none. ``within`` bounds a list.

    Raises InputError naming the parameter that is unknown, given twice, or has a wrong value.
    """
    parameters = parameters_of(kind)
    known = {each.name: field for field, each in parameters.items()}
    if kind is not None and _TEXT.name in known and _TEXT.name in given:
        given = _spread(given, named_in_text(kind), now)
    is_foreign = kind is not None and issubclass(kind, Foreign)
    for name in given:
        if name not in known and name not in EVERYWHERE and not is_foreign:
            raise InputError(name, given[name], "the parameters " + (", ".join(sorted(known)) or "(none)"))
    values = {known[name]: _value(parameters[known[name]], given.getlist(name), now) for name in given if name in known}
    if kind is None:
        return None
    if search.NOT in given and search.NOT in known:
        texts = values[known[search.NOT]]
        values[known[search.NOT]] = [each for text in texts for each in _excluded(kind, text, now)]
    if issubclass(kind, Query) and kind.PAGED:
        default = "" if kind.LIST.note else kind.LIST.default_sort
        page = values.pop("start", 0), values.pop("limit", 50), values.pop("sort", default)
        values[_PAGING] = Paging(*page, weigh, values.pop("after", ""), within)
    return kind(**values)


def _excluded(kind: type[msgspec.Struct], text: str, now: float) -> Iterator[Any]:
    """Yield the query of what ``text`` finds. Raises InputError."""
    # ``show`` says which list it is, not what is in it.
    found = list(search.read(text, named_in_text(kind) - {search.NOT, "show"}))
    if found:
        yield read(kind, MultiDict(found), now)


def _spread(given: MultiDict[str, str], names: Set[str], now: float) -> MultiDict[str, str]:
    """Return the parameters of a request, with those that its text stands for in place of it. Raises InputError."""
    text = _value(_TEXT, given.getlist(_TEXT.name), now)
    others = [(name, each) for name, each in given.items(multi=True) if name != _TEXT.name]
    return MultiDict([*others, *search.read(text, names)])


def read_object(
    kind: type[msgspec.Struct],
    given: Mapping[str, object],
    now: float,
    weigh: Weigh = free,
    within: Scope | None = None,
) -> Any:  # noqa: ANN401 - of that kind
    """Return the query that a JSON object says: what ``read`` does for its fields as parameters.

    Raises InputError.
    """
    for name, value in given.items():
        if value is None or isinstance(value, Mapping):
            raise InputError(name, value, "a text, a number, true or false, or a list of them")
    pairs = [(name, _written(each)) for name, value in given.items() for each in _several(value)]
    return read(kind, MultiDict(pairs), now, weigh, within)


def _several(value: object) -> Sequence[object]:
    return value if isinstance(value, list) else [value]


def _written(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def check_encoding(query: bytes) -> None:
    """Raise InputError naming ``query`` unless it is percent-encoded UTF-8."""
    try:
        unquote_to_bytes(query).decode()
    except UnicodeDecodeError as error:
        raise InputError("query", query[:80].decode("latin-1"), "percent-encoded UTF-8") from error


def _value(parameter: Parameter, texts: Sequence[str], now: float) -> Any:  # noqa: ANN401 - each parameter has its type
    try:
        if parameter.many:
            return [item for each in texts for item in parameter.read(each, now)]
        if len(texts) > 1:
            raise InputError(parameter.name, texts[1], "one value")
        return parameter.read(texts[0], now)
    except (ValueError, OverflowError) as error:
        raise InputError(parameter.name, texts[0], parameter.allowed + _escape(parameter, texts[0], now)) from error


def _escape(parameter: Parameter, given: str, now: float) -> str:
    """Return a hint where ``given`` would be right with the ``+`` that became a blank on its way."""
    if " " not in given:
        return ""
    try:
        parameter.read(given.replace(" ", "+"), now)
    except (ValueError, OverflowError):
        return ""
    return "; write + as %2B in a URL"
