"""One alert stays one alert, whichever source or replica reports it, from the payload to the stored alarm."""

import json
from datetime import UTC, datetime

import pytest

from canopsis.core.alarms import alert_overflow
from canopsis.engines.alarm import engine
from canopsis.sources.webhook import WebhookRequest, sources
from tests.unit.engines.engines_fakes import NOW
from tests.unit.engines.memory_chain import MemoryChain

LIFETIME = 240


def time_text(seconds):
    return datetime.fromtimestamp(NOW + seconds, UTC).isoformat()


def alert(start, *, end=None, replica="", link="", **labels):
    labels = {"alertname": "Slow", "instance": "web:9100", "severity": "critical"} | labels
    fields = {"labels": labels | ({"prometheus_replica": replica} if replica else {}), "startsAt": time_text(start)}
    return fields | ({"endsAt": time_text(end)} if end is not None else {}) | ({"generatorURL": link} if link else {})


class Site:
    """Times are seconds since the start of the test."""

    def __init__(self):
        self.chain = MemoryChain(crashes=False)

    def at(self, seconds):
        self.chain.wait(NOW + seconds - self.chain.store.now)
        return self

    def webhook(self, *alerts, source="am", **fields):
        """An alert with an end is resolved."""
        alerts = [sent | {"status": "resolved" if "endsAt" in sent else "firing"} for sent in alerts]
        alerts = [sent | {"fingerprint": repr(sorted(sent["labels"].values()))} for sent in alerts]
        return self._post({"alerts": alerts} | fields, source)

    def direct(self, *alerts, source="prom"):
        """An alert without an end gets the one that Prometheus would announce."""
        ends = time_text(self.chain.store.now - NOW + LIFETIME)
        return self._post([{"endsAt": ends} | sent for sent in alerts], source)

    def _post(self, payload, source):
        now = self.chain.store.now
        events = sources().things["alertmanager"].map(payload, WebhookRequest(now, name=source, mapping=2))
        for event in events:
            self.send(event | {"connector": "alertmanager", "connector_name": source, "timestamp": now})
        return self

    def send(self, event):
        self.chain._send(json.dumps(event | {"event_id": self.chain.store.new_id()}).encode())

    def acknowledge(self):
        names = {name: self.alarm[name] for name in ("component", "resource", "source_type")}
        self.send(names | {"event_type": "ack", "connector": "canopsis", "connector_name": "api", "author": "ann"})
        assert self.is_acknowledged

    @property
    def alarm(self):
        return self.chain.open_alarm()

    @property
    def state(self):
        return self.alarm["state"] if self.alarm else 0

    @property
    def is_acknowledged(self):
        return self.alarm["ack"] is not None

    @property
    def count(self):
        return len(self.alarm["alerts"])


@pytest.fixture
def site():
    return Site()


