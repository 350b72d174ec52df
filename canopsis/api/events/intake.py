"""Validate events sent over HTTP, publish the valid ones and return a result for each."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Annotated, Any, NamedTuple, cast
from urllib.parse import unquote_to_bytes

import msgspec
from msgspec import structs

from canopsis.api.auth import Identity
from canopsis.api.auth.permissions import NOTHING
from canopsis.api.backend.interfaces import Backend, Publication
from canopsis.api.http.call import Call
from canopsis.api.http.error_responses import members_of, publish_error
from canopsis.core.decoding.normalise import elements_of, normalise
from canopsis.core.entities.scope import Scope
from canopsis.core.entities.silence import is_loss_entity
from canopsis.core.event_types import ACTIONS, SENT_BY_SOURCES
from canopsis.core.event_types.ack import Ack, AckRemove
from canopsis.core.event_types.alerts import OWN_ALERT_ONLY
from canopsis.core.event_types.comment import Comment
from canopsis.core.event_types.downtime import Downtime
from canopsis.core.event_types.page import Escalate, PageSomebody
from canopsis.core.events import json_body
from canopsis.core.events.event import Action, Event, event_type, routing_key, truncate_routing_key
from canopsis.core.parameters import flag, scale
from canopsis.errors import InputError, InvalidEvent, RequestError, TransportError
from canopsis.transport.codec import pack
from canopsis.transport.topology import EVENTS

MAX_EVENTS = 20_000

MAX_DETAILED_ERRORS = 1000
"""Maximum number of rejected events that a response explains. Further ones get only a status."""

_MIXED_SEGMENT = "_"


class ValidEvent(NamedTuple):
    """A validated event, with its id and the JSON to publish (id and timestamp filled in)."""

    event: Event
    event_id: str
    encoded: bytes

    def decode(self) -> dict[str, Any]:
        return cast(dict[str, Any], json_body.loads(self.encoded))


@dataclass(slots=True)
class ValidatedBatch:
    """The outcome of validating a request's events: those to publish, and one result per event in request order.

    A result is ``{index, event_id, status, warnings?}``, or ``{index, status, detail, field, value, allowed}``.
    """

    taken: list[ValidEvent] = field(default_factory=list)
    results: list[dict[str, object]] = field(default_factory=list)
    refused: int = 0


class IntakeOptions(msgspec.Struct, frozen=True):
    """Query parameters of a request that sends events."""

    atomic: Annotated[bool, flag("All events or none: nothing is published when one is refused.")] = False
    state_scale: Annotated[str | None, scale("Meaning of states 0 to 3 in events that have no `state_scale`.")] = None


class SenderPermissions(NamedTuple):
    """The entities for which a client may send events, schedule downtimes and act on alarms. None means all entities.

    ``call`` is the request that collects the rejected events. Outside ``actions``, the client may only comment on
    alarms and acknowledge the alerts of its own source.
    """

    events: Scope | None
    downtimes: Scope | None
    actions: Scope | None = None
    is_internal: bool = False
    call: Call | None = None

    def record_rejection(self, element: dict[str, Any] | InvalidEvent | ValidEvent, reason: str) -> None:
        if self.call is not None:
            raw = element.decode() if isinstance(element, ValidEvent) else element
            self.call.rejected.append((raw if isinstance(raw, dict) else self.call.content.data, reason))

    def demand_allowed(self, event: Event) -> None:
        """Raise InvalidEvent if the event is outside this client's permissions."""
        if (name := event_type(event)) not in SENT_BY_SOURCES and not (self.is_internal and name in ACTIONS):
            raise InvalidEvent("event_type", name, f"{', '.join(SENT_BY_SOURCES)}: other types are internal")
        if self.events is not None and not self.events.holds(event.entity_id):
            raise InvalidEvent("component", event.entity_id, "entities in the sender's scope")
        if type(event) is Downtime and self.downtimes is not None and not self.downtimes.holds(event.entity_id):
            allowed = f"other types; a downtime needs the rights {' and '.join(_DOWNTIME_RIGHTS)} for {event.entity_id}"
            raise InvalidEvent("event_type", "downtime", allowed, problem="the sender may not set this downtime")
        if self.actions is None or self.actions.holds(event.entity_id):
            return
        if type(event) in _PAGING_EVENTS:
            allowed = f"other types; paging somebody needs the right alarms:act for {event.entity_id}"
            raise InvalidEvent("event_type", event_type(event), allowed, problem="the sender may not page")
        if is_loss_entity(event.entity_id):
            allowed = "another name; only Canopsis reports on the lost failures of a source"
            raise InvalidEvent("resource", event.resource, allowed)

    def restrict_action(self, action: ValidEvent, now: float) -> ValidEvent:
        """Return an action as this client may take it. Raises InvalidEvent if it may not."""
        event = action.event
        if self.actions is None or self.actions.holds(event.entity_id) or type(event) is Comment:
            return action
        if type(event) not in (Ack, AckRemove):
            allowed = f"ack, ackremove or comment; other actions need the right alarms:act for {event.entity_id}"
            raise InvalidEvent("event_type", event_type(event), allowed, problem="the sender may not act on alarms")
        raw = action.decode() | {OWN_ALERT_ONLY: True}
        restricted = normalise(raw, now)
        if not restricted.extra.get(OWN_ALERT_ONLY):
            raise InvalidEvent("extra", event.extra, "fewer or shorter fields")
        return ValidEvent(restricted, action.event_id, json_body.encode(raw))

    def with_own_sources(self, events: list[ValidEvent]) -> list[ValidEvent]:
        """Rename the source of each event that names another tool's."""
        if (call := self.call) is None:
            return events
        sources = {(valid.event.connector, valid.event.connector_name) for valid in events}
        renames = call.site.find_renames(call.identity, sources, self.events)
        if not renames:
            return events
        renamed = []
        for valid in events:
            if name := renames.get((valid.event.connector, valid.event.connector_name)):
                encoded = json_body.encode(valid.decode() | {"connector_name": name})
                renamed.append(ValidEvent(structs.replace(valid.event, connector_name=name), valid.event_id, encoded))
            else:
                renamed.append(valid)
        return renamed


