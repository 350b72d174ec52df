"""A host's timeline shows only what is known. On a slow database it is complete, or says that it is not."""

from itertools import count

import pytest

from canopsis.store.maintenance import histories


@pytest.mark.parametrize(("seconds_per_read", "states", "is_exact"), [(0.2, [0, 2], True), (60, [], False)])
def test_a_slow_read_is_not_presented_as_missing_data(shop, monkeypatch, seconds_per_read, states, is_exact):
    shop.report(2, "db1/postgres")
    shop.run_for(10)
    monkeypatch.setattr(histories, "monotonic", count(step=seconds_per_read).__next__)
    [row] = [row for row in shop.get("/host-timeline?host=db1") if row["service"]]
    assert [interval["state"] for interval in row["intervals"]] == states
    assert row["exact"] is is_exact


def test_the_time_between_the_import_of_a_host_and_its_first_event_does_not_count_as_ok(shop):
    assert shop.call("POST", "/entities", {"component": "spare1"}).status == 201
    shop.run_for(300)
    first_event = shop.now
    shop.report(0, "spare1")
    shop.run_for(20)
    shop.report(0, "spare1", connector="zabbix")
    [row] = shop.get("/host-timeline?host=spare1")
    assert [(interval["start"], interval["state"]) for interval in row["intervals"]] == [(first_event, 0)]
    [availability] = shop.get("/availability?entity_id=component:spare1")
    assert (availability["seconds"]["ok"], availability["exact"]) == (shop.now - first_event, True)
