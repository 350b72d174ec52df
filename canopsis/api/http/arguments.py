"""Parse a request's query string into the struct that its endpoint declares."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import Any
from urllib.parse import unquote_to_bytes

import msgspec
from werkzeug.datastructures import MultiDict

from canopsis.core.entities.scope import Scope
from canopsis.core.facts import INFO_NAMES, is_info_name
from canopsis.core.matching import search
from canopsis.core.parameters import ANY_KEY, Parameter, choice, cursor, declared_name, integer, offset_cursor, words
from canopsis.core.references.fields import PERSON, SCHEMA_KEY
from canopsis.core.references.names import Names
from canopsis.core.schedules.durations import AmbiguousDurationError
from canopsis.errors import InputError
from canopsis.store.alarms import FilterOrTags
from canopsis.store.mongo.query import MAX_LIMIT, MAX_SKIP, Listing, Paging, Query, SizeCheck, allow_any_size

COMMON_PARAMETERS = ("authkey",)
"""Query parameters that every endpoint accepts."""

_MAX_CURSOR_LENGTH = 4096
"""Maximum length of a pagination cursor, which can contain entity names."""

_LIMIT = replace(integer("Maximum number of results.", 0, MAX_LIMIT), name="limit", default=50)
_START = replace(integer("Number of results to skip.", 0, MAX_SKIP), name="start", default=0)
_AFTER = replace(cursor(_MAX_CURSOR_LENGTH), name="after")
_AFTER_OFFSET = replace(offset_cursor(MAX_SKIP), name="after")
_TEXT = replace(words("All filters as one query, such as `state:critical component:web1 disk`."), name="q")
_PAGING = "paging"
_LITERAL = "literal"
_FILTERS_OR_TAGS = "filters_or_tags"
_IDS_BY_WORD = "ids_by_word"
_INTERNAL_FIELDS = (_PAGING, _FILTERS_OR_TAGS, _IDS_BY_WORD, "ids_in_problem_state")


class ThirdPartyQuery(msgspec.Struct, frozen=True):
    """Base class for the query of an endpoint that third-party products call. Unknown parameters are ignored."""


@cache
def parameters_of(kind: type[msgspec.Struct] | None) -> Mapping[str, Parameter]:
    """Return the parameters of a query struct by field name, including sorting and paging for a list endpoint."""
    if kind is None:
        return {}
    fields = msgspec.structs.fields(kind)
    parameters = {field.name: _parameter(field) for field in fields if field.name not in _INTERNAL_FIELDS}
    if issubclass(kind, Query) and kind.PAGED:
        paging = *_sort_parameter(kind.LIST), _LIMIT, _START, _AFTER if kind.LIST.by_key else _AFTER_OFFSET
        parameters |= {parameter.name: parameter for parameter in paging}
    if issubclass(kind, Query) and search.TEXT_PARAMETER in parameters:
        parameters[_TEXT.name] = _TEXT
    return parameters


def search_filters(kind: type[msgspec.Struct]) -> Mapping[str, Parameter]:
    """Return the filters that can be written inside the search parameter ``q``, by name."""
    own = parameters_of(kind).items()
    return {
        parameter.name: parameter
        for field, parameter in own
        if field in kind.__struct_fields__ and parameter.name != search.TEXT_PARAMETER
    }


def _parameter(field: msgspec.structs.FieldInfo) -> Parameter:
    [declared] = [annotation for annotation in field.type.__metadata__ if isinstance(annotation, Parameter)]
    default = None if field.default in (msgspec.NODEFAULT, "", False) else field.default
    return replace(declared, name=field.encode_name, default=default)


def _sort_parameter(listing: Listing) -> tuple[Parameter, ...]:
    """Return the ``sort`` parameter, or nothing if the list has fewer than two sortable fields."""
    if len(listing.sortable) < 2:
        return ()
    names = [sign + field for field in listing.sortable for sign in ("", "-")]
    description = f"Sort order; prefix a name with - for descending. {listing.note}".strip()
    return (replace(choice(description, names), name="sort", default=None if listing.note else listing.default_sort),)


def read(
    kind: type[msgspec.Struct] | None,
    given: MultiDict[str, str],
    now: float,
    weigh: SizeCheck = allow_any_size,
    within: Scope | None = None,
    names: Names | None = None,
) -> Any:  # noqa: ANN401 - of that kind
    """Parse query parameters into the struct ``kind``; return None if the endpoint declares no struct.

    For a list query, ``within`` restricts the results to certain entities, and ``weigh`` reserves memory for them.
    ``names`` resolves the parameters that refer to something. Raises InputError for an unknown, repeated or invalid
    parameter.
    """
    parameters = parameters_of(kind)
    known = {parameter.name: field for field, parameter in parameters.items()}
    from_text: dict[str, Any] = {}
    if kind is not None and _TEXT.name in known and _TEXT.name in given:
        given, from_text = _expand_search(kind, given, now, names)
    ignores_unknown = kind is not None and issubclass(kind, ThirdPartyQuery)
    for name in given:
        if not declared_name(name, known) and name not in COMMON_PARAMETERS and not ignores_unknown:
            allowed = "the parameters " + (", ".join(sorted(known)) or "(none)")
            raise InputError(name, given[name], allowed, problem="there is no such parameter")
    values = _values(parameters, known, given, now)
    if kind is None:
        return None
    if names is not None:
        values |= {
            field: _with_ids(values[field], target, names) for field, target in _targets(kind) if field in values
        }
        if _IDS_BY_WORD in kind.__struct_fields__ and search.TEXT_PARAMETER in values:
            values[_IDS_BY_WORD] = names.find_in_words(search.split_text(values[search.TEXT_PARAMETER]))
    if search.NOT_PARAMETER in given and search.NOT_PARAMETER in known:
        texts = values[known[search.NOT_PARAMETER]]
        values[known[search.NOT_PARAMETER]] = [
            exclusion for text in texts for exclusion in _parse_exclusion(kind, text, now, names)
        ]
    if issubclass(kind, Query) and kind.PAGED:
        default = "" if kind.LIST.note else kind.LIST.default_sort
        if not kind.LIST.by_key and "after" in values:
            values["start"] = values.pop("after")
        page = values.pop("start", 0), values.pop("limit", 50), values.pop("sort", default)
        values[_PAGING] = Paging(*page, weigh, values.pop("after", ""), within)
    elif issubclass(kind, Query):
        values[_PAGING] = Paging(within=within)
    return kind(**values, **from_text)


@cache
def _targets(kind: type[msgspec.Struct]) -> list[tuple[str, str]]:
    """Return each field of a query that refers to something, with its target."""
    annotations = ((field.name, getattr(field.type, "__metadata__", ())) for field in msgspec.structs.fields(kind))
    metas = ((name, meta) for name, own in annotations for meta in own if isinstance(meta, msgspec.Meta))
    return [(name, meta.extra[SCHEMA_KEY].target) for name, meta in metas if meta.extra and SCHEMA_KEY in meta.extra]


def _with_ids(value: str | list[str], target: str, names: Names) -> str | list[str]:
    if isinstance(value, str):
        return names.resolve(target, value)
    ids = [item_id for text in value for _, item_id in names.find(target, text)]
    logins = [login for text in value for login in names.find_logins(text)] if target == PERSON else []
    # Also match the text itself, because older records may have it in place of the id.
    return list(dict.fromkeys([*value, *ids, *logins]))


def _values(
    parameters: Mapping[str, Parameter], known: Mapping[str, str], given: MultiDict[str, str], now: float
) -> dict[str, Any]:
    """Parse the given parameters into values by struct field. ``known`` maps names to fields. Raises InputError."""
    values: dict[str, Any] = {}
    for name, texts in given.lists():
        declared = declared_name(name, known)
        if declared is not None and declared.endswith(ANY_KEY):
            values.setdefault(known[declared], []).extend(_pairs(parameters[known[declared]], name, texts, now))
        elif declared is not None:
            values[known[declared]] = _value(parameters[known[declared]], texts, now)
    return values


def _pairs(parameter: Parameter, name: str, texts: Sequence[str], now: float) -> list[tuple[str, Any]]:
    key = name.partition(".")[2]
    if not is_info_name(key):
        allowed = f"in place of NAME, {INFO_NAMES}"
        problem = "{value} has an invalid info name after the dot"
        raise InputError(parameter.name, name, allowed, problem=problem, advice=f"Use {INFO_NAMES}")
    return [(key, element) for element in _value(replace(parameter, name=name), texts, now)]


def _parse_exclusion(kind: type[msgspec.Struct], text: str, now: float, names: Names | None) -> Iterator[Any]:
    """Parse the search text of a ``not`` parameter, and yield the query whose matches are to be excluded.

    Yields nothing if the text has no terms. Raises InputError.
    """
    # ``show`` and ``fold`` select the kind of list, so they cannot be negated.
    filters = {
        name: parameter
        for name, parameter in search_filters(kind).items()
        if name not in (search.NOT_PARAMETER, "show", "fold")
    }
    terms = list(search.read(text, filters))
    if terms:
        yield read(kind, MultiDict(terms), now, names=names)


def _expand_search(
    kind: type[msgspec.Struct], given: MultiDict[str, str], now: float, names: Names | None
) -> tuple[MultiDict[str, str], dict[str, Any]]:
    """Expand the search parameter ``q``, such as ``state:critical disk``, into individual query parameters.

    Returns the parameters, and extra struct fields for the terms that may mean either a filter or a tag. Raises
    InputError.
    """
    text = _value(_TEXT, given.getlist(_TEXT.name), now)
    tag_terms: dict[str, list[str]] = {}
    if _FILTERS_OR_TAGS in kind.__struct_fields__:
        text, tag_terms = search.split_tag_terms(text)
    others = [(name, value) for name, value in given.items(multi=True) if name != _TEXT.name]
    parameters = MultiDict([*others, *search.read(text, search_filters(kind))])

    filters_or_tags = []
    for name, terms in tag_terms.items():
        own_parameters = MultiDict(search.read(" ".join(terms), search_filters(kind)))
        for parameter in list(own_parameters):
            # ``team=a&q=team:b`` means either team, as any repeated parameter does.
            own_parameters.setlistdefault(parameter).extend(parameters.poplist(parameter))
        own_parameters[_LITERAL] = parameters.get(_LITERAL, "false")
        try:
            as_filter = read(kind, own_parameters, now, names=names)
        except InputError:
            if name != "severity":
                raise
            as_filter = None  # Prometheus has severities that are not states, such as "page".
        filters_or_tags.append(FilterOrTags(as_filter, tags=[term.replace('"', "") for term in terms]))
    return parameters, ({_FILTERS_OR_TAGS: filters_or_tags} if filters_or_tags else {})


def read_object(
    kind: type[msgspec.Struct] | None,
    given: Mapping[str, object],
    now: float,
    weigh: SizeCheck = allow_any_size,
    within: Scope | None = None,
    names: Names | None = None,
) -> Any:  # noqa: ANN401 - of that kind
    """Parse a JSON object into a query struct, treating its fields as query parameters. Raises InputError."""
    for name, value in given.items():
        if value is None or isinstance(value, Mapping):
            raise InputError(name, value, "a text, a number, true or false, or a list of them")
    pairs = [(name, _as_text(item)) for name, value in given.items() for item in _as_list(value)]
    return read(kind, MultiDict(pairs), now, weigh, within, names)


def _as_list(value: object) -> Sequence[object]:
    return value if isinstance(value, list) else [value]


def _as_text(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def check_encoding(query: bytes) -> None:
    """Raise InputError unless the query string is valid percent-encoded UTF-8."""
    try:
        unquote_to_bytes(query).decode()
    except UnicodeDecodeError as error:
        raise InputError("query", query[:80].decode("latin-1"), "percent-encoded UTF-8") from error


def _value(parameter: Parameter, texts: Sequence[str], now: float) -> Any:  # noqa: ANN401 - each parameter has its type
    try:
        if parameter.many:
            return [item for text in texts for item in parameter.read(text, now)]
        if len(texts) > 1:
            raise InputError(parameter.name, texts[1], "one value", problem="it is given more than once")
        return parameter.read(texts[0], now)
    except AmbiguousDurationError as error:
        raise InputError(parameter.name, texts[0], str(error), problem="{value} is ambiguous") from error
    except (ValueError, OverflowError) as error:
        raise InputError(
            parameter.name, texts[0], parameter.allowed + _plus_sign_hint(parameter, texts[0], now)
        ) from error


def _plus_sign_hint(parameter: Parameter, given: str, now: float) -> str:
    """Return a hint if the value is invalid only because URL decoding turned a ``+`` into a space."""
    if " " not in given:
        return ""
    try:
        parameter.read(given.replace(" ", "+"), now)
    except ValueError, OverflowError:
        return ""
    return "; write + as %2B in a URL"
