"""Stores rules of all kinds, their lookup tables and their counters.

``rules`` holds ``{_id: "<kind>/<id>", kind, id, rule: {…}, rev, author, created, updated}``, and optionally:
    ends: The Unix time when a maintenance window ends for the last time, or infinity.
    since: When the rule last replaced a version that is now in ``past_rules``.
    origin: What created the rule. It is kept when the rule changes.
    deleted_user: The name of a contact's user, once that user has been deleted. It is kept when the contact changes.
    former_names: The names that the item has had, or has taken over. References and labels can still use them.
    message_warnings: The last failure of each optional part of a rule's messages. Saving the rule clears them.
    unusable: Why this release cannot use a rule that an earlier release stored.
``rule_versions`` holds ``{_id: <kind>, version}``. Each change increments it in the same transaction (an engine does so
right afterwards). Workers poll it every second, and reload the rules when it differs.
``past_rules`` holds the replaced and deleted versions of rules that have ``ends``, so that an edit does not change what
applied in the past. Such a version applied from ``since`` (or else from ``created``) until ``ends``.
``rule_counts`` holds the match counters, under the same ids as ``rules``.
"""

import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import Annotated

from pymongo import ASCENDING, IndexModel, ReplaceOne, UpdateOne
from pymongo.client_session import ClientSession

from canopsis.base.hashing import blake2b
from canopsis.core.alarms.alarm import SYSTEM
from canopsis.core.grouping import rule as grouping_rule
from canopsis.core.grouping.default_rules import DEFAULT_RULES
from canopsis.core.health import UnusableRule
from canopsis.core.on_call import rota
from canopsis.core.parameters import flag, text, words
from canopsis.core.references.names import FORMER_NAMES
from canopsis.core.rules.ambiguities import describe_ambiguity, first_ambiguity
from canopsis.core.rules.kinds import kinds as known_kinds
from canopsis.core.rules.rule import MAX_PRIORITY, SERVER_FIELDS, ConfigObject, Rule, document_of, parse
from canopsis.core.rules.unknown_fields import find_field_warnings
from canopsis.errors import InvalidRule
from canopsis.store import collection_names, shift_record
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document, Guarded, Insert, Operation, Upsert
from canopsis.store.mongo.query import Listing, Page, Paging, Query, build_filter, fetch, search

COLLECTION = collection_names.RULES
VERSIONS = "rule_versions"
COUNTS = "rule_counts"
PAST = "past_rules"

DELETED_USER = collection_names.DELETED_USER

INDEXES = (
    IndexModel([("kind", ASCENDING), ("rule.priority", ASCENDING), ("id", ASCENDING)], name="by_kind"),
    IndexModel([("kind", ASCENDING), ("ends", ASCENDING), ("rule.start", ASCENDING)], name="by_end"),
    IndexModel([("unusable", ASCENDING)], name="unusable", sparse=True),
)

PAST_INDEXES = (IndexModel([("kind", ASCENDING), ("ends", ASCENDING)], name="by_end"),)

_LIST = Listing(COLLECTION, {"priority": "rule.priority", "id": "id", "updated": "updated"}, "priority")
_SEARCHED = ("id", "rule.name", "rule.description")
_LEGACY_COLLECTION = "filter_rules"
_MAX_ID_LENGTH = 64
_MAX_FORMER_NAMES = 100
_FORBIDDEN_IN_ID = re.compile(r"[^A-Za-z0-9_.-]")


class RuleQuery(Query, frozen=True):
    """Filters for the list of rules of one kind."""

    LIST = _LIST

    type: Annotated[str | None, text("Only rules of this type.", 64)] = None
    enabled: Annotated[bool | None, flag("Only rules that are, or are not, enabled.")] = None
    search: Annotated[str, words("Words to find in the id, the name or the description.")] = ""


@dataclass(frozen=True, slots=True)
class Rules:
    """The stored rules by kind, with the version of each kind at the time they were read."""

    versions: Mapping[str, int]
    of_kind: Mapping[str, Sequence[Document]]


