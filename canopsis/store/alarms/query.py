"""The filters of the alarm list, and their translation to MongoDB filters."""

from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial
from typing import Annotated, Literal, get_args

import msgspec

from canopsis.core import subject
from canopsis.core.alarms.change import DISPLAY_NAME
from canopsis.core.matching import pattern
from canopsis.core.matching.pattern import Matcher
from canopsis.core.matching.search import all_words, any_of, like, name_pattern
from canopsis.core.notifications.why.state_names import STATE_NAMES
from canopsis.core.parameters import choice, flag, moment, several, terms, text, texts, words
from canopsis.core.references.fields import BUSINESS_SERVICE, PERSON, refers_to
from canopsis.core.status import NAMES as STATUS_NAMES
from canopsis.errors import InputError
from canopsis.store.alarms import folding
from canopsis.store.alarms.collection import (
    ALARM_LIST,
    UNNOTIFIED,
)
from canopsis.store.alarms.worst_states import derive_worst_state
from canopsis.store.filters import SubjectQuery, of_facts
from canopsis.store.mongo.pages import Condition
from canopsis.store.mongo.query import build_filter, condition_of, window

SEARCHED = (*subject.ALL, "output", "alerts.output", "business_service.name")
_PEOPLE_AND_TEAMS = ("team", "owner", "assignee.name", "ack.author")
_HISTORY = ("steps.message", "worst_output")
"""The earlier outputs of a resolved alarm. The live stream gets no steps, and only it gets ``worst_output``."""

HANDLED_BY = ("ack", "snooze", "cancel", "maintenance", "pending_until")
"""An alarm that is not OK counts as unhandled unless one of these fields is set."""

_UNHANDLED: Condition = {"state": {"$gt": 0}} | dict.fromkeys(HANDLED_BY)

Show = Literal["open", "resolved", "all"]


def _cause_id(value: str, now: float) -> str:
    if DISPLAY_NAME.fullmatch(value):
        raise ValueError(value)
    return str(_ID.read(value, now))


_ID = text("Only the alarms grouped under this cause.", 64)
_CAUSE = replace(_ID, read=_cause_id, allowed="the `_id` of an alarm, not its short name")


class FilterOrTags(msgspec.Struct, frozen=True):
    """Search terms such as ``team:blue``, which match an alarm either as a filter or as a literal tag.

    Attributes:
        filter: The terms as a query. None if they are not a valid filter, like ``severity:page``.
        tags: The terms as tags.
    """

    filter: AlarmQuery | None
    tags: Sequence[str]


class AlarmQuery(SubjectQuery, frozen=True):
    """Filters for the list of alarms. ``since`` and ``until`` are Unix times that limit the creation time.

    ``ids_in_problem_state`` is not a parameter. It holds the alarms that ``problem_state`` selects, once they are read.
    """

    LIST = ALARM_LIST

    show: Annotated[Show, choice("Which alarms.", get_args(Show))] = "open"
    status: Annotated[
        Sequence[int] | None, several("Only these statuses.", tuple(STATUS_NAMES), STATUS_NAMES.values())
    ] = None
    acked: Annotated[bool | None, flag("Only alarms that are, or are not, acknowledged.")] = None
    snoozed: Annotated[bool | None, flag("Only alarms that are, or are not, snoozed.")] = None
    acked_by: Annotated[
        Sequence[str],
        texts("Only alarms that this person acknowledged; repeat it for any of several."),
        refers_to(PERSON),
    ] = ()
    assigned: Annotated[bool | None, flag("Only alarms that are, or are not, assigned.")] = None
    assignee: Annotated[
        Sequence[str], texts("Only alarms of this assignee; repeat it for any of several."), refers_to(PERSON)
    ] = ()
    unhandled: Annotated[bool | None, flag("Only alarms that are, or are not, unhandled.")] = None
    maintenance: Annotated[bool | None, flag("Only alarms that are, or are not, in maintenance.")] = None
    window: Annotated[str | None, text("Only alarms that this maintenance window covers.")] = None
    business_service: Annotated[
        str | None, text("Only alarms of the members of this business service.", 64), refers_to(BUSINESS_SERVICE)
    ] = None
    pending: Annotated[bool | None, flag("Only alarms that a delay rule holds back, or only the others.")] = None
    unnotified: Annotated[bool | None, flag("Only alarms of which nobody was notified, or only the others.")] = None
    problem_state: Annotated[
        Sequence[str] | None, several("Only problems in these states. Not for the live stream.", STATE_NAMES)
    ] = None
    cause: Annotated[str | None, _CAUSE] = None
    fold: Annotated[bool, flag("Leave out the alarms whose cause is in the list.")] = False
    search: Annotated[str, words("Words to find in the names, the output or the tags.")] = ""
    excluded: Annotated[
        Sequence[AlarmQuery],
        terms("Exclude alarms that match this word, or this name and value (`state:ok`)."),
    ] = msgspec.field(name="not", default=())
    since: Annotated[float | None, moment("Only alarms created at this time or later.")] = msgspec.field(
        name="from", default=None
    )
    until: Annotated[float | None, moment("Only alarms created before this time.")] = msgspec.field(
        name="to", default=None
    )
    resolved_from: Annotated[float | None, moment("Only alarms resolved at this time or later.")] = None
    filters_or_tags: Sequence[FilterOrTags] = ()
    ids_in_problem_state: Sequence[str] | None = None


