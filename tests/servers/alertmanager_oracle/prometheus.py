"""Real Prometheus replicas, the exporter from which they learn of the generated problems, and a slow clock."""

import json
import math
import time
from collections import defaultdict
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

from tests.servers.alertmanager_oracle.generator import Sender
from tests.servers.alertmanager_oracle.http_servers import LocalServer, call
from tests.support.servers import HOST, Server, locate
from tests.support.web import key_of

INTERVAL = 15
"""The seconds between scrapes and between evaluations, as in the example configuration of Prometheus."""

# A label would make each occurrence another alert, so the sample's value holds the digits of the token.
SUMMARY = '{{ printf "%08.0f" $value | reReplaceAll "(.{5})(.{3})" "obj${1}a${2}" }}'


class Exporter(LocalServer):
    """Has one sample for each alert that is due to fire, at ``/SENDER/REPLICA``.

    Attributes:
        began: When the run began. Until then there are no samples.
        failing_paths: The paths whose scrapes fail.
        last_scrapes: When each path was last scraped.
        longest_lag: The most seconds by which a scrape was late.
    """

    def __init__(self, episodes):
        super().__init__()
        self.episodes = episodes
        self.began = math.inf
        self.failing_paths = set()
        self.last_scrapes = {}
        self.longest_lag = 0.0

    def respond(self, path, _body):
        now = time.time()
        self.longest_lag = max(self.longest_lag, now - self.last_scrapes.get(path, now) - INTERVAL)
        self.last_scrapes[path] = now
        if path in self.failing_paths:
            return 503, b""
        _, sender_name, replica = path.split("/")
        return 200, "".join(self._list_samples(sender_name, int(replica), now - self.began)).encode()

    def _list_samples(self, sender_name, replica, second):
        for episode in self.episodes:
            if episode.sender.name != sender_name:
                continue
            delay, replica_labels = episode.replicas[replica]
            for alert in episode.alerts:
                if alert.start <= second - delay < alert.end:
                    # The empty labels keep Prometheus from adding those of the exporter.
                    labels = {"instance": "", "job": ""} | alert.labels | replica_labels
                    pairs = ",".join(f'{name}="{value}"' for name, value in labels.items())
                    yield f"problem{{{pairs}}} {int(alert.token.removeprefix('obj').replace('a', ''))}\n"


class ReportLog(LocalServer):
    """Receives the alerts of each replica at a path of its own, as an Alertmanager would."""

    def __init__(self):
        super().__init__()
        self._announced_ends = defaultdict(dict)

    def respond(self, path, alerts):
        for alert in alerts:
            if token := alert.get("annotations", {}).get("summary"):
                self._announced_ends[token][path] = datetime.fromisoformat(alert["endsAt"]).timestamp()
        return 200, b""

    def find_ends(self):
        """Return until when any replica reported each alert. A silent one counts until the end that it announced."""
        return {token: max(ends.values()) for token, ends in self._announced_ends.items()}


class SlowClock(LocalServer):
    """Relays the alerts of Prometheus with earlier times, because the clock of one Go program cannot be set.

    An Alertmanager behind it stands for one that shares the slow clock, so to it the firing alerts have not ended.
    """

    def __init__(self, sender, target_port):
        super().__init__()
        self.sender, self.target_port = sender, target_port

    def respond(self, path, alerts):
        error = timedelta(seconds=self.sender.seconds_slow)
        for alert in alerts:
            start, end = (datetime.fromisoformat(alert[name]) for name in ("startsAt", "endsAt"))
            alert["startsAt"] = (start - error).isoformat()
            if self.sender.is_direct or end <= datetime.now(UTC):
                alert["endsAt"] = (end - error).isoformat()
        return call(self.target_port, "POST", path, alerts)


@dataclass
class Prometheus(Server):
    """One replica. ``alertmanagers`` has the port and the path prefix of each server that it sends its alerts to."""

    sender: Sender = field(kw_only=True)
    replica: int = field(kw_only=True)
    exporter: Exporter = field(kw_only=True)
    alertmanagers: list[tuple[int, str]] = field(kw_only=True)

    @property
    def metrics_path(self):
        return f"/{self.sender.name}/{self.replica}"

    def command(self):
        (self.folder / "rules.yml").write_text(json.dumps(self._rules()))
        (self.folder / "prometheus.yml").write_text(json.dumps(self._configuration()))
        return [
            str(locate("prometheus", "bin/prometheus")),
            f"--config.file={self.folder / 'prometheus.yml'}",
            f"--storage.tsdb.path={self.folder / 'data'}",
            f"--web.listen-address={HOST}:{self.port}",
            f"--web.external-url=http://{self.sender.name}-{self.replica}.example.org",
        ]

    def is_responding(self):
        return self.metrics_path in self.exporter.last_scrapes

    def _rules(self):
        names = {alert.labels["alertname"] for episode in self.exporter.episodes for alert in episode.alerts}
        rules = [
            {"alert": name, "expr": f'problem{{alertname="{name}"}}', "annotations": {"summary": SUMMARY}}
            for name in sorted(names)
        ]
        watchdog = {"alert": "Watchdog", "expr": "vector(1)", "labels": {"severity": "none"}}
        return {"groups": [{"name": "generated", "rules": [watchdog, *rules]}]}

    def _configuration(self):
        def targets(port):
            return {"static_configs": [{"targets": [f"{HOST}:{port}"]}]}

        login = {"authorization": {"credentials": key_of("operator")}}
        alertmanagers = [targets(port) | login | {"path_prefix": prefix} for port, prefix in self.alertmanagers]
        scrape = {"job_name": "problems", "metrics_path": self.metrics_path, "honor_labels": True}
        intervals = {"scrape_interval": f"{INTERVAL}s", "evaluation_interval": f"{INTERVAL}s"}
        return {
            "global": intervals | {"external_labels": {"prometheus": self.sender.name}},
            "rule_files": ["rules.yml"],
            "scrape_configs": [scrape | targets(self.exporter.server_port)],
            "alerting": {"alertmanagers": alertmanagers},
        }
