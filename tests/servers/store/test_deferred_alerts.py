"""Requests about keyed alerts wait in the web server's spool while the database is unavailable."""

from dataclasses import replace
from functools import partial

import pytest

from canopsis.api.http.call import EXTENSION, create_site
from canopsis.api.keyed_alerts import deferred
from canopsis.errors import StoreError
from canopsis.store import keyed_alerts
from tests.servers.store import test_inbound_formats
from tests.servers.store.test_inbound_formats import KEY, Site, problem, recovery

database = test_inbound_formats.database


class FailingDatabase:
    """Fails the store functions in ``failing``."""

    def __init__(self, database):
        self._database, self.failing = database, ()

    def ask(self, function, *args, **kwargs):
        if function in self.failing:
            raise StoreError("no primary")
        return self._database.ask(function, *args, **kwargs)


class SpoolingSite(Site):
    def __init__(self, database, db, folder):
        self.failover = FailingDatabase(database)
        super().__init__(self.failover, db)
        extensions = self.web.client.application.extensions
        plain = extensions[EXTENSION]
        self.api = extensions[EXTENSION] = create_site(
            replace(plain.settings, spool=folder), plain.backend, plain.endpoints
        )

    def lose_database(self):
        self.failover.failing = keyed_alerts.get_all, keyed_alerts.put_all

    def forward(self):
        while self.api.spool.requests.has_backlog():
            self.api.spool.requests.forward(partial(deferred.replay, self.api))

    def recover(self):
        self.failover.failing = ()
        self.forward()


@pytest.fixture
def site(database, store, tmp_path, monkeypatch):
    # This broker runs the engines before it confirms, which can take seconds on a busy machine.
    monkeypatch.setattr("canopsis.api.backend.spool.MAX_PUBLISH_WAIT", 60)
    return SpoolingSite(database, store, tmp_path)


def test_a_trigger_opens_its_alarm_with_its_own_time_and_the_key_that_was_returned(site, tmp_path):
    site.lose_database()
    received = site.web.now
    response = site.pagerduty("trigger", None)
    assert response.status_code == 202
    assert [KEY in request.body.decode() for request in waiting_requests(site)] == [False]
    site.wait(30)
    site.web.now = site.now
    with pytest.raises(StoreError):
        site.forward()
    site.recover()
    assert [(event.state, event.timestamp) for event in site.logged()] == [(2, received)]
    site.pagerduty("resolve", response.json["dedup_key"])
    assert site.states() == {"db1/Disk is full": 0}
    assert not list(tmp_path.glob("*/rejected"))


def waiting_requests(site):
    requests = []

    def record_and_fail(batch):
        requests.extend(batch)
        raise StoreError("no primary")

    with pytest.raises(StoreError):
        site.api.spool.requests.forward(record_and_fail)
    return requests


def test_a_close_waits_for_the_request_that_opens_its_alert(site):
    site.lose_database()
    assert site.request("/v2/alerts", json={"message": "Disk", "alias": "a", "entity": "db1"}).status_code == 202
    site.failover.failing = ()
    assert site.request("/v2/alerts/a/close?identifierType=alias").status_code == 202
    site.recover()
    assert list(site.states().values()) == [0]


def test_a_recovery_during_the_outage_ends_an_alarm_from_before_it(site):
    site.zabbix(problem(1))
    site.lose_database()
    assert site.zabbix(recovery(1)).status_code == 200
    site.recover()
    assert site.states() == {"db1/Log error": 0}


def test_a_request_waits_if_the_database_fails_after_the_lookup(site):
    site.failover.failing = (keyed_alerts.put_all,)
    assert site.pagerduty("trigger", "a").status_code == 202
    site.recover()
    assert site.states() == {"db1/Disk is full": 2}


def test_an_invalid_request_is_rejected_at_once(site):
    site.lose_database()
    assert site.pagerduty("trigger", "a", summary="").status_code == 400
    assert not site.api.spool.requests.has_backlog()


def test_a_waiting_request_cannot_close_an_alert_outside_its_scope(site):
    site.web.add_role("web", ["sources:create"], ["component:web1"])
    site.zabbix(problem(1))
    site.lose_database()
    headers = {"Authorization": f"Bearer {test_inbound_formats.key_of('web')}"}
    response = site.web.client.post("/api/v1/sources/zabbix-connector/z1", json=recovery(1), headers=headers)
    assert response.status_code == 200
    site.recover()
    assert site.states() == {"db1/Log error": 2}
