"""Broker and database outages under load: engines wait, the API sends Retry-After, and the site recovers."""

import json
import os
import time
import uuid

import pytest

from canopsis.client.apiclient import PREFIX, RETRIES
from tests.site.local_site import LocalSite, eventually, status_of
from tests.site.steady_load import RATE, under_load

pytestmark = pytest.mark.long

OUTAGE = float(os.environ.get("CANOPSIS_TEST_OUTAGE", "10"))
"""The duration of an outage in seconds."""

SERVERS = ("rabbitmq-server", "mongodb")


@pytest.mark.parametrize("server", SERVERS)
def test_engines_survive_a_prolonged_server_outage_under_load(site, server):
    before = site.engines()
    with under_load(site) as load:
        site.kill(server)
        site.good("service", server, "stop")
        eventually(lambda: status_of(site.port, "/api/v1/readyz") == 503, 30, "/readyz answers 503")
        assert status_of(site.port, "/api/v1/healthz") == 200
        check_refusal(site, server)
        time.sleep(OUTAGE)  # noqa: TID251 - the outage
        check_refusal(site, server)
        site.good("service", server, "start")
        site.ready()
        load.more(RATE)
    assert site.engines() == before, "an engine did not live through the outage"
    site.good("hypcontrol", "status")


def check_refusal(site: LocalSite, server: str):
    """Assert that a request that needs the server, from a client that retries, gets a 503 with Retry-After."""
    if server == "mongodb":
        # API keys are stored in the database, so authentication fails too.
        response = site.ask("GET", "alarms")
    else:
        event = {"connector": "test", "connector_name": "away", "component": uuid.uuid4().hex, "state": 0}
        response = site.api.call("POST", f"{PREFIX}/events", json.dumps(event).encode(), headers=RETRIES)
    assert response.status == 503, f"{response.status} {response.content[:300]!r}"
    assert response.retry_after > 0
    assert response.content_type == "application/problem+json"


@pytest.mark.parametrize("server", SERVERS)
def test_the_site_recovers_from_a_server_crash_and_restart_under_load(site, server):
    with under_load(site) as load:
        old = site.kill(server)
        site.runs_again(server, old, timeout=120)
        site.ready()
        load.more(RATE)
