"""Routes to list and reject suggested changes that reduce alarm noise, and to replay a rule over past alarms."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Annotated, Any, Literal

import msgspec
from flask import Response
from msgspec import Meta, structs

from canopsis.api.http.body import body_of
from canopsis.api.http.call import Call
from canopsis.api.http.crud import DeletedItem
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import one
from canopsis.api.notifications.stored_configuration import read_configuration
from canopsis.api.rules.crud import MAX_RULE_BYTES, parse_submitted_rule
from canopsis.core import budget
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.parameters import integer, text
from canopsis.core.rules.rule import ID
from canopsis.core.schedules.schedule import Period
from canopsis.core.schedules.zones import zone_of
from canopsis.core.suggestions.proposals import propose, replay_proposals
from canopsis.core.suggestions.replay import KINDS, RuleReplayer, SuggestionReplay, fields_needed
from canopsis.core.suggestions.suggestion import Suggestion, SuggestionRejection
from canopsis.errors import InputError, RequestError
from canopsis.store import rules, suggestions
from canopsis.store.mongo.decoding import skip_damaged
from canopsis.store.replay import history

resource = Resource("suggestions", service="suggestions")

DEFAULT_DAYS, MAX_DAYS = 30, 400
MAX_SUGGESTIONS = 200

_MAX_SEGMENTS = 50
"""Of an alarm that has changed more often than this, only the newest changes are replayed."""

_DAY = 86_400
_DAYS = "How many days of history to use."
_SINCE = f"The start of the history that was used. At most {suggestions.MAX_ALARMS} alarms are read."
_REJECTION = "/suggestions/<suggestion_id>/rejection"
_ON_REJECTION: dict[str, Any] = {"role": "operator", "segments": {"suggestion_id": "Id of the suggestion."}}


class SuggestionQuery(msgspec.Struct, frozen=True):
    days: Annotated[int, integer(_DAYS, 1, MAX_DAYS)] = DEFAULT_DAYS
    timezone: Annotated[str, text("The zone in which times of day are compared, such as Europe/Paris.", 64)] = "UTC"


class SuggestionList(msgspec.Struct, kw_only=True):
    """Suggested configuration changes, such as new rules, that would have reduced the noise of past alarms."""

    since: Annotated[float, Meta(description=_SINCE)]
    alarms: Annotated[int, Meta(description="The number of alarms in that history.")]
    suggestions: Annotated[list[Suggestion], Meta(description=f"Up to {MAX_SUGGESTIONS}, the best first.")]
    rejected: list[Suggestion]


class RuleToReplay(msgspec.Struct, kw_only=True, forbid_unknown_fields=True):
    """A rule to replay over past alarms. `rule` has the same format as when it is saved, but needs no id."""

    kind: Literal["delay-rule", "grouping-rule", "maintenance-window"]
    rule: dict[str, Any]
    days: Annotated[int, Meta(description=_DAYS, ge=1, le=MAX_DAYS)] = DEFAULT_DAYS


class ReplayReport(SuggestionReplay, kw_only=True):
    """What a rule would have done to past alarms."""

    since: Annotated[float, Meta(description=_SINCE)]


@resource.get(
    "/suggestions",
    "List the rules and parents that would have made the past quieter; nothing is changed.",
    query=SuggestionQuery,
    answer=SuggestionList,
)
def list_suggestions(call: Call) -> Response:
    query: SuggestionQuery = call.query
    zone_of(query.timezone)
    alarms, since = call.ask(suggestions.read_past_alarms, call.now - query.days * _DAY, call.now)
    parents = call.ask(suggestions.parents_of, {alarm.host for alarm in alarms})
    # The budget is for recurrence rules that a caller wrote. These are our own, and the history has a limit.
    with budget.unlimited():
        proposals = propose(alarms, parents=parents, timezone=query.timezone, now=call.now)
        ids = [proposal.id for proposal in proposals]
        accepted = {name for kind in KINDS for name in call.ask(rules.get_all, kind, ids)}
        rejections = call.ask(suggestions.rejections)
        proposals = [proposal for proposal in proposals if proposal.id not in accepted]
        undecided = [proposal for proposal in proposals if proposal.id not in rejections][:MAX_SUGGESTIONS]
        rejected = [proposal for proposal in proposals if proposal.id in rejections][:MAX_SUGGESTIONS]
        replayed = replay_proposals([*undecided, *rejected], _build_replayer(call, since))
    suggested = [structs.replace(suggestion, rejected=rejections.get(suggestion.id)) for suggestion in replayed]
    return one(
        SuggestionList(
            since=since,
            alarms=len(alarms),
            suggestions=[suggestion for suggestion in suggested if suggestion.rejected is None],
            rejected=[suggestion for suggestion in suggested if suggestion.rejected is not None],
        )
    )


def _build_replayer(call: Call, since: float) -> RuleReplayer:
    def read_alarms(alarm_ids: Sequence[str]) -> list[Alarm]:
        return call.ask(history.read_with_steps, alarm_ids, max_segments=_MAX_SEGMENTS, attempt=skip_damaged)

    return RuleReplayer(call.ask(read_configuration, Period(since, call.now)).without_filters(), read_alarms, call.now)


@resource.put(
    _REJECTION, "Reject a suggestion, so that it is not made again.", answer=SuggestionRejection, **_ON_REJECTION
)
def reject(call: Call) -> Response:
    suggestion_id, rejection = call.path["suggestion_id"], SuggestionRejection(author=call.user, at=call.now)
    if not ID.fullmatch(suggestion_id):
        raise InputError("suggestion_id", suggestion_id, "the id of a suggestion, as the list shows it")
    call.ask(suggestions.reject, suggestion_id, rejection)
    return one(rejection)


@resource.delete(
    _REJECTION,
    "Take back the rejection of a suggestion.",
    answer=DeletedItem,
    answers={404: "This suggestion is not rejected."},
    **_ON_REJECTION,
)
def restore(call: Call) -> Response:
    suggestion_id = call.path["suggestion_id"]
    if not call.ask(suggestions.restore, suggestion_id):
        members = {"field": "suggestion_id", "value": suggestion_id}
        raise RequestError(404, f"the suggestion {suggestion_id} is not rejected, so there is nothing to undo", members)
    return one(DeletedItem(suggestion_id))


@resource.post(
    "/suggestions/replay",
    "Show what a delay rule, a grouping rule or a maintenance window would have done to past alarms.",
    verb="read",
    audited=False,
    body=replace(body_of(RuleToReplay), limit=MAX_RULE_BYTES),
    answer=ReplayReport,
)
def replay_rule(call: Call) -> Response:
    sent: RuleToReplay = call.body
    rule = parse_submitted_rule(KINDS[sent.kind], sent.rule | {"id": sent.rule.get("id") or "replay"})
    alarms, since = call.ask(suggestions.read_past_alarms, call.now - sent.days * _DAY, call.now, fields_needed(rule))
    replay = _build_replayer(call, since).replay_rule(rule, alarms)
    return one(ReplayReport(**structs.asdict(replay), since=since))
