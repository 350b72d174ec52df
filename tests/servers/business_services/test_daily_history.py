"""The API lists the condition of a business service on each recent day."""

from datetime import UTC, datetime

import pytest


def test_a_day_adds_up_its_outages_and_points_to_the_longest(shop):
    # In this zone it is about noon, so both outages are on one day.
    zone = f"Etc/GMT{datetime.fromtimestamp(shop.now, UTC).hour - 12:+}".replace("+", "%2B")
    for seconds in (10, 30):
        start = int(shop.now)
        shop.report(2, "db1/postgres")
        shop.run_for(seconds - 1)
        shop.report(0, "db1/postgres")
        shop.run_for(10)

    yesterday, today = shop.get(f"/business-services/shop/history?days=2&timezone={zone}")
    assert (yesterday["condition"], yesterday["longest_outage_start"]) == ("no_data", None)
    assert (today["condition"], today["outage_seconds"], today["longest_outage_start"]) == ("outage", 40, start)


@pytest.mark.parametrize(("field", "value"), [("days", 0), ("days", 91), ("timezone", "Paris")])
def test_an_invalid_parameter_is_named(shop, field, value):
    response = shop.call("GET", f"/business-services/shop/history?{field}={value}")
    assert (response.status, response.json["field"]) == (400, field)


def test_a_new_business_service_is_operational_on_its_first_day(shop):
    zone = f"Etc/GMT{datetime.fromtimestamp(shop.now, UTC).hour - 12:+}".replace("+", "%2B")
    shop.run_for(60)
    yesterday, today = shop.get(f"/business-services/shop/history?days=2&timezone={zone}")
    assert (yesterday["condition"], today["condition"]) == ("no_data", "operational")
