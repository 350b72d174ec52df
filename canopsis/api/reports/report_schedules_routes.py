"""Routes to manage report schedules, and to have one mail its report now."""

from dataclasses import replace
from difflib import get_close_matches

import msgspec
from flask import Response

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import one
from canopsis.api.reports.report import require_access
from canopsis.api.rules.crud import crud_of
from canopsis.core.reports.report_schedule import KIND, OUTBOX_PREFIX, ReportSchedule
from canopsis.errors import InputError
from canopsis.store.mongo.operations import Document
from canopsis.store.reports import progress, reading

resource = Resource("report_schedules", service="report_schedules")


class RequestedReport(msgspec.Struct):
    """Confirms that the report will be queued for mailing within seconds. Its notification will have this `rule` id."""

    rule: str


def _allow(call: Call, sent: ReportSchedule | None, _found: Document | None) -> None:
    if sent is not None:
        # Otherwise a schedule would mail its author what they may not read.
        require_access(call, people=sent.people)


def _resolve_site(call: Call, sent: ReportSchedule, stored: Document | None) -> ReportSchedule:
    """Return a schedule with its site spelled as the hosts have it. Raises InputError if no host is there."""
    if not sent.site or sent.site == (stored or {}).get("site"):
        return sent
    known = call.ask(reading.list_sites)
    matches = [name for name in known if name.casefold() == sent.site.casefold()]
    # A site without hosts is being set up, and its inventory comes later.
    if sent.site in known or (not known and not call.ask(reading.has_hosts)):
        return sent
    if len(matches) == 1:
        return msgspec.structs.replace(sent, site=matches[0])
    nearest = matches or get_close_matches(sent.site, known, 5, 0.0)
    raise InputError.not_found("site", sent.site, f"the site of a host: {', '.join(nearest) or 'no host has one yet'}")


SCHEDULES = replace(crud_of(KIND), reading="admin", allow=_allow, complete=_resolve_site)
SCHEDULES.declare(resource)


@resource.post(
    f"{SCHEDULES.path}/<{SCHEDULES.thing.segment}>/send",
    "Mail the report of the last week or month now.",
    role="admin",
    verb="act",
    segments=SCHEDULES.thing.segments,
    answer=RequestedReport,
    answers={202: "Requested.", 404: SCHEDULES.thing.none},
)
def send(call: Call) -> Response:
    schedule_id = SCHEDULES.thing.find(call)["id"]
    call.ask(progress.request_mail, schedule_id, call.backend.new_id())
    return one(RequestedReport(OUTBOX_PREFIX + schedule_id), 202)