def condition(query: AlarmQuery, folded: Collection[str] | None = None) -> Condition:
    """Return the MongoDB filter for an alarm query. Raises InputError for a name with too many wildcards.

    Grouped alarms are hidden only if the ids of their causes are passed as ``folded``.
    """
    return derive_worst_state(condition_of(_visible_pattern(query, folded)))


def _visible_pattern(query: AlarmQuery, folded: Collection[str] | None) -> Condition:
    return folding.without_followers(_pattern(query), folded) if query.fold and folded is not None else _pattern(query)


def _pattern(query: AlarmQuery) -> Condition:
    is_open = None if query.show == "all" else query.show == "open"
    conditions = build_filter(open=is_open) | _filter_pattern(query, query.show)
    exclusions = [_filter_pattern(exclusion, query.show) for exclusion in query.excluded]
    return conditions | ({"$nor": exclusions} if exclusions else {})


def _match_word(query: AlarmQuery, show: Show, word: str) -> list[Condition]:
    """Return the conditions that match a search word against an alarm's short name, team, people and history."""
    patterns = query.match_name(word, _PEOPLE_AND_TEAMS)
    if DISPLAY_NAME.fullmatch(word.upper()):
        patterns.append({"display_name": word.upper()})
    if show != "open":
        phrase = f'"{word}"' if " " in word else word
        patterns.append({"open": False} | all_words(phrase, _HISTORY, literal=query.literal))
    return patterns


def _filter_pattern(query: AlarmQuery, show: Show) -> Condition:
    """Return the pattern for a query's filters. A resolved alarm is found by its worst state, as lists show it."""
    searched = SEARCHED if show == "open" else (*SEARCHED, "initial_output")
    conditions = query.pattern(query.search, searched, partial(_match_word, query, show))
    conditions |= build_filter(status=query.status, created=window(query.since, query.until))
    conditions |= build_filter(resolved=window(query.resolved_from, None))
    marks = {"ack": query.acked, "snooze": query.snoozed, "maintenance": query.maintenance}
    for name, wanted in (marks | {"pending_until": query.pending, "assignee": query.assigned}).items():
        if wanted is not None:
            conditions[name] = {"$ne": None} if wanted else None
    if query.business_service is not None:
        conditions["business_services"] = query.business_service
    if query.cause is not None:
        conditions["cause.alarm_id"] = query.cause
    if query.window is not None:
        conditions["maintenance.window"] = like(window=query.window)["window"]
    every = [*conditions.get("$and", ()), *of_facts(query.team, query.owner, query.parent, query.infos)]
    if query.state is not None and show != "open":
        states = conditions.pop("state")
        every.append({"$or": [{"open": True, "state": states}, {"open": False, "$and": [{"worst_state": states}]}]})
    for either in query.filters_or_tags:
        by_filter = [] if either.filter is None else [_filter_pattern(either.filter, show)]
        every.append({"$or": [*by_filter, build_filter(tags=either.tags)]})
    if query.acked_by:
        authors = [name_pattern({"acked_by": name}, literal=query.literal)["acked_by"] for name in query.acked_by]
        every.append({"$or": [{"ack.author": author} for author in authors]})
    if query.assignee:
        every.append(any_of("assignee.name", query.assignee))
    if query.unhandled is not None:
        every.append(_UNHANDLED if query.unhandled else {"$nor": [_UNHANDLED]})
    if query.unnotified is not None:
        every.append(UNNOTIFIED if query.unnotified else {"$nor": [UNNOTIFIED]})
    if query.problem_state is not None:
        if query.ids_in_problem_state is None:
            # A delivery changes the state of a problem without changing its alarm, so a stream would miss it.
            allowed = "other filters in a live stream; for this one, poll the list of alarms"
            problem = "this filter does not work in a live stream"
            advice = "Remove it, or poll the list of alarms"
            raise InputError("problem_state", ",".join(query.problem_state), allowed, problem=problem, advice=advice)
        every.append(build_filter(_id=query.ids_in_problem_state))
    return conditions | ({"$and": every} if every else {})


def compile_matcher(query: AlarmQuery, folded: Collection[str] | None = None) -> Matcher:
    """Return a predicate that tests an alarm document against ``query`` in memory, as MongoDB would."""
    return pattern.compile(_visible_pattern(query, folded))


def compile_immutable_matcher(query: AlarmQuery) -> Matcher:
    """Return a predicate for whether an alarm could ever have matched ``query``, judged by fields that never change."""
    return pattern.compile({name: wanted for name, wanted in _pattern(query).items() if name in _IMMUTABLE_FIELDS})


_IMMUTABLE_FIELDS = (*subject.NAMES, "entity_id", "created")
"""The fields of an alarm that never change."""
