"""Generates alerts with the labels of common Prometheus rules. Times are seconds since the start of the run."""

import math
from dataclasses import dataclass, field
from random import Random

TEAMS = ("dba", "web", "platform")
NAMESPACES = ("shop", "billing", "search")
SEVERITIES = ("critical", "critical", "critical", "warning", "warning", "warning", "info", "page")
GROUP_SIZES = (1, 1, 1, 1, 2, 2, 3, 5, 12, 30)


@dataclass(frozen=True)
class Sender:
    """Two replicas of Prometheus. They post to Canopsis directly, or else reach it through Alertmanager's webhook."""

    name: str
    is_direct: bool
    mapping: int = 2
    seconds_slow: int = 0


SENDERS = (
    Sender("webhook", is_direct=False),
    Sender("webhook-mapping1", is_direct=False, mapping=1),
    Sender("webhook-slow", is_direct=False, seconds_slow=300),
    Sender("direct", is_direct=True),
    Sender("direct-mapping1", is_direct=True, mapping=1),
    Sender("direct-slow", is_direct=True, seconds_slow=300),
)


@dataclass(frozen=True)
class Silence:
    labels: dict[str, str]
    start: float
    end: float
    is_in_canopsis: bool = True


WARNINGS_SILENCE = Silence({"env": "staging", "severity": "warning"}, 0, 7200)
CAUSE_SILENCE = Silence({"env": "lab", "alertname": "ClusterDown"}, 0, 7200)
SHORT_SILENCE = Silence({"env": "canary"}, 0, 170)
UPSTREAM_SILENCE = Silence({"env": "edge"}, 215, 275, is_in_canopsis=False)
"""Alertmanager reports no recovery while this silence lasts."""

SILENCES = (WARNINGS_SILENCE, CAUSE_SILENCE, SHORT_SILENCE, UPSTREAM_SILENCE)


@dataclass(eq=False)
class Alert:
    """One occurrence of an alert.

    Attributes:
        token: Its summary, by which messages name it.
        target: The pod, host or other object that it is about. Alerts with the same target share an alarm.
    """

    token: str
    target: str
    labels: dict[str, str]
    start: float
    end: float = math.inf


@dataclass
class Episode:
    """The alerts of one cluster. Unless the cluster is down, they have one name, and so are one group.

    Attributes:
        cluster: The label ``cluster``. The names of the targets and the tokens begin with it.
        replicas: For each replica of Prometheus, how much later it sees a change, and the labels that it adds.
        acknowledged_at: When a person acknowledges in Canopsis.
        has_rejected_cause: Whether an alert inhibits others that the paging guarantee does not accept as their cause.
    """

    cluster: str
    sender: Sender
    story: str
    shape: str
    replicas: tuple[tuple[float, dict[str, str]], ...] = ((0, {}), (0, {}))
    alerts: list[Alert] = field(default_factory=list)
    acknowledged_at: int | None = None
    has_rejected_cause: bool = False


@dataclass
class Target:
    episode: Episode
    name: str
    labels: dict[str, str]

    def fire(self, start, end=math.inf, **labels):
        cluster, alerts = self.episode.cluster, self.episode.alerts
        all_labels = self.labels | labels | {"cluster": cluster}
        alerts.append(Alert(f"{cluster}a{len(alerts):03}", self.name, all_labels, start, end))

    def acknowledge(self, second):
        self.episode.acknowledged_at = int(second - second % 10)
        # With this label, one request acknowledges all alarms of the same second.
        self.labels["monitor"] = f"batch{self.episode.acknowledged_at}"


def label_shapes(name, namespace):
    state_metrics = {"job": "kube-state-metrics", "instance": "192.0.2.3:8080", "namespace": namespace}
    own_pod = {"container": "kube-state-metrics", "pod": "kube-state-metrics-7d9"}
    node_pod = {"job": "node-exporter", "container": "node-exporter", "pod": f"node-exporter-{name}"}
    return {
        "pod": state_metrics | {"alertname": "KubePodCrashLooping", "pod": name, "container": "app"},
        "deployment": state_metrics | own_pod | {"alertname": "KubeDeploymentReplicasMismatch", "deployment": name},
        "aggregate": {"alertname": "ErrorBudgetBurn", "slo": name},
        "node": {"alertname": "DiskFull", "instance": f"{name}:9100", "job": "node", "mountpoint": "/var"},
        "node in a pod": node_pod | {"alertname": "NodeRAIDDegraded", "instance": "192.0.2.4:9100", "device": name},
        "probe": {"alertname": "ProbeFailed", "instance": f"https://{name}.example.org/", "job": "blackbox"},
        "long probe": {"alertname": "ProbeSlow", "instance": f"https://{name}.example.org/?state={'z' * 240}"},
        "database": {"alertname": "PostgresBehind", "instance": f"{name}:9187", "job": "postgres", "datname": "app"},
    }


SHAPES = tuple(label_shapes("", ""))


def fire_together(targets, start, rng):
    end = rng.choice((start + rng.uniform(120, 240), math.inf))
    for target in targets:
        target.fire(start, end)


def spread(targets, start, rng):
    for index, target in enumerate(targets):
        target.fire(start + (rng.uniform(0, 200) if index else 0))


def recover_one_by_one(targets, start, rng):
    for target in targets:
        target.fire(start + rng.uniform(0, 20), start + rng.uniform(140, 330))


