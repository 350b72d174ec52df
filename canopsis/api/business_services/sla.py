"""Reports the availability and outages of business services, and records manual corrections to their SLA figures."""

from collections.abc import Sequence
from datetime import datetime
from time import monotonic
from typing import Annotated, Literal

import msgspec
from flask import Response
from msgspec import Meta, structs

from canopsis.api.business_services import definitions
from canopsis.api.business_services.definitions import BUSINESS_SERVICES
from canopsis.api.business_services.tree import evaluate
from canopsis.api.http import body
from canopsis.api.http.call import Call
from canopsis.api.http.responses import many, one
from canopsis.api.maintenance.history import history_of, is_exact
from canopsis.api.maintenance.host_outages import apply_host_outages
from canopsis.core.business_services.business_service import BusinessService
from canopsis.core.business_services.figures import SlaFigures, figures_of, frame_of
from canopsis.core.business_services.graph import MISSING
from canopsis.core.business_services.health import MemberHealth
from canopsis.core.business_services.history import (
    CountsAs,
    History,
    Piece,
    SlaCorrection,
    Transition,
    Version,
    outages,
    totals_of,
)
from canopsis.core.business_services.late_events import SlaProposal
from canopsis.core.business_services.replay import replay, transitions_of
from canopsis.core.entities.entity import business_service_entity
from canopsis.core.maintenance.availability import intervals, mark_gaps
from canopsis.core.parameters import choice, integer, period, texts
from canopsis.core.references.fields import BUSINESS_SERVICE, refers_to
from canopsis.core.schedules.schedule import Period
from canopsis.errors import InputError, RequestError, bounded
from canopsis.store import entities, monitoring_gaps
from canopsis.store.business_services import figures, history, proposals, states, sums

MAX_OUTAGES = 1000
REPLAY_SECONDS = 10.0
"""Time limit for reading the past of all members, in seconds."""

_PERIOD = period("in the zone of each SLA; default: this month")


class SlaQuery(msgspec.Struct, frozen=True):
    period: Annotated[str, _PERIOD] = ""
    business_service: Annotated[
        Sequence[str], texts("Only this business service; repeat it for several."), refers_to(BUSINESS_SERVICE)
    ] = ()


class SlaReportQuery(msgspec.Struct, frozen=True):
    period: Annotated[str, _PERIOD] = ""
    revision: Annotated[int | None, integer("An earlier revision; default: the newest.", 1, 100_000)] = None
    definition: Annotated[
        Literal["recorded", "current"],
        choice("`current` computes what today's definition and members would have given.", ("recorded", "current")),
    ] = "recorded"


class SlaOutage(msgspec.Struct):
    """An uninterrupted outage of a business service, clipped to the reported period."""

    start: int
    stop: int
    seconds: Annotated[int, Meta(description="The part of it within the service hours.")]
    causes: Annotated[list[MemberHealth], Meta(description="The members that caused it when it began.")]


class DefinitionChange(msgspec.Struct):
    """An edit of the business service during the period. Availability uses the definition in force at each time."""

    at: int
    author: str


class SlaReport(SlaFigures, kw_only=True):
    """The availability of a business service in a period, with the outages behind it."""

    revisions: Annotated[int, Meta(description="The number of the newest revision.")]
    outage_count: int
    outages: Annotated[list[SlaOutage], Meta(description=f"The longest {MAX_OUTAGES}, in the order of time.")]
    corrections: Annotated[list[SlaCorrection], Meta(description="Those that this revision includes.")]
    changes: list[DefinitionChange]
    outages_deleted: Annotated[bool, Meta(description="The retention may have deleted some outages.")] = False
    proposals: Annotated[list[SlaProposal], Meta(description="Corrections that late events suggest.")] = msgspec.field(
        default_factory=list
    )


