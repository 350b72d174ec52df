"""Reads who the fallback is, and queues the messages that Canopsis sends to it by itself. All raise StoreError."""

import time
from collections import defaultdict
from collections.abc import Iterable
from datetime import UTC, datetime
from math import inf

import msgspec

from canopsis.core import role, safety_check
from canopsis.core.entities.scope import Scope
from canopsis.core.notifications import rule
from canopsis.core.notifications.messages.fallback_summary import build_summary_alert
from canopsis.core.notifications.paging.escalation import DELIVERY_TIMEOUT
from canopsis.core.notifications.recipients import directory, mail_server
from canopsis.core.notifications.recipients.directory import Directory, PagingDefaults
from canopsis.core.on_call.addresses import ADDRESS
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.store import demo, inactive_contacts, notifications, rules, user_contacts
from canopsis.store.access import users
from canopsis.store.attendance import read_usable
from canopsis.store.live_rules import parse_usable
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document, Insert, Operation
from canopsis.store.schema import META

MAX_FOLLOW_UP_AGE = 3600.0
"""Seconds for which an undelivered message is passed on to further recipients."""

_DEFAULTS_ID = "paging_defaults"


def record_upgrade(db: Store) -> None:
    """Migration: exempt the problems that have already begun from the default fallback and the default reminders."""
    with store_errors("recording the upgrade"):
        db[META].update_one({"_id": _DEFAULTS_ID}, {"$setOnInsert": {"since": time.time()}}, upsert=True)


def read_upgrade_time(db: Store) -> float:
    """Return when an upgrade introduced the paging defaults, or minus infinity for a site that always had them."""
    with store_errors("reading the time of the upgrade"):
        upgrade = db[META].find_one({"_id": _DEFAULTS_ID})
    return float(upgrade["since"]) if upgrade else -inf


def read_defaults(db: Store) -> PagingDefaults:
    """Return the administrators' addresses, the time of the upgrade and people's scopes.

    Cache them no longer than the contacts and the roles.
    """
    with store_errors("reading the administrators"):
        is_administrator = {"roles": users.ADMINISTRATOR, "enabled": {"$ne": False}}
        accounts = list(db[users.COLLECTION].find(is_administrator, ["mail"]).sort("_id"))

    addresses = []
    for account in accounts:
        if person := user_contacts.find_own(db, account["_id"]):
            addresses.append(f"contact:{person['id']}")
        elif ADDRESS.fullmatch(account.get("mail", "")):
            addresses.append(account["mail"])
    return PagingDefaults(tuple(addresses), since=read_upgrade_time(db), scopes=_read_scopes(db))


def _read_scopes(db: Store) -> dict[str, Scope]:
    roles = read_usable(db, role.KIND)
    if not roles:
        return {}
    by_user = {user.name: role.find_alarm_scope(user.roles, roles) for user in users.list_people(db)}
    return {person.id: scope for person in user_contacts.read_contacts(db) if (scope := by_user.get(person.user_name))}


def read_directory(db: Store) -> Directory:
    stored = rules.read_if_changed(db, [kind.name for kind in directory.KINDS], {})
    documents = {} if stored is None else stored.of_kind
    by_kind = {kind.name: dict(parse_usable(kind, documents.get(kind.name, ()))) for kind in directory.KINDS}
    return Directory.of(by_kind, inactive=inactive_contacts.find_ids(db), defaults=read_defaults(db))


def has_recipient(db: Store, now: float) -> bool:
    """Return whether a message to the fallback could reach somebody now."""
    site = read_directory(db)
    audience = site.audience([address for tier in site.fallback_tiers(now) for address in tier], (), now)
    has_mail_server = rules.get(db, mail_server.KIND.name, mail_server.DEFAULT) is not None
    return any(has_mail_server or "@" not in name for name in audience.responsible.keys() - audience.logs)


def is_lacking(db: Store, now: float) -> bool:
    """Return whether a site has a rule that pages, but no fallback that can be reached. The demo's rules are none."""
    stored = rules.read_if_changed(db, [rule.KIND.name], {})
    record = demo.read_record(db)
    of_demo = record.ids_of(rule.KIND.name) if record else []
    rule_set = build_rule_set(rule.KIND, [] if stored is None else stored.of_kind[rule.KIND.name], {})
    pages = any(loaded.act.pages and loaded.id not in of_demo for loaded in rule_set.rules)
    return pages and not has_recipient(db, now)


def build_messages(db: Store, message_id: str, subject: str, text: str, now: float) -> list[Operation]:
    """Return the outbox inserts of a message to the fallback, or none if it has nobody.

    A message with the same id is queued only once for each recipient.
    """
    site = read_directory(db)
    destinations = site.audience(site.fallback_addresses(now), (), now).responsible
    return _build_inserts(build_summary_alert(message_id, text, now), subject, destinations, now)


def build_follow_ups(db: Store, now: float) -> list[Operation]:
    """Return the inserts that pass each message that reached nobody on to the next tier, such as the administrators."""
    outbox = db[notifications.COLLECTION]
    recent = {"rule": safety_check.RULE, "created": {"$gte": datetime.fromtimestamp(now - MAX_FOLLOW_UP_AGE, UTC)}}
    by_message: dict[str, list[Document]] = defaultdict(list)
    with store_errors("reading notifications"):
        unsent_ids = outbox.distinct("alarm_id", recent | {"$or": [{"state": "failed"}, {"wake_at": {"$gt": 0}}]})
        for copy in outbox.find({"alarm_id": {"$in": unsent_ids}, "rule": safety_check.RULE}) if unsent_ids else ():
            by_message[copy["alarm_id"]].append(copy)
    undelivered = [copies for copies in by_message.values() if all(_has_failed(copy, now) for copy in copies)]
    if not undelivered:
        return []

    site = read_directory(db)
    inserts: list[Operation] = []
    for copies in undelivered:
        tried = {copy["receiver"] for copy in copies}
        for addresses in site.fallback_tiers(now):
            if untried := [name for name in site.audience(addresses, (), now).responsible if name not in tried]:
                alert = msgspec.json.decode(copies[0]["alert"])
                inserts += _build_inserts(alert, copies[0]["subject"], untried, now)
                break
    return inserts


def _has_failed(copy: Document, now: float) -> bool:
    # Without a reason, the message has not been tried yet, as when the sender is down.
    has_timed_out = "reason" in copy and now >= copy["queued"] + DELIVERY_TIMEOUT
    return bool(copy["state"] == "failed" or (copy["state"] == "waiting" and has_timed_out))


def _build_inserts(alert: Document, subject: str, destinations: Iterable[str], now: float) -> list[Operation]:
    entries = (
        notifications.build_insert(safety_check.RULE, alert, [safety_check.SUMMARY], now, destination).document
        for destination in destinations
    )
    # Without an entity, the message is hidden from users who may see only some alarms.
    return [Insert(entry | {"entity_id": "", "subject": subject}) for entry in entries]
