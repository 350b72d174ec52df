"""Turns the history of alarms into suggestions: delays, maintenance windows, grouping rules and parents."""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from statistics import median
from typing import Any
from urllib.parse import quote

from canopsis.core.alarms import delay_rule
from canopsis.core.entities.entity import BUSINESS_SERVICES_HOST
from canopsis.core.grouping import rule as grouping_rule
from canopsis.core.maintenance import maintenance_window
from canopsis.core.rules.rule import parse
from canopsis.core.rules.rule_set import RuleKind
from canopsis.core.schedules.durations import text_of
from canopsis.core.schedules.zones import zone_of
from canopsis.core.suggestions.history import PastAlarm, add_up_failures
from canopsis.core.suggestions.recurrence import find_recurrence
from canopsis.core.suggestions.replay import MAX_REPLAYED, RuleReplayer, SuggestionReplay
from canopsis.core.suggestions.sequences import AlarmSequence, Onset, find_sequences
from canopsis.core.suggestions.suggestion import (
    SuggestedRequest,
    Suggestion,
    SuggestionEvidence,
    SuggestionKind,
    suggestion_id,
)

DELAYS = (60, 120, 180, 300, 600)
MIN_HEALED, MIN_SHARE_HEALED = 10, 0.75
"""A delay must silence this many alarms of a check that nobody touched, and this share of all its alarms."""

MIN_SHARE_FOLLOWED = 0.5
"""A follower on another host must follow this share of the cause's alarms, because such pairs are far more numerous."""

MIN_REPLAYED = 10
"""The minimum number of alarms to replay for each proposal, even if the total then exceeds ``MAX_REPLAYED``."""

_WEEKDAYS = ("Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday")
_MAX_NAMED = 3

_Alarms = Sequence[PastAlarm]
_Parents = Mapping[str, Collection[str]]


@dataclass(frozen=True, kw_only=True)
class Proposal:
    """A suggestion that has not been replayed yet. ``replay`` takes a replayer and a limit on the alarms."""

    id: str
    kind: SuggestionKind
    summary: str
    evidence: SuggestionEvidence
    requests: list[SuggestedRequest]
    replay: Callable[[RuleReplayer, int], SuggestionReplay]


def propose(alarms: _Alarms, *, parents: _Parents, timezone: str, now: float) -> list[Proposal]:
    """Propose rules and parent hosts that may reduce noise, those with the most evidence first. Raises InputError.

    Args:
        parents: The current parent hosts of each existing host, by host name.
        timezone: The zone in which times of day are compared.
    """
    # A business service always follows its members, and its alarm is meant to stand alone.
    noisy = [alarm for alarm in alarms if not alarm.was_quiet and alarm.host != BUSINESS_SERVICES_HOST]
    by_entity = _index(noisy, lambda alarm: alarm.entity_id)
    proposals = [
        *filter(None, (_window(own, timezone, now) or _delay(own) for own in by_entity.values())),
        *_on_the_same_host(noisy),
        *_across_hosts(by_entity, parents),
    ]
    return sorted(proposals, key=lambda proposal: (-proposal.evidence.times, proposal.id))


