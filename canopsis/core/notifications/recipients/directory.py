"""Resolves the addresses in a rule's ``to`` to the receivers and mailboxes that are responsible at a given time."""

from collections import deque
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import IntEnum
from functools import cached_property, lru_cache
from math import inf
from typing import Any, NamedTuple

from msgspec import structs

from canopsis.core.entities.scope import Scope
from canopsis.core.notifications import notification_settings
from canopsis.core.notifications.recipients import receiver
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.on_call import absences, contact, rota, shifts, team
from canopsis.core.on_call.addresses import ACCOUNT_KINDS, Address, account_contact_id, address_of
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.shifts import Shift
from canopsis.core.on_call.team import Team

KINDS = (receiver.KIND, contact.KIND, rota.KIND, team.KIND, absences.KIND, notification_settings.KIND)
"""The kinds of configuration objects that are needed to resolve recipients."""

SHIFT_LOOKAHEAD = 7 * 86_400.0
"""How far ahead the end of a shift is searched, in seconds. A longer shift is checked again after this time."""

MAX_CACHED_AUDIENCES = 4096

_parse_address = lru_cache(maxsize=4096)(address_of)


class Destination(NamedTuple):
    """A receiver or a mailbox that a message can be delivered to.

    Attributes:
        name: The id of a receiver, or a mail address.
        label: The display name of its contact, or else ``name``.
        contact: The id of the contact that it belongs to, if any.
        via_rota: Whether it gets the message only because its contact is on call.
    """

    name: str
    label: str
    contact: str = ""
    via_rota: bool = False


class Standing(IntEnum):
    """How surely a message gets somebody's attention. Recipients never stand in for those of a higher standing."""

    CHAT_OR_TICKET = 0
    UNKNOWN_KIND = 1
    PERSON = 2


class PagingDefaults(NamedTuple):
    """What the default fallback and the default reminders depend on, besides the configuration.

    Attributes:
        administrators: The contact, or else the mail address, of each enabled administrator.
        since: When an upgrade introduced these defaults. Earlier problems do not get them, so that it floods nobody.
        scopes: By contact id, the scope of each person who may see only some alarms.
    """

    administrators: Sequence[str] = ()
    since: float = -inf
    scopes: Mapping[str, Scope] = {}


NEW_SITE_DEFAULTS = PagingDefaults()


@dataclass(slots=True)
class Audience:
    """The recipients that a list of addresses resolves to at a given time.

    Attributes:
        destinations: The receivers and mailboxes, by name.
        personal: The names of the pagers, and of those found through a contact, a rota, a team or a mail address.
        unknown_kind: The names of the receivers that may be pagers, such as a plain webhook.
        logs: The names of the destinations that only write to the log.
        shadows: The names of the destinations that get the message only as a shadow of somebody on call.
        names_people: Whether one of the addresses is of such a kind, even if it resolves to nobody now.
        people: The display names of the contacts that they belong to.
        missing: The reason for each address that resolves to nobody.
        valid_until: When the next shift of one of the rotas begins.
    """

    destinations: dict[str, Destination] = field(default_factory=dict)
    personal: set[str] = field(default_factory=set)
    unknown_kind: set[str] = field(default_factory=set)
    logs: set[str] = field(default_factory=set)
    shadows: set[str] = field(default_factory=set)
    names_people: bool = False
    people: list[str] = field(default_factory=list)
    missing: list[Verdict] = field(default_factory=list)
    valid_until: float = inf

    @property
    def standing(self) -> Standing:
        if self.names_people:
            return Standing.PERSON
        return Standing.UNKNOWN_KIND if self.unknown_kind else Standing.CHAT_OR_TICKET

    @property
    def responsible(self) -> dict[str, Destination]:
        """The destinations without the shadows."""
        return {name: destination for name, destination in self.destinations.items() if name not in self.shadows}

    @property
    def counting(self) -> Collection[str]:
        """The destinations that count: those of the highest standing. The log counts only alone."""
        names = self.personal if self.names_people else self.unknown_kind or self.destinations.keys()
        return (names - self.logs or names) if self.logs else names


def is_ladder(name: str) -> bool:
    """Whether a destination stands for all the channels of a person. See ``ladders.py``."""
    return name.startswith("contact:")


