"""Responses while a restore has not finished."""

import pytest

from canopsis.api.auth.restore_watch import RestoreWatch
from canopsis.api.backend.cache import CACHE_TTL
from canopsis.store import migrations
from tests.unit.api.api_fakes import FakeDatabase

EVENT = {"connector": "nagios", "connector_name": "n1", "component": "web1", "state": 2}


@pytest.mark.parametrize(("restoring", "statuses"), [(False, [401, 403, 404]), (True, [503, 503, 503])])
def test_a_missing_key_role_or_document_returns_503_during_a_restore(api, restoring, statuses):
    api.database.restoring = restoring
    api.database.users["some-operator"].roles[:] = ["not-restored-yet"]
    responses = [
        api.post("/api/v1/events", EVENT, "nobody"),
        api.post("/api/v1/events", EVENT, "operator"),
        api.get("/api/v1/alarms/not-restored-yet"),
    ]
    assert [response.status_code for response in responses] == statuses
    assert all(("Retry-After" in response.headers) == restoring for response in responses)


def test_accepted_requests_do_not_check_for_a_restore(api):
    assert api.post("/api/v1/events", EVENT).status_code == 202
    assert api.database.calls_of(migrations.has_unfinished_restore) == []


def test_a_request_without_credentials_is_still_denied_while_the_database_is_unavailable(api):
    api.database.away = "no primary"
    assert api.post("/api/v1/events", EVENT, None).status_code == 401


def test_repeated_checks_for_a_running_restore_make_one_database_query():
    database = FakeDatabase()
    watch = RestoreWatch(database, clock=lambda: 0.0)
    assert not any(watch.is_unfinished() for _ in range(10))
    assert len(database.calls_of(migrations.has_unfinished_restore)) == 1


def test_a_finished_restore_counts_as_running_until_cached_key_lookups_expire():
    database = FakeDatabase(restoring=True)
    watch = RestoreWatch(database, clock=lambda: database.clock)

    def is_unfinished_at(seconds):
        database.clock = seconds
        return watch.is_unfinished()

    assert is_unfinished_at(0)
    assert is_unfinished_at(CACHE_TTL - 0.1)
    database.restoring = False
    assert is_unfinished_at(CACHE_TTL + 0.1)
    assert not is_unfinished_at(2 * CACHE_TTL)
