"""Stores the labels of Prometheus and Grafana alerts on an alarm, so that Alertmanager silences can match them.

Each alert is matched by its own labels. The alarm also has the labels of all its firing alerts, which stay after
their recovery, as a list of strings:

- ``name=value`` for each value of a label, where the value is empty for an alert that lacks the label;
- ``name`` alone if the alerts differ in that label.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from itertools import chain

from canopsis.base.hashing import blake2b
from canopsis.core.alarms.alarm import Alert

SENT_LABELS = "alert_labels"
"""The name of the field that holds alert labels, both in a check's extra fields and in an alarm."""

MAX_LENGTH = 8192
"""Maximum characters of one alert's labels. An alarm stores all its alerts in one document."""

REPLICA_LABELS = frozenset(
    {"prometheus_replica", "__replica__", "thanos_ruler_replica", "ruler_replica", "rule_replica", "vmalert_replica"}
)
"""The labels that name the replica which sent an alert. ``replica`` is not one: it can also name a database."""

_REPLICA_PREFIXES = tuple(f"{name}=" for name in REPLICA_LABELS)


def sent_labels(extra: Mapping[str, object]) -> tuple[str, ...]:
    """Return a check's alert labels as ``name=value`` strings, or () if their total length exceeds ``MAX_LENGTH``."""
    labels = extra.get(SENT_LABELS)
    if not isinstance(labels, dict):
        return ()
    texts = tuple(sorted(f"{name}={value}" for name, value in labels.items()))
    return texts if sum(map(len, texts)) <= MAX_LENGTH else ()


def labels_by_name(texts: Sequence[str]) -> dict[str, str]:
    return {name: value for name, _, value in (text.partition("=") for text in texts)}


def without_replica(labels: Mapping[str, str]) -> dict[str, str]:
    if REPLICA_LABELS.isdisjoint(labels):
        return dict(labels)
    return {name: value for name, value in labels.items() if name not in REPLICA_LABELS}


def replica_of(texts: Sequence[str]) -> str:
    """Return the name of the replica in an alert's stored labels, or ""."""
    return ",".join([text.partition("=")[2] for text in texts if text.startswith(_REPLICA_PREFIXES)])


def without_severity(labels: Mapping[str, str]) -> dict[str, str]:
    """Return the labels that the alerts of one rule with several thresholds have in common, in every replica."""
    return {name: value for name, value in without_replica(labels).items() if name != "severity"}


def differ_only_in_severity(texts: Iterable[str], others: Iterable[str]) -> bool:
    """Whether two alerts' stored labels are those of one rule with several thresholds."""
    differing = [text for text in set(texts).symmetric_difference(others) if not text.startswith(_REPLICA_PREFIXES)]
    return bool(differing) and all(text.startswith("severity=") for text in differing)


def fingerprint_of(labels: Mapping[str, str]) -> str:
    return blake2b(repr(sorted(labels.items())).encode(errors="replace"), digest_size=8).hexdigest()


def find_by_labels(alerts: Sequence[Alert], report: Alert) -> list[Alert]:
    """Return the stored alerts that are the reported one, even if they have another key.

    Releases up to 1.1.0 stored a key for each replica. And an alert has Alertmanager's key through the webhook, but
    one that Canopsis derives from the labels if Prometheus posts it directly.
    """
    if not alerts or not report.labels:
        return []
    labels = without_replica(labels_by_name(report.labels))
    derived_key, texts = fingerprint_of(labels), {f"{name}={value}" for name, value in labels.items()}
    # Two keys that the source chose stay apart: Grafana's also cover labels that it does not send.
    is_derived = derived_key == report.fingerprint
    candidates = (alert for alert in alerts if is_derived or derived_key == (alert.source_key or alert.fingerprint))
    return [
        alert
        for alert in candidates
        if alert.connector == report.connector
        and alert.overflow is None
        and texts.issubset(alert.labels)
        and without_replica(labels_by_name(alert.labels)) == labels
    ]


def combined_labels(firing: Sequence[Alert], previous: list[str] | None) -> list[str] | None:
    """Merge the labels of an alarm's firing alerts into one list that Alertmanager silences can match."""
    if not firing:
        # A silence also covers the recovery of the alerts that it matched.
        return previous
    if len(firing) == 1 and firing[0].overflow is None and list(firing[0].labels) == previous:
        return previous
    # The names of earlier alerts stay. Otherwise a matcher would fall back to the tags that the first alert left.
    texts: dict[str, set[str]] = {name: set() for name in labels_by_name(previous or ())}
    alert_counts, differing = Counter[str](), set[str]()
    # The alerts share most of their labels, so each distinct one is parsed only once.
    for text, count in Counter(chain.from_iterable(map(_list_own_labels, firing))).items():
        name, separator, _ = text.partition("=")
        values = texts.setdefault(name, set())
        if separator:
            values.add(text)
            alert_counts[name] += count
        else:
            differing.add(name)
    combined = []
    for name, values in sorted(texts.items()):
        if alert_counts[name] < len(firing):
            values.add(f"{name}=")
        combined += sorted(values)
        if len(values) > 1 or name in differing:
            combined.append(name)
    return combined or None


def _list_own_labels(alert: Alert) -> Sequence[str]:
    """Return an alert's labels. Merged alerts give one value for each name, and the name alone if they differ in it."""
    if alert.overflow is None:
        return alert.labels
    texts = {name: f"{name}={value}" for name, value in labels_by_name(alert.labels).items()}
    return [*texts.values(), *(name for name, text in texts.items() if text not in alert.overflow.common_labels)]