def owners_of(alert: Mapping[str, Any]) -> tuple[str, ...]:
    """Return an alarm's team, owner and assignee as strings such as ``team:dba``, to resolve ``alarm:`` addresses."""
    by_role = {
        "team": alert.get("team"),
        "owner": alert.get("owner"),
        "assignee": (alert.get("assignee") or {}).get("name"),
    }
    return tuple(f"{role}:{name}" for role, name in by_role.items() if name)


def alarm_roles(addresses: Iterable[str]) -> frozenset[str]:
    """Return the alarm fields that these addresses refer to, such as ``team`` for ``alarm:team``."""
    return frozenset(address.name for address in map(_parse_address, addresses) if address.kind == "alarm")


@dataclass(frozen=True)
class Directory:
    """The receivers, contacts, rotas and teams of a site. It caches shifts and audiences, so use it in one thread.

    Attributes:
        receivers: The ids of all receivers.
        fallback: The fallback that the site has named, if any. ``fallback_tiers`` decides who is notified.
        tracking: The receivers that open an incident or a ticket for each alarm, and must be sent its resolution.
        repeating: The receivers that keep alerting until they are sent an acknowledgement.
        inactive: The ids of the contacts whose user is disabled or deleted.
        phone_receivers: The receivers that send to the phone number of a contact.
        voice_receivers: The receivers that call, and so deliver nothing but pages.
        uses_ladders: Whether a contact with channels resolves to one destination, instead of to its ``to``.
        pagers: The receivers that count like people, because they reach a mailbox or a phone.
        mailboxes: Those of them that send mail.
        logs: The receivers that only write to the log.
        unknown_kind: The receivers that may be pagers, such as a plain webhook.
        webhooks: The receivers that get the subject in its fixed form for programs.
        applies_defaults: False for a problem that is older than ``defaults.since``. See ``for_problem``.
    """

    receivers: Collection[str]
    contacts: Mapping[str, Contact]
    rotas: Mapping[str, Rota]
    fallback: Sequence[str] = ()
    tracking: Collection[str] = ()
    repeating: Collection[str] = ()
    teams: Mapping[str, Team] = field(default_factory=dict)
    inactive: Collection[str] = ()
    phone_receivers: Collection[str] = ()
    voice_receivers: Collection[str] = ()
    uses_ladders: bool = False
    pagers: Collection[str] = ()
    mailboxes: Collection[str] = ()
    logs: Collection[str] = ()
    unknown_kind: Collection[str] = ()
    webhooks: Collection[str] = ()
    defaults: PagingDefaults = NEW_SITE_DEFAULTS
    applies_defaults: bool = True
    _shifts: dict[str, Shift] = field(default_factory=dict, init=False, repr=False, compare=False)
    _audiences: dict[tuple[tuple[str, ...], ...], tuple[float, Audience]] = field(
        default_factory=dict, init=False, repr=False, compare=False
    )

    @classmethod
    def of(
        cls,
        by_kind: Mapping[str, Mapping[str, Any]],
        *,
        tracking_notifiers: Collection[str] = (),
        repeating_notifiers: Collection[str] = (),
        inactive: Collection[str] = (),
        defaults: PagingDefaults = NEW_SITE_DEFAULTS,
    ) -> Directory:
        """Build the directory from the stored receivers, contacts, rotas, teams and settings, keyed by kind and id."""
        receivers = by_kind[receiver.KIND.name]
        settings = by_kind[notification_settings.KIND.name].get(notification_settings.DEFAULT)
        active_contacts = by_kind[contact.KIND.name].keys() - inactive
        attendance = absences.Attendance.of(by_kind.get(absences.KIND.name, {}).values(), active_contacts)
        return cls(
            receivers=receivers,
            contacts=by_kind[contact.KIND.name],
            rotas={name: attendance.apply(stored) for name, stored in by_kind[rota.KIND.name].items()},
            teams=by_kind.get(team.KIND.name, {}),
            fallback=() if settings is None else settings.fallback,
            tracking={name for name, receiver in receivers.items() if receiver.notifier in tracking_notifiers},
            repeating={name for name, receiver in receivers.items() if receiver.notifier in repeating_notifiers},
            inactive=inactive,
            phone_receivers={name for name, receiver in receivers.items() if receiver.needs_phone},
            voice_receivers={name for name, receiver in receivers.items() if receiver.notifier == "twilio_voice"},
            pagers={name for name, target in receivers.items() if target.is_pager},
            mailboxes={name for name, target in receivers.items() if target.notifier == "mail" and not target.pager},
            logs={name for name, target in receivers.items() if target.notifier == "log"},
            unknown_kind={name for name, target in receivers.items() if target.is_of_unknown_kind},
            webhooks={name for name, target in receivers.items() if target.notifier in receiver.WEBHOOK_NOTIFIERS},
            defaults=defaults,
        )

    @cached_property
    def with_ladders(self) -> Directory:
        """This directory as the notification pipeline uses it."""
        return replace(self, uses_ladders=True)

    def for_problem(self, began_at: float) -> Directory:
        """Return the directory for a problem. One from before the upgrade keeps the recipients that it had."""
        return self if began_at >= self.defaults.since else self._before_upgrade

    @cached_property
    def _before_upgrade(self) -> Directory:
        return replace(self, unknown_kind=(), applies_defaults=False)

    @cached_property
    def contact_roles(self) -> frozenset[str]:
        """The alarm fields that contacts forward to, such as ``team`` if a contact has the address ``alarm:team``.

        These fields can affect the recipients of any rule that notifies such a contact.
        """
        return alarm_roles(address for person in self.contacts.values() for address in person.to)

    def audience(self, addresses: Collection[str], owners: Collection[str], now: float) -> Audience:
        """Resolve addresses to the recipients responsible at ``now``.

        ``owners`` holds the alarm's team, owner and assignee, such as ``team:dba``, for addresses like ``alarm:team``.
        The result is shared between callers, so do not change it.
        """
        key = tuple(addresses), tuple(owners)
        resolved_at, cached = self._audiences.get(key, (inf, None))
        if cached is not None and resolved_at <= now < cached.valid_until:
            return cached
        if len(self._audiences) >= MAX_CACHED_AUDIENCES:
            self._audiences.clear()

        audience = self._resolve(addresses, owners, now)
        audience.logs = audience.destinations.keys() & self.logs
        audience.unknown_kind = (audience.destinations.keys() & self.unknown_kind) - audience.shadows
        people = [text for text in addresses if text in self.pagers or _names_people(text, owners)]
        if people:
            of_people = audience if len(people) == len(addresses) else self._resolve(people, owners, now)
            audience.personal, audience.names_people = of_people.destinations.keys() - of_people.shadows, True
        self._audiences[key] = now, audience
        return audience

    def fallback_tiers(
        self, now: float, entity_ids: Collection[str] = (), owners: Collection[str] = ()
    ) -> list[Sequence[str]]:
        """Return the addresses of last resort, in tiers. A tier is notified only if those before it reach nobody.

        Unless the site names somebody, each tier is one person: those who are on call and may see the alarms of these
        entities, and then the administrators. Without ``entity_ids``, the message can be about any alarm.
        """
        tiers = [self.fallback] if self.fallback else []
        if not self.applies_defaults or self.audience(self.fallback, (), now).destinations:
            return tiers
        for address in (*self._list_on_call(now, entity_ids, owners), *self.defaults.administrators):
            audience = self.audience([address], (), now)
            # The made-up people of the demo have only the log.
            is_only_logged = bool(audience.logs) and audience.logs.issuperset(audience.responsible)
            if not is_only_logged:
                tiers.append([address])
        return tiers

    def fallback_addresses(
        self, now: float, entity_ids: Collection[str] = (), owners: Collection[str] = ()
    ) -> Sequence[str]:
        """Return the first tier of the fallback that has somebody now."""
        tiers = self.fallback_tiers(now, entity_ids, owners)
        return next((tier for tier in tiers if self.audience(tier, (), now).destinations), ())

    def _list_on_call(self, now: float, entity_ids: Collection[str], owners: Collection[str]) -> Sequence[str]:
        if not self.defaults.scopes:
            return self._rota_addresses

        def may_see(contact_id: str) -> bool:
            scope = self.defaults.scopes.get(contact_id)
            return scope is None or (bool(entity_ids) and all(scope.holds_alarm(key, owners) for key in entity_ids))

        addresses = []
        for rota_id in sorted(self.rotas):
            shift = self._shift(rota_id, now)
            if shift.contacts and may_see(shift.contacts[0]):
                addresses.append(
                    f"rota:{rota_id}" if all(map(may_see, shift.shadows)) else f"contact:{shift.contacts[0]}"
                )
        return addresses

    @cached_property
    def _rota_addresses(self) -> Sequence[str]:
        return [f"rota:{rota_id}" for rota_id in sorted(self.rotas)]

    def explain_missing(self, verdict: Verdict, owners: Collection[str]) -> str:
        """Return a sentence that says why an address names nobody."""
        address = _parse_address(verdict.detail) if ":" in verdict.detail else None
        if address is None or address.kind != "alarm":
            return (
                f"{verdict.text[0].upper()}{verdict.text[1:]}." if verdict.reason != "unknown" else f"{verdict.text}."
            )
        role = address.name
        name = next((owner.partition(":")[2] for owner in owners if owner.startswith(f"{role}:")), "")
        if not name:
            return f"The alarm has no {role}."
        if name in self.teams or name in self.contacts:
            return f"The {role} {name} has nobody for {verdict.detail}."
        return f"There is no {'team' if role == 'team' else 'person or team'} {name}."

    def destination_name(self, text: str, person: Contact | None) -> str | None:
        """Return the outbox destination of an address of ``person``, or None if it forwards or leads nowhere."""
        if contact_id := account_contact_id(text):
            return text if contact_id in self.contacts and contact_id not in self.inactive else None
        if text in self.phone_receivers:
            return receiver.phone_destination(text, person.id) if person is not None and person.phone else None
        return text if text in self.receivers or _parse_address(text).kind == "mail" else None

    def is_quiet(self, name: str) -> bool:
        """Whether a message to a destination neither rings a phone nor opens an incident or a ticket."""
        if name in self.receivers:
            return name in self.mailboxes or not (name in self.pagers or name in self.tracking)
        return bool(account_contact_id(name)) or _parse_address(name).kind == "mail"

    def _resolve(self, addresses: Iterable[str], owners: Collection[str], now: float) -> Audience:
        audience, shadows = self._follow(addresses, owners, now)
        # A shadow alone must not make it look as if the addresses reached somebody.
        if shadows and audience.destinations:
            of_shadows, _ = self._follow([f"contact:{contact_id}" for contact_id in shadows], owners, now)
            audience.valid_until = min(audience.valid_until, of_shadows.valid_until)
            for name, destination in of_shadows.destinations.items():
                if name not in audience.destinations:
                    audience.destinations[name] = destination._replace(via_rota=True)
                    audience.shadows.add(name)
        return audience

    def _follow(self, addresses: Iterable[str], owners: Collection[str], now: float) -> tuple[Audience, list[str]]:
        """Follow addresses to their destinations. Also return the contacts who shadow those on call."""
        audience = Audience()
        queue: deque[tuple[str, Contact | None, bool]] = deque((text, None, False) for text in addresses)
        # Follow each address at most twice, with and without a rota on the way. This also breaks cycles.
        seen: set[tuple[str, bool]] = set()
        shadows: list[str] = []
        while queue:
            text, person, via_rota = queue.popleft()
            name = self.destination_name(text, person)
            if (name or text, via_rota) in seen:
                continue
            seen.add((name or text, via_rota))

            address = _parse_address(text)
            if name is not None and address.kind in ACCOUNT_KINDS:
                _add_destination(audience, name, self.contacts[address.name], via_rota=via_rota)
            elif name is not None:
                _add_destination(audience, name, person, via_rota=via_rota)
            elif address.kind in ("contact", *ACCOUNT_KINDS) and address.name in self.inactive:
                audience.missing.append(Verdict("inactive", text))
            elif address.kind == "contact" and address.name in self.contacts:
                person = self.contacts[address.name]
                if _label_of(person) not in audience.people:
                    audience.people.append(_label_of(person))
                if person.channels and self.uses_ladders:
                    _add_destination(audience, text, person, via_rota=via_rota)
                else:
                    queue.extend((address, person, via_rota) for address in person.to)
            elif address.kind == "rota" and address.name in self.rotas:
                shift = self._shift(address.name, now)
                audience.valid_until = min(audience.valid_until, shift.stop)
                if len(shift.contacts) >= address.place:
                    queue.append((f"contact:{shift.contacts[address.place - 1]}", None, True))
                    shadows += shift.shadows if address.place == 1 else ()
                else:
                    audience.missing.append(self._explain_gap(text, now))
            elif address.kind == "team" and (of_team := self._team_addresses(address)):
                on_duty = self._without_idle_rotas(of_team, audience, now)
                queue.extend((team_address, None, via_rota) for team_address in on_duty)
            elif address.kind == "alarm" and (of_owners := self._owner_addresses(text, owners)):
                queue.extend((owner, None, via_rota) for owner in of_owners)
            else:
                audience.missing.append(Verdict("unknown", text))
        return audience, shadows

    def _explain_gap(self, text: str, now: float) -> Verdict:
        """Return why a rota's address names nobody: a gap, or a disabled person whom no other member can replace."""
        address = _parse_address(text)
        rota = self.rotas[address.name]
        if isinstance(rota, absences.RotaWithAbsences) and rota.inactive:
            planned = shifts.on_call(structs.replace(rota, inactive=frozenset()), now)
            if len(planned) >= address.place and planned[address.place - 1] in self.inactive:
                return Verdict("inactive", f"contact:{planned[address.place - 1]}")
        return Verdict("gap", text)

    def _without_idle_rotas(self, team_addresses: list[str], audience: Audience, now: float) -> list[str]:
        """Leave out the rotas of a team that have nobody, if another has: a night rota is no gap by day."""
        staffed = []
        for text in team_addresses:
            address = _parse_address(text)
            if address.kind == "rota" and address.name in self.rotas:
                shift = self._shift(address.name, now)
                audience.valid_until = min(audience.valid_until, shift.stop)
                if len(shift.contacts) >= address.place:
                    staffed.append(text)
        return staffed or team_addresses

    def _team_addresses(self, address: Address) -> list[str]:
        team = self.teams.get(address.name)
        return [] if team is None else team.addresses(address.place, address.role)

    def _owner_addresses(self, text: str, owners: Collection[str]) -> list[str]:
        """Resolve an address such as ``alarm:team`` to the contact or team that this field of the alarm names.

        If both have that id, the team's rota is paged too. A suffix such as ``/2`` applies only to the team.
        """
        role, slash, suffix = text.removeprefix("alarm:").partition("/")
        addresses = []
        for name in (owner.removeprefix(f"{role}:") for owner in sorted(owners) if owner.startswith(f"{role}:")):
            is_contact = name in self.contacts and not suffix
            if is_contact:
                addresses.append(f"contact:{name}")
            if name in self.teams and (not is_contact or (role == "team" and self.teams[name].rota)):
                addresses.append(f"team:{name}{slash}{suffix}")
        return addresses

    def _shift(self, rota_id: str, now: float) -> Shift:
        shift = self._shifts.get(rota_id)
        if shift is None or not shift.start <= now < shift.stop:
            shift = self._shifts[rota_id] = next(shifts.between(self.rotas[rota_id], now, now + SHIFT_LOOKAHEAD))
        return shift


def _names_people(text: str, owners: Collection[str]) -> bool:
    """Whether an address names people, not a receiver. An alarm may well lack an owner or an assignee."""
    address = _parse_address(text)
    if address.kind == "alarm" and address.name != "team":
        return any(owner.startswith(f"{address.name}:") for owner in owners)
    return address.kind != "receiver"


def _label_of(person: Contact) -> str:
    return person.name or person.id


def _add_destination(audience: Audience, name: str, person: Contact | None, *, via_rota: bool) -> None:
    known = audience.destinations.get(name)
    if known is not None:
        audience.destinations[name] = known._replace(via_rota=known.via_rota and via_rota)
    elif person is None:
        audience.destinations[name] = Destination(name, label=name)
    else:
        audience.destinations[name] = Destination(name, _label_of(person), person.id, via_rota)