@dataclass(slots=True)
class RuleCount:
    """How many events a rule matched, dropped and failed on, with the reason and event id of the last failure."""

    matched: int = 0
    dropped: int = 0
    failed: int = 0
    reason: str = ""
    event_id: str = ""
    at: float = 0.0

    def add(self, other: RuleCount) -> None:
        self.matched += other.matched
        self.dropped += other.dropped
        self.failed += other.failed
        self.at = other.at
        if other.reason:
            self.reason, self.event_id = other.reason, other.event_id


Counts = dict[tuple[str, str], RuleCount]
"""Rule counters, keyed by the kind and id of the rule."""


OldAndNewRule = tuple[Document | None, Document]
"""A rule before and after a change, without its counters. The first is None for a new rule."""


@dataclass(frozen=True, slots=True)
class RuleUpdate:
    """A request to store a rule, with the rule's document and the author of the change."""

    kind: str
    document: Document
    author: str = ""
    at: datetime = field(default_factory=lambda: datetime.now(UTC))
    ends: float | None = None
    ambiguous: str = ""
    warnings: Sequence[str] = ()


def read_if_changed(db: Store, kinds: Collection[str], known: Mapping[str, int], since: float = 0.0) -> Rules | None:
    """Return the rules of ``kinds``, or None if their versions still equal ``known``. Raises StoreError.

    Rules that expired before the Unix time ``since`` are omitted.
    """
    with store_errors("reading rules"):
        current_versions = dict.fromkeys(kinds, 0)
        current_versions |= {
            document["_id"]: document["version"] for document in db[VERSIONS].find({"_id": {"$in": list(kinds)}})
        }
        if current_versions == known:
            return None
        # Read the rules after the version, so that a concurrent change is loaded twice rather than missed.
        of_kind: dict[str, list[Document]] = {name: [] for name in kinds}
        wanted = {"kind": {"$in": list(kinds)}, "ends": {"$not": {"$lt": since}}}
        for document in db[COLLECTION].find(wanted, {"kind": True, "rule": True}):
            of_kind[document["kind"]].append(document["rule"])
    return Rules(current_versions, of_kind)


def listing(db: Store, kind: str, query: RuleQuery, only_ids: Collection[str] | None = None) -> Page:
    """Return a page of the rules of ``kind`` with their counters, by priority. Raises InputError, StoreError."""
    condition = build_filter(**{"rule.enabled": query.enabled, "rule.type": query.type})
    if only_ids is not None:
        condition |= _id_filter(kind, only_ids)
    return page_of(db, _LIST, {"kind": kind} | condition | search(query.search, _SEARCHED), query.paging)


def page_of(db: Store, listed: Listing, condition: Document, paging: Paging) -> Page:
    """Return a page of the rules that match ``condition``, with their counters. Raises InputError, StoreError."""
    page = fetch(db, listed, condition, paging)
    with store_errors("reading rules"):
        names = [document["_id"] for document in page.data]
        counts = {document["_id"]: document for document in db[COUNTS].find({"_id": {"$in": names}})}
    return replace(page, data=[_to_api(document, counts.get(document["_id"])) for document in page.data])


def get(db: Store, kind: str, rule_id: str) -> Document | None:
    """Return a rule with its match counters, or None. Raises StoreError."""
    with store_errors("reading a rule"):
        document = db[COLLECTION].find_one({"_id": _key(kind, rule_id)})
        return None if document is None else _to_api(document, db[COUNTS].find_one({"_id": document["_id"]}))


def get_all(db: Store, kind: str, rule_ids: Collection[str]) -> dict[str, Document]:
    """Return the stored rules among ``rule_ids``, by id, without their counters. Raises StoreError."""
    with store_errors("reading rules"):
        cursor = db[COLLECTION].find(_id_filter(kind, rule_ids))
        return {document["id"]: _to_api(document, None) for document in cursor}


def saved_times(db: Store, kind: str) -> dict[str, float]:
    """Return the Unix time at which each rule of ``kind`` was last saved, by id. Raises StoreError."""
    with store_errors("reading rules"):
        cursor = db[COLLECTION].find({"kind": kind}, ["id", "updated"])
        return {document["id"]: document["updated"].timestamp() for document in cursor}


