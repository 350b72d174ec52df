"""Routes to show, create, update and delete a single entity (a host or a service)."""

from collections.abc import Mapping, Sequence
from http import HTTPStatus
from typing import Annotated, Any
from urllib.parse import quote

import msgspec
from flask import Response, request

from canopsis.api.http import slashes
from canopsis.api.http.body import JSON, body_of, object_in
from canopsis.api.http.call import Call
from canopsis.api.http.crud import MERGE_PATCH, DeletedItem
from canopsis.api.http.endpoints import ItemLookup, Resource
from canopsis.api.http.etags import check_preconditions, is_conditional, precondition_failed, respond_with_etag
from canopsis.api.http.read_only import changed_fields, is_read_item, without_read_only
from canopsis.api.http.responses import one
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.entities.edits import EDITABLE_FIELDS, Edit, edit_of
from canopsis.core.references.fields import PersonId, TeamId
from canopsis.errors import InputError, RequestError
from canopsis.store import entities
from canopsis.store.access import key_sources
from canopsis.store.entities import Entity, edits, plans
from canopsis.store.entities.edits import EditOptions, EntityOutcome
from canopsis.store.entities.plans import Plan
from canopsis.store.mongo.operations import Document

resource = Resource("entity_facts", service="entities")
slashes.allow(resource.blueprint, "/entities")

ENTITY = ItemLookup("entity", "entity_id", entities.show, entity="_id")
PATH = "/entities/<entity_id>"

BATCH = 1000

_MAX_BODY_BYTES = 2 << 20
_WRITE_RESPONSES = {404: ENTITY.none, 412: "The `If-Match` condition failed; nothing is written."}
_ITEM_OPTIONS: dict[str, Any] = {"segments": ENTITY.segments, "bounded": True, "answers": _WRITE_RESPONSES}

Names = list[str] | None


class EntityChange(msgspec.Struct, kw_only=True, forbid_unknown_fields=True):
    """The entity attributes to change. An omitted field is left unchanged, and null removes a value."""

    enabled: Annotated[bool | None, msgspec.Meta(description="A disabled host or service has no alarm.")] = None
    team: Annotated[TeamId | None, msgspec.Meta(description="The team that looks after it.")] = None
    owner: Annotated[PersonId | None, msgspec.Meta(description="The person who is responsible for it.")] = None
    tags: Annotated[Names, msgspec.Meta(description="Its own tags; in a form, one per line.")] = None
    parents: Annotated[
        Names, msgspec.Meta(description="The hosts that it depends on, by name or by id; in a form, one per line.")
    ] = None
    infos: Annotated[
        dict[str, Any], msgspec.Meta(description="By name: a text, a whole number, true, false or a list of texts.")
    ] = {}


class NewEntity(EntityChange, kw_only=True):
    """A host or a service to create, with its attributes."""

    component: Annotated[str, msgspec.Meta(description="The name of the host.", min_length=1)]
    resource: Annotated[str | None, msgspec.Meta(description="The name of the service; none for a host.")] = None


resource.item(PATH, "Show an entity.", ENTITY, answer=Entity)


@resource.post(
    "/entities",
    "Create an entity, and the hosts that it names if they are unknown.",
    role="operator",
    bounded=True,
    body=body_of(NewEntity, limit=_MAX_BODY_BYTES),
    answer=Entity,
    answers={201: "Created; `Location` has its URL.", 409: "This entity already exists; use PATCH to change it."},
)
def create_entity(call: Call) -> Response:
    sent = _check_fields(object_in(call.content), ("component", "resource", *EDITABLE_FIELDS))
    edit = edit_of(_with_ids(call, sent, None))
    if call.reaches(edit.id) and call.ask(entities.show, edit.id) is not None:
        members = {"field": "component", "value": edit.id, "allowed": "a new entity; use PATCH to change this one"}
        raise RequestError(409, f"entity {edit.id} already exists; use PATCH to change it", members)
    response = respond_with_etag(request, _store(call, edit, None), 201)
    response.headers["Location"] = f"{request.path.rstrip('/')}/{quote(edit.id, safe='')}"
    return response