class TestReplicas:
    def test_the_repeats_of_replicas_with_their_own_links_extend_the_alert_and_publish_nothing(self, site, monkeypatch):
        first, second = alert(0, link="http://prom-a:9090/graph"), alert(7, link="http://prom-b:9090/graph")
        site.at(10).direct(first, second)
        with monkeypatch.context() as patch:
            patch.setattr(engine, "_publish_alert", lambda *_change: pytest.fail("a repeat was published"))
            site.at(70).direct(first).at(80).direct(second)
        site.chain.restart()
        site.at(71 + LIFETIME)
        [stored] = site.alarm["alerts"]
        assert sorted(reporter["ends"] - NOW for reporter in stored["reporters"]) == [70 + LIFETIME, 80 + LIFETIME]
        assert [site.at(moment).state for moment in (79 + LIFETIME, 81 + LIFETIME)] == [2, 0]

    @pytest.mark.parametrize(("ended", "firing"), ["ab", "ba"])
    def test_an_alert_fires_until_its_last_replica_recovers(self, site, ended, firing):
        site.at(10).webhook(alert(0, replica="a"), alert(0, replica="b"))
        site.at(300).webhook(alert(0, replica=firing), alert(0, end=290, replica=ended))
        assert site.at(900).state == 2
        assert site.webhook(alert(0, end=890, replica=firing)).state == 0

    def test_a_replica_takes_over_within_one_request_without_ending_the_acknowledgement(self, site):
        site.at(10).webhook(alert(0, replica="a")).acknowledge()
        site.at(40).webhook(alert(0, end=35, replica="a"), alert(20, replica="b"))
        assert (site.state, site.is_acknowledged) == (2, True)

    @pytest.mark.parametrize(
        ("first", "second"),
        [
            ({"start": 0, "replica": "a"}, {"start": 0, "replica": "b"}),
            ({"start": 0, "link": "http://prom-a:9090/graph"}, {"start": 0, "link": "http://prom-b:9090/graph"}),
            ({"start": 0}, {"start": 5}),
        ],
        ids=["label", "link", "start"],
    )
    def test_direct_replicas_do_not_end_each_other_however_often_one_repeats_its_recovery(self, site, first, second):
        site.at(10).direct(alert(**first), alert(**second))
        for moment in (70, 130, 190):
            site.at(moment).direct(alert(**first), alert(**second, end=65))
            assert site.state == 2
        assert site.at(200).direct(alert(**first, end=195)).state == 0

    def test_a_silent_replica_counts_until_the_end_that_it_announced(self, site):
        site.at(10).direct(alert(0, replica="a"), alert(0, replica="b"))
        site.at(70).direct(alert(0, end=65, replica="b"))
        assert site.at(9 + LIFETIME).state == 2
        assert site.at(11 + LIFETIME).state == 0

    def test_a_restarted_replica_is_no_new_alert_while_the_other_fires(self, site):
        site.at(10).webhook(alert(-1200, replica="a"), alert(-1200, replica="b")).acknowledge()
        site.at(300).webhook(alert(-1200, end=280, replica="a"), alert(-1200, replica="b"))
        site.at(900).webhook(alert(800, replica="a"), alert(-1200, replica="b"))
        assert site.is_acknowledged

    def test_a_later_start_in_all_replicas_is_a_new_alert_that_their_recoveries_end(self, site):
        site.at(10).webhook(alert(0, replica="a"), alert(0, replica="gone")).acknowledge()
        site.at(900).webhook(alert(880, replica="a"), alert(885, replica="b"))
        assert not site.is_acknowledged
        assert site.at(999).webhook(alert(880, end=990, replica="a"), alert(885, end=990, replica="b")).state == 0

    def test_replicas_that_keep_changing_their_names_do_not_grow_the_alarm(self, site):
        sizes = []
        for number in range(100, 200):
            site.at(number).webhook(alert(0, replica=f"pod-{number}"))
            sizes.append(len(json.dumps(site.alarm["alerts"])))
        assert sizes[-1] == sizes[50]

    def test_a_merged_alert_also_fires_until_its_last_replica_recovers(self, site, monkeypatch):
        monkeypatch.setattr(alert_overflow, "MAX_ALERTS", 0)
        site.at(10).webhook(alert(0, replica="a"), alert(0, replica="b"))
        assert site.at(20).webhook(alert(0, end=15, replica="a")).state == 2
        assert site.at(30).webhook(alert(0, end=25, replica="b")).state == 0