def of_kind(db: Store, kind: str, since: float, named: Collection[str] = ()) -> dict[str, Document]:
    """Return all rules of ``kind`` by id, without their counters. Raises StoreError.

    Rules that expired before the Unix time ``since`` are omitted, unless their id is in ``named``.
    """
    with store_errors("reading rules"):
        wanted = {"kind": kind, "ends": {"$not": {"$lt": since}}}
        by_id = {document["id"]: _to_api(document, None) for document in db[COLLECTION].find(wanted)}
    return by_id | get_all(db, kind, [rule_id for rule_id in named if rule_id not in by_id])


def note_origin(db: Store, kind: str, rule_ids: Collection[str], origin: str) -> None:
    """Record which tool or import created these rules. Raises StoreError."""
    with store_errors("writing rules"):
        db[COLLECTION].update_many(_id_filter(kind, rule_ids), {"$set": {"origin": origin}})


def of_origin(db: Store, kind: str, rule_ids: Collection[str], origin: str) -> set[str]:
    """Return those of ``rule_ids`` that the tool or import named ``origin`` created. Raises StoreError."""
    with store_errors("reading rules"):
        return {
            document["id"] for document in db[COLLECTION].find(_id_filter(kind, rule_ids) | {"origin": origin}, ["id"])
        }


def add_message_warnings(db: Store, kind: str, rule_id: str, by_part: Mapping[str, str]) -> None:
    """Record why parts of a rule's messages were left out, if the rule still exists. Raises StoreError."""
    fields = {f"message_warnings.{part}": warning for part, warning in by_part.items()}
    with store_errors("writing rules"):
        db[COLLECTION].update_one({"_id": _key(kind, rule_id)}, {"$set": fields})


def find_message_warnings(db: Store, kind: str) -> dict[str, dict[str, str]]:
    """Return the warnings of the enabled rules, by rule id and part of the message. Raises StoreError."""
    condition = {"kind": kind, "message_warnings": {"$exists": True}, "rule.enabled": {"$ne": False}}
    with store_errors("reading rules"):
        return {stored["id"]: stored["message_warnings"] for stored in db[COLLECTION].find(condition)}


def _id_filter(kind: str, rule_ids: Collection[str]) -> Document:
    return {"_id": {"$in": [_key(kind, rule_id) for rule_id in rule_ids]}}


def _to_api(stored: Document, counts: Document | None) -> Document:
    """Return a rule as the API shows it: its own fields, plus storage metadata and counters."""
    own = {name: (counts or {}).get(name, 0) for name in ("matched", "dropped", "failed")}
    counters = {name: counts[name] for name in ("last", "failure") if name in counts} if counts else {}
    if "message_warnings" in stored:
        stored = stored | {"warnings": [*stored.get("warnings", ()), *stored["message_warnings"].values()]}
    rule: Document = stored["rule"]
    return rule | {name: stored[name] for name in SERVER_FIELDS if name in stored} | {"counts": own | counters}


def without_metadata(shown: Document) -> Document:
    """Return a rule without the metadata that the store adds, such as its revision and counters."""
    return {name: value for name, value in shown.items() if name not in SERVER_FIELDS}


def put(db: Store, change: RuleUpdate, rev: int | None = None) -> Document | None:
    """Create or replace a rule, and return it as stored. Raises StoreError.

    If ``rev`` is given (0 for a new rule) and differs from the stored revision, return None without writing.
    """
    key = _key(change.kind, change.document["id"])

    def replace(session: ClientSession) -> Document | None:
        old = db[COLLECTION].find_one({"_id": key}, session=session)
        if rev is not None and rev != (old["rev"] if old else 0):
            return None
        document = _stored_document(change, old)
        if old and old["rule"] == change.document:
            # A window that is saved unchanged goes on, and has no earlier version.
            document.pop("since", None)
            document |= {"since": old["since"]} if "since" in old else {}
        elif old:
            _keep_past(db, [old], change.at, session)
        db[COLLECTION].replace_one({"_id": key}, document, upsert=True, session=session)
        return document

    stored = _write_versioned(db, change.kind, [change.document["id"]], replace)
    return None if stored is None else get(db, change.kind, change.document["id"]) or _to_api(stored, None)


