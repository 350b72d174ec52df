"""Whoever a real Alertmanager notifies about an alert that its source still reports, Canopsis must notify too."""

import json
import os
from contextlib import ExitStack
from dataclasses import dataclass, field

import pytest

from tests.servers.alertmanager_oracle.configuration import (
    RECEIVERS,
    forwarding_configuration,
    reference_configuration,
    site_configuration,
)
from tests.servers.alertmanager_oracle.generator import SENDERS, Episode, fixed_episodes, generate_episodes
from tests.servers.alertmanager_oracle.http_servers import call_successfully
from tests.servers.alertmanager_oracle.oracle import Comparison, Inbox, compare, count_messages
from tests.servers.alertmanager_oracle.player import Player
from tests.servers.alertmanager_oracle.prometheus import Exporter, Prometheus, ReportLog, SlowClock
from tests.servers.alertmanager_oracle.stopwatch import Stopwatch
from tests.servers.api.test_alertmanager import Alertmanager
from tests.support.checkout import ROOT
from tests.support.servers import eventually

pytestmark = [pytest.mark.long, pytest.mark.timeout(1200)]

SEED = int(os.environ.get("CANOPSIS_TEST_SEED", "2015"))
ALERT_COUNT = int(os.environ.get("CANOPSIS_TEST_ALERTS", "1000"))
SECONDS = 840
"""The last message can fall due after 13 minutes, and the site gets one more to send it.

A replica that was killed at 100 seconds goes on reporting an alert that ended meanwhile, until its last sample is five
minutes old. If that alert is a cause, its followers then get six minutes to recover.
"""

TRANSCRIPT = ROOT / "log" / "tests" / f"alertmanager-oracle-{SEED}.json"


@dataclass
class RoutingAlertmanager(Alertmanager):
    routing: dict = field(kw_only=True)

    def configuration(self):
        return json.dumps(self.routing)


@dataclass
class Run:
    episodes: list[Episode]
    comparisons: list[Comparison]
    longest_lag: float
    site_delays: list[int]

    @property
    def alert_count(self):
        return sum(len(episode.alerts) for episode in self.episodes)

    def count_messages_of(self, story):
        return {
            str(comparison): len(comparison.from_canopsis)
            for comparison in self.comparisons
            if comparison.episode and comparison.episode.story == story
        }

    def summarize(self):
        lines = [f"\nseed {SEED}: {self.alert_count} alerts, at most {self.longest_lag:.0f} s late"]
        lines.append(f"seconds from an alert to its message: {self.site_delays}")
        for receiver in (*RECEIVERS, "all"):
            counts = count_messages([item for item in self.comparisons if receiver in (item.receiver, "all")])
            lines.append(f"{receiver:16}" + ", ".join(f"{name} {count}" for name, count in counts.items()))
        return "\n".join(lines)


def describe_failures(lines):
    return "\n".join([f"{len(lines)} failures; the messages are in {TRANSCRIPT}", *lines])


def start_replicas(stack, folder, *, exporter, report_log, reference_port, forwarder_ports, web_port):
    """Start two replicas for each sender. They post to the reference Alertmanager, and towards Canopsis."""
    replicas = []
    for sender in SENDERS:
        prefix = f"/api/v1/sources/alertmanager/{sender.name}/mapping-{sender.mapping}" if sender.is_direct else "/"
        ports = [web_port] if sender.is_direct else forwarder_ports
        if sender.seconds_slow:
            ports = [stack.enter_context(SlowClock(sender, port).running()).server_port for port in ports]
        alertmanagers = [(reference_port, "/"), *((port, prefix) for port in ports)]
        for number in (0, 1):
            targets = [*alertmanagers, (report_log.server_port, f"/{sender.name}/{number}")]
            options = {"sender": sender, "replica": number, "exporter": exporter, "alertmanagers": targets}
            replica = Prometheus(folder / f"{sender.name}-{number}", **options)
            stack.callback(replica.kill)
            replica.launch()
            replicas.append(replica)
    eventually(lambda: all(replica.is_responding() for replica in replicas), 90)
    return replicas


@pytest.fixture(scope="module")
def run(web, tmp_path_factory):
    episodes = generate_episodes(SEED, ALERT_COUNT) + fixed_episodes()
    folder = tmp_path_factory.mktemp("monitoring")
    with Inbox().running() as inbox, Exporter(episodes).running() as exporter, ExitStack() as stack:

        def start_alertmanager(name, routing):
            return stack.enter_context(RoutingAlertmanager(folder / name, receiver="", routing=routing).running()).port

        reference_port = start_alertmanager("reference", reference_configuration(inbox.url))
        # These two are replicas that have lost each other, so Canopsis gets each notification twice.
        forwarder_ports = [start_alertmanager(f"forwarder-{n}", forwarding_configuration(web.port)) for n in (0, 1)]
        for path, fields in site_configuration(inbox.url, forwarder_ports[0]):
            call_successfully(web.port, "PUT", f"/api/v1/{path}", fields)
        stopwatch = stack.enter_context(Stopwatch(web.port).running())
        stopwatch.configure_site()
        report_log = stack.enter_context(ReportLog().running())
        replicas = start_replicas(
            stack,
            folder,
            exporter=exporter,
            report_log=report_log,
            reference_port=reference_port,
            forwarder_ports=forwarder_ports,
            web_port=web.port,
        )
        player = Player(web.port, [reference_port, *forwarder_ports], exporter, replicas, stopwatch)
        player.play(SECONDS)
        site_delays = stopwatch.list_delays()
        messages = [message._replace(received=message.received - exporter.began) for message in inbox.messages]
    reported_until = {token: end - exporter.began for token, end in report_log.find_ends().items()}
    TRANSCRIPT.parent.mkdir(parents=True, exist_ok=True)
    TRANSCRIPT.write_text(json.dumps(messages, indent=1))
    assert player.acknowledged_alarms, "the acknowledgements found no alarm"
    comparisons = compare(episodes, messages, reported_until)
    result = Run(episodes, comparisons, longest_lag=player.longest_lag, site_delays=site_delays)
    print(result.summarize())  # noqa: T201 - the result of the run
    return result


def test_the_alerts_were_sent_on_time(run):
    assert run.longest_lag < 25, "this machine is too busy for so many alerts, so the other results are not reliable"


def test_the_site_kept_up_with_the_alerts(run):
    assert max(run.site_delays) < 30, "the site or this machine is too slow, so the other results are not reliable"


def test_each_receiver_that_alertmanager_notifies_gets_a_message_that_names_or_counts_the_alert(run):
    notified = {alert.token for comparison in run.comparisons for alert in comparison.list_notified_alerts()}
    assert len(notified) > run.alert_count * 2 / 3, "Alertmanager notified too little for a comparison"
    missed = [
        f"{alert.token} to {comparison}" for comparison in run.comparisons for alert in comparison.find_missed_alerts()
    ]
    assert not missed, describe_failures(missed)


def test_nobody_gets_more_first_pages_about_a_group_than_messages_from_alertmanager(run):
    louder = [
        str(comparison)
        for comparison in run.comparisons
        if len(comparison.list_first_pages()) - len(comparison.list_intended_pages())
        > len(comparison.from_alertmanager)
    ]
    assert not louder, describe_failures(louder)


def test_200_alerts_that_join_one_alarm_send_each_receiver_at_most_three_messages(run):
    counts = run.count_messages_of("crowd")
    assert 1 <= min(counts.values()) <= max(counts.values()) <= 3, counts


def test_a_second_replica_and_restarts_send_no_message(run):
    counts = run.count_messages_of("replicas")
    assert set(counts.values()) == {1}, counts