class TestSources:
    @pytest.mark.parametrize("post", [Site.webhook, Site.direct])
    @pytest.mark.parametrize("start", [-600, 75])
    def test_another_start_from_another_source_is_an_alert_of_its_own(self, site, post, start):
        post(site.at(10), alert(0), source="eu").acknowledge()
        post(site.at(80), alert(start), source="us")
        assert (site.count, site.is_acknowledged) == (2, False)
        for moment in (90, 100):
            post(site.at(moment), alert(0, end=85), source="eu")
            post(site, alert(start), source="us")
            assert (site.state, site.count) == (2, 1)
        assert post(site.at(110), alert(start, end=105), source="us").state == 0

    def test_starts_within_a_minute_are_one_alert_that_fires_while_either_source_reports_it(self, site):
        site.at(10).webhook(alert(0), source="eu").acknowledge()
        site.at(70).webhook(alert(60), source="us")
        assert (site.count, site.is_acknowledged) == (1, True)
        for moment in (90, 100):
            assert site.at(moment).webhook(alert(0, end=85), source="eu").state == 2
        assert site.at(110).webhook(alert(60, end=105), source="us").state == 0

    def test_the_recovery_of_an_alert_that_never_arrived_does_not_end_that_of_another_cluster(self, site):
        site.at(10).webhook(alert(0), source="eu")
        assert site.at(500).webhook(alert(400, end=490), source="us").state == 2

    def test_another_member_of_an_alertmanager_cluster_can_deliver_the_recovery(self, site):
        site.at(10).webhook(alert(0), source="am1")
        assert site.at(500).webhook(alert(0, end=490), source="am2").state == 0

    @pytest.mark.parametrize("start_after_restart", [0, 120])
    def test_prometheus_ends_its_alert_although_alertmanager_relayed_it_too(self, site, start_after_restart):
        site.at(1).direct(alert(0)).at(30).webhook(alert(0))
        site.at(130).direct(alert(start_after_restart))
        assert site.count == 1
        assert site.at(200).direct(alert(start_after_restart, end=195)).state == 0

    def test_an_ok_without_a_key_ends_only_the_report_of_its_own_source(self, site):
        for source in ("eu", "us"):
            site.chain.check(2, connector_name=source, alert_fingerprint="queue")
        site.chain.check(0, connector_name="us")
        assert site.state == 2
        site.chain.check(0, connector_name="eu")
        assert site.state == 0

    def test_recoveries_of_two_sources_count_even_if_they_overtake_each_other(self, site):
        site.at(10).webhook(alert(0), source="eu").webhook(alert(5), source="us")
        site.at(100).webhook(alert(5, end=90), source="us")
        recovery = {"alerts": [alert(0, end=90) | {"status": "resolved", "fingerprint": "own"}]}
        [event] = sources().things["alertmanager"].map(recovery, WebhookRequest(NOW + 99.9, mapping=2))
        event["alert_fingerprint"] = site.alarm["alerts"][0]["fingerprint"]
        site.send(event | {"connector": "alertmanager", "connector_name": "eu", "timestamp": NOW + 99.9})
        assert site.state == 0


class TestEarlierStarts:
    @pytest.mark.parametrize("post", [Site.webhook, Site.direct])
    @pytest.mark.parametrize(("old_start", "new_start"), [(-600, 30), (0, 30), (0, 200)])
    def test_an_old_recovery_does_not_end_a_new_alert(self, site, post, old_start, new_start):
        post(site.at(10), alert(old_start))
        post(site.at(20), alert(old_start, end=15))
        post(site.at(new_start + 1), alert(new_start))
        assert post(site.at(new_start + 5), alert(old_start, end=15)).state == 2
        assert post(site.at(new_start + 9), alert(new_start, end=new_start + 8)).state == 0

    def test_an_old_recovery_that_arrives_only_after_the_new_alert_does_not_end_it(self, site):
        site.at(10).webhook(alert(0)).at(40).webhook(alert(30))
        assert site.at(50).webhook(alert(0, end=20)).state == 2

    def test_a_recovery_counts_if_alertmanager_has_moved_its_start_back(self, site):
        site.at(10).webhook(alert(0))
        assert site.at(900).webhook(alert(-600, end=890)).state == 0

    @pytest.mark.parametrize("delay", [5, 200])
    @pytest.mark.parametrize("second_source", ["am", "other"])
    def test_a_delayed_failure_does_not_reopen_an_ended_alert(self, site, delay, second_source):
        site.at(10).webhook(alert(0), externalURL="http://am-0").at(20).webhook(
            alert(0, end=15), externalURL="http://am-0"
        )
        site.at(20 + delay).webhook(alert(0), source=second_source, externalURL="http://am-1")
        assert site.chain.states() == [0]

    def test_a_delayed_direct_post_does_not_reopen_an_ended_alert(self, site):
        site.at(10).direct(alert(0)).at(20).direct(alert(0, end=15))
        assert site.at(25).direct(alert(0, end=10 + LIFETIME)).state == 0

    def test_an_alert_that_returns_with_its_old_start_is_not_lost(self, site):
        site.at(10).webhook(alert(0), externalURL="http://am").at(20).webhook(alert(0, end=15), externalURL="http://am")
        assert site.at(25).webhook(alert(0), externalURL="http://am").state == 2

    def test_a_prometheus_that_goes_on_reporting_an_ended_start_reopens_it(self, site):
        site.at(10).direct(alert(0)).at(20).direct(alert(0, end=15))
        assert site.at(80).direct(alert(0)).state == 2