def sender_of(call: Call) -> SenderPermissions:
    """Return the current user's permissions for sending events. Raises StoreError."""
    roles, identity = call.site.roles, cast(Identity, call.identity)
    may_act = roles.reach(identity, "alarms:act")
    return SenderPermissions(call.scope, roles.reach(identity, *_DOWNTIME_RIGHTS), may_act, call=call)


_PAGING_EVENTS = (PageSomebody, Escalate)
_DOWNTIME_RIGHTS = ("maintenance_windows:create", "maintenance_windows:update")
_INTERNAL_SENDER = SenderPermissions(None, NOTHING, is_internal=True)
_DEFAULT_OPTIONS = IntakeOptions()

Publisher = Callable[[Sequence[Publication]], None]
BodyValidator = Callable[[bytes], ValidatedBatch]
VALIDATOR_KEY, PUBLISHER_KEY = "canopsis.examiner", "canopsis.publisher"
"""WSGI environ keys for the functions that validated this request's body and published its events.

The server's fast path reuses them for later requests with identical headers.
"""


def send(validated: ValidatedBatch, backend: Backend, options: IntakeOptions = _DEFAULT_OPTIONS) -> ValidatedBatch:
    """Publish validated events and wait for the broker's confirmation.

    Raises RequestError (400), and publishes nothing, if all events are invalid, or any is and the request is atomic.
    Raises RequestError (503), listing the event ids, if the broker does not confirm. They may or may not be queued.
    """
    return _deliver(validated, backend.broker.publish, options)


