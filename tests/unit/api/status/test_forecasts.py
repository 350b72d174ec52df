"""Hosts report their limits; the status and Prometheus show them."""

import pytest

from canopsis.core.forecasts import forecast
from canopsis.core.forecasts.forecast import Limit
from canopsis.store import forecasts
from tests.unit.api.status.test_routes import working

DISK = {"kind": "disk", "name": "var/log", "left": 60}


def test_forecast_is_reported_without_making_the_site_unhealthy():
    api = working()
    current_forecasts = [forecast.build_forecast("h1", Limit(**DISK)), forecast.build_forecast("h1", Limit("memory"))]
    api.database.answers[forecasts.current] = lambda: current_forecasts
    [status] = api.get("/api/v1/status", "reader").json["data"]
    assert status["forecasts"][0] == DISK | {"host": "h1", "state": "critical"}
    assert (status["healthy"], status["state"], status["problems"]) == (True, "well", [])
    metrics = api.get("/metrics", "reader").text
    assert 'canopsis_forecast_seconds{host="h1",kind="disk",name="var/log"} 60.0' in metrics
    assert 'canopsis_forecast_seconds{host="h1",kind="memory",name=""} +Inf' in metrics


def test_submitting_forecasts_requires_the_operator_role():
    api = working()
    assert api.call("PUT", "/api/v1/forecasts/h1", "reader", json={"limits": [DISK]}).status_code == 403
    assert api.call("PUT", "/api/v1/forecasts/h1", "operator", json={"limits": [DISK]}).status_code == 200
    assert api.database.calls_of(forecasts.put) == [["h1", [Limit(**DISK)]]]


@pytest.mark.parametrize(
    ("host", "limits", "field"),
    [
        ("a%20b", [], "host"),
        ("h1", [DISK | {"kind": "luck"}], "limits[0].kind"),
        ("h1", [DISK | {"left": -1}], "limits[0].left"),
        ("h1", [DISK] * 21, "limits"),
    ],
)
def test_invalid_forecast_returns_400(host, limits, field):
    answer = working().call("PUT", f"/api/v1/forecasts/{host}", "operator", json={"limits": limits})
    assert (answer.status_code, answer.json["field"]) == (400, field)