class NewCorrection(msgspec.Struct, kw_only=True, forbid_unknown_fields=True):
    """A manual correction to an SLA. It overrides how a past time range counts, for example to excuse an outage."""

    start: Annotated[datetime, Meta(tz=True)]
    stop: Annotated[datetime, Meta(tz=True)]
    counts_as: Annotated[CountsAs, Meta(description="“Measured” withdraws earlier corrections of this time.")] = (
        "excused"
    )
    reason: Annotated[str, body.text("Why; it is shown with the figures.", 1000)]


def list_figures(call: Call) -> Response:
    query: SlaQuery = call.query
    versions = call.ask(history.versions, query.business_service or None)
    visible = {name: own for name, own in versions.items() if call.reaches(business_service_entity(name))}
    return many(call.ask(figures.of_period, visible, query.period, call.now))


def report(call: Call) -> Response:
    query: SlaReportQuery = call.query
    service_id = call.path[BUSINESS_SERVICES.thing.segment]
    service = (
        definitions.parse_definition(BUSINESS_SERVICES.thing.find(call)) if query.definition == "current" else None
    )
    versions = (
        _versions(call, service_id) if service is None else [Version(since=0, name=service.name, sla=service.sla)]
    )
    frame = frame_of(versions, query.period, call.now)
    if frame is None:
        detail = (
            f"the business service {service_id} did not exist in {query.period or 'this month'}; choose another period"
        )
        raise RequestError(404, detail, {"field": "period", "value": query.period})

    past = call.ask(history.load, service_id, frame.measured, call.now)
    revisions = frame.revisions(past.corrections)
    number = query.revision or len(revisions)
    if number > len(revisions):
        raise InputError.not_found("revision", number, f"1 to {len(revisions)}")
    transitions = past.transitions if service is None else _replay_alarms(call, service, frame.measured)
    past = History(versions, transitions, revisions[number - 1])

    pieces = list(past.pieces(frame.measured))
    timed_outages = [(int(totals_of(outage, frame.measured).down), outage) for outage in outages(pieces)]
    counted = [(seconds, timed_outage) for seconds, timed_outage in timed_outages if seconds]
    longest = sorted(counted, key=lambda pair: -pair[0])[:MAX_OUTAGES]
    outages_deleted = service is None and _is_past_retention(call, service_id, frame.measured.start)
    if outages_deleted:
        [totals] = call.ask(sums.measure, [(service_id, frame.measured)], {service_id: versions}, call.now)
        totals = call.ask(
            sums.apply_corrections, service_id, frame.measured, totals, corrections=past.corrections, now=call.now
        )
    else:
        totals = totals_of(pieces, frame.measured)
    measured = figures_of(service_id, frame, totals, revision=number, now=call.ask(states.final_until, call.now))
    proposed = call.ask(proposals.undecided, [service_id], frame.measured).get(service_id, [])
    measured.proposal_count = len(proposed)
    start, stop = frame.measured
    return one(
        SlaReport(
            **structs.asdict(measured),
            revisions=len(revisions),
            outage_count=len(counted),
            outages=_describe_periods(call, service_id, past, longest, with_causes=service is None),
            outages_deleted=outages_deleted,
            proposals=proposed[:MAX_OUTAGES],
            corrections=list(past.corrections),
            changes=[
                DefinitionChange(version.since, version.author)
                for version in versions[1:]
                if start <= version.since < stop
            ],
        )
    )


def correct(call: Call) -> Response:
    sent: NewCorrection = call.body
    service_id = call.path[BUSINESS_SERVICES.thing.segment]
    created = _versions(call, service_id)[0].since
    start, stop = int(sent.start.timestamp()), int(sent.stop.timestamp())
    if not sent.reason.strip():
        raise InputError.missing("reason", sent.reason, "a text that says why")
    if not max(start, created) < stop <= call.now:
        allowed = "a past time after start, at which the business service existed; for the future, plan maintenance"
        problem = "{value} is out of range"
        advice = "Choose a past time after start, when the business service existed. For the future, plan maintenance"
        raise InputError("stop", sent.stop.isoformat(), allowed, problem=problem, advice=advice)
    if _is_past_retention(call, service_id, start):
        text = "start: the history of that time was deleted after its retention, so its figures are final."
        raise InputError("start", sent.start.isoformat(), "a time within the retention of sla_history", text)
    correction = SlaCorrection(
        start=start, stop=stop, counts_as=sent.counts_as, reason=sent.reason, author=call.user, created=call.now
    )
    call.ask(history.add_correction, service_id, correction, call.backend.new_id())
    call.ask(proposals.mark_decided, service_id, Period(start, stop))
    call.changes["after"] = {"id": service_id} | msgspec.to_builtins(correction)
    return one(correction, 201)