@resource.patch(
    PATH,
    "Change attributes of an entity. Events and rules no longer overwrite the changed ones.",
    role="operator",
    affects_paging=True,
    body=body_of(EntityChange, types=(MERGE_PATCH, JSON), limit=_MAX_BODY_BYTES),
    answer=Entity,
    **_ITEM_OPTIONS,
)
def change_entity(call: Call) -> Response:
    entity = ENTITY.find(call)
    check_preconditions(request, entity)
    sent = object_in(call.content)
    if is_read_item(sent):
        # An edit pins its fields against events, so it must hold only those that the client has changed.
        sent = changed_fields(without_read_only(sent, response_type=Entity, body_type=EntityChange), entity)
        if isinstance(infos := sent.get("infos"), dict):
            sent["infos"] = changed_fields(infos, entity["infos"])
    edit = edit_of(
        _with_ids(call, _check_fields(sent, EDITABLE_FIELDS), entity) | {"entity_id": entity["_id"]}, "update"
    )
    return respond_with_etag(request, _store(call, edit, entity))


@resource.delete(
    PATH,
    "Delete an entity; a host with its services.",
    role="admin",
    affects_paging=True,
    answer=DeletedItem,
    **_ITEM_OPTIONS,
)
def delete_entity(call: Call) -> Response:
    """Delete an entity. The entities that depend on it are edited first, so that a failed request can be retried."""
    entity = ENTITY.find(call)
    check_preconditions(request, entity)
    edit = Edit(entity["_id"], "delete")
    dependent = _dependent_edits(call, edit)
    call.stop_if_preview(lambda: _build_draft([*dependent, edit]))
    _apply(call, dependent)
    _apply_one(call, edit, entity)
    if entity["type"] == "connector":
        call.ask(key_sources.forget, [edit.id])
    call.changes["before"] = entity
    return one(DeletedItem(edit.id))


def _check_fields(sent: dict[str, object], fields: Sequence[str]) -> dict[str, object]:
    """Return the body as a dict, which distinguishes null from an omitted field.

    Raises InputError for a key that is not in ``fields``.
    """
    for name in sent.keys() - fields:
        allowed = f"the fields {', '.join(fields)}; put other values in infos"
        raise InputError(name, sent[name], allowed, problem="there is no such field")
    return sent


def _with_ids(call: Call, sent: Mapping[str, object], stored: Document | None) -> dict[str, object]:
    """Resolve the team and the owner. Unlike an import, one edit cannot bring a team that nobody has declared."""
    references = call.references
    resolved = references.resolve(EntityChange, sent)
    references.check(EntityChange, resolved, stored)
    return resolved


def _store(call: Call, edit: Edit, existing: Document | None) -> Document:
    dependent = _dependent_edits(call, edit)
    call.stop_if_preview(lambda: _build_draft([edit]))
    _apply_one(call, edit, existing)
    _apply(call, dependent)
    stored = call.ask(entities.show, edit.id)
    if stored is None:
        raise RequestError(404, f"another request deleted the entity {edit.id} at the same time")
    call.changes.update(before=existing, after=stored)
    return stored


def _build_draft(wanted: Sequence[Edit]) -> ConfigDraft:
    # The other edits concern parents, which change the cause of an alarm but not its recipients.
    return ConfigDraft(entities={edit.id: edit for edit in wanted if edit.action in ("update", "delete")})


def _dependent_edits(call: Call, edit: Edit) -> list[Edit]:
    """Return the edits of other entities that this edit requires. Raises InputError, RequestError (403), StoreError."""
    plan = Plan(call.scope)
    plan.add(edit)
    dependent = call.ask(plans.complete, plan)
    if plan.errors:
        raise request_error_of(plan.errors[0], str(plan.errors[0]))
    return dependent


def request_error_of(error: InputError, detail: str, **more: object) -> RequestError:
    """Convert an entity validation error to an HTTP error: 403 if it is outside the user's scope, otherwise 400."""
    status = HTTPStatus.FORBIDDEN if error.allowed == plans.IN_SCOPE else HTTPStatus.BAD_REQUEST
    return RequestError(status, detail, {"field": error.field, "value": error.value, "allowed": error.allowed} | more)


def _apply_one(call: Call, edit: Edit, stored: Document | None) -> None:
    rev = stored["rev"] if stored is not None and is_conditional(request) else None
    outcomes: list[EntityOutcome] = call.ask(edits.apply, [edit], EditOptions(call.now, rev=rev), call.weigh)
    if not outcomes:
        raise precondition_failed(request, "If-Match", "it has changed since you read it")
    if outcomes[0].reason:
        raise RequestError(400, outcomes[0].reason)


def _apply(call: Call, wanted: Sequence[Edit]) -> None:
    for start in range(0, len(wanted), BATCH):
        call.ask(edits.apply, wanted[start : start + BATCH], EditOptions(call.now))
