"""Tool accounts: users that belong to a program, have no password, and outlive whoever created them."""

import re
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial
from itertools import count
from typing import Annotated

import msgspec
from pymongo.client_session import ClientSession

from canopsis.core import role
from canopsis.core.entities.entity import connector_id, id_of
from canopsis.core.entities.scope import Scope
from canopsis.core.parameters import flag, words
from canopsis.core.role import SEND_ONLY
from canopsis.core.rules.rule import parse
from canopsis.core.source_health.observations import source_named
from canopsis.core.subject import entity_label, names_in
from canopsis.errors import InputError
from canopsis.store import entities, rules
from canopsis.store.access import source_owners, users
from canopsis.store.access.users import TOOL, AuthKey, User
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Listing, Page, Query, fetch, search

_LIST = Listing(users.COLLECTION, {"id": "_id"}, "id", ("id",))

_SETUP_KEY = re.compile(r"tool-\d{13}")
"""The name of a key that Set-up created for a person, up to 1.2.0."""

_ROLES_THAT_SEND = frozenset({"operator", "admin"})

_NEEDS_NARROWING: Document = {
    "moved_from": {"$gt": ""},
    "roles": {"$ne": [SEND_ONLY]},
    "sends_only": {"$ne": True},
    "authkeys": {"$elemMatch": {"role": {"$in": [None, *sorted(_ROLES_THAT_SEND)]}}},
}
"""Selects the accounts whose ``needs_narrowing`` is true."""


class ToolQuery(Query, frozen=True):
    """Filters for the list of tool accounts."""

    LIST = _LIST

    needs_narrowing: Annotated[
        bool | None, flag("Only accounts that do, or do not, still have the rights of a person.")
    ] = None
    search: Annotated[str, words("Words to find in the name.")] = ""


def listing(db: Store, query: ToolQuery) -> Page:
    """Return a page of tool accounts by name. Raises InputError, StoreError."""
    condition: Document = {"source": TOOL} | search(query.search, ("_id",))
    if query.needs_narrowing is not None:
        condition = {"$and": [condition, _NEEDS_NARROWING if query.needs_narrowing else {"$nor": [_NEEDS_NARROWING]}]}
    page = fetch(db, _LIST, condition, query.paging)
    sources = source_owners.find_sources(db, [stored["_id"] for stored in page.data])
    return replace(page, data=[_to_api(stored, sources[stored["_id"]]) for stored in page.data])


def get(db: Store, name: str) -> Document | None:
    with store_errors("reading users"):
        document = db[users.COLLECTION].find_one({"_id": name, "source": TOOL})
    return _to_api(document, source_owners.find_sources(db, [name])[name]) if document else None


def narrow(tool: User) -> User:
    """Return the account with no right but to send. It keeps its keys, and never gains a right or a wider scope."""
    if SEND_ONLY in tool.roles or _ROLES_THAT_SEND.intersection(tool.roles):
        return msgspec.structs.replace(tool, roles=[SEND_ONLY])
    # Custom roles can have a scope, so they stay.
    return msgspec.structs.replace(tool, sends_only=True)


def parse_sources(labels: Sequence[str], field: str) -> list[str]:
    """Return the ids of sources that are written as ``KIND/NAME``. Raises InputError."""
    source_ids = []
    for label in labels:
        connector, _, connector_name = label.partition("/")
        source = source_named(connector, connector_name)
        if source is None:
            raise InputError(field, label, "KIND/NAME, such as alertmanager/prod")
        source_ids.append(connector_id(*source))
    return source_ids


def claim_sources(db: Store, tool: str, source_ids: Collection[str], scope: Scope | None) -> set[str]:
    """Give a tool those of the sources that are free, and return all of them that are its own. Raises StoreError."""
    owners = source_owners.find_owners(db, source_ids)
    hosts = {source_id: id_of(names_in(source_id)[2] or "") for source_id in source_ids if source_id not in owners}
    if hosts:
        # The alarms of a source are raised on the host that has its name.
        outside_scope = [host for host in hosts.values() if scope is not None and not scope.holds(host)]
        forbidden = entities.by_ids(db, outside_scope, ["_id"]) if outside_scope else {}
        source_owners.claim(db, tool, [source_id for source_id, host in hosts.items() if host not in forbidden])
        owners |= source_owners.find_owners(db, hosts)
    source_owners.record_use(db, tool, source_ids)
    return {source_id for source_id, names in owners.items() if tool in names}


