"""Builds the CRUD routes for any kind of rule."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from functools import partial
from typing import Annotated, Any

import msgspec

from canopsis.api.http.call import Call
from canopsis.api.http.crud import Crud
from canopsis.api.http.endpoints import ItemLookup
from canopsis.api.rules.references import check_item
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.paging_effect.preview import PAGING_KINDS
from canopsis.core.references.names import FORMER_NAMES
from canopsis.core.rules.ambiguities import find_ambiguities, first_ambiguity
from canopsis.core.rules.rule import MAX_SIZE, ConfigKind, ConfigObject, check_storable, document_of, parse
from canopsis.core.rules.unknown_fields import find_field_warnings
from canopsis.errors import InvalidRule
from canopsis.notifiers.notifier import MASK
from canopsis.store import rules
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Page
from canopsis.store.references.names import KINDS_OF_FACTS
from canopsis.store.references.respelling import RespellingStore
from canopsis.store.rules import OldAndNewRule, RuleQuery, RuleStore, without_metadata

MAX_RULE_BYTES = MAX_SIZE


class RuleFailure(msgspec.Struct):
    """The most recent failure of a rule, with its reason and the event that caused it."""

    reason: str
    event_id: str
    at: datetime


class RuleCounts(msgspec.Struct):
    """The number of events that a rule matched, dropped and failed on."""

    matched: int
    dropped: int
    failed: int
    last: datetime | None = None
    failure: RuleFailure | None = None


_Unusable = Annotated[str, msgspec.Meta(description="The reason why this release cannot use the stored rule.")]
_Ambiguous = Annotated[str, msgspec.Meta(description="A value of the stored rule that may not mean what was intended.")]
_Warnings = Annotated[
    list[str], msgspec.Meta(description="Conditions on unknown fields, and parts of messages that failed.")
]
_READ_ONLY_FIELDS: tuple[Any, ...] = (
    ("rev", int),
    ("author", str),
    ("created", datetime),
    ("updated", datetime),
    ("counts", RuleCounts),
    ("unusable", _Unusable, ""),
    ("ambiguous", _Ambiguous, ""),
    ("warnings", _Warnings, msgspec.field(default_factory=list)),
)
_FormerNames = Annotated[
    list[str], msgspec.Meta(description="Earlier names, which references and labels can still use.")
]
_FORMER_NAMES: Any = (FORMER_NAMES, _FormerNames, msgspec.field(default_factory=list))


class MaskedRuleStore[D: ConfigObject](RuleStore[D]):
    """Storage for rules that contain secrets. Every rule that it returns has its secrets masked.

    ``shown`` masks the secrets of a document. ``restored`` replaces the masks in a submitted rule with stored values.
    """

    def __init__(self, kind: str, shown: Callable[[Document], Document], restored: Callable[[D, Document], D]) -> None:
        super().__init__(kind)
        self.shown = shown
        self.restored = restored

    def listing(self, db: Store, query: RuleQuery) -> Page:
        page = super().listing(db, query)
        return replace(page, data=[self.shown(item) for item in page.data])

    def get(self, db: Store, rule_id: str) -> Document | None:
        document = super().get(db, rule_id)
        return None if document is None else self.shown(document)

    def put(self, db: Store, rule: D, author: str, rev: int | None) -> Document | None:
        stored = super().put(db, rule, author, rev)
        return None if stored is None else self.shown(stored)

    def put_all(self, db: Store, rules: Sequence[D], author: str) -> list[OldAndNewRule]:
        return [(old and self.shown(old), self.shown(new)) for old, new in super().put_all(db, rules, author)]

    def whole(self, db: Store, rule: D) -> D:
        """Return the rule with each masked secret replaced by the stored value."""
        if MASK.encode() not in msgspec.json.encode(rule):
            return rule
        return self.restored(rule, super().get(db, rule.id) or {})


def crud_of[D: ConfigObject](kind: ConfigKind[D], masked: MaskedRuleStore[D] | None = None) -> Crud[D, RuleQuery]:
    """Build the CRUD routes for one kind of rule. Rules are validated before they are stored."""
    stored: RuleStore[D] = masked or (RespellingStore if kind.name in KINDS_OF_FACTS else RuleStore)(kind.name)
    read_only = (*_READ_ONLY_FIELDS, *([_FORMER_NAMES] if "name" in kind.struct.__struct_fields__ else []))
    crud = Crud(
        f"/{kind.path}",
        ItemLookup(kind.noun or kind.name, "rule_id", stored.get),
        kind.struct,
        msgspec.defstruct(f"Shown{kind.struct.__name__}", read_only, bases=(kind.struct,), kw_only=True),
        query=RuleQuery,
        listing=stored.listing,
        put=stored.put,
        put_all=stored.put_all,
        delete=stored.delete,
        written=without_metadata,
        parse=partial(parse_storable_rule, kind),
        ambiguities=partial(_ambiguities, kind),
        warnings=lambda rule, _stored: find_field_warnings(kind, document_of(rule)),
        limit=MAX_RULE_BYTES,
        delete_all=stored.delete_all,
        item_kind=kind.name,
        check_links=partial(check_item, kind),
        draft=partial(_build_draft, stored) if kind.name in PAGING_KINDS else None,
    )
    return crud if masked is None else replace(crud, masked=masked.shown, restored=masked.restored)


def _build_draft[D: ConfigObject](stored: RuleStore[D], call: Call, item_id: str, item: D | None) -> ConfigDraft:
    return ConfigDraft.of_item(stored.kind, item_id, None if item is None else call.ask(stored.whole, item))


def parse_storable_rule[D: ConfigObject](kind: ConfigKind[D], sent: Mapping[str, Any]) -> D:
    """Parse and validate a rule, and check that MongoDB can store it. Raises InvalidRule, InputError."""
    for name, value in sent.items():
        check_storable(value, name)
    rule = parse(kind.struct, {name: value for name, value in sent.items() if name not in kind.computed})
    kind.demand_good(rule)
    return rule


def parse_submitted_rule[D: ConfigObject](kind: ConfigKind[D], sent: Mapping[str, Any]) -> D:
    """Parse a new rule, and also reject durations or patterns that could be read in two ways. Raises InputError."""
    rule = parse_storable_rule(kind, sent)
    if ambiguity := first_ambiguity(kind, rule):
        raise InvalidRule.of(rule.id, ambiguity)
    return rule


def _ambiguities[D: ConfigObject](kind: ConfigKind[D], rule: D) -> list[InvalidRule]:
    return [InvalidRule.of(rule.id, ambiguity) for ambiguity in find_ambiguities(kind, rule)]


def stored_rule(call: Call, kind: str, rule_id: str) -> Document | None:
    """Return a rule or None. While ``config plan`` runs, return it as the plan would leave it. Raises StoreError."""
    return call.ask(rules.get, kind, rule_id) if call.foreseen is None else call.foreseen(kind).get(rule_id)


def stored_rules(call: Call, *kinds: str) -> dict[str, Sequence[Document]]:
    """Return rules by kind. While ``config plan`` runs, return them as the plan would leave them. Raises StoreError."""
    if call.foreseen is not None:
        return {kind: list(call.foreseen(kind).values()) for kind in kinds}
    stored = call.ask(rules.read_if_changed, kinds, {})
    return {kind: stored.of_kind.get(kind, ()) if stored is not None else () for kind in kinds}