def replay_proposals(proposals: Sequence[Proposal], replayer: RuleReplayer) -> list[Suggestion]:
    """Return the proposals that may have silenced an alarm, those that save the most pages first."""
    limit = max(MIN_REPLAYED, MAX_REPLAYED // max(1, len(proposals)))
    suggestions = [
        Suggestion(
            id=proposal.id,
            kind=proposal.kind,
            summary=proposal.summary,
            evidence=proposal.evidence,
            replay=proposal.replay(replayer, limit),
            requests=proposal.requests,
        )
        for proposal in proposals
    ]
    return sorted(filter(_may_be_useful, suggestions), key=_rank)


def _may_be_useful(suggestion: Suggestion) -> bool:
    """Whether a proposal silenced an alarm, or might silence one of those that were not replayed."""
    replay = suggestion.replay
    return bool(replay.silenced) or replay.replayed < replay.concerned


def _rank(suggestion: Suggestion) -> tuple[float, float, str]:
    replay = suggestion.replay
    scale = replay.concerned / replay.replayed
    return -replay.pages_saved * scale, -replay.silenced * scale, suggestion.id


def _index(alarms: Iterable[PastAlarm], key: Callable[[PastAlarm], str]) -> dict[str, list[PastAlarm]]:
    index = defaultdict(list)
    for alarm in alarms:
        index[key(alarm)].append(alarm)
    return index


def _propose_rule(
    kind: SuggestionKind,
    key: str,
    *,
    summary: str,
    evidence: SuggestionEvidence,
    fields: Mapping[str, Any],
    alarms: _Alarms,
) -> Proposal:
    rule_kinds: dict[str, RuleKind[Any, Any]] = {
        "delay": delay_rule.KIND,
        "window": maintenance_window.KIND,
        "grouping": grouping_rule.KIND,
    }
    rule_kind, rule_id = rule_kinds[kind], suggestion_id(kind, evidence.subject, key)
    body = {"id": rule_id, "description": summary[:1000], **fields}
    return Proposal(
        id=rule_id,
        kind=kind,
        summary=summary,
        evidence=evidence,
        replay=lambda replayer, limit: replayer.replay_rule(parse(rule_kind.struct, body), alarms, limit),
        requests=[SuggestedRequest("POST", f"/{rule_kind.path}", body)],
    )


def _delay(alarms: _Alarms) -> Proposal | None:
    """Suggest the shortest notification delay within which most alarms of one check cleared by themselves."""
    check, failed_for = alarms[0], add_up_failures(alarms)
    for seconds in DELAYS:
        healed = sum(alarm.healed and failed_for[alarm] < seconds and not alarm.touched for alarm in alarms)
        if healed >= max(MIN_HEALED, MIN_SHARE_HEALED * len(alarms)):
            delay = text_of(seconds)
            return _propose_rule(
                "delay",
                check.entity_id,
                summary=f"{check.name} healed by itself within {delay}, {healed} times out of {len(alarms)}.",
                evidence=SuggestionEvidence(subject=check.name, times=healed, out_of=len(alarms), seconds=seconds),
                fields={"pattern": {"entity_id": check.entity_id}, "problem_delay": delay},
                alarms=alarms,
            )
    return None


def _window(alarms: _Alarms, timezone: str, now: float) -> Proposal | None:
    check, recurrence = alarms[0], find_recurrence(alarms, zone_of(timezone), now)
    if recurrence is None:
        return None
    names = [_WEEKDAYS[weekday] for weekday in recurrence.weekdays]
    rrule = f"FREQ=WEEKLY;BYDAY={','.join(name[:2].upper() for name in names)}" if names else "FREQ=DAILY"
    when = (
        f"every {', '.join(names) or 'day'} between {recurrence.start:%H:%M} and {recurrence.stop:%H:%M} ({timezone})"
    )
    times = {
        "start": recurrence.start.isoformat(),
        "stop": recurrence.stop.isoformat(),
        "timezone": timezone,
        "rrule": rrule,
    }
    return _propose_rule(
        "window",
        check.entity_id,
        summary=f"{check.name} fails {when}: on {recurrence.times} days out of {recurrence.out_of}.",
        evidence=SuggestionEvidence(
            subject=check.name,
            times=recurrence.times,
            out_of=recurrence.out_of,
            seconds=(recurrence.stop - recurrence.start).total_seconds(),
            time_of_day=f"{recurrence.start:%H:%M}",
            weekdays=list(recurrence.weekdays),
        ),
        # The failures are real, so they must still count against an SLA.
        fields={"entities": [check.entity_id], "excuses_downtime": False, **times},
        alarms=alarms,
    )


def _describe_followers(evidence: SuggestionEvidence) -> str:
    names, unnamed = ", ".join(evidence.followers[:_MAX_NAMED]), len(evidence.followers) - _MAX_NAMED
    followers = f"{names} and {unnamed} more" if unnamed > 0 else names
    where = " on the same host" if evidence.same_host else ""
    often = f"{evidence.times} times out of {evidence.out_of}, {text_of(evidence.seconds)} later"
    return f"{evidence.subject} was followed by {followers}{where}, {often}."


def _evidence(
    cause: str, followers: Iterable[str], sequences: Sequence[AlarmSequence], *, same_host: bool
) -> SuggestionEvidence:
    """Summarise how often the alarm kinds in ``followers`` began soon after ``cause``, to justify a suggestion.

    ``sequences`` has the statistics of each such pair. The summary uses their lowest count and their median delay.
    """
    return SuggestionEvidence(
        subject=cause,
        followers=sorted(followers),
        times=min(suggestion.times for suggestion in sequences),
        out_of=sequences[0].out_of,
        seconds=round(median(suggestion.lag for suggestion in sequences)),
        same_host=same_host,
    )


def _on_the_same_host(alarms: _Alarms) -> Iterator[Proposal]:
    by_service = _index((alarm for alarm in alarms if alarm.service is not None), lambda alarm: alarm.service or "")
    for sequence in find_sequences(Onset(x.opened, name, x.host) for name, own in by_service.items() for x in own):
        evidence = _evidence(sequence.cause, [sequence.follower], [sequence], same_host=True)
        selection = {"cause": {"resource": sequence.cause}, "pattern": {"resource": sequence.follower}}
        yield _propose_rule(
            "grouping",
            repr((sequence.cause, sequence.follower)),
            summary=_describe_followers(evidence),
            evidence=evidence,
            fields={"by": "cause", "same": ["component"], **selection},
            alarms=[*by_service[sequence.cause], *by_service[sequence.follower]],
        )


def _is_explained(cause: PastAlarm, follower: PastAlarm, parents: _Parents) -> bool:
    """Return whether the topology already links two alarms.

    It does if they are on the same host, or if ``cause`` is the alarm of a host that is an ancestor of the other's
    host.
    """
    upstream = [follower.host]
    for host in upstream if cause.service is None else ():
        upstream += [parent for parent in parents.get(host, ()) if parent not in upstream]
    return cause.host in upstream


def _replay_parent(
    replayer: RuleReplayer, limit: int, *, parent: str, hosts: Collection[str], by_host: Mapping[str, _Alarms]
) -> SuggestionReplay:
    alarms = [alarm for host in (parent, *hosts) for alarm in by_host[host]]
    return replayer.replay_parent(parent, hosts, alarms, limit)


def _across_hosts(by_entity: Mapping[str, _Alarms], parents: _Parents) -> Iterator[Proposal]:
    checks = {entity_id: own[0] for entity_id, own in by_entity.items()}
    by_host = _index((opening for own in by_entity.values() for opening in own), lambda opening: opening.host)
    sequences = [
        sequence
        for sequence in find_sequences(Onset(x.opened, name, "") for name, own in by_entity.items() for x in own)
        if sequence.times >= MIN_SHARE_FOLLOWED * sequence.out_of
        and not _is_explained(checks[sequence.cause], checks[sequence.follower], parents)
    ]

    # Two parents would mean that both must be down, so suggest only the one that the host follows most often.
    parent_of: dict[str, AlarmSequence] = {}
    for sequence in sequences:
        follower = checks[sequence.follower]
        are_hosts = checks[sequence.cause].service is None and follower.service is None
        if are_hosts and follower.host in parents and not parents[follower.host]:
            parent_of.setdefault(follower.host, sequence)
    as_parent: dict[str, list[AlarmSequence]] = defaultdict(list)
    by_rule: dict[str, list[AlarmSequence]] = defaultdict(list)
    for sequence in sequences:
        parent = parent_of.get(checks[sequence.follower].host)
        if sequence is parent:
            as_parent[sequence.cause].append(sequence)
        elif parent is None or checks[sequence.cause].service is not None:
            by_rule[sequence.cause].append(sequence)

    for cause, cause_sequences in as_parent.items():
        parent_name, hosts = checks[cause].name, {checks[suggestion.follower].host for suggestion in cause_sequences}
        evidence = _evidence(parent_name, hosts, cause_sequences, same_host=False)
        paths = sorted(f"/entities/{quote(suggestion.follower, safe='')}" for suggestion in cause_sequences)
        yield Proposal(
            id=suggestion_id("parent", parent_name, cause),
            kind="parent",
            summary=_describe_followers(evidence),
            evidence=evidence,
            replay=partial(_replay_parent, parent=parent_name, hosts=hosts, by_host=by_host),
            requests=[SuggestedRequest("PATCH", path, {"parents": [parent_name]}) for path in paths],
        )
    for cause, cause_sequences in by_rule.items():
        followers = sorted(suggestion.follower for suggestion in cause_sequences)
        evidence = _evidence(
            checks[cause].name, (checks[follower].name for follower in followers), cause_sequences, same_host=False
        )
        yield _propose_rule(
            "grouping",
            cause,
            summary=_describe_followers(evidence),
            evidence=evidence,
            fields={"by": "cause", "cause": {"entity_id": cause}, "pattern": {"entity_id": {"$in": followers}}},
            alarms=[opening for name in (cause, *followers) for opening in by_entity[name]],
        )
