"""Warnings in the response to a webhook payload."""

from __future__ import annotations


def alert(instance: str, team: str) -> dict[str, object]:
    labels = {"alertname": "DiskFull", "instance": instance, "team": team}
    return {"labels": labels, "startsAt": "2025-06-15T15:00:00Z"}


def test_alerts_that_map_to_the_same_alarm_produce_a_warning(api):
    alerts = [alert("web1:9100", "web"), alert("web1:9100", "ops"), alert("web2:9100", "web")]
    answer = api.post("/api/v1/sources/alertmanager/am1", {"version": "4", "alerts": alerts})
    warnings = [each.get("warnings", []) for each in answer.json["data"]]
    shared = "2 alerts are about resource:web1/DiskFull: they form one alarm with the worst state"
    assert warnings == [[shared], [shared], []]
