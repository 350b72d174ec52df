"""Compares what Alertmanager and Canopsis sent to each receiver. It reads only their messages."""

import math
import re
import time
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import NamedTuple

from tests.servers.alertmanager_oracle.generator import Episode
from tests.servers.alertmanager_oracle.http_servers import LocalServer

CLUSTER = re.compile(r"obj\d{5}")
TOKEN = re.compile(r"obj\d{5}a\d{3}")
TARGET = re.compile(r"obj\d{5}x\d{2}")
FIRING_TOKEN = re.compile(rf"^firing ({TOKEN.pattern})", re.MULTILINE)
UNNAMED_ALERTS = re.compile(r"(\d+) more (?:alert|\()")
UNNAMED_ALARMS = re.compile(r"and (\d+) more$", re.MULTILINE)

RECOVERY = re.compile(r"##### \S+ (Resolved|Ended|OK)\b")
LATER_PAGE = re.compile(
    r"Since the last message|It got worse|It improved|The problem is back|maintenance window has ended"
    r"|acknowledgement has ended|was acknowledged, but|This problem ended before"
)
"""The explanations of what the paging guarantee allows after a first page. Any other page counts as a first one."""


class Message(NamedTuple):
    """A message from ``alertmanager`` or ``canopsis``. The text of the former has a line for each alert."""

    sender: str
    receiver: str
    received: float
    text: str


class Inbox(LocalServer):
    """All receivers, each at ``/SENDER/RECEIVER``."""

    def __init__(self):
        super().__init__()
        self.messages = []

    def respond(self, path, body):
        _, sender, receiver = path.split("/")
        if sender == "alertmanager":
            text = "\n".join(f"{alert['status']} {alert['annotations']['summary']}" for alert in body["alerts"])
        else:
            text = body["text"]
        self.messages.append(Message(sender, receiver, time.time(), text))
        return 200, b"ok"


@dataclass
class Comparison:
    """The messages that one receiver got about one episode. ``episode`` is None for those that name no episode."""

    receiver: str
    episode: Episode | None
    from_alertmanager: list[Message] = field(default_factory=list)
    from_canopsis: list[Message] = field(default_factory=list)
    reported_until: dict[str, float] = field(default_factory=dict)
    """When its source stopped reporting each alert, by token."""

    def __str__(self):
        about = self.episode and (self.episode.cluster, self.episode.story, self.episode.sender.name)
        return f"{self.receiver} about {about}"

    @property
    def pages(self):
        return [message for message in self.from_canopsis if not RECOVERY.match(message.text)]

    def list_notified_alerts(self):
        """Return the alerts that Alertmanager sent as firing, the oldest first."""
        tokens = {token for message in self.from_alertmanager for token in FIRING_TOKEN.findall(message.text)}
        alerts = [alert for alert in self.episode.alerts if alert.token in tokens] if tokens else []
        return sorted(alerts, key=lambda alert: alert.start)

    def list_first_pages(self):
        return self.pages[:1] + [page for page in self.pages[1:] if not LATER_PAGE.search(page.text)]

    def list_intended_pages(self):
        """Return the first pages for alerts that Alertmanager inhibited with an alert that is not their cause."""
        if not (self.episode and self.episode.has_rejected_cause):
            return []
        notified = {alert.token for alert in self.list_notified_alerts()}
        return [page for page in self.list_first_pages() if notified.isdisjoint(TOKEN.findall(page.text)[:1])]

    def find_missed_alerts(self):
        """Return the alerts that Alertmanager sent while their source reported them, and that no page covers."""
        # A count does not say which alerts it stands for. One that another page names does not need it.
        all_texts = "\n".join(page.text for page in self.pages)
        named_tokens, named_targets = set(TOKEN.findall(all_texts)), set(TARGET.findall(all_texts))
        missed, covered = self.list_notified_alerts(), []
        missed.sort(key=lambda alert: (alert.token in named_tokens, alert.target in named_targets))
        for page in self.pages:
            started = [alert for alert in missed if alert.start <= page.received]
            still_firing = [alert for alert in covered if alert.end > page.received]
            covered += _find_covered_alerts(page.text, started, still_firing)
            missed = [alert for alert in missed if alert not in covered]
        return [alert for alert in missed if self._was_sent_while_reported(alert)]

    def _was_sent_while_reported(self, alert):
        sent = (message for message in self.from_alertmanager if alert.token in FIRING_TOKEN.findall(message.text))
        return any(message.received < self.reported_until.get(alert.token, math.inf) for message in sent)


def _find_covered_alerts(text, candidates, covered_before):
    """Return the candidates that a page names or counts.

    A page lists some alerts of its own alarm, and some of the other alarms in the group. It counts the rest of each.
    A count includes what earlier pages have covered and still fires, so only the remainder of it is news.
    """
    tokens = set(TOKEN.findall(text))
    named_targets = set(TARGET.findall(text))
    own_targets = {alert.target for alert in (*candidates, *covered_before) if alert.token in tokens}
    listed_targets = named_targets - own_targets - set(TARGET.findall(text.partition("\n")[0]))

    def list_unnamed_alerts(alerts):
        return [alert for alert in alerts if alert.target in own_targets and alert.token not in tokens]

    def list_unnamed_targets(alerts):
        return list(dict.fromkeys(alert.target for alert in alerts if alert.target not in named_targets | own_targets))

    new_alert_count = sum(map(int, UNNAMED_ALERTS.findall(text))) - len(list_unnamed_alerts(covered_before))
    counted_alerts = list_unnamed_alerts(candidates)[: max(0, new_alert_count)]

    old_targets = list_unnamed_targets(covered_before)
    new_targets = [target for target in list_unnamed_targets(candidates) if target not in old_targets]
    new_target_count = sum(map(int, UNNAMED_ALARMS.findall(text))) - len(old_targets)
    counted_targets = old_targets + new_targets[:new_target_count] if new_target_count >= 0 else []

    return [
        alert
        for alert in candidates
        if alert.token in tokens or alert in counted_alerts or alert.target in (*listed_targets, *counted_targets)
    ]


def compare(episodes, messages, reported_until):
    """Return a comparison for each receiver and episode with any message."""
    episodes_by_cluster = {episode.cluster: episode for episode in episodes}
    messages_by_topic = defaultdict(lambda: defaultdict(list))
    for message in messages:
        for cluster in set(CLUSTER.findall(message.text)) or {""}:
            messages_by_topic[cluster, message.receiver][message.sender].append(message)
    return [
        Comparison(
            receiver, episodes_by_cluster.get(cluster), by_sender["alertmanager"], by_sender["canopsis"], reported_until
        )
        for (cluster, receiver), by_sender in sorted(messages_by_topic.items())
    ]


def count_messages(comparisons):
    totals = Counter()
    for comparison in comparisons:
        totals.update(
            {
                "Alertmanager": len(comparison.from_alertmanager),
                "Canopsis": len(comparison.from_canopsis),
                "first pages": len(comparison.list_first_pages()),
                "of them inhibited there": len(comparison.list_intended_pages()),
                "notified alerts": len(comparison.list_notified_alerts()),
                "missed": len(comparison.find_missed_alerts()),
            }
        )
    return totals
