"""Tracks which sources and replicas report an alert. The alert fires while any of them does.

Most alerts have one reporter, which their own fields describe. ``Alert.reporters`` is then empty.
"""

from collections.abc import Sequence
from typing import NamedTuple

from msgspec import structs

from canopsis.core.alarms.alarm import Alert, AlertReporter, EndedAlert, Maintenance
from canopsis.core.alarms.labels import fingerprint_of, labels_by_name, replica_of, without_replica

REPLICA_TOLERANCE = 61.0
"""Seconds by which two reporters may disagree about the start of one alert: a minute, and a second for rounding."""

MAX_REPORTERS = 16
"""Beyond this number, an alert forgets the reporter that has been silent for the longest time."""

MAX_DELIVERY_DELAY = 300.0
"""Seconds after a recovery within which a failure with the same start counts as delayed on its way."""

ENDED_ALERTS_KEPT = 900.0
"""Prometheus repeats a recovery for this many seconds."""

MAX_ENDED_ALERTS = 250

_SAME_REQUEST = 2.0
_SAME_START = 0.002


class Report(NamedTuple):
    """One check of a source, as the alert that it reports.

    Attributes:
        source_start: The start by the source's own clock, or 0 if it sent none.
        is_new: Whether the source calls it a new failure, even if the alert already fires.
        is_end_assumed: Whether Canopsis chose ``alert.ends``, because the source sends no recovery.
        relayed_by: The URL of the Alertmanager that delivered it, if that is known.
    """

    alert: Alert
    source_start: float = 0.0
    is_new: bool = False
    is_end_assumed: bool = False
    relayed_by: str = ""

    @property
    def reporter(self) -> AlertReporter:
        return _build_reporter(self.alert, self.source_start)


def reporters_of(alert: Alert) -> tuple[AlertReporter, ...]:
    return alert.reporters or (_build_reporter(alert, _implied_start(alert)),)


def _implied_start(alert: Alert) -> float:
    # An alert whose source sent no start began with its first event.
    return 0.0 if alert.started == alert.since or not alert.last_seen else alert.started


def _build_reporter(alert: Alert, started: float) -> AlertReporter:
    # Alertmanager merges equal alerts and links to any of their senders, so only a direct post names its sender.
    is_direct = bool(alert.labels) and alert.ends is not None
    return AlertReporter(
        alert.connector_name,
        replica=replica_of(alert.labels) if started else "",
        sender=alert.url.partition("://")[2].partition("/")[0] if is_direct else "",
        started=started,
        last_seen=alert.last_seen,
        ends=alert.ends,
    )


def with_reporters(alert: Alert, reporters: Sequence[AlertReporter]) -> Alert:
    """Return an alert with these reporters. It expires with the last of them."""
    if len(reporters) > MAX_REPORTERS:
        reporters = sorted(reporters, key=lambda reporter: reporter.last_seen)[-MAX_REPORTERS:]
    ends = [reporter.ends for reporter in reporters if reporter.ends is not None]
    sources = [reporter.source for reporter in reporters]
    alert = structs.replace(
        alert,
        connector_name=alert.connector_name if alert.connector_name in sources else sources[0],
        ends=max(ends) if len(ends) == len(reporters) else None,
        reporters=(),
    )
    return alert if reporters_of(alert) == tuple(reporters) else structs.replace(alert, reporters=tuple(reporters))


def with_first_reporter(alert: Alert, report: Report) -> Alert:
    is_implied = not alert.fingerprint or _implied_start(alert) == report.source_start
    return alert if is_implied else with_reporters(alert, [report.reporter])


def is_from_only_reporter(known: Alert, report: Report) -> bool:
    """Whether a report repeats what an alert's only reporter has sent before. This is the common case."""
    sent = report.alert
    return (
        not known.reporters
        and (sent.connector_name, sent.url, sent.labels) == (known.connector_name, known.url, known.labels)
        and report.source_start == _implied_start(known)
    )


def find_source_silence(alert: Alert, now: float) -> Maintenance | None:
    """Return the silence that mutes an alert in Alertmanager, if there is one for each replica and source."""
    # A Prometheus that also posts directly does not overrule the silence of its Alertmanager.
    deciding = [reporter for reporter in alert.reporters if reporter.ends is None] or alert.reporters
    silences = [reporter.silence for reporter in deciding if reporter.silence and now < (reporter.silence.until or 0.0)]
    if not silences or len(silences) < len(deciding):
        return None
    return min(silences, key=lambda silence: silence.until or 0.0)