def dismiss_proposal(call: Call) -> Response:
    service_id, start = call.path[BUSINESS_SERVICES.thing.segment], call.path["start"]
    span = Period(_versions(call, service_id)[0].since, call.now)
    for proposal in call.ask(proposals.undecided, [service_id], span).get(service_id, ()):
        if str(proposal.start) == start:
            call.ask(proposals.mark_decided, service_id, Period(proposal.start, proposal.stop))
            call.changes["before"] = {"id": service_id} | msgspec.to_builtins(proposal)
            return one(proposal)
    detail = f"no proposed correction of {service_id} begins at {bounded(start)}; read its SLA report again"
    raise RequestError(404, detail, {"field": "start", "value": start})


def _is_past_retention(call: Call, service_id: str, moment: float) -> bool:
    deleted = call.ask(sums.last_deleted_span, service_id)
    return deleted is not None and moment < deleted.stop


def _versions(call: Call, service_id: str) -> list[Version]:
    """Return the recorded definitions of a business service, also of a deleted one. Raises RequestError (404)."""
    is_visible = call.reaches(business_service_entity(service_id))
    versions = call.ask(history.versions, [service_id]).get(service_id) if is_visible else None
    if not versions:
        members = {"field": BUSINESS_SERVICES.thing.segment, "value": service_id}
        raise RequestError(404, f"there is no record of a business service {service_id}; check the id", members)
    return versions


def _describe_periods(
    call: Call, service_id: str, past: History, period_pieces: Sequence[tuple[int, list[Piece]]], *, with_causes: bool
) -> list[SlaOutage]:
    began = {pieces[0].start: past.transition_at(pieces[0].start).start for _, pieces in period_pieces}
    healths = call.ask(history.health_at_starts, service_id, began.values()) if with_causes else {}
    described = []
    for seconds, pieces in sorted(period_pieces, key=lambda pair: pair[1][0].start):
        health = healths.get(began[pieces[0].start])
        causes = [member for member in health.members if member.is_cause] if health else []
        described.append(SlaOutage(int(pieces[0].start), int(pieces[-1].stop), seconds, causes))
    return described


def _replay_alarms(call: Call, service: BusinessService, span: Period) -> list[Transition]:
    """Compute a business service's status changes in ``span`` from the past alarms of its current members.

    Raises InputError, StoreError.
    """
    graph = evaluate(call, definitions.with_descendants(call, [service])).graph
    deadline = monotonic() + REPLAY_SECONDS
    timelines, gaps = {}, call.ask(monitoring_gaps.find, span, call.now)
    for entity_id, entity in call.ask(entities.by_ids, list(graph.members)).items():
        known = history_of(call, entity, span, deadline - monotonic())
        timeline = apply_host_outages(call, entity_id, intervals(*known), deadline - monotonic())
        if monotonic() > deadline or not is_exact(known, entity, span):
            allowed = "recorded, or a shorter period: its members have too much history to replay"
            problem = "the members have too much history to replay"
            advice = "Use recorded, or a shorter period"
            raise InputError("definition", "current", allowed, problem=problem, advice=advice)
        timelines[entity_id] = transitions_of(mark_gaps(timeline, gaps)) if entity.get("connectors") else []
        graph.set_status(entity_id, MISSING)
    return [transition for name, transition in replay(graph, timelines) if name == service.id]