def put_all(db: Store, kind: str, changes: Sequence[RuleUpdate]) -> list[OldAndNewRule]:
    """Store rules of one kind in one transaction, and return each rule's old and new version. Raises StoreError."""
    done: list[OldAndNewRule] = []

    def replace(session: ClientSession) -> Document | None:
        done.clear()
        keys = [_key(kind, change.document["id"]) for change in changes]
        there = {document["_id"]: document for document in db[COLLECTION].find({"_id": {"$in": keys}}, session=session)}
        _keep_past(db, there.values(), changes[0].at, session)
        writes = []
        for key, change in zip(keys, changes, strict=True):
            old, new = there.get(key), _stored_document(change, there.get(key))
            writes.append(ReplaceOne({"_id": key}, new, upsert=True))
            done.append((None if old is None else _to_api(old, None), _to_api(new, None)))
            there[key] = new
        db[COLLECTION].bulk_write(writes, session=session)
        return {}

    if changes:
        _write_versioned(db, kind, [change.document["id"] for change in changes], replace)
    return done


def _stored_document(change: RuleUpdate, old: Document | None) -> Document:
    """Return the document to store when ``change`` is applied to ``old``, which is None for a new rule."""
    facts: Document = {
        "_id": _key(change.kind, change.document["id"]),
        "kind": change.kind,
        "id": change.document["id"],
    }
    dates = {"created": old["created"] if old else change.at, "updated": change.at}
    rev = old["rev"] + 1 if old else 1
    facts |= {} if change.ends is None else {"ends": change.ends}
    facts |= {"ambiguous": change.ambiguous} if change.ambiguous else {}
    facts |= {"warnings": list(change.warnings)} if change.warnings else {}
    facts |= {"since": change.at} if old and "ends" in old else {}
    facts |= {name: old[name] for name in ("origin", DELETED_USER) if name in old} if old else {}
    facts |= _former_names(old, change.document) if old else {}
    return facts | {"rule": change.document, "rev": rev, "author": change.author} | dates


def _former_names(old: Document, new: Document) -> Document:
    names = dict.fromkeys((*old.get(FORMER_NAMES, ()), old["rule"].get("name")))
    former = [name for name in names if name and name != new.get("name")]
    return {FORMER_NAMES: former[-_MAX_FORMER_NAMES:]} if former else {}


def add_former_names(db: Store, kind: str, rule_id: str, names: Sequence[str]) -> None:
    """Add the names of a replaced item to the former names of its replacement. Raises StoreError."""
    change = {"$addToSet": {FORMER_NAMES: {"$each": list(names)}}}
    _write_versioned(
        db,
        kind,
        [rule_id],
        lambda session: db[COLLECTION].find_one_and_update({"_id": _key(kind, rule_id)}, change, session=session),
    )


def _keep_past(db: Store, replaced: Iterable[Document], at: datetime, session: ClientSession) -> None:
    """Archive the maintenance windows that are replaced or deleted at time ``at``, if they have already started."""
    past = [
        {name: document[name] for name in ("kind", "rule", "created", "since") if name in document}
        | {"ends": min(document["ends"], at.timestamp())}
        for document in replaced
        if "ends" in document and "unusable" not in document and document["rule"].get("start", at) <= at
    ]
    if past:
        db[PAST].insert_many(past, session=session)


def delete(db: Store, kind: str, rule_id: str, rev: int | None = None) -> bool:
    """Delete a rule and its counters. Return False if it is missing or not at revision ``rev``. Raises StoreError."""
    key = _key(kind, rule_id)
    condition: Document = {"_id": key} if rev is None else {"_id": key, "rev": rev}

    def remove(session: ClientSession) -> Document | None:
        removed = db[COLLECTION].find_one_and_delete(condition, session=session)
        if removed is not None:
            db[COUNTS].delete_one({"_id": key}, session=session)
            _keep_past(db, [removed], datetime.now(UTC), session)
        return removed

    return _write_versioned(db, kind, [rule_id], remove) is not None


