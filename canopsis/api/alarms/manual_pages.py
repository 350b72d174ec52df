"""Routes that pass an alarm on: page somebody, escalate now, or open an alarm in order to page."""

from collections.abc import Collection, Sequence
from typing import Annotated, Any, cast

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.alarms.actions import event_of
from canopsis.api.auth import Identity
from canopsis.api.events import intake as event_intake
from canopsis.api.http.body import body_of, text
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import ItemLookup, Resource
from canopsis.api.http.responses import one
from canopsis.api.notifications.decisions import decide_with_relatives
from canopsis.api.notifications.directory import directory
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.change import alarm_id, display_name
from canopsis.core.entities.entity import id_of
from canopsis.core.event_types import EVENT_TYPES
from canopsis.core.event_types.page import CHANGE_SCOPE, DEFAULT_HOST, PAGE_SOURCE
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications import rule
from canopsis.core.notifications.paging.manual_pages import find_next_step
from canopsis.core.notifications.recipients.address_masking import mask_addresses
from canopsis.core.notifications.recipients.directory import owners_of
from canopsis.core.notifications.why.findings import Finding, verdict_at
from canopsis.core.on_call.addresses import ADDRESSES_DESCRIPTION, MAX_ADDRESSES, check_addresses
from canopsis.core.recent_changes import related_entities
from canopsis.core.references.fields import Recipient
from canopsis.core.status import STATES
from canopsis.errors import InputError, RequestError

Addresses = Annotated[
    Annotated[list[Recipient], Meta(min_length=1, max_length=MAX_ADDRESSES)] | Recipient,
    Meta(description=ADDRESSES_DESCRIPTION),
]


