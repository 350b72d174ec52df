"""Build the list, read, create, update and delete endpoints of a resource from one declaration."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import Annotated, Any, Literal
from urllib.parse import quote

import msgspec
from flask import Response, request

from canopsis.api.http.body import JSON, Body, body_of, object_in, read_struct
from canopsis.api.http.call import SHARED_REFERENCES, Call
from canopsis.api.http.endpoints import ItemLookup, Resource, Shown, ShownAll, as_stored
from canopsis.api.http.etags import check_preconditions, is_conditional, precondition_failed, respond_with_etag
from canopsis.api.http.read_only import is_read_item, without_read_only
from canopsis.api.http.responses import many, one, partial_success
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.references.documents import has_references
from canopsis.core.role import BuiltInRole
from canopsis.core.rules.rule import document_of
from canopsis.errors import InputError, RequestError
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Page, Query

MERGE_PATCH = "application/merge-patch+json"
PATCH_BODY = Body({"$ref": "#/components/schemas/MergePatch"}, (MERGE_PATCH, JSON))
KEY = "id"
"""The body field that holds an item's id, which also appears in its URL."""


_CHANGED = "The `If-Match` or `If-None-Match` condition failed; nothing is written."
_MADE = {201: "Created; `Location` has its URL."}
_TAKEN = {409: "This id already exists; use PUT to replace it."}
_PUT = _MADE | {200: "Replaced.", 412: _CHANGED}
_PARTLY = {200: "All are stored.", 207: "Some are refused, as `data` says; the others are stored."}
_LATE = {409: "Another request changed it at the same time: retry."}


class DeletedItem(msgspec.Struct):
    """The deleted item."""

    id: str
    status: str = "deleted"
    warnings: list[str] | msgspec.UnsetType = msgspec.UNSET


class BulkItems(msgspec.Struct, forbid_unknown_fields=True):
    """The body of a bulk request: the items to create or replace."""

    data: Annotated[
        list[dict[str, Any]],
        msgspec.Meta(max_length=1000, description="The items, each in the same format as when sent alone."),
    ]


class ItemOutcome(msgspec.Struct, omit_defaults=True):
    """The result for one item of a bulk request. ``reason`` says why the item was rejected."""

    id: str
    outcome: Literal["made", "replaced", "refused"]
    reason: str = ""
    warnings: list[str] = []


def _allow_all(_call: Call, _sent: msgspec.Struct | None, _found: Document | None) -> None:
    """Allow every write. This is the default for ``Crud.allow``."""


def _keep_as_sent[S: msgspec.Struct](sent: S, _found: Document | None = None) -> S:
    return sent


def _no_depths(_items: Sequence[Mapping[str, Any]]) -> Mapping[str, int]:
    return {}


def _as_sent(_call: Call, sent: Mapping[str, Any], _found: Document | None) -> Mapping[str, Any]:
    return sent


def _no_conflicts(_items: Sequence[Mapping[str, Any]]) -> Mapping[str, InputError]:
    return {}


def _no_ambiguities(_sent: msgspec.Struct) -> Sequence[InputError]:
    return ()


