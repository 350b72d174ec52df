"""Reads the ids and the names that references can mean."""

from functools import partial
from math import inf

from canopsis.core.references.fields import CONTACT, ROLE, TEAM
from canopsis.core.references.names import (
    FORMER_NAMES,
    INACTIVE_CONTACTS,
    LOGINS,
    TEAMS_OF_ALERTS,
    TEAMS_OF_HOSTS,
    Items,
    Names,
)
from canopsis.core.role import RESERVED_ROLES
from canopsis.store import alarms, entities, inactive_contacts, rules
from canopsis.store.access import users
from canopsis.store.live_rules import POLL_SECONDS, StoreAccess
from canopsis.store.mongo.client import Store, store_errors

KINDS_OF_FACTS = (TEAM, CONTACT)
"""The kinds that the team, the owner and the assignee of an alarm can name."""

BUILT_IN_ITEMS: dict[str, Items] = {ROLE: {name: {} for name in RESERVED_ROLES}}

_REPORT_SUMS = "report_sums"
"""Named here, because the reports read this module."""


def read_items(db: Store, kind: str) -> Items:
    """Return the names of the items of a kind, or of one of the lists that ``Names`` knows. Raises StoreError."""
    if kind == INACTIVE_CONTACTS:
        return {contact_id: {} for contact_id in inactive_contacts.find_ids(db)}
    if kind == TEAMS_OF_HOSTS:
        return {team: {} for team in list_facts(db, "team")}
    if kind == TEAMS_OF_ALERTS:
        return {team: {} for team in (*list_firing_teams(db), *_list_reported_teams(db))}
    with store_errors("reading names"):
        if kind == LOGINS:
            named_users = db[users.COLLECTION].find({"full_name": {"$gt": ""}}, ["full_name"])
            return {user["_id"]: {"name": user["full_name"]} for user in named_users}
        stored = db[rules.COLLECTION].find({"kind": kind}, ["id", "rule.name", "rule.user", FORMER_NAMES])
        items = {item["id"]: item["rule"] | {FORMER_NAMES: item.get(FORMER_NAMES, ())} for item in stored}
    return {**items, **BUILT_IN_ITEMS.get(kind, {})}


def read_names(db: Store) -> Names:
    """Return the names of a site. Those of teams and people are read now, and others on first use."""
    names = Names(partial(read_items, db))
    for kind in KINDS_OF_FACTS:
        names.of(kind)
    return names


def list_facts(db: Store, fact: str) -> list[str]:
    """Return the teams or the owners that entities have. Raises StoreError."""
    with store_errors("reading entities"):
        return sorted(db[entities.COLLECTION].distinct(fact, {fact: {"$gt": ""}}))


def list_firing_teams(db: Store) -> list[str]:
    """Return the teams that the alerts of open alarms have from their labels. Raises StoreError."""
    with store_errors("reading alarms"):
        return sorted(filter(None, db[alarms.COLLECTION].distinct("alerts.team", {"open": True})))


def _list_reported_teams(db: Store) -> list[str]:
    with store_errors("reading the sums of reports"):
        subjects = db[_REPORT_SUMS].distinct("subject", {"subject": {"$regex": "^team:"}})
    return [subject.removeprefix("team:") for subject in subjects]


class LiveNames:
    """An engine's cache of the names of teams and people. Not thread-safe."""

    def __init__(self) -> None:
        self._names: Names | None = None
        self._versions: dict[str, int] = {}
        self._looked = -inf

    def current(self, asking: StoreAccess) -> Names | None:
        """Return the names, or None if the site has none. It is a new object only if they changed."""
        if not 0 <= asking.now - self._looked < POLL_SECONDS:
            if changed := asking.ask(rules.read_if_changed, KINDS_OF_FACTS, self._versions):
                self._use(
                    {kind: asking.ask(read_items, kind) if changed.of_kind[kind] else {} for kind in KINDS_OF_FACTS}
                )
                self._versions = dict(changed.versions)
            self._looked = asking.now
        return self._names

    def _use(self, items: dict[str, Items]) -> None:
        if not any(items.values()):
            self._names = None
        elif self._names is None or any(self._names.of(kind).items != items[kind] for kind in items):
            self._names = Names(items.__getitem__)
