"""The web server publishes the same event for a repeat, whether or not it has cached the alert's conversion."""

from datetime import UTC, datetime

import pytest

from canopsis.api.events import direct_alerts, sources_routes
from canopsis.core.role import Role
from canopsis.sources.webhooks import alertmanager
from canopsis.store import keyed_alerts
from tests.unit.api.auth.test_roles import person

PATH = "/api/v1/sources/alertmanager/prom/api/v2/alerts"


@pytest.fixture(autouse=True)
def empty_cache(monkeypatch):
    monkeypatch.setattr(direct_alerts, "_cache", direct_alerts._ConversionCache())


def alert(api, *, lifetime=240, **fields):
    return {
        "labels": {"alertname": "DiskFull", "instance": "db1:9100", "team": "dba"},
        "annotations": {"summary": "The disk is full."},
        "startsAt": "2023-01-01T00:00:00Z",
        "endsAt": datetime.fromtimestamp(api.now + lifetime, UTC).isoformat(),
        "generatorURL": "http://prom-a:9090/graph",
    } | fields


def test_a_repeat_is_not_converted_again(api, monkeypatch):
    api.post(PATH, [alert(api)])
    api.now += 60
    monkeypatch.setattr(alertmanager, "event_of", lambda *_alert: pytest.fail("the repeat was converted"))
    assert api.post(PATH, [alert(api)]).status_code == 200
    first, repeat = api.broker.events
    assert (repeat["timestamp"], repeat["alert_ends"]) == (api.now, api.now + 240)
    assert repeat["event_id"] != first["event_id"]


@pytest.mark.parametrize(
    ("path", "fields"),
    [
        (PATH, {}),
        (PATH, {"lifetime": -1}),
        (PATH, {"endsAt": None}),
        (PATH, {"status": "resolved"}),
        (PATH, {"startsAt": "2023-01-02T00:00:00Z"}),
        (PATH, {"annotations": {"summary": "The disk is 97 % full."}}),
        (PATH, {"annotations": {"summary": 'é "%s" }}', "ends_at": "soon"}}),
        (PATH, {"labels": {"alertname": "DiskFull", "instance": "db1", "team": "d" * 300}}),
        (PATH, {"generatorURL": "http://prom-b:9090/graph"}),
        (PATH.replace("/prom/", "/other/"), {}),
        (PATH + "?mapping=1", {}),
        (PATH + "?labels=team", {}),
        (PATH + "?timestamp=1672531200", {}),
    ],
)
def test_the_cache_does_not_change_the_events_of_the_next_post(api, monkeypatch, path, fields):
    api.database.answers |= {keyed_alerts.get_reports: lambda *_: {}, keyed_alerts.put_reports: lambda *_: None}
    api.post(PATH, [alert(api)])
    api.now += 60
    payload = [alert(api, labels={"alertname": "Down"}), alert(api, **fields), alert(api, labels={"alertname": "Up"})]
    api.post(path, payload)
    monkeypatch.setattr(sources_routes, "is_direct_post", lambda *_: False)
    api.post(path, payload)
    events = [event | {"event_id": ""} for event in api.broker.events[1:]]
    assert len(events) == 6
    assert events[:3] == events[3:]


def test_a_repeat_outside_the_senders_scope_is_rejected(api):
    api.database.roles["web"] = Role(id="web", rights=["*:*"], perimeter=["web*"])
    assert api.post(PATH, [alert(api)]).status_code == 200
    assert api.post(PATH, [alert(api)], role=person(api, ["web"])).status_code == 400
    assert len(api.broker.events) == 1


def test_a_full_cache_keeps_its_alerts_until_it_is_cleared(api, monkeypatch):
    first, second = (alert(api, labels={"alertname": name}, lifetime=9999) for name in ("First", "Second"))
    api.post(PATH, [first])
    [conversion] = direct_alerts._cache.by_key.values()
    monkeypatch.setattr(direct_alerts, "MAX_CACHED_BYTES", 1.5 * conversion.size)
    api.post(PATH, [second])
    assert list(direct_alerts._cache.by_key.values()) == [conversion]

    api.now += direct_alerts.CACHE_SECONDS + 1
    api.post(PATH, [second])
    assert [cached.names.resource for cached in direct_alerts._cache.by_key.values()] == ["Second"]
    assert [event["resource"] for event in api.broker.events] == ["First", "Second", "Second"]
