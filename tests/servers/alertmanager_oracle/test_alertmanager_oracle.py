"""Whoever a real Alertmanager notifies about an alert, Canopsis must notify too, and without more noise."""

import json
import os
import threading
from collections import Counter
from contextlib import ExitStack
from dataclasses import dataclass, field

import pytest

from tests.servers.alertmanager_oracle.generator import SENDERS, Episode, generate_episodes, two_replicas
from tests.servers.alertmanager_oracle.oracle import Inbox, find_missed_alerts
from tests.servers.alertmanager_oracle.player import Player, alertmanager_configuration, configure_site
from tests.servers.api.test_alertmanager import Alertmanager
from tests.support.checkout import ROOT

pytestmark = pytest.mark.long

SEED = int(os.environ.get("CANOPSIS_TEST_SEED", "2015"))
ALERT_COUNT = int(os.environ.get("CANOPSIS_TEST_ALERTS", "1000"))
SECONDS = 660
"""The last alert starts after five minutes, and its summary can take five more."""

TRANSCRIPT = ROOT / "log" / "tests" / f"alertmanager-oracle-{SEED}.json"


@dataclass
class RoutingAlertmanager(Alertmanager):
    routing: dict = field(kw_only=True)

    def configuration(self):
        return json.dumps(self.routing)


def queue_episode(number, sender, story, starts, **options):
    """Return alerts that all share one alarm."""
    subject = f"obj9{number:04}"
    labels = {"alertname": "QueueFull", "instance": subject, "team": "web", "severity": "critical"}
    episode = Episode(subject, sender, labels, story=story, shape="queue", **options)
    for index, start in enumerate(starts):
        episode.fire(start, endpoint=f"queue{index}")
    return episode


def fixed_episodes():
    episodes = []
    for sender in SENDERS:
        for label in ("prometheus_replica", None):
            episodes.append(queue_episode(len(episodes), sender, "replicas", [10], replicas=two_replicas(60, label)))
        if sender.name in ("webhook", "direct"):
            episodes.append(queue_episode(len(episodes), sender, "crowd", [10 + 1.4 * index for index in range(200)]))
            overflow = queue_episode(len(episodes), sender, "overflow", [10 + index / 4 for index in range(300)])
            overflow.fire(120, team="dba")
            episodes.append(overflow)
    return episodes


@dataclass
class Run:
    episodes: list[Episode]
    inbox: Inbox
    began: float
    longest_lag: float

    def message_counts(self, story):
        return {
            (episode.subject, receiver): len(self.inbox.messages[receiver, episode.subject])
            for episode in self.episodes
            if episode.story == story
            for receiver in self.inbox.notified[episode.alerts[0].token]
        }


@pytest.fixture(scope="module")
def run(web, tmp_path_factory):
    episodes = generate_episodes(SEED, ALERT_COUNT) + fixed_episodes()
    with Inbox() as inbox, ExitStack() as stack:
        threading.Thread(target=inbox.serve_forever, daemon=True).start()
        stack.callback(inbox.shutdown)
        configure_site(web.port, inbox.url)
        ports = []
        # The second Alertmanager is a replica that has lost its peer, so Canopsis gets each notification twice.
        for inbox_url in (inbox.url, None):
            routing = alertmanager_configuration(web.port, inbox_url)
            server = RoutingAlertmanager(tmp_path_factory.mktemp("alertmanager"), receiver="", routing=routing)
            ports.append(stack.enter_context(server.running()).port)
        player = Player(web.port, ports)
        player.play(episodes, SECONDS)
    assert player.acknowledged_alarms, "the acknowledgements found no alarm"
    transcript = {
        f"{subject} {receiver}": [(round(message.received - player.began), message.text) for message in messages]
        for (receiver, subject), messages in inbox.messages.items()
    }
    TRANSCRIPT.write_text(json.dumps(transcript, indent=1, sort_keys=True))
    return Run(episodes, inbox, began=player.began, longest_lag=player.longest_lag)


def test_the_alerts_were_sent_on_time(run):
    assert run.longest_lag < 25, "this machine is too busy for so many alerts, so the other results are not reliable"


def test_each_receiver_that_alertmanager_notifies_gets_a_message_that_names_or_counts_the_alert(run):
    alerts = [alert for episode in run.episodes for alert in episode.alerts]
    receiver_counts = [len(run.inbox.notified[alert.token]) for alert in alerts]
    assert receiver_counts.count(0) < len(alerts) / 5, "Alertmanager notified too little for a comparison"
    missed = [
        (alert.token, receiver, episode.story, episode.shape, episode.sender.name)
        for episode in run.episodes
        for receiver, alert in find_missed_alerts(run.inbox, episode, run.began)
    ]
    summary = f"seed {SEED}: {len(alerts)} alerts, {sum(receiver_counts)} notifications, {len(missed)} missed"
    print(*(" | ".join(row) for row in missed), summary, sep="\n")  # noqa: T201 - the result of the run
    assert not Counter(row[2] for row in missed), f"{summary}; the messages are in {TRANSCRIPT}"


def test_200_alerts_that_join_one_alarm_send_each_receiver_at_most_three_messages(run):
    counts = run.message_counts("crowd")
    assert 1 <= min(counts.values()) <= max(counts.values()) <= 3, counts


def test_a_second_replica_sends_no_message(run):
    counts = run.message_counts("replicas")
    assert set(counts.values()) == {1}, counts
