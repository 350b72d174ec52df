"""The data of a major incident. Times are seconds since the epoch."""

from typing import Literal

import msgspec

from canopsis.core.status_pages.status_page import Phase

Severity = Literal[1, 2, 3]
IncidentRole = Literal["lead", "communicator"]

MAX_TITLE = 200
MAX_LINKED_ALARMS = 50
MAX_FOLLOWERS = 500
MAX_SERVICES = 100


class IncidentAlarm(msgspec.Struct, kw_only=True):
    """A copy of the main facts of an alarm, which stays after the alarm has expired.

    Attributes:
        cause_id: The linked alarm that brought it as a follower; empty if a person linked it.
        output: Its first output.
        copied_steps: How many steps its history had when it was last copied.
    """

    alarm_id: str
    entity_id: str
    name: str
    cause_id: str
    state: int
    output: str
    began: float
    recovered: float | None
    business_services: list[str]
    copied_steps: int


class IncidentDowntime(msgspec.Struct, kw_only=True):
    """The seconds of a major incident that the SLA of a business service does not count as up."""

    business_service: str
    name: str
    down: int
    excused: int
    no_data: int
    outside_hours: int


class IncidentPublication(msgspec.Struct, frozen=True):
    """A status page that reports a major incident, and the id that the incident has on that page."""

    page: str
    incident: str


class MajorIncidentSummary(msgspec.Struct, kw_only=True):
    """A problem that people work on together. It mutes nothing, and only a person resolves it.

    Attributes:
        severity: 1 is the worst.
        lead, communicator: The name of the person who has that role, or empty.
    """

    id: str = msgspec.field(name="_id")
    title: str
    severity: Severity
    phase: Phase = "investigating"
    open: bool = True
    lead: str = ""
    communicator: str = ""
    began: float
    declared: float
    declared_by: str
    resolved: float | None = None


class MajorIncident(MajorIncidentSummary, kw_only=True):
    """A major incident with its alarms and business services.

    Attributes:
        business_services: The ids of those that a person named.
        downtimes: One for each of those, and for each business service of its alarms.
        truncated: Whether followers or timeline entries were left out, because there are too many.
        ongoing_on: Once it is resolved, the ids of the status pages that still show it as ongoing.
        resolved_on: While it is open, the ids of the status pages that show it as resolved.
    """

    alarms: list[IncidentAlarm] = msgspec.field(default_factory=list)
    business_services: list[str] = msgspec.field(default_factory=list)
    downtimes: list[IncidentDowntime] = msgspec.field(default_factory=list)
    publications: list[IncidentPublication] = msgspec.field(default_factory=list)
    truncated: bool = False
    ongoing_on: list[str] = msgspec.field(default_factory=list)
    resolved_on: list[str] = msgspec.field(default_factory=list)


class StoredIncident(MajorIncident, kw_only=True):
    """A major incident with the fields that the API does not show.

    Attributes:
        rev: Counts the changes that people made.
        alarm_ids: The linked alarms. An alarm is linked to at most one open incident.
        page_alarms: The host and service of each alarm that was opened only to page a role.
        entity_ids: The entities of its alarms and business services. A scope that has one of them sees the incident.
        copy_at: When the timeline is next brought up to date; None once it is final.
    """

    rev: int = 1
    alarm_ids: list[str] = msgspec.field(default_factory=list)
    page_alarms: list[tuple[str, str]] = msgspec.field(default_factory=list)
    entity_ids: list[str] = msgspec.field(default_factory=list)
    copy_at: float | None = 0.0
