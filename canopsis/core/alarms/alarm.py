"""Data structures of an alarm and its history. The logic that changes an alarm is in ``core/lifecycle``."""

from typing import Any, Literal, get_args

import msgspec

from canopsis.core.alarms.paging_history import PagingHistory
from canopsis.core.status import CANCELLED, NO_EVENTS, OFF, ONGOING

SYSTEM = "canopsis"
"""The author name for changes that Canopsis makes itself."""


TEST_TAG = "canopsis:test"
"""The tag of test alarms, such as those sent after a deployment. They notify nobody and are resolved immediately."""


class Step(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """One entry in an alarm's history. ``e`` is the id of the event that caused it. A muted step notifies nobody.

    A step of type ``statecounter`` summarises older steps, which are stored separately. Its ``value`` is their number,
    and its ``counts`` are their numbers by type and by state (``state0`` to ``state3``). Its ``message`` has their
    first distinct outputs, for searches.
    """

    type: str
    t: float
    author: str
    message: str
    value: int
    e: str
    counts: dict[str, int] = msgspec.field(default_factory=dict)
    muted: bool = False


class Mark(msgspec.Struct, frozen=True):
    """The author, message and time of an action on an alarm."""

    author: str
    message: str
    t: float


class SnoozeMark(Mark, frozen=True):
    """A snooze on an alarm: who set it, and when it ends."""

    until: float


class Ticket(msgspec.Struct, frozen=True, omit_defaults=True):
    """A ticket in an external system. ``number`` is empty if the ticket was declared without one."""

    author: str
    message: str
    t: float
    number: str = ""
    system: str = ""
    url: str = ""


class Maintenance(msgspec.Struct, frozen=True, omit_defaults=True):
    """The maintenance window that covers an alarm, and the person to ask about it. ``until`` is null for no end.

    With ``via_business_service``, the entity is covered only as a member of the business services that a window names.
    With ``is_silence``, an Alertmanager silence covers it. The alarm is then nobody's cause.
    """

    window: str
    type: str
    reason: str
    author: str
    until: float | None
    excuses_downtime: bool = True
    via_business_service: bool = False
    is_silence: bool = False


MutingMark = Literal["ack", "snooze", "cancel"]
"""The fields of an alarm with which an operator stops its notifications."""

MUTING_MARKS: tuple[MutingMark, ...] = get_args(MutingMark)

OPERATOR_MARKS = {"cancel": "cancelled", "ack": "acknowledged", "snooze": "snoozed"}
"""The word for each muting mark, the strongest first."""


class AlertMark(Mark, frozen=True, kw_only=True, omit_defaults=True):
    """The acknowledgement, snooze or cancellation of one alert.

    Attributes:
        state, priority: What its author saw. Anything worse ends it, unless ``keep_if_worse`` is set.
        until: When it ends by itself.
        is_shared: Whether it was set on an alarm with several alerts, and not on this alert alone.
    """

    kind: MutingMark
    state: int
    priority: str = ""
    until: float | None = None
    keep_if_worse: bool = False
    is_shared: bool = False


class RecoveredSnooze(msgspec.Struct, frozen=True):
    """The snooze of an alert that has recovered. It applies again if the alert returns in time."""

    alert_id: str
    mark: AlertMark


class KeptAck(msgspec.Struct, frozen=True):
    """An acknowledgement that an alert has kept through a short recovery.

    Attributes:
        given_at: When the person gave it.
        ends_at: When it ends, unless the alert recovers again before.
    """

    alert_id: str
    given_at: float
    ends_at: float


class AlertOverflow(msgspec.Struct, frozen=True):
    """Alerts that were merged because their alarm was full: a hash of each key, and what all of them have.

    ``reporters`` has, in the order of ``keys``, the hashes of each alert's reporters, separated by spaces.
    """

    keys: tuple[str, ...]
    common_tags: tuple[str, ...]
    common_labels: tuple[str, ...]
    reporters: tuple[str, ...] = ()


class AlertReporter(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """A source, or one replica behind it, that reports an alert.

    Attributes:
        source: Its ``connector_name``.
        replica: The value of its replica label.
        sender: The host in the alert's link, for a Prometheus that posts directly.
        started: The start that it reports, or 0.
        ends: The end that it has announced.
        silence: The silence that mutes the alert in the source's Alertmanager.
    """

    source: str
    replica: str = ""
    sender: str = ""
    started: float = 0.0
    last_seen: float = 0.0
    ends: float | None = None
    silence: Maintenance | None = None


class EndedAlert(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """A recent recovery, by which delayed and repeated reports of the same start are recognised.

    Attributes:
        at: The time of the recovery's event.
        ends: The last end that its source had announced, or 0.
        relayed_by: The URL of the Alertmanager that delivered the recovery.
    """

    key: str
    source: str
    at: float
    replica: str = ""
    started: float = 0.0
    ends: float = 0.0
    relayed_by: str = ""


class Alert(msgspec.Struct, frozen=True, omit_defaults=True):
    """One firing alert on an entity.

    Attributes:
        fingerprint: The source's key. It is empty for the checks that have none, which are one alert together.
        ends: When it expires unless it is sent again.
        url: Its page in the source.
        started: Its start according to the source, or else the time of its first event.
        since: The time of its first event, or 0 if it fired before its alarm began to record that.
        state_since: When it reached its present state.
        last_seen: The time of its newest event, or 0 if it has had none since it was migrated.
        occurrence: Goes up each time that the key starts again without a recovery.
        marks: Its acknowledgement, snooze and cancellation. Those of the alarm apply too.
        maintenance: The window that covers it.
        pending_until: A delay rule holds it back until this time.
        seen_state, seen_priority: What it had when a person last set the state of its alarm.
        overflow: Set if this entry stands for several alerts.
        reporters: The sources and replicas that report it. Empty if the fields above describe the only one.
        source_key: The source's key, if another source's alert already had that ``fingerprint``.
        annotations: What its source wrote about it, as ``name=value``.
    """

    fingerprint: str
    state: int
    output: str = ""
    ends: float | None = None
    labels: tuple[str, ...] = ()
    connector: str = ""
    connector_name: str = ""
    tags: tuple[str, ...] = ()
    priority: str = ""
    team: str = ""
    url: str = ""
    started: float = 0.0
    since: float = 0.0
    state_since: float = 0.0
    last_seen: float = 0.0
    occurrence: int = 0
    marks: tuple[AlertMark, ...] = ()
    maintenance: Maintenance | None = None
    pending_until: float | None = None
    seen_state: int = 0
    seen_priority: str = ""
    overflow: AlertOverflow | None = None
    reporters: tuple[AlertReporter, ...] = ()
    source_key: str = ""
    annotations: tuple[str, ...] = ()

    @property
    def id(self) -> str:
        """Identifies the alert within its alarm. Replicas can differ in ``connector_name``, so that is no part."""
        return f"{self.connector}/{self.fingerprint}" if self.fingerprint else ""

    @property
    def count(self) -> int:
        return 1 if self.overflow is None else len(self.overflow.keys)

    def find_mark(self, kind: str) -> AlertMark | None:
        return next((mark for mark in self.marks if mark.kind == kind), None)

    def with_mark(self, mark: AlertMark) -> Alert:
        return msgspec.structs.replace(self, marks=(*self.without_mark(mark.kind).marks, mark))

    def without_mark(self, kind: str) -> Alert:
        return msgspec.structs.replace(self, marks=tuple(mark for mark in self.marks if mark.kind != kind))


class Silence(msgspec.Struct, frozen=True):
    """Marks an alarm whose entity has stopped sending events. It saves the state and output from before the silence."""

    since: float
    rule: str
    state: int
    output: str


class UnstableMark(msgspec.Struct, frozen=True):
    """Marks an alarm as flapping or stealthy (very short-lived). The mark expires unless the state changes again."""

    status: int
    rule: str
    until: float


class FlapHistory(msgspec.Struct, frozen=True):
    """Recent state changes of an alarm, for flap detection.

    Attributes:
        turns: The times at which the state changed direction.
        rising: Whether the last change raised the state.
        began: When the problem started.
    """

    turns: tuple[float, ...]
    rising: bool
    began: float | None


class FailureClock(msgspec.Struct, frozen=True):
    """How long an alert has failed, for a delay rule.

    Attributes:
        alert_id: Null for the alarm as a whole.
        since: When it began to fail, moved forward by the length of each short recovery.
        break_at: When it recovered, or null while it fails.
    """

    alert_id: str | None
    since: float
    break_at: float | None = None


class MuteState(msgspec.Struct, frozen=True):
    """What the last notification reported about an alarm that is now muted.

    Attributes:
        state: The state in the last notification, or null if none was sent.
        status: The status code for flapping or for "stealthy" (very short-lived), if either was reported. Otherwise 0.
    """

    state: int | None
    status: int = 0


class Assignee(Mark, frozen=True):
    """The person or team that an alarm belongs to."""

    name: str


Link = Literal["parent", "host", "cause", "field", "hand"]
"""Why an alarm is grouped: its parent or host is down, a rule matched a cause or a field, or an operator chose it."""

MEMBER_RULE = "(business service)"
"""The id of the built-in grouping rule by which a business service follows a member. No real rule can have this id."""


class Cause(msgspec.Struct, frozen=True):
    """The root cause that an alarm is grouped under, directly or through a chain of other alarms.

    Attributes:
        name: The host, or host/service, of the root cause.
        by: Why the alarm is grouped under its direct cause, such as a failed parent host or a rule.
        detail: The host, rule or person that ``by`` refers to.
        via: The id of the direct cause: the root cause itself, or another alarm in its group.
        similar: The key of the group of similar alerts, if ``alarm_id`` only heads such a group and causes nothing.
        root_id: In such a group, the id of the alarm's real root cause, if it has one.
        is_left_to_cause: Whether a cause rule leaves the alarm to the team of its cause.
        informs_team: Whether that rule still lets the alarm's own team be informed.
    """

    alarm_id: str
    name: str
    by: Link
    detail: str
    via: str
    since: float = 0.0
    similar: str = ""
    root_id: str = ""
    is_left_to_cause: bool = False
    informs_team: bool = False


TitleUnit = Literal["pods", "hosts", "alarms"]


class GroupTitle(msgspec.Struct, frozen=True, omit_defaults=True):
    """The parts of a title such as "PodCrashLooping: 30 pods in shop", for a group of similar alerts.

    A text is empty unless all active members share it, so it reveals nothing about those outside a reader's scope.

    Attributes:
        count: The number of pods, hosts or alarms that are active.
        name: The name of the alert or the service.
    """

    count: int
    unit: TitleUnit
    name: str = ""
    namespace: str = ""
    cluster: str = ""
    host: str = ""


class Followers(msgspec.Struct, frozen=True, omit_defaults=True):
    """A summary of the open alarms that are grouped under a root cause.

    Attributes:
        hosts: The number of their hosts, excluding the host of the cause.
        burning: The number that are active (neither OK nor cancelled).
        state: The worst state among the active ones.
        by: The most common reason why they are grouped directly under the cause, such as a failed parent host.
        detail: The host, rule or person that this reason refers to.
        affected: The names of the first few business services among the active ones.
        affected_count: The number of all those business services.
        affected_ids: The ids of those in ``affected``, in the same order.
        similar: The key of the group of similar alerts that the alarm heads, if it does.
        title: The title of that group, while several of its members are active.
    """

    alarms: int
    hosts: int
    burning: int
    state: int
    by: Link
    detail: str
    affected: tuple[str, ...] = ()
    affected_count: int = 0
    affected_ids: tuple[str, ...] = ()
    similar: str = ""
    title: GroupTitle | None = None


class ServiceCause(msgspec.Struct, frozen=True, omit_defaults=True):
    """A member that causes the state of a business service. It has an alarm, or is another business service."""

    name: str
    alarm_id: str = ""
    business_service: str = ""
    entity_id: str = ""


class ServiceReport(msgspec.Struct, frozen=True, omit_defaults=True):
    """The business service that an alarm is about.

    Attributes:
        causes: The worst members that cause its state.
        recovered_at: When it last turned OK, or 0 if that is not known.
        is_budget: Whether the alarm is about its error budget, and not its state.
        down: For a failing budget alarm, the seconds of downtime in the last 24 hours.
        budget_left: For a failing budget alarm, the seconds left of this month's budget. Negative if it is exceeded.
    """

    id: str
    name: str
    causes: tuple[ServiceCause, ...] = ()
    recovered_at: float = 0.0
    is_budget: bool = False
    down: int = 0
    budget_left: int = 0


class ManualGrouping(Mark, frozen=True):
    """An operator's manual grouping of an alarm. ``cause`` is an alarm id, or empty to keep it out of all groups."""

    cause: str


class UnnotifiedMark(msgspec.Struct, frozen=True):
    """The mark "nobody notified": a notification rule is due for the alarm, and no message has reached anybody.

    The notification sender writes this field directly, so the copy in a worker's memory can be out of date.

    Attributes:
        since: When the alarm was marked, in seconds since the epoch.
        rule: The id of a rule that reached nobody.
        reason: ``gap`` (nobody is on call), ``unknown`` (an address names nobody), ``inactive`` (a contact's user is
            disabled or deleted), ``failed`` (the delivery failed) or ``delayed`` (the message is still not delivered
            after several minutes).
        via: The id of the alarm that the messages are about: this alarm or its cause.
    """

    since: float
    rule: str
    reason: str
    via: str


class Alarm(msgspec.Struct, kw_only=True, gc=False):
    """One problem of one entity, from its first non-OK check until it is resolved.

    Times are seconds since the epoch. An entity has at most one open alarm. While the alarm is open, its infos, team,
    owner, parents and entity tags are kept in sync with the entity.

    Attributes:
        rev: The revision, which every write increments.
        updated: The time of the last change of state or status.
        last_event: The time of the newest check.
        failed_at: When the state last left OK, or rose from a warning. 0 in alarms of earlier releases.
        last_ok: The time of the last OK check before the current failure, or 0 if that is not known.
        expired_at: When it last went to OK because its alerts expired, or 0.
        arrived_late_at: When Canopsis learned of the current failure, if that was well after its own time. Otherwise 0.
        events_count: The number of checks as of the last change, without those lost or repeated in a crash.
        wake_at: When the next timer is due, such as the end of a snooze.
        mark_states: The state at which each mark and ``state_lock`` was set. A worse state ends them.
        ack_until_ok: The acknowledgement survives a worse state.
        ack_expires: When the acknowledgement ends by itself.
        paged_at: When an operator last paged somebody about it or escalated it, or 0.
        paged_by: Who paged, until somebody else acknowledges. Their own acknowledgement renews ``paged_at``.
        state_lock: Set when an operator chose the state. An OK check, a worse state or a new alert ends that.
        alerts: The firing alerts, unless only plain checks fail. The worst one sets the state.
        maintenance_since: When it last entered maintenance, or 0.
        snoozed_alerts: The ids of the alerts that fired when the alarm was snoozed, if that is known.
        recovered_snoozes: The snoozes of the alerts that have recovered.
        kept_acks: The acknowledgements that have outlasted a short recovery.
        recovered_alerts: The alerts of a Prometheus that have just ended, in case it turns out to have died.
        alert_group: The key of the group that its source has put it in, such as Alertmanager's ``groupKey``.
        ended_alerts: The recoveries of the last minutes.
        alert_labels: The combined labels of its alerts, for matching silences.
        alert_teams: The teams of all alerts that it has had, including those that have ended. Null if it has had none.
        needs: The parents that a service declares itself, as opposed to those of its host.
        business_services: The ids of the business services that contain its entity, at any depth.
        impact: The sum of their importance.
        business_service: Set if the alarm is that of a business service itself.
        cause, followers: The alarm's place in a group. At most one is set, and a resolved alarm keeps it.
        regrouped_at: The time of the last ``regroup`` event that changed ``cause`` or ``followers``.
        with_cause: The marks, such as ``ack``, that it received only through an action on its whole group.
        pending_until: The problem notifies nobody before this time.
        failure_clocks: The failures that count towards that delay.
        resolve_delay: The seconds from recovery to resolution, if a delay rule sets them.
        paging: What its alerts did lately, from which pages are decided. Null on a site that notifies nobody.
        steps: The newest history entries.
        older: The id of the segment with the previous history entries, or empty.
        written_by: The ids and digests of the entity's events that the last write processed, with or without effect.
    """

    id: str = msgspec.field(name="_id")
    display_name: str = ""
    rev: int = 1
    open: bool = True
    entity_id: str
    source_type: str
    connector: str
    connector_name: str
    component: str
    resource: str | None = None
    state: int
    status: int
    output: str = ""
    long_output: str = ""
    initial_output: str = ""
    created: float
    updated: float
    last_event: float
    failed_at: float = 0.0
    last_ok: float = 0.0
    expired_at: float = 0.0
    arrived_late_at: float = 0.0
    events_count: int = 0
    resolved: float | None = None
    wake_at: float | None = None
    ack: Mark | None = None
    cancel: Mark | None = None
    snooze: SnoozeMark | None = None
    mark_states: dict[str, int] = msgspec.field(default_factory=dict)
    ack_until_ok: bool = False
    ack_expires: float | None = None
    paged_at: float = 0.0
    paged_by: str = ""
    state_lock: Mark | None = None
    last_comment: Mark | None = None
    ticket: Ticket | None = None
    tickets: list[Ticket] = msgspec.field(default_factory=list)
    alerts: list[Alert] = msgspec.field(default_factory=list)
    alert_labels: list[str] | None = None
    alert_group: str | None = None
    alert_teams: list[str] | None = None
    snoozed_alerts: list[str] | None = None
    recovered_snoozes: list[RecoveredSnooze] | None = None
    kept_acks: list[KeptAck] | None = None
    recovered_alerts: list[Alert] | None = None
    ended_alerts: list[EndedAlert] | None = None
    maintenance_since: float = 0.0
    tags: list[str] = msgspec.field(default_factory=list)
    entity_tags: list[str] = msgspec.field(default_factory=list)
    infos: dict[str, Any] = msgspec.field(default_factory=dict)
    team: str | None = None
    owner: str | None = None
    parents: list[str] = msgspec.field(default_factory=list)
    needs: list[str] = msgspec.field(default_factory=list)
    business_services: list[str] | None = None
    impact: int = 0
    business_service: ServiceReport | None = None
    assignee: Assignee | None = None
    cause: Cause | None = None
    followers: Followers | None = None
    regrouped_at: float = 0.0
    placed: ManualGrouping | None = None
    with_cause: list[str] = msgspec.field(default_factory=list)
    maintenance: Maintenance | None = None
    unnotified: UnnotifiedMark | None = None
    silence: Silence | None = None
    unstable: UnstableMark | None = None
    pending_until: float | None = None
    failure_clocks: list[FailureClock] | None = None
    muted: MuteState | None = None
    resolve_delay: float | None = None
    swings: FlapHistory | None = None
    paging: PagingHistory | None = None
    steps: list[Step] = msgspec.field(default_factory=list)
    older: str = ""
    written_by: list[str] = msgspec.field(default_factory=list)

    @property
    def has_expired(self) -> bool:
        """Whether its latest failure ended by expiry, and not by a report of OK."""
        return not self.state and self.expired_at > self.failed_at

    def has_mark(self, name: str) -> bool:
        """Whether the alarm or one of its alerts has a mark such as ``ack``."""
        return getattr(self, name) is not None or any(alert.find_mark(name) for alert in self.alerts if alert.marks)

    @property
    def cause_id(self) -> str:
        """The id of the alarm's root cause, or "". A similar alarm that heads its line in the console is no cause."""
        if self.cause is None:
            return ""
        return self.cause.root_id if self.cause.similar else self.cause.alarm_id

    @property
    def similar_key(self) -> str:
        """The key of the group of similar alerts that the alarm or its root cause is in, or ""."""
        place = self.cause or self.followers
        return "" if place is None else place.similar

    @property
    def is_paged_since_ack(self) -> bool:
        """Whether somebody was paged by hand after the acknowledgement. They respond by acknowledging again."""
        return self.ack is not None and self.paged_at >= self.ack.t and bool(self.paged_at)


def status_of(state: int, cancelled: bool, silent: bool = False, unstable: UnstableMark | None = None) -> int:
    if cancelled:
        return CANCELLED
    if silent:
        return NO_EVENTS
    if unstable is not None:
        return unstable.status
    return ONGOING if state else OFF
