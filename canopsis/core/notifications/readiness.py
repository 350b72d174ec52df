"""The on-call readiness check: the coming gaps in rotas, and the people on call whom a page would not reach."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from canopsis.core.health import Problem
from canopsis.core.notifications.directory import Directory
from canopsis.core.notifications.receiver import Receiver
from canopsis.core.notifications.shift_notices import find_quiet_destinations
from canopsis.core.notifications.wording import format_time, one_line
from canopsis.core.on_call import shifts
from canopsis.core.on_call.rota import Rota
from canopsis.core.push import push_contact_id
from canopsis.core.text import MAX_NAME

DAYS = 14

Reason = Literal["gap", "inactive", "no-channel", "push-only", "no-reminders"]

_WORDING: Mapping[Reason, tuple[str, str]] = {
    "gap": ("", "add an override with canopsis on-call override"),
    "inactive": (", but their user is disabled or deleted", "replace them with canopsis on-call replace"),
    "no-channel": (", but has no working channel", "fix their channels or the mail server, then send a test"),
    "push-only": (", but has only push, which Do Not Disturb silences", "add an SMS or a call"),
    "no-reminders": (", but has no address for shift reminders", "add a mail address to the contact"),
}


class ReadinessFinding(msgspec.Struct, frozen=True):
    """A gap in a rota, or a problem of somebody who is first or second on call. Times are seconds since the epoch."""

    rota: str
    reason: Reason
    start: Annotated[float, Meta(description="The start of the gap, or of the first shift that is affected.")]
    stop: Annotated[float, Meta(description="Its end, or the end of the days checked.")]
    contact: str = ""
    name: str = ""

    def as_problem(self) -> Problem:
        problem, remedy = _WORDING[self.reason]
        period = f"from {format_time(self.start, None)} to {format_time(self.stop, None)}"
        who = one_line(self.name, MAX_NAME) or "nobody"
        return Problem("warning", f"rota {self.rota}", f"{who} is on call {period}{problem}", remedy)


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

    def check_rota(self, rota: Rota, now: float) -> Iterator[ReadinessFinding]:
        """Yield every gap, and one finding for each person who has a problem."""
        reported: set[str] = set()
        for shift in shifts.between(rota, now, now + DAYS * 86_400):
            if shift.reason == "gap":
                yield ReadinessFinding(rota=rota.id, reason="gap", start=shift.start, stop=shift.stop)
            for contact in shift.contacts[:2]:
                if contact not in reported and (reason := self._find_problem(contact, shift.start)):
                    reported.add(contact)
                    person = self.directory.contacts.get(contact)
                    name = person.name if person and person.name else contact
                    yield ReadinessFinding(
                        rota=rota.id, reason=reason, start=shift.start, stop=shift.stop, contact=contact, name=name
                    )

    def _find_problem(self, contact_id: str, at: float) -> Reason | None:
        if contact_id in self.directory.inactive:
            return "inactive"
        person, addresses = self.directory.contacts.get(contact_id), [f"contact:{contact_id}"]
        if person is None:
            return "no-channel"
        audience = self.directory.audience(addresses, (), at)
        if any(each.detail.startswith("alarm:") for each in audience.missing):
            # Whom this contact reaches depends on the alarm.
            return None

        of_channels = (self.directory.destination_name(each.to, person) for each in person.channels)
        # A push counts as delivered even if the phone stays silent, and ``to`` is then not paged.
        working = [name for name in of_channels if name and self._is_working(name)]
        working = working or [name for name in audience.destinations if self._is_working(name)]
        if not working:
            return "no-channel"
        if all(push_contact_id(name) for name in working):
            return "push-only"
        if person.remind and not find_quiet_destinations(addresses, self.directory, self.receivers, at):
            return "no-reminders"
        return None

    def _is_working(self, destination: str) -> bool:
        return destination not in self.broken and (self.has_mail_server or "@" not in destination)