@dataclass(frozen=True, slots=True)
class Crud[S: msgspec.Struct, Q: Query]:
    """The declaration from which the CRUD endpoints of a resource are built. A stored item's revision is ``rev``.

    Attributes:
        kind: The struct of a request body, including its ``id``.
        answer: The type of an item in responses.
        put: Stores an item, given its author and the revision to replace (None for any, 0 for a new item). Returns the
            stored document, or None if the revision does not match. Revisions start at 1.
        delete: Deletes an item, given its id and the expected revision.
        written: Converts a stored document back to a request body.
        parse: Parses a body that needs more validation than its types give. Raises InputError.
        role: The lowest built-in role that may write.
        reading: The lowest built-in role that may read.
        limit: The maximum body size in bytes.
        bounded: Callers who are limited to certain entities may use these endpoints too.
        put_all: Stores several items regardless of revision. Returns the old and new document of each.
        allow: An extra permission check on the call, the new item (None to delete) and the stored document. Raises
            RequestError (403).
        item_kind: The kind by which references name these items.
        check_links: Checks what an item does to those that it names or that name it. It is called like ``allow``.
        fill: Adds omitted fields, even the id, to a body before it is parsed.
        complete: Derives fields of a parsed item from the stored document, if any.
        requires_id: The body of a new item needs an id, although there is a ``fill``.
        get_all: Loads documents by id for ``allow`` and ``fill``, ignoring the caller's scope.
        shown: Adds computed fields to a response.
        shown_all: Does the same for a page of the list at once.
        conflicts: Finds the items that cannot be stored together with the others of one request. Returns errors by id.
        delete_all: Deletes several items. This and the following fields are for configuration as code.
        masked: Hides the secrets in a document.
        restored: Replaces masks with the stored secrets. Raises InputError.
        normal: Normalizes an item for comparison and export, for example by removing nested default values.
        ambiguities: Finds the values of a valid item that may not mean what its author intended.
        depths: Returns, by id, how deeply items that contain each other are nested. They are planned in that order.
        warnings: Describes the likely mistakes in an item that do not keep it from being saved.
        removal_warnings: Describes what stops working when a stored item is deleted.
        draft: For items that decide who is paged, describes a write without doing it. It takes the id, and the new
            item or None to delete.
    """

    path: str
    thing: ItemLookup
    kind: type[S]
    answer: type
    query: type[Q]
    listing: Callable[..., Page]
    put: Callable[[Store, S, str, int | None], Document | None]
    delete: Callable[[Store, str, int | None], bool]
    written: Callable[[Document], Mapping[str, Any]]
    parse: Callable[[Mapping[str, Any]], S] | None = None
    role: BuiltInRole = "admin"
    reading: BuiltInRole = "reader"
    limit: int | None = None
    bounded: bool = False
    put_all: Callable[[Store, Sequence[S], str], Sequence[tuple[Document | None, Document]]] | None = None
    allow: Callable[[Call, S | None, Document | None], None] = _allow_all
    item_kind: str = ""
    check_links: Callable[[Call, S | None, Document | None], None] = _allow_all
    fill: Callable[[Call, Mapping[str, Any], Document | None], Mapping[str, Any]] = _as_sent
    complete: Callable[[Call, S, Document | None], S] = lambda _call, sent, _stored: sent
    get_all: Callable[[Store, Collection[str]], Mapping[str, Document]] | None = None
    shown: Shown = as_stored
    shown_all: ShownAll | None = None
    conflicts: Callable[[Sequence[Mapping[str, Any]]], Mapping[str, InputError]] = _no_conflicts
    delete_all: Callable[[Store, Collection[str]], None] | None = None
    masked: Callable[[Document], Document] = dict
    restored: Callable[[S, Document], S] = _keep_as_sent
    normal: Callable[[S], S] = _keep_as_sent
    ambiguities: Callable[[S], Sequence[InputError]] = _no_ambiguities
    depths: Callable[[Sequence[Mapping[str, Any]]], Mapping[str, int]] = _no_depths
    requires_id: bool = False
    warnings: Callable[[S, Document | None], Sequence[str]] = lambda _sent, _stored: ()
    removal_warnings: Callable[[Call, Document], list[str]] = lambda _call, _stored: []
    draft: Callable[[Call, str, S | None], ConfigDraft] | None = None

    def declare(self, resource: Resource) -> None:
        """Register the list, read, create, update and delete endpoints on ``resource``."""
        noun, path = self.thing.noun, f"{self.path}/<{self.thing.segment}>"
        body, part = body_of(self.kind), PATCH_BODY
        if self.limit is not None:
            body, part = replace(body, limit=self.limit), replace(part, limit=self.limit)
        full = replace(body, kind=with_optional_id(self.kind))
        new = body if self.fill is _as_sent or self.requires_id else full
        common: dict[str, Any] = {"answer": self.answer} | ({"bounded": True} if self.bounded else {})
        read: dict[str, Any] = common | {"role": self.reading}
        write: dict[str, Any] = common | {"role": self.role, "affects_paging": self.draft is not None}
        on_one = write | {"segments": self.thing.segments}
        missing = {404: self.thing.none, 412: _CHANGED}
        resource.listing(
            self.path, f"List every {noun}.", self.listing, self.query, self.shown, shown_all=self.shown_all, **read
        )
        resource.item(path, f"Show a {noun}.", self.thing, self.shown, **read)
        declared = (
            (resource.post(self.path, f"Create a {noun}.", body=new, answers=_MADE | _TAKEN, **write), self.create),
            (resource.put(path, f"Create or replace a {noun}.", body=full, answers=_PUT, **on_one), self.replace),
            (resource.patch(path, f"Change a {noun}.", body=part, answers=missing | _LATE, **on_one), self.change),
            (
                resource.delete(path, f"Delete a {noun}.", answers=missing, **on_one | {"answer": DeletedItem}),
                self.remove,
            ),
        )
        for declare, handler in declared:
            declare(handler)
        if self.put_all is not None:
            several = replace(body_of(BulkItems), limit=body.limit)
            options = write | {"answer": ItemOutcome, "answers": _PARTLY}
            resource.put(self.path, f"Create or replace several items, each a {noun}.", body=several, **options)(
                self.replace_all
            )

    def create(self, call: Call) -> Response:
        """Handle POST: create an item, or fail with 409 if its id exists."""
        sent = self.read(call, object_in(call.content), None)
        self.check(call, sent, None)
        call.stop_if_preview(lambda: self.build_draft(call, [sent]))
        stored = call.ask(self.put, sent, call.user, 0)
        call.changes["after"] = stored
        if stored is None:
            key = getattr(sent, KEY)
            members = {"field": KEY, "value": key, "allowed": f"an unused id; use PUT to replace a {self.thing.noun}"}
            raise RequestError(409, f"{self.thing.noun} {key} already exists; choose another id, or edit it", members)
        return _created_response(
            self.shown(call, stored), f"{request.path.rstrip('/')}/{quote(getattr(sent, KEY), safe='')}"
        )

    def replace(self, call: Call) -> Response:
        """Handle PUT: create or replace the item with the id in the path."""
        key = call.path[self.thing.segment]
        existing = self.thing.look(call) if self.get_all is None else call.ask(self.get_all, [key]).get(key)
        sent = self.read(call, {KEY: key} | object_in(call.content), existing)
        if getattr(sent, KEY) != key:
            raise InputError(KEY, getattr(sent, KEY), f"{key}, as in the path")
        check_preconditions(request, existing)
        before = (existing["rev"] if existing else 0) if is_conditional(request) else None
        stored = self.shown(call, self.store(call, sent, before, existing))
        return respond_with_etag(request, stored) if stored["rev"] > 1 else _created_response(stored, request.path)

    def replace_all(self, call: Call) -> Response:
        """Handle a bulk PUT. Valid items are stored even if others are rejected."""
        good: list[S] = []
        outcomes: list[ItemOutcome] = []
        keys = [str(sent.get(KEY, "")) for sent in call.body.data]
        existing = {} if self.get_all is None else call.ask(self.get_all, keys)
        conflicts = self.conflicts(call.body.data)
        call.cache[SHARED_REFERENCES] = call.references
        for key, sent in zip(keys, call.body.data, strict=True):
            if key in conflicts:
                outcomes.append(ItemOutcome(key, "refused", str(conflicts[key])))
                continue
            try:
                parsed = self.read(call, sent, existing.get(key))
                self.check(call, parsed, existing.get(key))
            except (InputError, RequestError) as error:
                outcomes.append(ItemOutcome(key, "refused", str(error)))
            else:
                good.append(parsed)
        refused = len(outcomes)
        call.stop_if_preview(lambda: self.build_draft(call, good))
        pairs = call.ask(self.put_all, good, call.user) if self.put_all is not None else ()
        call.changes.update(before=[before for before, _ in pairs if before], after=[after for _, after in pairs])
        outcomes += [
            ItemOutcome(after[KEY], "replaced" if before else "made", warnings=after.get("warnings", []))
            for before, after in pairs
        ]
        return partial_success(outcomes, refused) if refused else many(outcomes)

    def change(self, call: Call) -> Response:
        """Handle PATCH: apply a JSON merge patch (RFC 7396), in which null removes a field."""
        stored = self.thing.find(call)
        check_preconditions(request, stored)
        sent = self.read(call, merge_patch(self.written(stored), object_in(call.content)), stored)
        if getattr(sent, KEY) != call.path[self.thing.segment]:
            raise InputError(KEY, getattr(sent, KEY), f"{call.path[self.thing.segment]}, as in the path")
        return respond_with_etag(request, self.shown(call, self.store(call, sent, stored["rev"], stored)))

    def remove(self, call: Call) -> Response:
        stored = self.thing.find(call)
        check_preconditions(request, stored)
        self.check(call, None, stored)
        key = call.path[self.thing.segment]
        call.stop_if_preview(lambda: self.build_draft(call, deleted=[key]))
        if not call.ask(self.delete, key, stored["rev"] if is_conditional(request) else None):
            raise precondition_failed(request, "If-Match", "it has changed since you read it")
        call.changes["before"] = stored
        return one(DeletedItem(key, warnings=self.removal_warnings(call, stored) or msgspec.UNSET))

    def read(self, call: Call, sent: Mapping[str, Any], existing: Document | None, *, strict: bool = True) -> S:
        """Fill in the omitted fields of a request body, then parse it. Raises InputError.

        ``existing`` is the stored item that the body replaces, if any. With ``strict``, an ambiguous value is rejected,
        unless the stored item has it too: an item of an earlier release can still be disabled or edited.
        """
        if is_read_item(sent):
            sent = without_read_only(sent, response_type=self.answer, body_type=self.kind)
        filled = self.fill(call, call.references.resolve(self.kind, sent, existing), existing)
        parsed = self.complete(call, self.parse_fields(call.with_zone(self.kind, filled, existing)), existing)
        if strict and (ambiguities := self.ambiguities(parsed)):
            stored = {(ambiguity.value, ambiguity.allowed) for ambiguity in self._stored_ambiguities(existing)}
            for error in ambiguities:
                if (error.value, error.allowed) not in stored:
                    raise error
        return parsed

    def check(self, call: Call, sent: S | None, stored: Document | None) -> None:
        """Check that an item may be stored, or deleted if ``sent`` is None. Raises InputError, RequestError."""
        self.allow(call, sent, stored)
        if sent is not None and has_references(self.kind):
            call.references.check(self.kind, document_of(sent), stored, self.item_kind)
        self.check_links(call, sent, stored)

    def build_draft(self, call: Call, saved: Sequence[S] = (), deleted: Sequence[str] = ()) -> ConfigDraft:
        """Describe the saving of some items and the deletion of others, as far as it matters for paging."""
        if self.draft is None:
            return ConfigDraft()
        writes = [*((getattr(item, KEY), item) for item in saved), *((key, None) for key in deleted)]
        return ConfigDraft.combine(self.draft(call, key, item) for key, item in writes)

    def parse_fields(self, fields: Mapping[str, Any]) -> S:
        return self.parse(fields) if self.parse is not None else read_struct(fields, self.kind)

    def _stored_ambiguities(self, stored: Document | None) -> Sequence[InputError]:
        try:
            return self.ambiguities(self.parse_fields(self.written(stored))) if stored else ()
        except InputError:
            return ()

    def store(self, call: Call, sent: S, rev: int | None, existing: Document | None) -> Document:
        """Check permission, then store a new or changed item. Raises RequestError (403, 409, 412), StoreError."""
        self.check(call, sent, existing)
        call.stop_if_preview(lambda: self.build_draft(call, [sent]))
        stored = call.ask(self.put, sent, call.user, rev)
        if stored is not None:
            call.changes.update(before=existing, after=stored)
            return stored
        if is_conditional(request):
            raise precondition_failed(request, "If-Match", "it has changed since you read it")
        raise RequestError(409, f"another request changed the {self.thing.noun} at the same time: retry")


@cache
def with_optional_id(kind: type[msgspec.Struct]) -> type[msgspec.Struct]:
    """Return a subclass of a struct with an optional id, for ids that come from the path or are generated."""
    [key] = [field.type for field in msgspec.structs.fields(kind) if field.name == KEY]
    return msgspec.defstruct(
        f"{kind.__name__}Input", [(KEY, key, msgspec.field(default_factory=str))], bases=(kind,), kw_only=True
    )


def _created_response(stored: Document, path: str) -> Response:
    response = respond_with_etag(request, stored, 201)
    response.headers["Location"] = path
    return response


def merge_patch(target: Mapping[str, Any], patch: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of ``target`` with a JSON merge patch (RFC 7396) applied."""
    merged = dict(target)
    for name, value in patch.items():
        if value is None:
            merged.pop(name, None)
        elif isinstance(value, Mapping):
            before = merged.get(name)
            merged[name] = merge_patch(before if isinstance(before, Mapping) else {}, value)
        else:
            merged[name] = value
    return merged