def has_source(alert: Alert, source: str) -> bool:
    if not alert.reporters:
        return alert.connector_name == source
    return any(reporter.source == source for reporter in alert.reporters)


def has_similar_start(alert: Alert, report: Report) -> bool:
    """Whether the starts of an alert and of a report allow them to be one alert."""
    starts = [reporter.started for reporter in reporters_of(alert)]
    if not report.source_start or not all(starts):
        return True
    return any(abs(report.source_start - start) <= REPLICA_TOLERANCE for start in (alert.started, *starts))


def is_still_reported(known: Alert, report: Report) -> bool:
    """Whether a report with a later start continues an alert, as after the restart of a Prometheus or a replica."""
    new = report.reporter
    for reporter in reporters_of(known):
        is_before_announced_end = reporter.ends is not None and new.started <= reporter.ends
        fires_in_other_replica = reporter.replica != new.replica and new.last_seen - reporter.last_seen < _SAME_REQUEST
        if (is_before_announced_end and not report.is_end_assumed) or fires_in_other_replica:
            return True
        if new.started <= reporter.started + REPLICA_TOLERANCE:
            return True
    return False


def is_about_earlier_start(known: Alert, report: Report) -> bool:
    """Whether a failure comes from a reporter that has since reported a later start."""
    new = report.reporter
    if not new.started or _may_be_one_of_several(new, report.alert):
        return False
    own = (reporter for reporter in reporters_of(known) if _is_same_sender(reporter, new))
    return any(new.started < reporter.started - REPLICA_TOLERANCE for reporter in own)


def add_reporter(known: Alert, report: Report) -> list[AlertReporter]:
    """Return an alert's reporters after a report that it fires."""
    new, others = report.reporter, []
    for reporter in _unexpired(reporters_of(known), new.last_seen):
        if not _replaces(new, reporter, report.alert):
            others.append(reporter)
            continue
        # The webhook sends no silenced alert, but a Prometheus that posts directly knows nothing of silences.
        silence = None if new.ends is None else reporter.silence
        new = structs.replace(new, started=max(new.started, reporter.started), silence=silence)
    return [*others, new]


def restart_reporters(known: Alert, report: Report) -> list[AlertReporter]:
    """Return the reporters of an alert that has begun again. Its source has lost the recoveries of all its replicas."""
    new = report.reporter
    others = [reporter for reporter in _unexpired(reporters_of(known), new.last_seen) if reporter.source != new.source]
    return [*others, new]


def remove_reporters(
    known: Alert, recovery: Report, ended: Sequence[EndedAlert]
) -> tuple[list[AlertReporter], list[AlertReporter]]:
    """Return the reporters whose alert a recovery ends, and those that still report it."""
    reporters, ok = reporters_of(known), recovery.reporter
    is_repeated = any(entry.source == ok.source for entry in _find_ended(ended, recovery))
    if has_source(known, ok.source):
        own = [reporter for reporter in reporters if _is_same_sender(reporter, ok)]
        recovered = [reporter for reporter in own if _has_same_start(reporter, ok.started)]
        if not recovered and not (is_repeated and ok.started):
            recovered = [reporter for reporter in own if not _is_about_other_start(reporter, ok, known)]
    elif is_repeated:
        recovered = []
    else:
        # The members of an Alertmanager cluster take turns, and may post under different names.
        recovered = [reporter for reporter in reporters if _can_be_ended_by_other_source(reporter, ok)]

    if known.labels and any(reporter.ends is not None for reporter in recovered):
        # Prometheus also reaches Canopsis through Alertmanager, which sends no recovery for a silenced alert.
        recovered += [reporter for reporter in reporters if _relays(reporter, ok, known)]
    remaining = [reporter for reporter in reporters if reporter not in recovered]
    return recovered, _unexpired(remaining, ok.last_seen)


def _unexpired(reporters: Sequence[AlertReporter], now: float) -> list[AlertReporter]:
    return [reporter for reporter in reporters if reporter.ends is None or reporter.ends > now]


def _is_same_sender(known: AlertReporter, new: AlertReporter) -> bool:
    has_other_replica = bool(known.started and new.started) and known.replica != new.replica
    has_other_url = bool(known.sender and new.sender) and known.sender != new.sender and not known.replica
    return known.source == new.source and not has_other_replica and not has_other_url


