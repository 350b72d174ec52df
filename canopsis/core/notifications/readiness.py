"""The on-call readiness check: the coming gaps in rules and rotas, and the people whom a page would not reach."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from canopsis.core.budget import spend
from canopsis.core.health import Problem
from canopsis.core.matching import pattern
from canopsis.core.notifications.messages.wording import counted, format_time, one_line
from canopsis.core.notifications.recipients.directory import Audience, Destination, Directory
from canopsis.core.notifications.recipients.receiver import Receiver
from canopsis.core.notifications.rule import ActiveRule, Mode
from canopsis.core.notifications.shift_notices import find_destinations
from canopsis.core.on_call import shifts
from canopsis.core.on_call.absences import Absence
from canopsis.core.on_call.addresses import address_of
from canopsis.core.on_call.rota import Rota
from canopsis.core.push import push_contact_id
from canopsis.core.text import MAX_NAME

DAYS = 14

_STEPS_PER_AUDIENCE, _STEPS_PER_GAP = 20, 3

Reason = Literal["gap", "no-channel", "push-only", "no-reminders"]

_WORDING: Mapping[Reason, tuple[str, str]] = {
    "gap": ("", "add an override with canopsis on-call override"),
    "no-channel": (", but has no working channel", "fix their channels or the mail server, then send a test"),
    "push-only": (", but has only push, which Do Not Disturb silences", "add an SMS or a call"),
    "no-reminders": (", but has no address for shift reminders", "add a mail address to the contact"),
}


class ReadinessFinding(msgspec.Struct, frozen=True):
    """A gap in a rota or a rule, or a problem of the first or second on call. Times are seconds since the epoch."""

    rota: Annotated[str, Meta(description="For a rule, one of its rotas that has nobody then, if any.")]
    reason: Reason
    start: Annotated[float, Meta(description="The start of the gap, or of the first shift that is affected.")]
    stop: Annotated[float, Meta(description="Its end, or the end of the days checked.")]
    contact: str = ""
    name: str = ""
    rule: Annotated[str, Meta(description="The notification rule that reaches nobody in this gap.")] = ""
    team: Annotated[str, Meta(description="The name of the team for whose alarms it reaches nobody.")] = ""
    later_gaps: Annotated[int, Meta(description="How many more gaps the rule has in the days checked.")] = 0
    rota_name: str = ""

    def as_problem(self) -> Problem:
        problem, remedy = _WORDING[self.reason]
        period = f"from {format_time(self.start, None)} to {format_time(self.stop, None)}"
        if self.rule:
            team = f" for the team {one_line(self.team, MAX_NAME)}" if self.team else ""
            later = f", and {counted(self.later_gaps, 'more time')}" if self.later_gaps else ""
            remedy = "cover these hours in a rota, or add a recipient to the rule"
            return Problem("warning", f"rule {self.rule}", f"reaches nobody{team} {period}{later}", remedy)
        who = one_line(self.name, MAX_NAME) or "nobody"
        return Problem(
            "warning",
            f"rota {one_line(self.rota_name, MAX_NAME) or self.rota}",
            f"{who} is on call {period}{problem}",
            remedy,
        )


@dataclass(frozen=True, kw_only=True)
class ReadinessCheck:
    """What is known about the ways to reach people.

    Attributes:
        broken: The destinations whose last message failed, and the push addresses without a device.
        has_mail_server: Whether the default mail server is configured.
    """

    directory: Directory
    receivers: Mapping[str, Receiver]
    broken: Collection[str]
    has_mail_server: bool
    absences: Sequence[Absence] = ()
    _uncovered: dict[object, list[ReadinessFinding]] = field(default_factory=dict, init=False, compare=False)

    def check_rule(self, rule: ActiveRule, now: float) -> Iterator[ReadinessFinding]:
        """Yield the first time within its hours at which a rule pages nobody. With ``alarm:team``, do so by team."""
        for team_name, owners in self.list_teams(rule):
            if gaps := self.list_gaps(rule, owners, now):
                yield msgspec.structs.replace(gaps[0], rule=rule.id, team=team_name, later_gaps=len(gaps) - 1)

    def list_gaps(
        self, rule: ActiveRule, owners: Sequence[str], now: float, *, addresses: Sequence[str] = ()
    ) -> list[ReadinessFinding]:
        """Return every time within its hours at which a rule pages nobody for an alarm with these owners.

        ``addresses`` are those of the steps to check. An empty step passes the page on, so by default all count.
        """
        if rule.act.mode is not Mode.PAGING:
            return []
        addresses = tuple(addresses or (address for step in rule.act.steps for address in step.to))
        if not rule.act.alarm_roles and not self.directory.contact_roles:
            owners = ()
        key = addresses, tuple(owners), now
        if key not in self._uncovered:
            self._uncovered[key] = list(self._find_uncovered(addresses, owners, now))

        gaps: list[ReadinessFinding] = []
        for uncovered in self._uncovered[key]:
            start = uncovered.start
            while (hours := rule.schedule.next(start)) and (start := max(start, hours.start)) < uncovered.stop:
                spend(_STEPS_PER_GAP)
                stop = min(hours.stop, uncovered.stop)
                if gaps and gaps[-1].stop >= start:
                    gaps[-1] = msgspec.structs.replace(gaps[-1], stop=stop)
                else:
                    gaps.append(ReadinessFinding(uncovered.rota, "gap", start=start, stop=stop))
                start = stop
        return gaps

    def list_teams(self, rule: ActiveRule) -> list[tuple[str, list[str]]]:
        """Return the name and the alarm owners of each team that a rule pages, or one entry if teams do not matter."""
        if "team" not in rule.act.alarm_roles:
            return [("", [])]
        matches = pattern.compile({"team": rule.rule.pattern.get("team", {"$exists": True})})
        teams = (team for team in self.directory.teams.values() if matches({"team": team.id}))
        return [(team.name or team.id, [f"team:{team.id}"]) for team in teams]

    def _find_uncovered(
        self, addresses: Sequence[str], owners: Sequence[str], now: float
    ) -> Iterator[ReadinessFinding]:
        """Split the coming days wherever the recipients change, leave or return, and yield the parts with nobody."""
        start, horizon = now, now + DAYS * 86_400
        while start < horizon:
            spend(_STEPS_PER_AUDIENCE)
            audience = self.directory.audience(addresses, owners, start)
            absences = (absence for target in audience.destinations.values() for absence in self._absences_of(target))
            edges = (moment.timestamp() for absence in absences for moment in (absence.start, absence.stop))
            stop = min(horizon, audience.valid_until, *(edge for edge in edges if edge > start))
            if self._reaches_nobody(audience, start, is_team_known=bool(owners)):
                rotas = (address_of(verdict.detail).name for verdict in audience.missing if verdict.reason == "gap")
                yield ReadinessFinding(next(rotas, ""), "gap", start=start, stop=stop)
            start = stop

    def _absences_of(self, destination: Destination) -> list[Absence]:
        if destination.via_rota:
            return []
        return [absence for absence in self.absences if absence.contact == destination.contact]

    def _reaches_nobody(self, audience: Audience, at: float, *, is_team_known: bool) -> bool:
        unknown = ("alarm:owner", "alarm:assignee") if is_team_known else ("alarm:",)
        depends_on_alarm = any(verdict.detail.startswith(unknown) for verdict in audience.missing)
        if depends_on_alarm or not audience.names_people:
            return False
        return not any(self._is_reachable(audience.destinations[name], at) for name in audience.counting)

    def _is_reachable(self, destination: Destination, at: float) -> bool:
        if any(absence.includes(at) for absence in self._absences_of(destination)):
            return False
        if self._is_working(destination.name):
            return True
        return bool(destination.contact) and self._find_problem(destination.contact, at) != "no-channel"

    def check_rota(self, rota: Rota, now: float) -> Iterator[ReadinessFinding]:
        """Yield every gap, and one finding for each person who has a problem."""
        reported: set[str] = set()
        for shift in shifts.between(rota, now, now + DAYS * 86_400):
            if shift.reason == "gap":
                yield ReadinessFinding(rota.id, "gap", start=shift.start, stop=shift.stop, rota_name=rota.name)
            for contact in shift.contacts[:2]:
                if contact not in reported and (reason := self._find_problem(contact, shift.start)):
                    reported.add(contact)
                    person = self.directory.contacts.get(contact)
                    name = person.name if person and person.name else contact
                    yield ReadinessFinding(
                        rota.id,
                        reason,
                        start=shift.start,
                        stop=shift.stop,
                        contact=contact,
                        name=name,
                        rota_name=rota.name,
                    )

    def _find_problem(self, contact_id: str, at: float) -> Reason | None:
        person, addresses = self.directory.contacts.get(contact_id), [f"contact:{contact_id}"]
        if person is None:
            return "no-channel"
        audience = self.directory.audience(addresses, (), at)
        if any(obstacle.detail.startswith("alarm:") for obstacle in audience.missing):
            # Whom this contact reaches depends on the alarm.
            return None

        of_channels = (self.directory.destination_name(channel.to, person) for channel in person.channels)
        # A push counts as delivered even if the phone stays silent, and ``to`` is then not paged.
        working = [name for name in of_channels if name and self._is_working(name)]
        working = working or [name for name in audience.destinations if self._is_working(name)]
        if not working:
            return "no-channel"
        if all(push_contact_id(name) for name in working):
            return "push-only"
        if person.remind and not find_destinations(addresses, self.directory, self.receivers, now=at):
            return "no-reminders"
        return None

    def _is_working(self, destination: str) -> bool:
        return destination not in self.broken and (self.has_mail_server or "@" not in destination)
