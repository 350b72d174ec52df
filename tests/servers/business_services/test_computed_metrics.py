"""A computed metric is stored like any other, and its thresholds open an alarm."""

POOL = {"infos.pool": "web"}
RATE = {
    "inputs": [{"name": name, "metric": name, "pattern": POOL} for name in ("errors", "requests")],
    "formula": "100 * sum(errors) / sum(requests)",
    "unit": "%",
    "warning": 5,
    "critical": 10,
}


def measure(shop, *errors):
    for number, count in enumerate(errors, 1):
        shop.check(0, f"web{number}/http", perf_data=f"errors={count} requests=100")


def alarm_of(shop):
    return shop.open_alarm("rate", "computed-metrics")


def test_a_formula_over_a_pool_opens_and_clears_an_alarm(shop):
    measure(shop, 1, 2, 3)
    shop.save("computed-metric", "rate", **RATE, team="web")
    assert (shop.get("/computed-metrics")[0]["result"]["value"], alarm_of(shop)) == (2, None)

    measure(shop, 1, 2, 33)
    shop.run_for(60)
    assert [alarm_of(shop)[name] for name in ("state", "output", "team")] == [2, "rate is 12 % (critical: 10)", "web"]

    measure(shop, 0, 0, 0)
    shop.run_for(62)
    assert alarm_of(shop)["state"] == 0
    points = shop.get("/metrics/resource:computed-metrics%2Frate/value?from=-1h")
    assert [value for _, value in points] == [2, 12, 0]


def test_a_computed_metric_ignores_stale_values_and_deleting_it_resolves_its_alarm(shop):
    measure(shop, 1, 2, 3)
    shop.save("computed-metric", "rate", **RATE, window="30s")
    shop.run_for(60)
    assert [alarm_of(shop)[name] for name in ("state", "output")] == [
        3,
        "rate has no value: sum(errors) has no recent value; check its source",
    ]
    shop.delete("computed-metric", "rate")
    assert alarm_of(shop) is None


def test_the_preview_aggregates_the_recent_values_of_each_entity(shop):
    for errors in (1, 5):
        measure(shop, errors)
        shop.wait(1)
    mean = {"inputs": [{"name": "e", "metric": "errors", "entity": "web1/http", "aggregate": "avg"}], "formula": "e"}
    assert shop.call("POST", "/computed-metrics/preview", mean, "reader").json["data"][0]["value"] == 3
    assert shop.get("/computed-metrics") == []
