"""Converts the contacts and groups of a monitoring tool to contacts, teams and the facts of hosts and services."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from itertools import batched
from typing import Literal, NamedTuple

from canopsis.core.entities.edits import ADD_TAGS
from canopsis.core.entities.entity import id_of
from canopsis.formats.move_in.account import Account, Document, SourceTeam, SourceUser
from canopsis.formats.move_in.configuration import convert
from canopsis.formats.move_in.imported_file import ImportedFile
from canopsis.formats.move_in.notes import ImportNotes

type Entity = tuple[str, str]
"""A host and one of its services. The host itself has the service ""."""

WEEKDAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")

_FIRST_PRIORITY = 1000
_ENTITIES_PER_RULE = 1000


def kind_of(entity: Entity) -> str:
    return "service" if entity[1] else "host"


def label_of(entity: Entity) -> str:
    return f"{kind_of(entity)} {'/'.join(filter(None, entity))}"


class Recipients(NamedTuple):
    """The contact groups and the single contacts that are notified about a host or a service.

    Attributes:
        without: The members of those groups who have turned these notifications off.
    """

    groups: frozenset[str] = frozenset()
    contacts: frozenset[str] = frozenset()
    without: frozenset[str] = frozenset()

    @classmethod
    def union(cls, parts: Sequence[Recipients]) -> Recipients:
        groups, contacts = (part.groups for part in parts), (part.contacts for part in parts)
        return cls(frozenset[str]().union(*groups), frozenset[str]().union(*contacts))

    @property
    def team_name(self) -> str:
        name = " and ".join([*sorted(self.groups), *(f"contact {name}" for name in sorted(self.contacts))])
        return f"{name} without {' and '.join(sorted(self.without))}" if self.without else name


@dataclass
class MonitoringSetup:
    """Who is notified first about a critical failure in Nagios or Icinga.

    Attributes:
        contact_groups, host_groups: The members of each group.
        not_notified: The contacts who get no notifications of failures, for "host" and for "service".
    """

    users: list[SourceUser] = field(default_factory=list)
    contact_groups: dict[str, list[str]] = field(default_factory=dict)
    host_groups: dict[str, list[str]] = field(default_factory=dict)
    recipients: dict[Entity, Recipients] = field(default_factory=dict)
    not_notified: dict[str, set[str]] = field(default_factory=lambda: {"host": set(), "service": set()})
    notes: ImportNotes = field(default_factory=ImportNotes)
    _periods: dict[str, Literal["always", "never"]] = field(default_factory=dict)

    def add_contact(self, *, login: str, name: str, email: str, pager: str) -> None:
        emails = [address.strip() for address in email.split(",")]
        phones = [pager] if pager else []
        self.users.append(
            SourceUser(id=login, login=login, name=name, timezone="", emails=emails, phones=phones, other_methods=[])
        )

    def add_period(self, name: str, *, days: Sequence[str], has_exceptions: bool) -> None:
        """``days`` has the hours of each weekday, such as ``09:00-17:00``."""
        if not has_exceptions and set(days) in ({"00:00-24:00"}, {""}):
            self._periods[name] = "always" if days[0] else "never"

    def check_period(self, name: str | None, where: str) -> bool:
        """Return whether a time period has any hours. Add a note unless it has all or none."""
        if name and name not in self._periods:
            self.notes.warn(where, f"Notifications were limited to the period {name}. Now they come at any time.")
        return self._periods.get(name or "") != "never"

    def note_later_step(self, where: str, recipients: Recipients) -> None:
        self.notes.warn(where, f"It escalated to {recipients.team_name}. Add that step to a rule's `escalate`.")

    def note_dependency(self, where: str) -> None:
        self.notes.remark(where, "It notified nobody while what it depends on failed. Import the parents for that.")

    def list_notified(self, recipients: Recipients, kind: str) -> frozenset[str]:
        return self.list_members(recipients) - self.not_notified[kind]

    def list_members(self, recipients: Recipients) -> frozenset[str]:
        """Return the members of the team of these recipients. Whoever is notified of nothing is in no team."""
        members = recipients.contacts.union(*(self.contact_groups.get(group, ()) for group in recipients.groups))
        return members - recipients.without - (self.not_notified["host"] & self.not_notified["service"])

    def find_team(self, entity: Entity) -> Recipients:
        """Return the recipients of an entity without those who have turned its notifications off."""
        recipients = self.recipients[entity]
        notified = self.list_notified(recipients, kind_of(entity))
        if not notified:
            return Recipients()
        narrowed = Recipients(recipients.groups, recipients.contacts & notified)
        return narrowed._replace(without=self.list_members(narrowed) - notified)


def convert_setup(setup: MonitoringSetup, now: datetime) -> tuple[ImportedFile, list[Document]]:
    """Return the configuration, and the entities for an entity import."""
    teams = {entity: setup.find_team(entity) for entity in sorted(setup.recipients)}
    # An entity has one team, so each combination of recipients needs a team of its own.
    single_groups = [Recipients(groups=frozenset({group})) for group in setup.contact_groups]
    account = Account(users=setup.users, notes=setup.notes)
    for recipients in dict.fromkeys([*single_groups, *teams.values()]):
        if members := sorted(setup.list_members(recipients)):
            account.teams.append(SourceTeam(id=recipients.team_name, name=recipients.team_name, users=members))
    for login in sorted(setup.not_notified["host"] & setup.not_notified["service"]):
        setup.notes.remark(f"contact {login}", "Was notified of no failure, and is in no team.")

    file = convert(account, now, receivers={})
    silent = [entity for entity, recipients in teams.items() if not recipients.team_name]
    for entities in batched(silent, _ENTITIES_PER_RULE, strict=False):
        pattern = {"entity_id": {"$in": [id_of(host, service or None) for host, service in entities]}}
        rule = {"description": "These notified nobody", "priority": _FIRST_PRIORITY, "pattern": pattern}
        file.add("notification-rule", "notified nobody", rule | {"nobody": True, "final": True}, where="silent checks")
    if file.team_ids:
        critical = {"team": {"$in": list(file.team_ids.values())}, "state": 2}
        rule = {"enabled": False, "priority": _FIRST_PRIORITY + 1, "pattern": critical, "to": ["alarm:team"]}
        file.add("notification-rule", "contact groups", rule, where="contact groups")
        file.notes.warn("rule contact-groups", "It is disabled. Check its pattern, and set `enabled: true`.")
        file.notes.warn("rule contact-groups", "It pages only for critical alarms, and reminds every hour.")
    return file, _list_entities(setup, teams, file)


def _list_entities(setup: MonitoringSetup, teams: Mapping[Entity, Recipients], file: ImportedFile) -> list[Document]:
    tags: dict[str, list[str]] = {}
    for group, hosts in setup.host_groups.items():
        for host in hosts:
            tags.setdefault(host, []).append(f"hostgroup:{group}")

    entities = []
    for (host, service), recipients in teams.items():
        if service and recipients == teams.get((host, "")):
            continue  # A service inherits the team of its host.
        facts: Document = {ADD_TAGS: sorted(tags[host])} if host in tags and not service else {}
        if team_id := file.team_ids.get(recipients.team_name):
            facts["team"] = team_id
        elif recipients.team_name:
            file.notes.warn(label_of((host, service)), "None of its contacts could be imported, so it gets no team.")
        if facts:
            entities.append({"component": host} | ({"resource": service} if service else {}) | facts)
    return entities
