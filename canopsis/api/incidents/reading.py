"""Reads a major incident, its timeline and its review. Copies need the same right and scope as their originals."""

from typing import Annotated, cast

import msgspec
from flask import Response

from canopsis.api.auth import Identity
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import ItemLookup
from canopsis.api.http.responses import many, one
from canopsis.api.http.visibility import may_see_addresses
from canopsis.api.incidents.public_state import find_latest_updates
from canopsis.api.reports.timeline import IncidentQuery
from canopsis.base.translations import Texts, translate
from canopsis.core.entities.entity import business_service_entity
from canopsis.core.incidents.incident import MajorIncident, StoredIncident
from canopsis.core.incidents.review import write_review
from canopsis.core.incidents.texts import ENGLISH
from canopsis.core.incidents.timeline import DELIVERY_KINDS, RUN_KINDS, IncidentEntry, format_label
from canopsis.core.notifications.recipients.address_masking import mask_addresses
from canopsis.core.parameters import choice
from canopsis.core.schedules.zones import zone_of
from canopsis.core.text import LANGUAGES, Language
from canopsis.store.display_names import find_person_names
from canopsis.store.incidents import collection, downtime, entries
from canopsis.store.mongo.operations import Document

_RIGHT_OF_KIND = {
    **dict.fromkeys(DELIVERY_KINDS, "notifications:read"),
    **dict.fromkeys(RUN_KINDS, "runs:read"),
    "change": "recent_changes:read",
}
"""The right that an entry about an entity needs, besides ``alarms:read``."""

_KINDS_WITH_ADDRESSES = (*DELIVERY_KINDS, "step_page", "step_escalate")


class EntryQuery(msgspec.Struct, frozen=True):
    language: Annotated[Language, choice("The language of the labels.", LANGUAGES)] = "en"


class IncidentReview(msgspec.Struct):
    """The review of a major incident, with empty sections for its cause and the actions to take."""

    markdown: str


def _is_visible(call: Call, stored: Document) -> bool:
    return call.scope is None or stored["declared_by"] == call.user or any(map(call.reaches, stored["entity_ids"]))


INCIDENT = ItemLookup("major incident", "incident_id", collection.get, is_visible=_is_visible)


def find_incident(call: Call) -> StoredIncident:
    return msgspec.convert(INCIDENT.find(call), StoredIncident)


def has_right(call: Call, right: str, entity_id: str) -> bool:
    """Return whether the caller has both the route's own right and another one on an entity."""
    roles = call.site.roles
    # A right does not exist while its web service is off.
    if right not in roles.lowest:
        return False
    if right not in call.cache:
        call.cache[right] = roles.reach(cast(Identity, call.identity), right)
    scope = call.cache[right]
    return call.reaches(entity_id) and (scope is None or scope.holds(entity_id))


def may_see_service(call: Call, service_id: str) -> bool:
    return has_right(call, "business_services:read", business_service_entity(service_id))


def visible_part(call: Call, stored: Document) -> MajorIncident:
    incident = msgspec.convert(stored, MajorIncident)
    incident.alarms = [alarm for alarm in incident.alarms if has_right(call, "alarms:read", alarm.entity_id)]
    incident.business_services = [service for service in incident.business_services if may_see_service(call, service)]
    incident.downtimes = [
        downtime for downtime in incident.downtimes if may_see_service(call, downtime.business_service)
    ]
    latest = find_latest_updates(call, incident)
    ongoing = {update.page for update in latest if update.phase != "resolved"}
    if incident.open:
        incident.resolved_on = sorted({update.page for update in latest} - ongoing)
    else:
        incident.ongoing_on = sorted(ongoing)
    return incident


def show_incident(call: Call) -> Response:
    return one(_read_with_current_downtimes(call))


def list_entries(call: Call) -> Response:
    return many(_read_entries(call, INCIDENT.find(call)["_id"], translate(ENGLISH, call.query.language)))


def export_review(call: Call) -> Response:
    query: IncidentQuery = call.query
    zone, texts = zone_of(query.timezone), translate(ENGLISH, query.language)
    incident = _read_with_current_downtimes(call)
    timeline = _read_entries(call, incident.id, texts)
    return one(IncidentReview(write_review(incident, timeline, zone=zone, texts=texts, now=call.now)))


def _read_with_current_downtimes(call: Call) -> MajorIncident:
    incident = find_incident(call)
    # The SLA may have been corrected since the last copy.
    incident.downtimes = call.ask(downtime.measure, incident, call.now)
    return visible_part(call, msgspec.to_builtins(incident))


def _read_entries(call: Call, incident_id: str, texts: Texts) -> list[IncidentEntry]:
    visible = [entry for entry in call.ask(entries.read, incident_id) if _may_see_entry(call, entry)]
    names = call.ask(find_person_names, {entry.who for entry in visible})
    hides_addresses = not may_see_addresses(call)
    for entry in visible:
        entry.label, entry.who = format_label(entry, texts), names.get(entry.who, entry.who)
        if hides_addresses and entry.kind in _KINDS_WITH_ADDRESSES:
            entry.who, entry.text = mask_addresses(entry.who), mask_addresses(entry.text)
    return visible


def _may_see_entry(call: Call, entry: IncidentEntry) -> bool:
    rights = filter(None, ("alarms:read", _RIGHT_OF_KIND.get(entry.kind)))
    return not entry.entity_id or all(has_right(call, right, entry.entity_id) for right in rights)
