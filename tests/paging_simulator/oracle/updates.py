"""Updates and resolutions go to the right people, and every message is labelled truthfully."""

from __future__ import annotations

import re
from math import inf

from tests.paging_simulator.observations import Message
from tests.paging_simulator.oracle.duties import Duty
from tests.paging_simulator.oracle.guarantee import BEAT, FEW_SECONDS
from tests.paging_simulator.oracle.model import AlarmModel, DayModel
from tests.paging_simulator.oracle.periods import NEVER, between
from tests.paging_simulator.oracle.report import Report
from tests.paging_simulator.scenario import DAY, STATE_NAMES

LABEL = re.compile(r"\b(resolved|ok|warning|critical|unknown)\b", re.IGNORECASE)
"""The first of these words in a subject is what a reader takes for the state."""


def check_labels(model: DayModel, alarm: AlarmModel, report: Report) -> None:
    for message in alarm.messages:
        found = LABEL.search(message.subject)
        if found is None:
            continue
        label, now = found[1].lower(), message.created
        about = {"at": now, "alarm": alarm, "rule": message.rule, "detail": message.subject}
        if label == "resolved":
            report.check("resolved_while_active", alarm.closed <= now, **about)
        else:
            # The subject about a cause may show the state of a follower.
            group = [alarm, *(each.follower for each in alarm.followers if each.start <= now)]
            since = min(now, alarm.closed) - FEW_SECONDS - lag_before(model, now)
            was_true = any(each.in_states([STATE_NAMES.index(label)]).overlaps(since, now) for each in group)
            report.check("wrong_state_label", was_true, **about)


def lag_before(model: DayModel, moment: float) -> float:
    """Return for how long grouping, and with it the summary of a group, has been behind."""
    lag = model.grouping_lag.shifted(ends_by=BEAT).span_at(moment)
    return 0.0 if lag is None else moment - lag[0]


def check_updates(model: DayModel, alarm: AlarmModel, report: Report) -> None:
    page_ids = {page.id for page in alarm.pages}
    teams = {alarm.host.team, *(each.follower.host.team for each in alarm.followers)}
    counts: dict[tuple[str, str], int] = {}
    for message in alarm.messages:
        version = model.version_at(message.rule, message.created)
        if message.id in page_ids or version is None or version.rule.direct:
            continue
        destination = message.destination
        about = {
            "at": message.created,
            "alarm": alarm,
            "rule": message.rule,
            "detail": f"to {destination}",
        }
        # Whoever a rule named before an edit still learns how the alarm goes on.
        rules = [each.rule for each in model.versions if each.rule.id == message.rule and each.end > alarm.opened]
        addresses = tuple(to for rule in rules for step in (rule, *rule.escalate) for to in step.to)
        rosters = [model.fallback, *(model.staff.roster(addresses, team) for team in teams)]
        is_on_call = any(
            each.get(destination, NEVER).overlaps(message.created - BEAT, message.created) for each in rosters
        )
        closes_incident = destination in model.site.pagers and "resolve" in message.happened
        report.check("update_to_off_call", is_on_call or closes_incident, **about)
        key = (message.rule, destination)
        counts[key] = counts.get(key, 0) + 1
        changes = len(alarm.states) + len(alarm.actions) + len(alarm.flapping.spans) + ("resolve" in message.happened)
        report.check("update_flood", counts[key] <= changes, **about)


def check_resolution(model: DayModel, alarm: AlarmModel, duties: list[Duty], report: Report) -> None:
    """A pager that got the alarm gets its end, and so does whoever was paged and is still the first on call."""
    deadline = (between(alarm.closed, inf) - model.downtime.shifted(-BEAT)).first_from(alarm.closed) + FEW_SECONDS
    if deadline >= DAY or not alarm.pages:
        return

    def still_responsible(page: Message) -> bool:
        other_teams = {each.follower.host.team for each in alarm.followers} - {alarm.host.team}
        rosters = (model.staff.roster(("alarm:team",), team) for team in other_teams)
        if any(page.created in roster.get(page.destination, NEVER) for roster in rosters):
            return False  # The page may have been for a follower's team, whose shift can end.
        own = (duty for duty in duties if duty.rule.id == page.rule and duty.version.start <= page.created)
        return any(
            duty.version.end > deadline and duty.steps[0].get(page.destination, NEVER).covers(page.created, deadline)
            for duty in own
        )

    resolutions = [message for message in alarm.messages if "resolve" in message.happened]
    notified = {message.destination for message in resolutions if message.created <= deadline}
    delivered = [page for page in alarm.pages if page.delivered < alarm.closed]
    expected = {
        page.destination: page.rule
        for page in delivered
        if page.destination in model.site.pagers or (not alarm.memberships and still_responsible(page))
    }
    for destination, rule in expected.items():
        report.check(
            "resolution_missed", destination in notified, at=alarm.closed, alarm=alarm, rule=rule, detail=destination
        )