def delete_all(db: Store, kind: str, rule_ids: Collection[str]) -> None:
    """Delete rules of one kind and their counters in one transaction. Raises StoreError."""

    def remove(session: ClientSession) -> Document | None:
        expiring = db[COLLECTION].find(_id_filter(kind, rule_ids) | {"ends": {"$exists": True}}, session=session)
        _keep_past(db, expiring, datetime.now(UTC), session)
        for name in (COLLECTION, COUNTS):
            db[name].delete_many(_id_filter(kind, rule_ids), session=session)
        return {}

    _write_versioned(db, kind, rule_ids, remove)


def _write_versioned(
    db: Store, kind: str, rule_ids: Collection[str], change: Callable[[ClientSession], Document | None]
) -> Document | None:
    """Run ``change`` in a transaction. If it returns a document, also increment the version of the rule ``kind``."""

    def both(session: ClientSession) -> Document | None:
        done = change(session)
        if done is not None:
            increment_version(db, kind, session, rule_ids)
        return done

    with store_errors("writing rules"), db.client.start_session() as session:
        return session.with_transaction(both)


def increment_version(
    db: Store, kind: str, session: ClientSession | None = None, rule_ids: Collection[str] | None = None
) -> None:
    """Make every process reload the rules of ``kind``, and keep the change from altering past shifts.

    ``session`` is the transaction of the change, and ``rule_ids`` are the changed rules if they are known. Call it
    inside ``store_errors``.
    """
    if session is not None and kind in shift_record.KINDS:
        shift_record.close(db, session, rule_ids if kind == rota.KIND.name else None)
    db[VERSIONS].update_one({"_id": kind}, {"$inc": {"version": 1}}, upsert=True, session=session)


def update_of(kind: str, rule: ConfigObject, author: str) -> RuleUpdate:
    """Convert a parsed rule into the ``RuleUpdate`` that stores it."""
    document, ends, known = document_of(rule), None, known_kinds().get(kind)
    if isinstance(rule, Rule):
        # The list sorts and filters by these fields, so they are stored even when they have their default values.
        document |= {"priority": rule.priority, "enabled": rule.enabled}
        ends = rule.schedule().end() if known is not None and known.expires else None
    ambiguity = first_ambiguity(known, rule) if known is not None else None
    return RuleUpdate(
        kind,
        document,
        author,
        ends=ends,
        ambiguous=describe_ambiguity(ambiguity) if ambiguity else "",
        warnings=find_field_warnings(known, document) if known is not None else (),
    )


def guarded_write(change: RuleUpdate, old: Document | None) -> Operation:
    """Return the write that saves a rule in the same transaction as the other results of a batch of events.

    The caller must also apply the write from ``next_version``, so that all processes reload the rules. ``old`` is the
    stored rule as ``get`` returned it. Only changed fields are written, so concurrent edits of other fields survive.
    """
    if old is None:
        return Insert(_stored_document(change, None), guarded=True)
    before, after = without_metadata(old), change.document
    changed = {f"rule.{name}": value for name, value in after.items() if before.get(name) != value}
    changed |= {"author": change.author, "updated": change.at} | build_filter(ends=change.ends)
    gone = dict.fromkeys(("unusable", *(f"rule.{name}" for name in before.keys() - after.keys())), "")
    return Guarded(_key(change.kind, after["id"]), {"$set": changed, "$unset": gone})


def next_version(kind: str) -> Upsert:
    """Return the write that makes every process reload the rules of ``kind``. Repeating it is harmless."""
    return Upsert(kind, {"$inc": {"version": 1}})


