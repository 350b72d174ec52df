"""Publishes an update about a major incident on a status page. Only the request's own text becomes public."""

from typing import Annotated, cast

import msgspec
from flask import Response

from canopsis.api.auth import Identity
from canopsis.api.http.body import text
from canopsis.api.http.call import Call
from canopsis.api.http.responses import one
from canopsis.api.incidents.editing import set_phase
from canopsis.api.incidents.public_state import find_latest_updates, may_publish, resolve_on_pages
from canopsis.api.incidents.reading import find_incident
from canopsis.api.incidents.updates import NewIncidentUpdate, publish_update
from canopsis.core.incidents.incident import IncidentPublication, StoredIncident
from canopsis.core.status_pages.status_page import IncidentUpdate, Phase
from canopsis.errors import InputError, RequestError
from canopsis.store.incidents import collection, copying


class MajorIncidentUpdate(NewIncidentUpdate, kw_only=True, forbid_unknown_fields=True):
    """An update for a status page. `phase` also moves the major incident; by default it is the incident's."""

    page: Annotated[str, text("The id of the status page.", 64)]
    incident: Annotated[str, text("An incident on that page to take over; empty: continue or begin its own.", 64)] = ""
    phase: Phase | None = None


def publish(call: Call) -> Response:
    if call.site.roles.scope(cast(Identity, call.identity), "incidents:act") is not None:
        raise RequestError(403, "Publishing needs the right incidents:act without a scope. Ask an administrator.")
    incident = find_incident(call)
    sent: MajorIncidentUpdate = call.body
    on_page = [update for update in find_latest_updates(call, incident) if update.page == sent.page]
    latest = max(on_page, key=lambda update: update.created, default=None)
    if latest is not None and not sent.incident:
        sent.incident = latest.incident
        if latest.phase == "resolved" and incident.open and sent.phase is None:
            allowed = f"{incident.phase} to reopen the incident on this page, which shows it as resolved, or resolved"
            raise InputError.missing("phase", None, allowed)
    sent.phase = sent.phase or incident.phase

    update = publish_update(call, sent.page, sent)
    call.changes["after"] = msgspec.to_builtins(update)
    call.ask(collection.add_to_lists, incident.id, publications=[IncidentPublication(sent.page, update.incident)])
    _follow_update(call, incident, update)
    return one(update, 201)


def move_linked_incidents(call: Call, update: IncidentUpdate) -> None:
    """Give the phase of an update that was published from its status page to the major incident that it is about."""
    if may_publish(call):
        for incident in call.ask(collection.find_published, IncidentPublication(update.page, update.incident)):
            _follow_update(call, incident, update)


def _follow_update(call: Call, incident: StoredIncident, update: IncidentUpdate) -> None:
    if update.phase == "resolved":
        resolve_on_pages(call, incident, done=update.incident)
    call.ask(copying.copy_now, incident.id, call.now)
    try:
        set_phase(call, incident, update.phase)
    except RequestError as error:
        # After a 503, a client would publish the update a second time.
        raise RequestError(409, f"The update is published, but the major incident keeps its phase: {error}") from error
