"""The fast path gives the same check as the validation of each field, or leaves the event to it."""

import pytest

from canopsis.core.decoding import normalise
from canopsis.core.decoding.fast_path import plain_check
from canopsis.core.events.fields import MAX_TAGS

NOW = 1_700_000_000.0
ALERT = {
    "connector": "alertmanager",
    "connector_name": "prom",
    "event_type": "check",
    "component": "db1",
    "resource": "DiskFull",
    "state": 2,
    "tags": ["severity:critical", "team:dba"],
    "extra": {"annotations": {"summary": "The disk is full."}, "ends_at": NOW + 240},
    "alert_fingerprint": "3f1c",
    "alert_starts": NOW - 60,
    "alert_ends": NOW + 240,
    "alert_priority": "P1",
    "alert_team": "dba",
    "alert_group": "disks",
    "alert_url": "https://prom.example.org/graph",
}
ODD_VALUES = [
    *(None, True, 0, 5, int(NOW), 10**400, float("inf"), float("nan")),
    *("", " padded ", "a\nb", "e\u0301", "\ud800", "x" * 5000, "ftp://example.org"),
    *([], [""], ["a", "a"], [" a"], [5], [str(number) for number in range(MAX_TAGS + 1)]),
    *({}, {"a\0": "b"}, {"a": "\ud800"}, {"a": 1 << 70}, {"a": {"b": float("inf")}}),
]


def test_an_alert_takes_the_fast_path():
    assert plain_check(ALERT, NOW) is not None


@pytest.mark.parametrize("field", [name for name in ALERT if name in ("tags", "extra") or name.startswith("alert_")])
def test_the_fast_path_changes_no_result(field, monkeypatch):
    raws = [ALERT | {field: value} for value in (ALERT[field], *ODD_VALUES)]
    with_fast_path = [normalise.normalise(raw, NOW) for raw in raws]
    monkeypatch.setattr(normalise, "plain_check", lambda _raw, _now: None)
    assert with_fast_path == [normalise.normalise(raw, NOW) for raw in raws]