def _may_be_one_of_several(reporter: AlertReporter, alert: Alert) -> bool:
    """Replicas that post directly and without a label may differ only in the starts of their alerts."""
    return bool(alert.labels) and reporter.ends is not None and not reporter.replica


def _has_same_start(reporter: AlertReporter, started: float) -> bool:
    return abs(reporter.started - started) < _SAME_START


def _replaces(new: AlertReporter, known: AlertReporter, alert: Alert) -> bool:
    if not _is_same_sender(known, new):
        return False
    if not (new.started and known.started and _may_be_one_of_several(new, alert)):
        return True
    has_restarted = new.started > known.started + REPLICA_TOLERANCE and new.started >= int(known.last_seen)
    return has_restarted or _has_same_start(known, new.started)


def _is_about_other_start(reporter: AlertReporter, ok: AlertReporter, alert: Alert) -> bool:
    if not ok.started or not reporter.started:
        return False
    if _may_be_one_of_several(reporter, alert):
        # A script may date the start of its recovery with the present time.
        return ok.started < int(reporter.last_seen)
    if ok.ends is None:
        return ok.started < reporter.started - REPLICA_TOLERANCE
    # An earlier start alone proves nothing: Alertmanager keeps the earliest one of the alerts that it merges.
    return ok.started < reporter.started and ok.ends <= reporter.started


def _can_be_ended_by_other_source(reporter: AlertReporter, ok: AlertReporter) -> bool:
    # Only the exact start shows that the other source knows the alert. Its key alone can be guessed.
    if not ok.started or not reporter.started:
        return False
    return reporter.ends is None and reporter.replica == ok.replica and _has_same_start(reporter, ok.started)


def _relays(reporter: AlertReporter, ok: AlertReporter, alert: Alert) -> bool:
    """Whether a reporter only passes on the alerts of the Prometheus that has sent a recovery."""
    # Alertmanager keeps the start from before a restart of Prometheus.
    start = alert.started if ok.started > alert.started + REPLICA_TOLERANCE else ok.started
    has_its_start = _has_same_start(reporter, start) or _has_same_start(reporter, ok.started)
    return reporter.ends is None and reporter.replica == ok.replica and has_its_start


def record_recovery(
    ended: Sequence[EndedAlert], recovery: Report, recovered: Sequence[AlertReporter]
) -> list[EndedAlert]:
    """Add a recovery to those that an alarm remembers, and drop the old ones."""
    ok = recovery.reporter
    entry = EndedAlert(
        key=_shared_key(recovery.alert),
        source=ok.source,
        at=ok.last_seen,
        replica=ok.replica,
        started=ok.started,
        ends=max((reporter.ends or 0.0 for reporter in recovered), default=0.0),
        relayed_by=recovery.relayed_by,
    )
    recent = [earlier for earlier in ended if earlier.at > entry.at - ENDED_ALERTS_KEPT]
    return [*recent[1 - MAX_ENDED_ALERTS :], entry]


def has_already_ended(report: Report, ended: Sequence[EndedAlert]) -> bool:
    """Whether a failure was overtaken by its own recovery.

    An alert can also return with its old start, for example after it has expired in Alertmanager. In doubt, it has.
    """
    sent = report.alert
    for entry in _find_ended(ended, report):
        is_recent = 0 <= sent.last_seen - entry.at < MAX_DELIVERY_DELAY
        # One Alertmanager delivers in order.
        is_in_order = bool(report.relayed_by) and report.relayed_by == entry.relayed_by
        is_evaluated_later = bool(entry.ends) and (sent.ends or 0.0) > entry.ends + REPLICA_TOLERANCE
        if is_in_order or is_evaluated_later:
            return False
        if is_recent:
            return True
    return False


def _find_ended(ended: Sequence[EndedAlert], report: Report) -> list[EndedAlert]:
    """Return the remembered recoveries of a report's start, the newest first."""
    entries = [entry for entry in reversed(ended) if abs(entry.started - report.source_start) < _SAME_START]
    if not entries:
        return []
    key, replica = _shared_key(report.alert), report.reporter.replica
    return [entry for entry in entries if (entry.key, entry.replica) == (key, replica)]


def _shared_key(alert: Alert) -> str:
    """Return a key that is the same whether an alert arrives directly or through Alertmanager."""
    if alert.labels:
        return fingerprint_of(without_replica(labels_by_name(alert.labels)))
    return f"{alert.connector}/{alert.source_key or alert.fingerprint}"