class EscalateBody(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """A request to take the next escalation step now."""

    message: Annotated[str, text("A note for whoever is paged.")] = ""


class PageBody(EscalateBody, forbid_unknown_fields=True, kw_only=True):
    """A request to page somebody about an alarm."""

    to: Addresses


class NewPageBody(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """A request to page somebody about a problem that has no alarm."""

    to: Addresses
    message: Annotated[str, text("What is wrong.")]
    component: Annotated[str, text("The host that it concerns. Users with a scope see only their hosts.", 255)] = ""


class AcceptedPage(msgspec.Struct, kw_only=True):
    """Who is being paged. ``GET /api/v1/alarms/ID/why`` shows the deliveries.

    Attributes:
        recipients: The names of the people and receivers.
        missing: Why an address names nobody, such as a gap in a rota.
        is_fallback: Whether the site's fallback is paged, because nobody else can be.
    """

    alarm_id: str
    display_name: str
    event_id: str
    recipients: list[str]
    missing: list[Finding]
    is_fallback: bool


def declare(resource: Resource, thing: ItemLookup) -> None:
    responses = {202: "The page is queued.", 409: "There is nobody to page, or the alarm is resolved."}
    common: dict[str, Any] = {"role": "operator", "verb": "act", "bounded": True, "answer": AcceptedPage}
    on_alarm = common | {"segments": thing.segments, "answers": responses | {404: thing.none}}

    @resource.post(
        "/alarms/<alarm_id>/page",
        "Page somebody about an alarm, even if it is acknowledged.",
        body=body_of(PageBody),
        **on_alarm,
    )
    def page(call: Call) -> Response:
        return _pass_on(call, "page", alarm=_find_open_alarm(call, thing), addresses=_requested_addresses(call))

    @resource.post(
        "/alarms/<alarm_id>/escalate",
        "Take the next escalation step now. After the last step, page the fallback.",
        body=body_of(EscalateBody, optional=True),
        **on_alarm,
    )
    def escalate(call: Call) -> Response:
        alarm = _find_open_alarm(call, thing)
        return _pass_on(call, "escalate", alarm=alarm, addresses=_find_next_addresses(call, alarm))

    summary = "Open a critical alarm, and page somebody about it."
    resource.post("/pages", summary, body=body_of(NewPageBody), answers=responses, **common)(page_without_alarm)


def page_without_alarm(call: Call) -> Response:
    body: NewPageBody = call.body
    call.changes["after"] = body
    if not body.message.strip():
        raise InputError.missing("message", body.message, "a few words about what is wrong")
    host = body.component or DEFAULT_HOST
    if not call.reaches(id_of(host)):
        raise RequestError(
            403, f"The host {host} is outside your scope. Name one of your hosts.", {"field": "component"}
        )
    accepted, _ = open_alarm_and_page(call, host, addresses=_requested_addresses(call), message=body.message)
    return one(accepted, status=202)


def open_alarm_and_page(call: Call, host: str, *, addresses: Sequence[str], message: str) -> tuple[AcceptedPage, str]:
    """Page about a new alarm on a host. Also return the name of that alarm's service. Raises RequestError."""
    check_id = call.backend.new_id()
    service = f"page {check_id[-8:]}"
    entity_id = id_of(host, service)
    accepted = _predict(call, alarm_id(entity_id, check_id), entity_id=entity_id, addresses=addresses, owners=())
    common = _common_fields(call, host, service) | {"output": message}
    check = {"event_type": "check", "event_id": check_id, "state": STATES.index("critical")}
    page = {"event_type": "page", "event_id": accepted.event_id, "recipients": " ".join(addresses)}
    event_intake.publish([common | check, common | page | _limit_changes(call, [id_of(host)])], call.backend)
    return accepted, service


def clear_page_alarm(call: Call, host: str, service: str) -> None:
    """Send the OK check for an alarm of ``open_alarm_and_page``. Raises RequestError."""
    check = {"event_type": "check", "event_id": call.backend.new_id(), "state": STATES.index("ok")}
    event_intake.publish([_common_fields(call, host, service) | check], call.backend)


def _common_fields(call: Call, host: str, service: str) -> dict[str, Any]:
    connector, connector_name = PAGE_SOURCE
    return {
        "connector": connector,
        "connector_name": connector_name,
        "component": host,
        "resource": service,
        "timestamp": call.now,
        "author": call.user,
    }


def _find_open_alarm(call: Call, thing: ItemLookup) -> Alarm:
    alarm = msgspec.convert(thing.find(call), Alarm)
    if not alarm.open:
        raise RequestError(409, f"Alarm {alarm.display_name} is resolved. To page without an alarm, use canopsis page.")
    return alarm


def _find_next_addresses(call: Call, alarm: Alarm) -> list[str]:
    """Return the addresses of the next escalation step of an alarm and of its followers."""
    escalations = [
        escalation
        for decision in decide_with_relatives(call, [alarm.id])
        for problem, escalation in decision.escalations.items()
        if any(other.id == alarm.id for other in (*problem.member.alarms, problem.head.alarm))
    ]
    return find_next_step(escalations)


def _requested_addresses(call: Call) -> list[str]:
    to: list[str] | str = call.body.to
    addresses = [to] if isinstance(to, str) else to
    check_addresses(addresses, "to")
    return addresses


def _pass_on(call: Call, action: str, *, alarm: Alarm, addresses: Sequence[str]) -> Response:
    call.changes["after"] = call.body
    return one(page_about(call, alarm, addresses=addresses, message=call.body.message, action=action), status=202)


def page_about(
    call: Call, alarm: Alarm, *, addresses: Sequence[str], message: str, action: str = "page"
) -> AcceptedPage:
    """Queue a page about an open alarm. Raises RequestError."""
    owners = owners_of(snapshot_alert(alarm))
    accepted = _predict(call, alarm.id, entity_id=alarm.entity_id, addresses=addresses, owners=owners)
    recipients = addresses or directory(call).fallback_addresses(call.now, [alarm.entity_id], owners)[:MAX_ADDRESSES]
    fields: dict[str, Any] = {"message": message, "recipients": " ".join(recipients)}
    if action == "page":
        fields |= _limit_changes(call, related_entities(snapshot_alert(alarm)))
    event_intake.publish([event_of(EVENT_TYPES[action], alarm, fields, call, accepted.event_id)], call.backend)
    return accepted


def _limit_changes(call: Call, entity_ids: Sequence[str]) -> dict[str, list[str]]:
    """Return the event field that hides the changes which callers may not read, because they can page themselves."""
    roles, right = call.site.roles, "recent_changes:read"
    scope = roles.reach(cast(Identity, call.identity), right) if right in roles.lowest else call.scope
    return {} if scope is None else {CHANGE_SCOPE: [entity_id for entity_id in entity_ids if scope.holds(entity_id)]}


def _predict(
    call: Call, paged_alarm_id: str, *, entity_id: str, addresses: Sequence[str], owners: Collection[str]
) -> AcceptedPage:
    """Return who gets a page to these addresses now. Raises RequestError (409) if nobody would."""
    site = directory(call).with_ladders
    audience = site.audience(addresses, owners, call.now)
    last_resort = () if audience.counting else site.fallback_addresses(call.now, [entity_id], owners)
    fallback = site.audience(last_resort, (), call.now).destinations
    destinations = audience.destinations | fallback
    if not destinations:
        reason = "; ".join(obstacle.text for obstacle in audience.missing) or "there is no further escalation step"
        raise RequestError(409, f"Nobody was paged: {reason}, and no fallback is available. Page somebody else.")
    return AcceptedPage(
        alarm_id=paged_alarm_id,
        display_name=display_name(paged_alarm_id),
        event_id=call.backend.new_id(),
        recipients=list(dict.fromkeys(mask_addresses(destination.label) for destination in destinations.values())),
        missing=[verdict_at(rule.BY_HAND, call.now, obstacle) for obstacle in audience.missing],
        is_fallback=bool(fallback),
    )
