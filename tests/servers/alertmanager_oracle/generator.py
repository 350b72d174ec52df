"""Generates alerts with the labels of common Prometheus rules. Times are seconds since the start of the run."""

import math
import os
from dataclasses import dataclass, field
from random import Random

TEAMS = ("dba", "web", "platform")
NAMESPACES = ("shop", "billing", "search")
SEVERITIES = ("critical", "critical", "warning", "warning", "info", "page")

NEWEST_MAPPING = int(os.environ.get("CANOPSIS_TEST_MAPPING", "2"))
"""Set it to 1 for a release that has no other."""


@dataclass(frozen=True)
class Prometheus:
    """A sender of alerts. It posts to Canopsis directly, or else reaches it through Alertmanager's webhook."""

    name: str
    is_direct: bool
    mapping: int = 1
    seconds_slow: int = 0


SENDERS = (
    Prometheus("webhook", is_direct=False),
    Prometheus("webhook2", is_direct=False, mapping=NEWEST_MAPPING),
    Prometheus("webhook-slow", is_direct=False, seconds_slow=300),
    Prometheus("direct", is_direct=True),
    Prometheus("direct2", is_direct=True, mapping=NEWEST_MAPPING),
    Prometheus("direct-slow", is_direct=True, seconds_slow=300),
)


@dataclass(frozen=True)
class Silence:
    labels: dict[str, str]
    start: float
    end: float
    is_in_canopsis: bool = True


WARNINGS_SILENCE = Silence({"env": "staging", "severity": "warning"}, 0, 7200)
SHORT_SILENCE = Silence({"env": "canary"}, 0, 150)
UPSTREAM_SILENCE = Silence({"env": "edge"}, 160, 200, is_in_canopsis=False)
"""Alertmanager reports no recovery while this silence lasts."""

SILENCES = (WARNINGS_SILENCE, SHORT_SILENCE, UPSTREAM_SILENCE)


@dataclass
class Alert:
    """One occurrence of an alert. Its summary is its ``token``, by which messages name it."""

    token: str
    labels: dict[str, str]
    start: float
    end: float = math.inf
    loses_recovery: bool = False


@dataclass
class Episode:
    """The alerts about one monitored object.

    Attributes:
        subject: The name of the object, which no other episode has.
        replicas: For each replica of Prometheus, its delay and the labels that it adds.
        acknowledged_at: When a person acknowledges in Canopsis.
    """

    subject: str
    sender: Prometheus
    labels: dict[str, str]
    story: str = ""
    shape: str = ""
    replicas: tuple[tuple[float, dict[str, str]], ...] = ((0, {}),)
    alerts: list[Alert] = field(default_factory=list)
    acknowledged_at: float | None = None

    def fire(self, start, end=math.inf, **labels):
        all_labels = self.labels | labels | {"prometheus": self.sender.name}
        self.alerts.append(Alert(f"{self.subject}a{len(self.alerts):03}", all_labels, start, end))
        return self.alerts[-1]


def label_shapes(subject, namespace):
    state_metrics = {"job": "kube-state-metrics", "instance": "192.0.2.3:8080", "namespace": namespace}
    own_pod = {"container": "kube-state-metrics", "pod": "kube-state-metrics-7d9"}
    node_pod = {"job": "node-exporter", "container": "node-exporter", "pod": f"node-exporter-{subject}"}
    return {
        "pod": state_metrics | {"alertname": "KubePodCrashLooping", "pod": subject, "container": "app"},
        "deployment": state_metrics | own_pod | {"alertname": "KubeDeploymentReplicasMismatch", "deployment": subject},
        "cluster": {"alertname": "KubeletDown", "cluster": subject},
        "aggregate": {"alertname": "ErrorBudgetBurn", "slo": subject},
        "node": {"alertname": "DiskFull", "instance": f"{subject}:9100", "job": "node", "mountpoint": "/var"},
        "node in a pod": node_pod | {"alertname": "NodeRAIDDegraded", "instance": "192.0.2.4:9100", "device": subject},
        "probe": {"alertname": "ProbeFailed", "instance": f"https://{subject}.example.org/", "job": "blackbox"},
        "long probe": {"alertname": "ProbeFailed", "instance": f"https://{subject}.example.org/?state={'z' * 240}"},
        "database": {"alertname": "ReplicaBehind", "instance": f"{subject}:9187", "job": "postgres", "datname": "app"},
    }


def fires(episode, start, _rng):
    episode.fire(start)


def recovers(episode, start, rng):
    episode.fire(start, start + rng.uniform(80, 150))


def changes_severity(episode, start, rng):
    first, second = rng.sample(("warning", "critical"), 2)
    change = start + rng.uniform(80, 120)
    env = rng.choice(("production", WARNINGS_SILENCE.labels["env"]))
    episode.fire(start, rng.choice((change, math.inf)), severity=first, env=env)
    episode.fire(change, severity=second, env=env)


def others_join(episode, start, rng):
    episode.fire(start, rng.choice((start + 100, math.inf)))
    for number in range(rng.choice((1, 1, 2, 3, 12))):
        joins = start + rng.uniform(0, 120)
        labels = {"endpoint": f"port{number}", "team": rng.choice(TEAMS), "severity": rng.choice(SEVERITIES)}
        episode.fire(joins, rng.choice((joins + 80, math.inf)), **labels)


def outlasts_a_silence(episode, start, _rng):
    episode.fire(start, **SHORT_SILENCE.labels)


def joins_after_acknowledgement(episode, start, rng):
    episode.fire(start)
    episode.acknowledged_at = start + 100
    episode.fire(start + 130, endpoint="other", team=rng.choice(TEAMS))


def returns_after_acknowledgement(episode, start, _rng):
    episode.fire(start, start + 120)
    episode.acknowledged_at = start + 100
    episode.fire(start + 170)


def returns_after_a_lost_recovery(episode, start, rng):
    episode.fire(start, UPSTREAM_SILENCE.start + 5, **UPSTREAM_SILENCE.labels).loses_recovery = True
    episode.acknowledged_at = rng.choice((start + 100, None))
    episode.fire(UPSTREAM_SILENCE.end + rng.uniform(15, 40), **UPSTREAM_SILENCE.labels)


STORIES = (
    fires,
    recovers,
    changes_severity,
    others_join,
    outlasts_a_silence,
    joins_after_acknowledgement,
    returns_after_acknowledgement,
    returns_after_a_lost_recovery,
)


def two_replicas(delay, label=None):
    return tuple((lag, {label: name} if label else {}) for lag, name in ((0, "main-0"), (delay, "main-1")))


def generate_episodes(seed, alert_count):
    rng = Random(seed)
    episodes = []
    while alert_count > 0:
        subject = f"obj{len(episodes):05}"
        shape, labels = rng.choice(list(label_shapes(subject, rng.choice(NAMESPACES)).items()))
        labels |= {"team": rng.choice(TEAMS), "severity": rng.choice(SEVERITIES)}
        story = rng.choice(STORIES)
        episode = Episode(subject, rng.choice(SENDERS), labels, story=story.__name__, shape=shape)
        if rng.random() < 0.25:
            episode.replicas = two_replicas(rng.uniform(1, 30), rng.choice(("prometheus_replica", None)))
        story(episode, rng.uniform(5, 60), rng)
        if episode.acknowledged_at:
            episode.acknowledged_at -= episode.acknowledged_at % 10
            # With this label, one request acknowledges all alarms of the same second.
            for alert in episode.alerts:
                alert.labels["monitor"] = f"batch{int(episode.acknowledged_at)}"
        episodes.append(episode)
        alert_count -= len(episode.alerts)
    return episodes
