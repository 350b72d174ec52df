"""`why` tells the truth about what was delivered, and about what comes next."""

from __future__ import annotations

from tests.paging_simulator.observations import Explanation, Prediction
from tests.paging_simulator.oracle.duties import Duty
from tests.paging_simulator.oracle.guarantee import BEAT, FEW_SECONDS, LONGEST_RETRY_PAUSE
from tests.paging_simulator.oracle.model import AlarmModel, DayModel
from tests.paging_simulator.oracle.periods import next_after
from tests.paging_simulator.oracle.report import Report
from tests.paging_simulator.scenario import DAY, AskWhy, Outage, clock


def check_explanation(model: DayModel, explanation: Explanation, duties: dict[str, list[Duty]], report: Report) -> None:
    alarm = model.alarms[explanation.alarm_id]
    check_cited_messages(model, alarm, explanation, report)
    if explanation.next:
        unchanged_until = min(first_change(model, explanation.at), first_group_change(alarm, duties, explanation.at))
        check_predictions(alarm, explanation, unchanged_until, report)


def check_cited_messages(model: DayModel, alarm: AlarmModel, explanation: Explanation, report: Report) -> None:
    now = explanation.at
    messages = {message.id: message for message in model.observations.messages}
    for cited in explanation.messages:
        message = messages[cited.id]
        about = {"at": now, "alarm": alarm, "rule": message.rule, "detail": cited.id}
        if message.delivered != now:
            report.check("why_wrong_outcome", cited.delivered == (message.delivered < now), **about)
        if message.alarm_id == alarm.id:
            continue
        cause = model.alarms[message.alarm_id]
        is_cause = cited.about_cause and any(each.cause is cause for each in alarm.memberships)
        predates_alarm = message.created < alarm.opened
        report.check("why_cites_unrelated_message", is_cause and (cited.is_earlier or not predates_alarm), **about)
    cited_destinations = {messages[cited.id].destination for cited in explanation.messages}
    for destination in {message.destination for message in alarm.messages if message.created < now}:
        report.check("why_omits_message", destination in cited_destinations, at=now, alarm=alarm, detail=destination)


def check_predictions(alarm: AlarmModel, explanation: Explanation, unchanged_until: float, report: Report) -> None:
    related = [alarm, *(each.cause for each in alarm.memberships)]
    for prediction in explanation.next:
        if prediction.at + tolerance(explanation, prediction) >= unchanged_until:
            continue
        # A page that is due in the last seconds of a rule's hours can miss them by a beat.
        version = alarm.model.version_at(prediction.rule, prediction.at)
        if version is not None and prediction.at in version.in_force and prediction.at + BEAT not in version.in_force:
            continue
        # Likewise, a page that is due in the last seconds of a shift can go to the next person.
        if any(prediction.at < handover <= prediction.at + BEAT for handover in handovers(alarm.model)):
            continue
        comes_true = any(
            message.destination == prediction.destination
            and abs(message.created - prediction.at) <= tolerance(explanation, prediction)
            for each in related
            for message in each.messages
        )
        detail = f"{prediction.destination} at {clock(prediction.at)}"
        report.check("why_next_untrue", comes_true, at=explanation.at, alarm=alarm, rule=prediction.rule, detail=detail)


def handovers(model: DayModel) -> set[int]:
    return {moment for rota in model.day.site.rotas for moment in range(0, DAY + 1, rota.turn)}


def tolerance(explanation: Explanation, prediction: Prediction) -> float:
    """Each message before the predicted one can be a beat late, which moves the later ones."""
    return FEW_SECONDS + 2.0 * len({each.at for each in explanation.next if each.at < prediction.at})


def first_group_change(alarm: AlarmModel, duties: dict[str, list[Duty]], now: float) -> float:
    """Return when another follower next needs a page. `why` only knows of the followers that are due already."""
    causes = [alarm, *(each.cause for each in alarm.memberships)]
    others = {each.follower.id for cause in causes for each in cause.followers} - {alarm.id}
    moments = [
        moment
        for other in others
        for duty in duties[other]
        for moment in (*duty.may_notify.starts, *duty.must_be_due.starts, *duty.held.ends)
    ]
    # Followers that match no rule do not wake a flapping cause, so a page for their number waits for its next timer.
    if any(now in cause.flapping for cause in causes) and not all(duties[other] for other in others):
        return now
    return next_after(moments, now - FEW_SECONDS)


def first_change(model: DayModel, now: float) -> float:
    """Return when something next happens that `why` cannot know of. Handovers and the ends of mutes are known."""
    changes = [DAY]
    for operation in model.day.operations:
        if isinstance(operation, AskWhy):
            continue
        lasts_until = getattr(operation, "until", operation.at)
        if isinstance(operation, Outage):
            changes += [operation.at] if lasts_until + LONGEST_RETRY_PAUSE > now else []
        elif operation.at > now - FEW_SECONDS:
            changes.append(operation.at)
    for disturbance in (model.downtime, model.grouping_lag):
        changes.append(disturbance.first_from(now - FEW_SECONDS))
    for alarm in model.alarms.values():
        edges = [edge for each in alarm.memberships for edge in (each.start, each.end)]
        changes += [edge for edge in (*edges, alarm.closed) if edge > now - FEW_SECONDS]
    return min(changes)
