"""Keeps the status pages that report a major incident in step with it."""

from typing import cast

from canopsis.api.auth import Identity
from canopsis.api.http.call import Call
from canopsis.api.incidents.updates import NewIncidentUpdate, publish_update
from canopsis.core.incidents.incident import MajorIncident
from canopsis.core.status_pages.status_page import IncidentUpdate
from canopsis.store import status_pages

DEFAULT_LAST_MESSAGE = "This incident is resolved."


def find_latest_updates(call: Call, incident: MajorIncident) -> list[IncidentUpdate]:
    """Return the latest update of each public incident that reports this one."""
    latest = []
    for publication in incident.publications:
        updates = call.ask(status_pages.updates, publication.page)
        latest += [update for update in updates if update.incident == publication.incident][:1]
    return latest


def find_ongoing(call: Call, incident: MajorIncident) -> list[IncidentUpdate]:
    return [update for update in find_latest_updates(call, incident) if update.phase != "resolved"]


def may_publish(call: Call) -> bool:
    """Return whether the caller may change both a major incident and its public side."""
    roles, identity = call.site.roles, cast(Identity, call.identity)
    needed = ("incidents:act", "incident_updates:create")
    return all(right in roles.rights(identity) and roles.scope(identity, right) is None for right in needed)


def resolve_on_pages(call: Call, incident: MajorIncident, message: str = "", *, done: str = "") -> None:
    """Publish a last update wherever the incident is still shown as ongoing. The caller checks rights.

    ``done`` is the id of a public incident that has just got its last update.
    """
    text = message.strip() or DEFAULT_LAST_MESSAGE
    for update in find_ongoing(call, incident):
        if update.incident == done:
            continue
        publish_update(call, update.page, NewIncidentUpdate(incident=update.incident, phase="resolved", message=text))