def accept(
    validated: ValidatedBatch, call: Call, options: IntakeOptions = _DEFAULT_OPTIONS, *, retries: bool = False
) -> ValidatedBatch:
    """Publish the events of a source like ``send``, but spool them if the broker is unavailable.

    A source that ``retries`` gets the 503 instead, so that it tries another web server.
    """
    # Other makers' tools may have a short timeout. A client of our own API can wait for the broker.
    is_urgent = call.endpoint.source is not None
    return _deliver(validated, publisher_of(call, retries=retries, is_urgent=is_urgent), options)


def publisher_of(call: Call, *, retries: bool = False, is_urgent: bool = False) -> Publisher:
    """Return the function that publishes the events of a request, through the spool unless its sender retries."""
    spool = call.site.spool
    if spool is None or retries or call.retries:
        return call.backend.broker.publish
    return spool.publish_urgently if is_urgent else spool.publish


def reject_if_invalid(validated: ValidatedBatch, options: IntakeOptions = _DEFAULT_OPTIONS) -> None:
    """Raise RequestError (400) if all events are invalid, or any is and the request is atomic."""
    if validated.refused and (options.atomic or not validated.taken):
        raise _rejection_error(validated)


def _deliver(validated: ValidatedBatch, publisher: Publisher, options: IntakeOptions) -> ValidatedBatch:
    reject_if_invalid(validated, options)
    try:
        publisher(list(messages(validated.taken)))
    except TransportError as error:
        raise unconfirmed_error(error, validated) from error
    return validated


def unconfirmed_error(error: TransportError, validated: ValidatedBatch) -> RequestError:
    """Return the 503 error for events that the broker did not confirm. Their status becomes "unknown"."""
    return publish_error(error, list(map(_unconfirmed_result, validated.results)))


def publish(raws: Sequence[dict[str, Any]], backend: Backend) -> list[ValidEvent]:
    """Validate and publish raw events, all or none, and wait for confirmation. Raises RequestError (400, 503)."""
    return send(validate_events(elements_of(list(raws)), backend), backend, IntakeOptions(atomic=True)).taken


def validate_events(
    raws: Sequence[dict[str, Any] | InvalidEvent | ValidEvent],
    backend: Backend,
    options: IntakeOptions = _DEFAULT_OPTIONS,
    sender: SenderPermissions = _INTERNAL_SENDER,
) -> ValidatedBatch:
    """Validate raw events and check the sender's permissions. Raises InvalidEvent if there are too many events.

    An element of ``raws`` may be an InvalidEvent from an earlier parsing step. It is reported as rejected.
    For a ValidEvent, only the permissions are checked.
    """
    if len(raws) > MAX_EVENTS:
        raise InvalidEvent.over_limit("body", f"{len(raws)} events", f"at most {MAX_EVENTS} events per request")
    now = backend.now()
    validated = ValidatedBatch()
    ids: dict[str, object] = {}
    for index, element in enumerate(raws):
        try:
            if isinstance(element, InvalidEvent):
                raise element
            checked = element if isinstance(element, ValidEvent) else validate_event(element, now, backend, options)
            sender.demand_allowed(checked.event)
            if sender.actions is not None and isinstance(checked.event, Action):
                checked = sender.restrict_action(checked, now)
            if _is_new(checked, element, ids):
                validated.taken.append(checked)
            validated.results.append(_accepted_result(index, checked))
        except InputError as error:
            validated.results.append(_rejected_result(index, error, validated.refused < MAX_DETAILED_ERRORS))
            validated.refused += 1
            sender.record_rejection(element, str(error))
    if options.atomic and validated.refused:
        for valid in validated.taken:
            sender.record_rejection(valid, "another event of the same atomic request is invalid")
    validated.taken = sender.with_own_sources(validated.taken)
    return validated


def _is_new(valid_event: ValidEvent, raw: object, ids: dict[str, object]) -> bool:
    """Return False for a duplicate within the request. Raises InvalidEvent if a different event has the same id."""
    before = ids.setdefault(valid_event.event_id, raw)
    if before is not raw and before != raw:
        raise InvalidEvent.duplicate("event_id", valid_event.event_id, "an id that no other event of this request has")
    return before is raw


