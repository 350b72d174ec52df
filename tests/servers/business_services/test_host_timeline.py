"""A host's timeline is complete on a slow database, or says that it is not."""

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
