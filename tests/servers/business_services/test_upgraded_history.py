"""A period that release 1.0.0 has closed keeps its figures.

That release wrote ``history_of_1.0.0.json``: its collections after midnight, and its report of the day before.
The day has an outage, a dead host, a window, a pause of the engine and a correction.
"""

import json
from pathlib import Path

from canopsis.store.business_services import journal

STORED = json.loads(Path(__file__).with_name("history_of_1.0.0.json").read_text())


def test_a_closed_period_of_an_earlier_release_keeps_its_figures(shop):
    shop.db[journal.COLLECTION].delete_many({})
    for collection, documents in STORED["collections"].items():
        shop.db[collection].delete_many({})
        shop.db[collection].insert_many(documents)
    shop.now = STORED["now"] + 300
    expected = STORED["figures"]

    def assert_unchanged():
        for path in ("/sla?business_service=shop&", "/business-services/shop/sla?"):
            [sla] = shop.get(f"{path}period=2037-10-23")
            assert {name: sla[name] for name in expected} == expected

    assert_unchanged()
    shop.restart()
    shop.wait(1)
    shop.report(2, "db1/postgres", timestamp=expected["stop"] - 30)
    shop.run_for(120)
    assert_unchanged()
    assert shop.get("/business-services/shop/sla?period=2037-10-23")[0]["proposal_count"] == 1
