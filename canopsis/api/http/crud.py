"""Build the list, read, create, update and delete endpoints of a resource from one declaration."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import Annotated, Any, Generic, Literal, TypeVar
from urllib.parse import quote

import msgspec
from flask import Response, request

from canopsis.api.http.body import JSON, Body, body_of, object_in, read_struct
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource, Shown, Thing, as_stored
from canopsis.api.http.etags import demand, is_conditional, refusal, tagged
from canopsis.api.http.responses import many, one, partly
from canopsis.core.rules.role import Shipped
from canopsis.errors import InputError, RequestError
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Page, Query

MERGE_PATCH = "application/merge-patch+json"
KEY = "id"
"""The field of a body that is the id in its path."""

S = TypeVar("S", bound=msgspec.Struct)
Q = TypeVar("Q", bound=Query)

_CHANGED = "The `If-Match` or `If-None-Match` condition failed; nothing is written."
_MADE = {201: "Created; `Location` has its URL."}
_TAKEN = {409: "This id already exists; use PUT to replace it."}
_PUT = _MADE | {200: "Replaced.", 412: _CHANGED}
_PARTLY = {200: "All are stored.", 207: "Some are refused, as `data` says; the others are stored."}
_LATE = {409: "Another request changed it at the same time: retry."}


class Deleted(msgspec.Struct):
    """The deleted item."""

    id: str
    status: str = "deleted"


class Several(msgspec.Struct, forbid_unknown_fields=True):
    """Items to create or replace."""

    data: Annotated[
        list[dict[str, Any]],
        msgspec.Meta(max_length=1000, description="The items, each in the same format as when sent alone."),
    ]


class Outcome(msgspec.Struct, omit_defaults=True):
    """The result for one item; ``reason`` says why it was refused."""

    id: str
    outcome: Literal["made", "replaced", "refused"]
    reason: str = ""


def _anybody(_call: Call, _sent: msgspec.Struct | None, _found: Document | None) -> None:
    """Let it be done."""


def _itself(sent: S, _found: Document | None = None) -> S:
    return sent


def _as_sent(_call: Call, sent: Mapping[str, Any], _found: Document | None) -> Mapping[str, Any]:
    return sent


@dataclass(frozen=True, slots=True)
class Crud(Generic[S, Q]):
    """Things of one kind, and the functions of ``store`` for them. What is stored has a ``rev``, 1 of a new one.

    ``kind`` is the struct of what is sent, with its ``id``; ``parse`` makes it of an object where types alone do not
    tell what is wrong (raises InputError). ``written`` returns of what is stored the object that was sent; ``answer``
    is the type of the whole. ``put`` takes what was sent, its author and the revision that it replaces (None for any,
    0 for none), and returns what is stored then, None where there is another revision. ``put_all`` takes several of
    any revision, and returns what was there before and is now of each. ``delete`` takes an id and a revision. A body
    has at most ``limit`` bytes, where it is given. ``reading`` and ``role`` are the lowest shipped roles that may
    read and write them; ``bounded`` says that they are open to those who have a perimeter too.

    ``allow`` is told who asks, what was sent (None: it is to be deleted) and what is there. It raises RequestError
    (403) where rights alone do not tell who may do it. ``fill`` is told the same before anything is parsed, and adds
    what was left out, even the id. For both, ``get_all`` finds what is there by its ids, even beyond the scope of who
    asks. ``shown`` adds to an answer what is not stored.

    Configuration as code also uses ``delete_all``; ``masked``, which hides the secrets of a document; ``restored``,
    which puts the stored ones in place of masks (raises InputError); and ``normal``, which drops the defaults that
    the struct does not know of.
    """

    path: str
    thing: Thing
    kind: type[S]
    answer: type
    query: type[Q]
    listing: Callable[..., Page]
    put: Callable[[Store, S, str, int | None], Document | None]
    delete: Callable[[Store, str, int | None], bool]
    written: Callable[[Document], Mapping[str, Any]]
    parse: Callable[[Mapping[str, Any]], S] | None = None
    role: Shipped = "admin"
    reading: Shipped = "reader"
    limit: int | None = None
    bounded: bool = False
    put_all: Callable[[Store, Sequence[S], str], Sequence[tuple[Document | None, Document]]] | None = None
    allow: Callable[[Call, S | None, Document | None], None] = _anybody
    fill: Callable[[Call, Mapping[str, Any], Document | None], Mapping[str, Any]] = _as_sent
    get_all: Callable[[Store, Collection[str]], Mapping[str, Document]] | None = None
    shown: Shown = as_stored
    delete_all: Callable[[Store, Collection[str]], None] | None = None
    masked: Callable[[Document], Document] = dict
    restored: Callable[[S, Document], S] = _itself
    normal: Callable[[S], S] = _itself

    def declare(self, resource: Resource) -> None:
        """Add the list and the calls on one to ``resource``."""
        noun, path = self.thing.noun, f"{self.path}/<{self.thing.segment}>"
        body, part = body_of(self.kind), Body({"type": "object"}, (MERGE_PATCH, JSON))
        if self.limit is not None:
            body, part = replace(body, limit=self.limit), replace(part, limit=self.limit)
        whole = replace(body, kind=with_optional_id(self.kind))
        new = body if self.fill is _as_sent else whole
        every: dict[str, Any] = {"answer": self.answer} | ({"bounded": True} if self.bounded else {})
        read, write = every | {"role": self.reading}, every | {"role": self.role}
        on_one = write | {"segments": self.thing.segments}
        none = {404: self.thing.none, 412: _CHANGED}
        resource.listing(self.path, f"List every {noun}.", self.listing, self.query, self.shown, **read)
        resource.item(path, f"Show a {noun}.", self.thing, self.shown, **read)
        declared = (
            (resource.post(self.path, f"Create a {noun}.", body=new, answers=_MADE | _TAKEN, **write), self.create),
            (resource.put(path, f"Create or replace a {noun}.", body=whole, answers=_PUT, **on_one), self.replace),
            (resource.patch(path, f"Change a {noun}.", body=part, answers=none | _LATE, **on_one), self.change),
            (resource.delete(path, f"Delete a {noun}.", answers=none, **on_one | {"answer": Deleted}), self.remove),
        )
        for declare, handler in declared:
            declare(handler)
        if self.put_all is not None:
            several = replace(body_of(Several), limit=body.limit)
            facts = write | {"answer": Outcome, "answers": _PARTLY}
            resource.put(self.path, f"Create or replace several items, each a {noun}.", body=several, **facts)(
                self.replace_all
            )

    def create(self, call: Call) -> Response:
        """Store a new thing."""
        sent = self.read(call, object_in(call.content), None)
        self.allow(call, sent, None)
        stored = call.ask(self.put, sent, call.user, 0)
        call.changes["after"] = stored
        if stored is None:
            key = getattr(sent, KEY)
            members = {"field": KEY, "value": key, "allowed": f"an unused id; use PUT to replace a {self.thing.noun}"}
            raise RequestError(409, f"{self.thing.noun} {key} already exists", members)
        return _made(self.shown(call, stored), f"{request.path.rstrip('/')}/{quote(getattr(sent, KEY), safe='')}")

    def replace(self, call: Call) -> Response:
        """Store a thing in place of the one of its id, if there is one."""
        key = call.path[self.thing.segment]
        found = self.thing.look(call) if self.get_all is None else call.ask(self.get_all, [key]).get(key)
        sent = self.read(call, {KEY: key} | object_in(call.content), found)
        if getattr(sent, KEY) != key:
            raise InputError(KEY, getattr(sent, KEY), f"{key}, as in the path")
        demand(request, found)
        before = (found["rev"] if found else 0) if is_conditional(request) else None
        stored = self.shown(call, self.store(call, sent, before, found))
        return tagged(request, stored) if stored["rev"] > 1 else _made(stored, request.path)

    def replace_all(self, call: Call) -> Response:
        """Store several things at once; what is refused keeps out no other."""
        good: list[S] = []
        outcomes: list[Outcome] = []
        keys = [str(sent.get(KEY, "")) for sent in call.body.data]
        there = {} if self.get_all is None else call.ask(self.get_all, keys)
        for key, sent in zip(keys, call.body.data, strict=True):
            try:
                parsed = self.read(call, sent, there.get(key))
                self.allow(call, parsed, there.get(key))
            except (InputError, RequestError) as error:
                outcomes.append(Outcome(key, "refused", str(error)))
            else:
                good.append(parsed)
        refused = len(outcomes)
        pairs = call.ask(self.put_all, good, call.user) if self.put_all is not None else ()
        call.changes.update(before=[before for before, _ in pairs if before], after=[after for _, after in pairs])
        outcomes += [Outcome(after[KEY], "replaced" if before else "made") for before, after in pairs]
        return partly(outcomes, refused) if refused else many(outcomes)

    def change(self, call: Call) -> Response:
        """Store a thing with some of its fields changed, as RFC 7396 tells: null takes one away."""
        found = self.thing.find(call)
        demand(request, found)
        sent = self.read(call, merged(self.written(found), object_in(call.content)), found)
        if getattr(sent, KEY) != call.path[self.thing.segment]:
            raise InputError(KEY, getattr(sent, KEY), f"{call.path[self.thing.segment]}, as in the path")
        return tagged(request, self.shown(call, self.store(call, sent, found["rev"], found)))

    def remove(self, call: Call) -> Response:
        """Delete a thing."""
        found = self.thing.find(call)
        demand(request, found)
        self.allow(call, None, found)
        key = call.path[self.thing.segment]
        if not call.ask(self.delete, key, found["rev"] if is_conditional(request) else None):
            raise refusal(request, "If-Match", "it has changed since you read it")
        call.changes["before"] = found
        return one(Deleted(key))

    def read(self, call: Call, sent: Mapping[str, Any], found: Document | None) -> S:
        """Return the thing that is ``sent`` in place of ``found``, filled in and checked. Raises InputError."""
        whole = self.fill(call, sent, found)
        return self.parse(whole) if self.parse is not None else read_struct(whole, self.kind)

    def store(self, call: Call, sent: S, rev: int | None, found: Document | None) -> Document:
        """Store a thing in place of ``found``. Raises RequestError (403, 409, 412), StoreError."""
        self.allow(call, sent, found)
        stored = call.ask(self.put, sent, call.user, rev)
        if stored is not None:
            call.changes.update(before=found, after=stored)
            return stored
        if is_conditional(request):
            raise refusal(request, "If-Match", "it has changed since you read it")
        raise RequestError(409, f"another request changed the {self.thing.noun} at the same time: retry")


@cache
def with_optional_id(kind: type[msgspec.Struct]) -> type[msgspec.Struct]:
    """Return ``kind`` with an id that may be left out: the path names it, or one is made."""
    [key] = [each.type for each in msgspec.structs.fields(kind) if each.name == KEY]
    return msgspec.defstruct(
        f"{kind.__name__}There", [(KEY, key, msgspec.field(default_factory=str))], bases=(kind,), kw_only=True
    )


def _made(stored: Document, path: str) -> Response:
    response = tagged(request, stored, 201)
    response.headers["Location"] = path
    return response


def merged(target: Mapping[str, Any], patch: Mapping[str, Any]) -> dict[str, Any]:
    """Return ``target`` with a merge patch (RFC 7396) done to it."""
    found = dict(target)
    for name, value in patch.items():
        if value is None:
            found.pop(name, None)
        elif isinstance(value, Mapping):
            before = found.get(name)
            found[name] = merged(before if isinstance(before, Mapping) else {}, value)
        else:
            found[name] = value
    return found
