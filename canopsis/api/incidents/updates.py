"""Publishes incident updates on a status page."""

from typing import Annotated

import msgspec

from canopsis.api.http.body import text
from canopsis.api.http.call import Call
from canopsis.core.status_pages.status_page import MAX_SERVICES, AffectedService, IncidentUpdate, Phase
from canopsis.errors import InputError
from canopsis.store import status_pages


class NewIncidentUpdate(msgspec.Struct, kw_only=True, forbid_unknown_fields=True):
    """An update for the readers of a status page."""

    incident: Annotated[str, text("The incident that it continues; empty: a new one.", 64)] = ""
    title: Annotated[str, text("Required for a new incident.", 200)] = ""
    phase: Annotated[
        Phase | None, msgspec.Meta(description="If omitted: that of the previous update, or investigating.")
    ] = None
    message: Annotated[str, text("Plain text. Everybody who can read the page sees it.")]
    services: Annotated[
        Annotated[list[AffectedService], msgspec.Meta(max_length=MAX_SERVICES)] | None,
        msgspec.Meta(description="The affected services. If omitted: those of the previous update."),
    ] = None
    keep_other_services: Annotated[
        bool, msgspec.Meta(description="The services that `services` does not name keep their state.")
    ] = False


def publish_update(call: Call, page_id: str, sent: NewIncidentUpdate) -> IncidentUpdate:
    """Validate and store an update, and return it. The caller checks rights. Raises InputError, StoreError."""
    page = call.ask(status_pages.get_page, page_id)
    if page is None:
        raise InputError.not_found("page", page_id, "the id of a status page")
    _check_services(sent.services or [], page.service_ids)

    title, message, services = sent.title.strip(), sent.message.strip(), sent.services
    phase: Phase = sent.phase or "investigating"
    if sent.incident:
        earlier = [update for update in call.ask(status_pages.updates, page_id) if update.incident == sent.incident]
        if not earlier:
            allowed = "the id of an incident on this page, or none for a new one"
            raise InputError.not_found("incident", sent.incident, allowed)
        title = title or earlier[0].title
        phase = sent.phase or earlier[0].phase
        if services is None or sent.keep_other_services:
            services = _merge_services(earlier[0], services)
    for field, value in (("title", title), ("message", message)):
        if not value:
            raise InputError.missing(field, value, "a text for the readers of the page")

    update_id = call.backend.new_id()
    update = IncidentUpdate(
        id=update_id,
        page=page_id,
        incident=sent.incident or update_id,
        title=title,
        phase=phase,
        message=message,
        author=call.user,
        created=call.now,
        services=services or [],
    )
    call.ask(status_pages.add_update, update)
    return update


def _merge_services(previous: IncidentUpdate, named: list[AffectedService] | None) -> list[AffectedService]:
    if named is None:
        return previous.services
    # Resolving ended the earlier states, so an incident that reopens for one service does not bring them back.
    if previous.phase == "resolved":
        return named
    return list({service.business_service: service for service in (*previous.services, *named)}.values())


def _check_services(services: list[AffectedService], on_page: list[str]) -> None:
    named = [service.business_service for service in services]
    for index, service_id in enumerate(named):
        field = f"services[{index}].business_service"
        if service_id not in on_page:
            raise InputError.unknown(field, service_id, ", ".join(on_page))
        if service_id in named[:index]:
            raise InputError.duplicate(field, service_id, "each business service once")
