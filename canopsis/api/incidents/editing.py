"""Changes the fields of a major incident, adds notes to it, and deletes it."""

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Annotated, Any

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.alarms.manual_pages import clear_page_alarm
from canopsis.api.http.body import object_in, text
from canopsis.api.http.call import Call
from canopsis.api.http.crud import DeletedItem
from canopsis.api.http.read_only import is_read_item, without_read_only
from canopsis.api.http.responses import one
from canopsis.api.incidents.public_state import find_ongoing, may_publish, resolve_on_pages
from canopsis.api.incidents.reading import find_incident, may_see_service, visible_part
from canopsis.core.incidents.incident import MAX_SERVICES, MAX_TITLE, MajorIncident, Severity, StoredIncident
from canopsis.core.incidents.timeline import IncidentEntry
from canopsis.core.references.fields import BUSINESS_SERVICE, BusinessServiceId
from canopsis.core.status_pages.status_page import Phase
from canopsis.errors import InputError, RequestError
from canopsis.store.incidents import collection, copying, entries

MAX_NOTES = 1000

_YEAR = 366 * 86_400

Title = Annotated[str, text("For your colleagues. It is never published.", MAX_TITLE)]
SeverityField = Annotated[Severity, Meta(description="1 is the worst.")]
ServiceIds = Annotated[
    list[Annotated[BusinessServiceId, text("A business service.", 64)]],
    Meta(description="Those of its alarms are included anyway.", max_length=MAX_SERVICES),
]


class MajorIncidentChange(msgspec.Struct, kw_only=True, forbid_unknown_fields=True):
    """The fields to change. The phase `resolved` resolves the incident, and any other reopens it."""

    title: Title | None = None
    severity: SeverityField | None = None
    phase: Phase | None = None
    began: Annotated[datetime, Meta(tz=True)] | None = None
    business_services: ServiceIds | None = None
    public_message: Annotated[str, text("With `resolved`: the last update on the pages that show it as ongoing.")] = ""


class IncidentNote(msgspec.Struct, forbid_unknown_fields=True):
    """A private note in the timeline of a major incident."""

    message: Annotated[str, text("For your colleagues. It is never published.")]


def record(call: Call, incident_id: str, kind: str, **fields: str) -> IncidentEntry:
    """Add what the caller did to the timeline."""
    entry = IncidentEntry(id=call.backend.new_id(), t=call.now, kind=kind, who=call.user, **fields)
    call.ask(entries.add, incident_id, entry)
    return entry


def copy_and_respond(call: Call, incident_id: str, status: int = 200) -> Response:
    """Bring a changed incident up to date, and return it."""
    call.ask(copying.copy_now, incident_id, call.now)
    stored = call.ask(collection.get, incident_id)
    if stored is None:
        raise RequestError(409, "Somebody has just deleted this major incident.")
    return one(visible_part(call, stored), status)


def clean_title(title: str) -> str:
    if not title.strip():
        raise InputError.missing("title", title, "a few words about what is wrong")
    return " ".join(title.split())


def check_services(call: Call, service_ids: Sequence[str]) -> None:
    """Reject a business service outside the caller's scope just like one that does not exist."""
    for index, service_id in enumerate(service_ids):
        if not may_see_service(call, service_id):
            raise call.references.build_not_found(BUSINESS_SERVICE, service_id, f"business_services[{index}]")


def change_incident(call: Call) -> Response:
    incident = find_incident(call)
    fields = object_in(call.content)
    if is_read_item(fields):
        fields = without_read_only(fields, response_type=MajorIncident, body_type=MajorIncidentChange)
    sent = call.read(fields, MajorIncidentChange, {"business_services": incident.business_services})
    wanted = _validate_fields(call, incident, sent)
    changed = {name: value for name, value in wanted.items() if value != getattr(incident, name)}
    before = {name: getattr(incident, name) for name in ("phase", *changed)}
    call.changes.update(before=before, after={"phase": sent.phase or incident.phase, **changed})

    set_phase(call, incident, sent.phase or incident.phase)
    if sent.phase == "resolved" and may_publish(call):
        resolve_on_pages(call, incident, sent.public_message)
    call.ask(collection.set_fields, incident.id, changed)
    if "title" in changed:
        record(call, incident.id, "renamed", text=changed["title"])
    if "severity" in changed:
        record(call, incident.id, "severity", name=str(changed["severity"]))
    if "began" in changed:
        record(call, incident.id, "began_changed")
    if "business_services" in changed:
        record(call, incident.id, "services_changed")
    return copy_and_respond(call, incident.id)


def _validate_fields(call: Call, incident: StoredIncident, sent: MajorIncidentChange) -> dict[str, Any]:
    fields: dict[str, Any] = {"severity": sent.severity or incident.severity}
    if sent.title is not None:
        fields["title"] = clean_title(sent.title)
    # A datetime has only microseconds, so compare it with the stored time at that precision.
    if sent.began is not None and sent.began != datetime.fromtimestamp(incident.began, UTC):
        fields["began"] = sent.began.timestamp()
        if not 0 <= incident.declared - fields["began"] <= _YEAR:
            raise InputError("began", sent.began.isoformat(), "a time in the year before the incident was declared")
    if sent.business_services is not None:
        check_services(
            call, [service for service in sent.business_services if service not in incident.business_services]
        )
        hidden = [service for service in incident.business_services if not may_see_service(call, service)]
        fields["business_services"] = sorted({*sent.business_services, *hidden})
    return fields


def set_phase(call: Call, incident: StoredIncident, phase: Phase) -> None:
    if phase == incident.phase:
        return
    is_resolved = phase == "resolved"
    if is_resolved:
        _clear_page_alarms(call, incident)
    fields = {"phase": phase, "open": not is_resolved, "resolved": call.now if is_resolved else None}
    if not call.ask(collection.set_fields, incident.id, fields):
        raise RequestError(409, "Another open major incident has one of its alarms. Continue in that one.")
    record(call, incident.id, f"phase_{phase}")


def _clear_page_alarms(call: Call, incident: StoredIncident) -> None:
    """Clear the alarms that were opened to page a role. No monitoring tool would. Raises RequestError (503)."""
    if incident.page_alarms:
        for host, service in incident.page_alarms:
            clear_page_alarm(call, host, service)
        call.ask(collection.set_fields, incident.id, {"page_alarms": []})


def add_note(call: Call) -> Response:
    incident = find_incident(call)
    sent: IncidentNote = call.body
    if not sent.message.strip():
        raise InputError.missing("message", sent.message, "the text of the note")
    if call.ask(entries.count_notes, incident.id) >= MAX_NOTES:
        raise RequestError(409, f"This major incident has {MAX_NOTES} notes, which is the limit. Declare a new one.")
    call.changes["after"] = sent
    return one(record(call, incident.id, "note", text=sent.message.strip()), 201)


def delete_incident(call: Call) -> Response:
    incident = find_incident(call)
    if (ongoing := find_ongoing(call, incident)) and not may_publish(call):
        pages = ", ".join(update.page for update in ongoing)
        detail = f"The status page {pages} shows this incident as ongoing. Ask somebody who may publish to resolve it."
        raise RequestError(403, detail)
    _clear_page_alarms(call, incident)
    resolve_on_pages(call, incident)
    call.ask(collection.delete, incident.id)
    call.changes["before"] = {"title": incident.title, "phase": incident.phase}
    return one(DeletedItem(incident.id))