def _is_unlimited(key: AuthKey) -> bool:
    return key.role is None or key.role in _ROLES_THAT_SEND


def _to_api(stored: Document, source_ids: Sequence[str]) -> Document:
    tool = users.read(stored)
    can_do_more = tool.roles != [SEND_ONLY] and not tool.sends_only and any(map(_is_unlimited, tool.authkeys))
    return {
        "id": tool.name,
        "roles": tool.roles,
        "sends_only": tool.sends_only or tool.roles == [SEND_ONLY],
        "enabled": tool.enabled,
        "keys": [key.id for key in tool.authkeys],
        "sources": sorted(map(entity_label, source_ids)),
        "last_used": max(stored.get("key_uses", {}).values(), default=None),
        "moved_from": tool.moved_from,
        "needs_narrowing": bool(tool.moved_from) and can_do_more,
        "rev": users.revision(stored),
    }


def move_setup_keys(db: Store) -> None:
    """Migration: give each key that Set-up made for a person its own account, with the same secret and rights."""
    with store_errors("writing users"):
        owners = list(db[users.COLLECTION].find({"source": {"$ne": TOOL}, "authkeys.id": _SETUP_KEY}))
        for document in owners:
            for key in users.read(document).authkeys:
                if _SETUP_KEY.fullmatch(key.id) and key.role == "operator":
                    with db.client.start_session() as session:
                        session.with_transaction(partial(_move_key, db, document, key))


def _move_key(db: Store, stored_owner: Document, key: AuthKey, session: ClientSession) -> None:
    collection, owner = db[users.COLLECTION], users.read(stored_owner)
    names = (f"{key.id}-{number}" if number > 1 else key.id for number in count(1))
    tool = User(
        name=next(name for name in names if collection.find_one({"_id": name}, session=session) is None),
        # The key is limited to the role operator. As an administrator, the account would count as a person.
        roles=["operator"] if _ROLES_THAT_SEND.intersection(owner.roles) else owner.roles,
        authkeys=[key],
        enabled=owner.enabled,
        source=TOOL,
        moved_from=owner.name,
    )
    last_use = {sha256: at for sha256, at in stored_owner.get("key_uses", {}).items() if sha256 == key.sha256}
    removal = {"$pull": {"authkeys": {"sha256": key.sha256}}, "$set": {"rev": users.revision(stored_owner) + 1}}
    collection.update_one({"_id": owner.name}, removal | {"$unset": {f"key_uses.{key.sha256}": ""}}, session=session)
    collection.insert_one(msgspec.to_builtins(tool) | {"key_uses": last_use, "rev": 1}, session=session)


def adopt_sources_and_limits(db: Store) -> None:
    """Migration: give accounts the sources that their keys have sent for, and the limit that all their keys have."""
    with store_errors("writing users"):
        for stored in list(db[users.COLLECTION].find({"authkeys.0": {"$exists": True}})):
            user = users.read(stored)
            source_ids = {source_id for key in user.authkeys for source_id in users.sources_of_key(stored, key)}
            # After the restore of an older backup, an account still has the sources that it was given since.
            is_new = not source_owners.find_sources(db, [user.name])
            if is_new and (user.is_tool or _ROLES_THAT_SEND.isdisjoint(user.roles)):
                source_owners.assign(db, user.name, source_ids)
            if user.is_tool and all(key.role == SEND_ONLY for key in user.authkeys):
                db[users.COLLECTION].update_one({"_id": user.name}, {"$set": {"sends_only": True}})


def rename_clashing_role(db: Store) -> None:
    """Migration: rename a custom role that has the name of the new built-in one, so that nobody's rights change."""
    new_name = f"{SEND_ONLY}-custom"
    with store_errors("writing roles"):
        stored = rules.get(db, role.KIND.name, SEND_ONLY)
        if stored is None:
            return
        renamed = parse(role.Role, rules.without_metadata(stored) | {"id": new_name})
        rules.RuleStore[role.Role](role.KIND.name).put(db, renamed, stored["author"], None)
        collection = db[users.COLLECTION]
        collection.update_many({"roles": SEND_ONLY}, {"$set": {"roles.$": new_name}})
        collection.update_many(
            {"authkeys.role": SEND_ONLY},
            {"$set": {"authkeys.$[key].role": new_name}},
            array_filters=[{"key.role": SEND_ONLY}],
        )
        rules.delete(db, role.KIND.name, SEND_ONLY)
