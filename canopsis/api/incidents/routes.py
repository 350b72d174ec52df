"""Routes for major incidents."""

from typing import Any

from canopsis.api.http.body import MAX_BODY, body_of
from canopsis.api.http.crud import DeletedItem
from canopsis.api.http.endpoints import Resource
from canopsis.api.incidents import declaring, editing, publishing, reading, roles
from canopsis.api.incidents.reading import INCIDENT
from canopsis.api.reports.timeline import IncidentQuery
from canopsis.core.incidents.incident import MajorIncident, MajorIncidentSummary
from canopsis.core.incidents.timeline import IncidentEntry
from canopsis.core.status_pages.status_page import IncidentUpdate
from canopsis.store.incidents import collection

resource = Resource("incidents", service="incidents")

_ONE = "/incidents/<incident_id>"
_MISSING = {404: INCIDENT.none}
_ALARM_TAKEN = {409: "Another open major incident has one of the alarms."}
_READ: dict[str, Any] = {"bounded": True, "segments": INCIDENT.segments, "answers": _MISSING}
_ACT: dict[str, Any] = {"role": "operator", "verb": "act", "bounded": True, "segments": INCIDENT.segments}

resource.listing(
    "/incidents",
    "List major incidents, the newest first.",
    collection.listing,
    collection.MajorIncidentQuery,
    answer=MajorIncidentSummary,
)

resource.post(
    "/incidents",
    "Declare a major incident.",
    role="operator",
    bounded=True,
    body=body_of(declaring.NewMajorIncident),
    answer=MajorIncident,
    answers={200: "The cause already has an open major incident, which is returned.", 201: "Declared."} | _ALARM_TAKEN,
)(declaring.declare_incident)

resource.get(_ONE, "Show a major incident.", answer=MajorIncident, **_READ)(reading.show_incident)

resource.patch(
    _ONE,
    "Change, resolve or reopen a major incident.",
    body=body_of(editing.MajorIncidentChange, limit=MAX_BODY),  # A client may send it back with all its alarms.
    answer=MajorIncident,
    answers=_MISSING | _ALARM_TAKEN,
    **_ACT,
)(editing.change_incident)

resource.delete(
    _ONE,
    "Delete a major incident and its timeline, and resolve it on the status pages that show it as ongoing.",
    role="admin",
    segments=INCIDENT.segments,
    answer=DeletedItem,
    answers=_MISSING,
)(editing.delete_incident)

resource.get(
    f"{_ONE}/timeline",
    "List the timeline of a major incident, the oldest entry first.",
    query=reading.EntryQuery,
    answer=IncidentEntry,
    paged=True,
    **_READ,
)(reading.list_entries)

resource.get(
    f"{_ONE}/review",
    "Write the review of a major incident as Markdown.",
    query=IncidentQuery,
    answer=reading.IncidentReview,
    **_READ,
)(reading.export_review)

resource.post(
    f"{_ONE}/notes",
    "Add a private note to a major incident.",
    body=body_of(editing.IncidentNote),
    answer=IncidentEntry,
    answers={201: "Added.", 409: "It has too many notes."} | _MISSING,
    **_ACT,
)(editing.add_note)

resource.post(
    f"{_ONE}/roles",
    "Make somebody the lead or the communicator of a major incident, and page them.",
    body=body_of(roles.NewIncidentRole),
    answer=roles.AssignedIncidentRole,
    answers={409: "The incident is resolved."} | _MISSING,
    **_ACT,
)(roles.assign_role)

resource.post(
    f"{_ONE}/alarms",
    "Add alarms to a major incident.",
    body=body_of(declaring.IncidentAlarmIds),
    answer=MajorIncident,
    answers=_MISSING | _ALARM_TAKEN,
    **_ACT,
)(declaring.add_alarms)

resource.delete(
    f"{_ONE}/alarms/<alarm_id>",
    "Remove an alarm and its followers from a major incident.",
    answer=MajorIncident,
    answers={404: "There is no such major incident, or it has no such alarm.", 409: "The alarm is a follower."},
    **_ACT | {"segments": {**INCIDENT.segments, "alarm_id": "Id of the alarm."}},
)(declaring.remove_alarm)

resource.post(
    f"{_ONE}/updates",
    "Publish an update about a major incident on a status page. This also needs `incidents:act`.",
    role="operator",
    subject="incident_updates",
    segments=INCIDENT.segments,
    body=body_of(publishing.MajorIncidentUpdate),
    answer=IncidentUpdate,
    answers={201: "Published.", 409: "It is published, but the incident could not take its phase."} | _MISSING,
)(publishing.publish)
