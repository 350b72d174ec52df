"""What people do to an alert in a real Alertmanager reaches a site that knows its address."""

import json
import time
from contextlib import closing
from datetime import UTC, datetime
from itertools import count

import pytest

from tests.servers.alertmanager_oracle.http_servers import call, call_successfully
from tests.servers.alertmanager_oracle.test_alertmanager_oracle import RoutingAlertmanager
from tests.support.receiver import Receiver
from tests.support.servers import HOST, eventually
from tests.support.web import key_of

pytestmark = pytest.mark.long

THREE_READINGS = 35
NUMBERS = count()


def in_seconds(seconds):
    return datetime.fromtimestamp(time.time() + seconds, UTC).isoformat()


def let_pass(seconds):
    time.sleep(seconds)  # noqa: TID251 - the test shows that nothing happens in this time


class Source:
    """An Alertmanager with one alert, and the site that it posts to."""

    def __init__(self, web, folder):
        self.name, self.port = f"am{next(NUMBERS)}", web.port
        url = f"http://{HOST}:{web.port}/api/v1/sources/alertmanager/{self.name}"
        webhook = {"url": url, "http_config": {"authorization": {"credentials": key_of("operator")}}}
        route = {"receiver": "canopsis", "group_wait": "0s", "group_interval": "2s"}
        routing = {"route": route, "receivers": [{"name": "canopsis", "webhook_configs": [webhook]}]}
        self.server = RoutingAlertmanager(folder, receiver="", routing=routing)
        self.labels = {"alertname": "DiskFull", "instance": f"host-{self.name}"}

    def save_address(self):
        call(self.port, "PUT", f"/api/v1/alertmanagers/{self.name}", {"url": f"http://{HOST}:{self.server.port}"})

    def fire(self, lifetime=3600):
        alert = {"labels": self.labels, "startsAt": in_seconds(0), "endsAt": in_seconds(lifetime)}
        assert self.server.call("POST", "/api/v2/alerts", [alert]) == 200

    def recover(self):
        assert self.server.call("POST", "/api/v2/alerts", [{"labels": self.labels, "endsAt": in_seconds(0)}]) == 200

    def silence(self):
        silence = {"matchers": [{"name": "instance", "value": self.labels["instance"], "isRegex": False}]}
        silence |= {"startsAt": in_seconds(0), "endsAt": in_seconds(3600), "createdBy": "ann", "comment": "new disk"}
        return self.request(self.server.port, "POST", "/api/v2/silences", silence)["silenceID"]

    def expire(self, silence_id):
        assert self.server.call("DELETE", f"/api/v2/silence/{silence_id}") == 200

    def alarm(self):
        alarms = self.request(self.port, "GET", f"/api/v1/alarms?component={self.labels['instance']}")["data"]
        return alarms[0] if alarms else {"state": 0, "maintenance": None}

    def health(self):
        return self.request(self.port, "GET", f"/api/v1/source-health?search={self.name}")["data"][0]

    @staticmethod
    def request(*request):
        content = call_successfully(*request)
        return json.loads(content) if isinstance(content, bytes | str) else content


@pytest.fixture
def source(web, tmp_path):
    return Source(web, tmp_path / "alertmanager")


def test_a_silence_stops_the_escalation_and_the_alert_ends_and_returns_under_it(source):
    with closing(Receiver(said=b"ok")) as first, closing(Receiver(said=b"ok")) as second, source.server.running():
        for name, receiver in (("first", first), ("second", second)):
            fields = {"notifier": "mattermost", "settings": {"url": receiver.url}}
            call_successfully(source.port, "PUT", f"/api/v1/receivers/{name}", fields)
        rule = {"pattern": {"connector_name": source.name}, "after": "1s", "to": ["first"]}
        rule["escalate"] = [{"after": "30s", "to": ["second"]}]
        call_successfully(source.port, "PUT", "/api/v1/notification-rules/page", rule)
        source.save_address()
        source.fire()
        eventually(lambda: first.bodies, 30)
        group_key = source.alarm()["alert_group"]

        silence_id = source.silence()
        let_pass(40)
        assert second.bodies == []
        assert source.alarm()["maintenance"].items() >= {"author": "ann", "reason": "new disk"}.items()

        source.recover()
        eventually(lambda: source.alarm()["state"] == 0, 45)

        # Alertmanager has not sent the recovery, so it does not send this failure either.
        source.fire()
        source.expire(silence_id)
        eventually(lambda: source.alarm()["state"] == 2, 30)
        assert source.alarm()["alert_group"] == group_key is not None
        eventually(lambda: second.bodies, 60)


def test_an_alert_counts_again_when_its_silence_is_expired_or_the_address_is_deleted(source):
    with source.server.running():
        source.save_address()
        source.fire()
        eventually(lambda: source.alarm()["state"], 30)
        silence_id = source.silence()
        eventually(lambda: source.alarm()["maintenance"], 30)
        source.expire(silence_id)
        eventually(lambda: not source.alarm()["maintenance"], 30)

        source.silence()
        eventually(lambda: source.alarm()["maintenance"], 30)
        call_successfully(source.port, "DELETE", f"/api/v1/alertmanagers/{source.name}")
        eventually(lambda: not source.alarm()["maintenance"], 30)
        assert source.alarm()["state"] == 2


def test_no_alert_ends_because_alertmanager_is_unreachable_or_has_restarted(source):
    check = f"/api/v1/alertmanagers/{source.name}/check"
    with source.server.running():
        source.save_address()
        source.fire()
        eventually(lambda: source.alarm()["state"], 30)
        source.silence()
        eventually(lambda: source.alarm()["maintenance"], 30)
        assert source.request(source.port, "POST", check)["data"] == [{"works": True, "error": ""}]

    eventually(lambda: source.health()["read_error"], 30)
    assert source.health()["state"] == "warning"
    assert "refused" in source.request(source.port, "POST", check)["data"][0]["error"]
    with source.server.running():
        eventually(lambda: not source.health()["read_error"], 30)
        let_pass(THREE_READINGS)
        assert source.alarm()["state"] == 2