def _accepted_result(index: int, valid_event: ValidEvent) -> dict[str, object]:
    result: dict[str, object] = {"index": index, "event_id": valid_event.event_id, "status": "accepted"}
    return result | {"warnings": valid_event.event.warnings} if valid_event.event.warnings else result


def _unconfirmed_result(result: Mapping[str, object]) -> Mapping[str, object]:
    return result if result["status"] == "refused" else {**result, "status": "unknown"}


def _rejected_result(index: int, error: InputError, with_details: bool) -> dict[str, object]:
    result: dict[str, object] = {"index": index, "status": "refused"}
    return result | {"detail": str(error), **members_of(error)} if with_details else result


def messages(taken: Sequence[ValidEvent]) -> Iterator[Publication]:
    """Yield AMQP messages for the events. Several events are packed into JSON arrays of about 1 MiB."""
    if len(taken) == 1:
        yield Publication(EVENTS, routing_key(taken[0].event), taken[0].encoded)
        return
    key = common_key([accepted.event for accepted in taken])
    for packed in pack(accepted.encoded for accepted in taken):
        yield Publication(EVENTS, key, packed)


def common_key(events: Iterable[Event]) -> str:
    """Return the routing key for a batch of events, with ``_`` in each segment where the events differ."""
    columns = zip(*map(_routing_segments, events), strict=True)
    common = [column[0] if len(set(column)) == 1 else _MIXED_SEGMENT for column in columns]
    return truncate_routing_key(".".join(common if common[-1] else common[:-1]))


def _routing_segments(event: Event) -> tuple[str, ...]:
    kind, resource = event_type(event), event.resource or ""
    return event.connector, event.connector_name, kind, event.source_type, event.component, resource


def form_event(data: bytes) -> bytes:
    """Return the value of the ``event`` field of a URL-encoded form. Raises InputError."""
    for pair in data.split(b"&"):
        name, _, value = pair.partition(b"=")
        if unquote_to_bytes(name) == b"event":
            return unquote_to_bytes(value.replace(b"+", b" "))
    raise InputError("event", None, "a form with the field event: a JSON object, or an array of them")


def unwrap(payload: object) -> object:
    return payload["event"] if isinstance(payload, dict) and payload.keys() == {"event"} else payload


def validate_event(
    raw: dict[str, Any], now: float, backend: Backend, options: IntakeOptions = _DEFAULT_OPTIONS
) -> ValidEvent:
    """Validate one event, but not its sender's permissions. Raises InvalidEvent."""
    if options.state_scale is not None and raw.get("state_scale") is None:
        raw = raw | {"state_scale": options.state_scale}
    event = normalise(raw, now)
    event_id = event.event_id or backend.new_id()
    published = raw | _receipt_fields(raw, event, event_id=event_id, now=now)
    return ValidEvent(event, event_id, json_body.encode(published))


def _receipt_fields(raw: Mapping[str, Any], event: Event, *, event_id: str, now: float) -> dict[str, Any]:
    """Return the id and timestamp fields to set before publishing, so that a redelivered event is identical."""
    fields: dict[str, Any] = {"event_id": event_id}
    if raw.get("timestamp") is None or raw["timestamp"] == "":
        fields["timestamp"] = now
        if event.event_id and event_type(event) == "check":
            fields["dated_on_receipt"] = True
    given = raw.get("event_id")
    if given is not None and given != "" and str(given) != event_id:
        fields["sent_event_id"] = given
    return fields


def _rejection_error(validated: ValidatedBatch) -> RequestError:
    errors = [result for result in validated.results if result["status"] == "refused"][:MAX_DETAILED_ERRORS]
    first, total = errors[0], len(validated.results)
    detail = f"{validated.refused} of {total} events are refused, nothing is published; the first: {first['detail']}"
    members = {name: first[name] for name in ("index", "field", "value", "allowed")}
    return RequestError(400, detail, members | {"refused": validated.refused, "errors": errors})
