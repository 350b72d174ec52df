"""Recognises the firing alerts of a Prometheus that posts directly and whose clock is slow.

Prometheus sends no status. A firing alert ends four repeats from now, and a resolved one ended in the past. With a
clock that is five minutes slow, both end in the past. Only the repeats differ: the end of a firing alert advances with
the clock, and that of a resolved one stays. And the first report of a firing alert ends exactly four minutes after its
start.
"""

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

import msgspec

from canopsis.core.alarms.labels import fingerprint_of
from canopsis.core.events.timestamps import parse_iso_timestamp

SOURCE_KEY = "source"
"""The key of the newest report that showed the source's clock to be slow."""

_SAFE_LIFETIME = 150.0
"""An alert with more seconds left is not examined. By default, Prometheus repeats it within two minutes."""

_DEFAULT_LIFETIME = 240.0
_REPEATS_PER_LIFETIME = 4
_JITTER = 15.0
"""Seconds by which the delay between an evaluation and its receipt may vary."""

_PRECISION = 0.002
"""Prometheus sends its times in milliseconds."""

_CONFIRMATION = 110.0
"""Seconds for which an end that equals the time of receipt must advance. Scripts repeat a recovery that way."""


class Report(msgspec.Struct, frozen=True, kw_only=True):
    """The newest report of one occurrence of an alert.

    Attributes:
        ends: The last few end times that were sent, newest first.
        lag: The time of receipt minus the end time.
        steady_since: Since when the lag has stayed the same.
        fires_until: The corrected end time, or 0 if the sent one applies.
    """

    ends: tuple[float, ...]
    lag: float
    steady_since: float
    fires_until: float = 0.0


def find_doubtful_alerts(payload: object, now: float) -> dict[str, dict[str, Any]]:
    """Return the directly posted alerts that have ended or are about to, by a key for the occurrence and its sender."""
    doubtful = {}
    for alert in payload if isinstance(payload, list) else ():
        if not isinstance(alert, dict) or "status" in alert:
            continue
        ends = parse_iso_timestamp(alert.get("endsAt"))
        if ends is not None and ends < now + _SAFE_LIFETIME and parse_iso_timestamp(alert.get("startsAt")):
            identity = {name: str(alert.get(name)) for name in ("labels", "startsAt", "generatorURL")}
            doubtful[fingerprint_of(identity)] = alert
    return doubtful


def correct_end_times(
    doubtful: Mapping[str, dict[str, Any]], previous: Mapping[str, Report], now: float
) -> dict[str, Report]:
    """Move the ``endsAt`` of the alerts that still fire into the future, in place. Return the reports to store."""
    reports = {}
    for key, alert in doubtful.items():
        ends = datetime.fromisoformat(alert["endsAt"]).timestamp()
        if key not in previous:
            report = reports[key] = _judge_first_report(alert, previous.get(SOURCE_KEY), now)
        elif ends == previous[key].ends[0]:
            report = previous[key]
            if report.fires_until and len(report.ends) == 1 and now - report.steady_since > _JITTER:
                # Its end has not advanced, so the first report was a late recovery after all.
                report = reports[key] = msgspec.structs.replace(report, fires_until=0.0)
        else:
            report = reports[key] = _judge_repeat(ends, previous[key], now)
            if report.fires_until:
                reports[SOURCE_KEY] = report
        if report.fires_until:
            alert["endsAt"] = datetime.fromtimestamp(report.fires_until, UTC).isoformat()
    return reports


def _judge_first_report(alert: Mapping[str, Any], of_source: Report | None, now: float) -> Report:
    starts, ends = (datetime.fromisoformat(alert[name]).timestamp() for name in ("startsAt", "endsAt"))
    lag = now - ends
    lags_like_firing_alerts = of_source is not None and abs(lag - of_source.lag) <= _JITTER
    has_just_begun = abs(ends - starts - _DEFAULT_LIFETIME) <= _PRECISION
    fires_until = now + _DEFAULT_LIFETIME if lag > _JITTER and (lags_like_firing_alerts or has_just_begun) else 0.0
    return Report(ends=(ends,), lag=lag, steady_since=now, fires_until=fires_until)


def _judge_repeat(ends: float, previous: Report, now: float) -> Report:
    lag, step = now - ends, ends - previous.ends[0]
    # Two replicas can take turns to repeat their own recoveries.
    has_advanced = step > 0 and ends not in previous.ends
    # The times of a replayed backlog advance faster than the clock.
    is_steady = has_advanced and abs(lag - previous.lag) <= _JITTER
    steady_since = previous.steady_since if is_steady else now
    is_confirmed = is_steady and (abs(lag) > _JITTER or now - steady_since >= _CONFIRMATION)
    still_fires = has_advanced and previous.fires_until > now
    ends_before_next_repeat = ends < now + step

    fires_until = 0.0
    if (is_confirmed or still_fires) and ends_before_next_repeat:
        # A clock that was put right makes a step that is longer than the interval between repeats.
        interval = now - (previous.ends[0] + previous.lag)
        fires_until = now + max(_DEFAULT_LIFETIME, _REPEATS_PER_LIFETIME * interval)
    return Report(ends=(ends, *previous.ends[:3]), lag=lag, steady_since=steady_since, fires_until=fires_until)