class TestRestarts:
    @pytest.mark.parametrize("fields", [{}, {"replica": "a"}, {"link": "http://prom:9090/graph"}])
    def test_a_restart_of_prometheus_keeps_the_alert_and_its_acknowledgement(self, site, fields):
        site.at(10).direct(alert(-1200, **fields)).acknowledge()
        for moment in range(130, 900, 60):
            site.at(moment).direct(alert(125, **fields))
        assert site.is_acknowledged
        assert "newalert" not in [step["type"] for step in site.alarm["steps"]]

    def test_the_first_recovery_after_a_restart_ends_the_alert(self, site):
        site.at(10).direct(alert(-1200)).at(30).direct(alert(25))
        assert site.at(40).direct(alert(25, end=35)).state == 0

    def test_a_start_after_the_announced_end_is_a_new_alert(self, site):
        site.at(10).direct(alert(0)).acknowledge()
        site.chain.store.now = NOW + 20 + LIFETIME  # Before the timer has fired.
        assert not site.direct(alert(15 + LIFETIME)).is_acknowledged

    def test_a_repeated_attack_in_wazuh_is_new_although_the_last_one_has_not_expired(self, site):
        def report(moment):
            attack = {"rule": {"id": "5712", "level": 15}, "agent": {"name": "web"}, "timestamp": time_text(moment)}
            [event] = sources().things["wazuh"].map(attack, WebhookRequest(site.at(moment).chain.store.now))
            site.send(event | {"connector": "wazuh", "connector_name": "siem"})

        report(10)
        site.acknowledge()
        report(600)
        assert not site.is_acknowledged


class TestMilderTwins:
    @pytest.mark.parametrize(("worse", "milder"), [("critical", "warning"), ("warning", "info"), ("P1", "P3")])
    def test_an_acknowledgement_covers_an_alert_that_differs_only_by_a_milder_severity(self, site, worse, milder):
        site.at(10).webhook(alert(0, severity=worse)).acknowledge()
        site.at(30).webhook(alert(20, severity=milder))
        assert (site.count, site.is_acknowledged) == (2, True)

    def test_the_warning_that_replaces_an_acknowledged_critical_alert_stays_acknowledged(self, site):
        site.at(10).webhook(alert(0)).acknowledge()
        site.at(300).webhook(alert(0, end=290), alert(0, severity="warning"))
        assert (site.state, site.is_acknowledged) == (1, True)
        assert not site.at(400).webhook(alert(390)).is_acknowledged

    @pytest.mark.parametrize("labels", [{"severity": "warning", "team": "dba"}, {"severity": "page"}])
    def test_any_other_alert_ends_the_acknowledgement(self, site, labels):
        site.at(10).webhook(alert(0)).acknowledge()
        assert not site.at(30).webhook(alert(20, **labels)).is_acknowledged

    def test_the_warning_of_another_cluster_ends_the_acknowledgement(self, site):
        site.at(10).webhook(alert(0), source="eu").acknowledge()
        assert not site.at(30).webhook(alert(20, severity="warning"), source="us").is_acknowledged