class RuleStore[D: ConfigObject]:
    """Lists, reads, writes and deletes the stored rules of one kind."""

    def __init__(self, kind: str) -> None:
        self.kind = kind

    def listing(self, db: Store, query: RuleQuery) -> Page:
        return listing(db, self.kind, query)

    def get(self, db: Store, rule_id: str) -> Document | None:
        return get(db, self.kind, rule_id)

    def put(self, db: Store, rule: D, author: str, rev: int | None) -> Document | None:
        return put(db, self._change(db, rule, author), rev)

    def put_all(self, db: Store, rules: Sequence[D], author: str) -> list[OldAndNewRule]:
        return put_all(db, self.kind, [self._change(db, rule, author) for rule in rules])

    def whole(self, db: Store, rule: D) -> D:  # noqa: ARG002 - subclasses use it
        """Return ``rule`` unchanged. A subclass overrides this to replace masked secrets with their stored values."""
        return rule

    def _change(self, db: Store, rule: D, author: str) -> RuleUpdate:
        return update_of(self.kind, self.whole(db, rule), author)

    def delete(self, db: Store, rule_id: str, rev: int | None) -> bool:
        return delete(db, self.kind, rule_id, rev)

    def delete_all(self, db: Store, rule_ids: Collection[str]) -> None:
        delete_all(db, self.kind, rule_ids)


def count(db: Store, counts: Counts) -> None:
    """Add to the counters of the rules that still exist. Raises StoreError."""
    updates = [UpdateOne({"_id": _key(*name)}, _increment(name, added), upsert=True) for name, added in counts.items()]
    if updates:
        with store_errors("updating rule counters"):
            created = db[COUNTS].bulk_write(updates, ordered=False).upserted_ids
            if created:
                # Counts are written late. Checking after the write also catches a rule that is deleted during it.
                existing = db[COLLECTION].distinct("_id", {"_id": {"$in": list(created.values())}})
                db[COUNTS].delete_many({"_id": {"$in": list(created.values()), "$nin": existing}})


def _increment(name: tuple[str, str], counters: RuleCount) -> Document:
    at = datetime.fromtimestamp(counters.at, UTC)
    facts: Document = {"kind": name[0], "id": name[1], "last": at}
    if counters.reason:
        facts["failure"] = {"reason": counters.reason, "event_id": counters.event_id, "at": at}
    return {
        "$inc": {"matched": counters.matched, "dropped": counters.dropped, "failed": counters.failed},
        "$set": facts,
    }


def _key(kind: str, rule_id: str) -> str:
    return f"{kind}/{rule_id}"


def mark_unusable(db: Store) -> list[str]:
    """Flag the stored rules that are invalid or ambiguous in this release, and return a line for each change.

    Only an upgrade can invalidate a stored rule: saving a rule validates it and clears the flag. Raises StoreError.
    """
    changes = []
    with store_errors("checking rules"):
        for stored in db[COLLECTION].find({"kind": {"$in": list(known_kinds())}}):
            why = _why_unusable(stored)
            if why != stored.get("unusable", ""):
                mark = {"$set" if why else "$unset": {"unusable": why}}
                db[COLLECTION].update_one({"_id": stored["_id"], "rev": stored["rev"]}, mark)
                changes.append(f"{stored['_id']} cannot be used: {why}" if why else f"{stored['_id']} works again")
            if not why and "ambiguous" not in stored and (ambiguity := _describe_ambiguity(stored)):
                mark = {"$set": {"ambiguous": ambiguity}}
                db[COLLECTION].update_one({"_id": stored["_id"], "rev": stored["rev"]}, mark)
                changes.append(f"{stored['_id']} stays in force, but check {ambiguity}")
            warnings = [] if why else find_field_warnings(known_kinds()[stored["kind"]], stored["rule"])
            if warnings != stored.get("warnings", []):
                db[COLLECTION].update_one(
                    {"_id": stored["_id"], "rev": stored["rev"]}, {"$set": {"warnings": warnings}}
                )
                changes += [f"{stored['_id']} stays in force, but check {warning}" for warning in warnings]
    return changes


def _describe_ambiguity(stored: Document) -> str:
    kind = known_kinds()[stored["kind"]]
    ambiguity = first_ambiguity(kind, parse(kind.struct, stored["rule"]))
    return "" if ambiguity is None else describe_ambiguity(ambiguity)


