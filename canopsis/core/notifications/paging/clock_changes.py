"""Repairs a paging history after the clock was set back. Its times are then in the future, and would delay pages."""

from msgspec import structs

from canopsis.core.alarms.paging_history import AlertHistory, Mute, PagingHistory

MAX_SKEW = 60.0
"""Seconds by which the clocks of two hosts may differ. A time further ahead means that the clock was set back."""


def find_last_change(history: PagingHistory) -> float:
    times = [alert.spans[-1].at for alert in history.alerts] + [phase.at for phase in history.phases[-1:]]
    return max([history.closed_at, *times, *(history.matched_late or {}).values()])


def move_to_present(history: PagingHistory, now: float) -> PagingHistory:
    """Return a history in which everything that is dated after ``now`` happens now."""

    def move(at: float) -> float:
        return min(at, now)

    def move_mutes(mutes: tuple[Mute, ...]) -> tuple[Mute, ...]:
        return tuple(structs.replace(mute, at=move(mute.at)) for mute in mutes)

    def move_alert(alert: AlertHistory) -> AlertHistory:
        spans = (structs.replace(span, at=move(span.at), mutes=move_mutes(span.mutes)) for span in alert.spans)
        folded = (problem for problem in alert.folded if max(problem.renewed_at, problem.unmuted_at) <= now)
        return structs.replace(alert, spans=tuple(spans), folded=tuple(folded))

    phases = (
        structs.replace(phase, at=move(phase.at), joined_at=move(phase.joined_at), mutes=move_mutes(phase.mutes))
        for phase in history.phases
    )
    return structs.replace(
        history,
        alerts=tuple(map(move_alert, history.alerts)),
        phases=tuple(phases),
        happenings=tuple(structs.replace(happening, at=move(happening.at)) for happening in history.happenings),
        matched_late={rule: move(at) for rule, at in (history.matched_late or {}).items()} or None,
        reopened_at=move(history.reopened_at),
        closed_at=move(history.closed_at),
    )