def change_severity(targets, start, rng):
    first, second = rng.sample(("warning", "critical"), 2)
    env = rng.choice(("production", WARNINGS_SILENCE.labels["env"]))
    first_ends = rng.random() < 0.5
    for target in targets:
        change = start + rng.uniform(120, 180)
        target.fire(start, change if first_ends else math.inf, severity=first, env=env)
        target.fire(change, severity=second, env=env)


def others_join(targets, start, rng):
    for target in targets[:3]:
        target.fire(start, rng.choice((start + 120, math.inf)))
        for number in range(rng.choice((1, 1, 2, 3, 12))):
            joins = start + rng.uniform(0, 120)
            labels = {"endpoint": f"port{number}", "team": rng.choice(TEAMS), "severity": rng.choice(SEVERITIES)}
            target.fire(joins, rng.choice((joins + 120, math.inf)), **labels)


def outlast_a_silence(targets, start, _rng):
    for target in targets:
        target.fire(start, **SHORT_SILENCE.labels)


def join_after_acknowledgement(targets, start, rng):
    team = rng.choice(TEAMS)
    for target in targets:
        target.acknowledge(start + 150)
        target.fire(start)
        target.fire(start + 180, endpoint="other", team=team)


def return_after_acknowledgement(targets, start, _rng):
    for target in targets:
        target.acknowledge(start + 150)
        target.fire(start, start + 160)
        target.fire(start + 240)


def return_after_a_hidden_recovery(targets, start, rng):
    is_acknowledged = rng.random() < 0.5
    returns = UPSTREAM_SILENCE.end + rng.uniform(25, 40)
    for target in targets:
        if is_acknowledged:
            target.acknowledge(start + 150)
        target.fire(start, UPSTREAM_SILENCE.start + 5, **UPSTREAM_SILENCE.labels)
        target.fire(returns, **UPSTREAM_SILENCE.labels)


def cluster_goes_down(targets, start, rng):
    """Fire an alert that inhibits the others. If it ends, some of them remain."""
    episode = targets[0].episode
    episode.has_rejected_cause = rng.random() < 0.25
    env = CAUSE_SILENCE.labels["env"] if episode.has_rejected_cause else "production"
    end = rng.choice((start + rng.uniform(120, 180), math.inf))
    cause = Target(episode, f"{episode.cluster}x99", {"alertname": "ClusterDown", "team": "platform"})
    cause.fire(start, end, severity="critical", env=env)
    shapes = rng.sample(SHAPES, 3)
    for target in targets:
        target.labels = label_shapes(target.name, rng.choice(NAMESPACES))[rng.choice(shapes)]
        labels = {"team": rng.choice(TEAMS), "severity": rng.choice(SEVERITIES), "env": env}
        target.fire(start + rng.uniform(0, 60), rng.choice((end, end, math.inf)), **labels)


def critical_inhibits_warning(targets, start, _rng):
    """Fire both severities of one rule."""
    for target in targets:
        target.labels = {"alertname": "VolumeFillingUp", "instance": target.name, "team": target.labels["team"]}
        target.fire(start, severity="critical")
        target.fire(start, severity="warning")


STORIES = (
    fire_together,
    fire_together,
    spread,
    recover_one_by_one,
    recover_one_by_one,
    change_severity,
    others_join,
    outlast_a_silence,
    join_after_acknowledgement,
    return_after_acknowledgement,
    return_after_a_hidden_recovery,
    cluster_goes_down,
    critical_inhibits_warning,
)


def generate_episodes(seed, alert_count):
    rng = Random(seed)
    episodes = []
    while alert_count > 0:
        story = rng.choice(STORIES)
        episode = Episode(f"obj{len(episodes):05}", rng.choice(SENDERS), story.__name__, rng.choice(SHAPES))
        if rng.random() < 0.25:
            episode.replicas = ((0, {}), (rng.uniform(1, 30), {}))
        story(_generate_targets(episode, rng), rng.uniform(5, 60), rng)
        episodes.append(episode)
        alert_count -= len(episode.alerts)
    return episodes


def _generate_targets(episode, rng):
    namespace, severity = rng.choice(NAMESPACES), rng.choice(SEVERITIES)
    teams = rng.sample(TEAMS, rng.choice((1, 1, 1, 3)))
    targets = []
    for number in range(rng.choice(GROUP_SIZES)):
        name = f"{episode.cluster}x{number:02}"
        labels = label_shapes(name, namespace)[episode.shape] | {"team": rng.choice(teams), "severity": severity}
        targets.append(Target(episode, name, labels))
    return targets


def fixed_episodes():
    """Return the episodes for which a test expects an exact number of messages, and an alarm that overflows."""
    episodes = []

    def add_queue(sender, story, starts, **options):
        episode = Episode(f"obj9{len(episodes):04}", sender, story, "queue", **options)
        name = f"{episode.cluster}x00"
        labels = {"alertname": "QueueFull", "instance": name, "team": "web", "severity": "critical"}
        target = Target(episode, name, labels)
        for index, start in enumerate(starts):
            target.fire(start, endpoint=f"queue{index}")
        episodes.append(episode)
        return target

    for sender in SENDERS:
        add_queue(sender, "replicas", [10], replicas=((0, {}), (60, {})))
        labelled = ((0, {"prometheus_replica": "main-0"}), (60, {"prometheus_replica": "main-1"}))
        add_queue(sender, "replicas", [10], replicas=labelled)
        if sender.name in ("webhook", "direct"):
            add_queue(sender, "crowd", [10 + 1.3 * index for index in range(200)])
            add_queue(sender, "overflow", [10 + index / 4 for index in range(300)]).fire(120, team="dba")
    return episodes