def _why_unusable(stored: Document) -> str:
    kind = known_kinds()[stored["kind"]]
    try:
        kind.demand_good(parse(kind.struct, stored["rule"]), proven=False)
    except InvalidRule as error:
        return str(error).removeprefix(f"rule {error.rule}: ")
    return ""


def find_unusable(db: Store) -> list[UnusableRule]:
    """Return the enabled rules that are flagged as invalid in this release. Raises StoreError."""
    marked = {"unusable": {"$gt": ""}, "rule.enabled": {"$ne": False}}
    with store_errors("reading rules"):
        return sorted(
            UnusableRule(document["kind"], document["id"]) for document in db[COLLECTION].find(marked, ["kind", "id"])
        )


def kinds_in_use(db: Store, kinds: Iterable[str]) -> list[str]:
    """Return the rule kinds among ``kinds`` for which at least one enabled rule is stored. Raises StoreError."""
    with store_errors("reading rules"):
        return [
            kind for kind in kinds if db[COLLECTION].find_one({"kind": kind, "rule.enabled": {"$ne": False}}, ["_id"])
        ]


def migrate_filter_rules(db: Store) -> None:
    """Migration: convert the legacy ``filter_rules`` collection into event filter rules. Raises StoreError."""
    with store_errors("reading the rules of an earlier release"):
        old_rules = list(db[_LEGACY_COLLECTION].find().sort([("priority", ASCENDING), ("_id", ASCENDING)]))
    by_id: dict[str, Document] = {}
    for old in old_rules:
        by_id[_id_of(old, by_id)] = old
    for priority, rule_id in _in_order(by_id):
        rule = _convert_legacy_rule(by_id[rule_id]) | {"id": rule_id, "priority": priority}
        put(db, RuleUpdate("event-filter", rule, "migration"))


def update_default_grouping(db: Store) -> None:
    """Replace each default grouping rule with the present one, unless somebody has edited or deleted it."""
    for rule in DEFAULT_RULES:
        update = update_of(grouping_rule.KIND.name, rule, SYSTEM)
        stored = db[COLLECTION].find_one({"_id": _key(update.kind, rule.id), "author": SYSTEM})
        if stored and stored["rule"] != update.document:
            put(db, update, rev=1)


def add_default_order(db: Store) -> None:
    """Migration: add the default priority and ``enabled`` to rules stored without them. Raises StoreError."""
    with store_errors("giving rules their order"):
        for name, default in (("priority", 100), ("enabled", True)):
            wanted = {"rule.pattern": {"$exists": True}, f"rule.{name}": {"$exists": False}}
            db[COLLECTION].update_many(wanted, {"$set": {f"rule.{name}": default}})


def _id_of(old: Document, taken: Collection[str]) -> str:
    """Return a valid id for a legacy rule: replace forbidden characters, and add a hash if the id is ``taken``."""
    given = str(old["_id"])
    kept = _FORBIDDEN_IN_ID.sub("-", given)[:_MAX_ID_LENGTH] or "-"
    if kept not in taken:
        return kept
    return f"{kept[: _MAX_ID_LENGTH - 9]}-{blake2b(given.encode(errors='replace'), digest_size=4).hexdigest()}"


def _in_order(by_id: Mapping[str, Document]) -> list[tuple[int, str]]:
    """Return (priority, id) for each legacy rule. Priorities are renumbered only if needed to keep the order."""
    lowest = min([0, *map(_priority, by_id.values())])
    kept = [(min(_priority(old) - lowest, MAX_PRIORITY), rule_id) for rule_id, old in by_id.items()]
    return kept if kept == sorted(kept) else list(enumerate(by_id))


def _priority(old: Document) -> int:
    priority = old.get("priority")
    return int(priority) if isinstance(priority, (int, float)) else 0


def _convert_legacy_rule(old: Document) -> Document:
    """Convert a legacy filter rule. Its type ``pass`` becomes ``break``, and an empty pattern matches any event."""
    return {
        "description": str(old.get("description") or "")[:1000],
        "type": "drop" if old.get("type") == "drop" else "break",
        "enabled": old.get("enabled") is True,
        "pattern": old.get("pattern") or {"connector": {"$exists": True}},
    }
