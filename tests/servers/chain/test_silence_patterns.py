"""The pattern of an Alertmanager silence, as the engines apply it to open and to later alarms."""

import pytest

from canopsis.api.compatibility.label_matchers import pattern_of, read
from canopsis.core.maintenance.maintenance_window import KIND, MaintenanceWindow
from canopsis.store import alarms, rules
from tests.servers.chain.feeding import check
from tests.support.servers import eventually

pytestmark = pytest.mark.long


def test_a_silence_matches_severity_entity_fields_and_tags_and_releases_alarms_that_worsen(site, feed):
    def covered():
        return {
            document["component"] for document in site.db[alarms.COLLECTION].find({"maintenance.window": "silence"})
        }

    site.start()
    feed.events(
        [check("a", 1, team="ops"), check("b", 1, team="ops", infos={"site": "lyon"}), check("c", 2, team="ops")]
    )
    eventually(lambda: site.db[alarms.COLLECTION].count_documents({}) == 3)
    pattern = pattern_of([read(matcher) for matcher in ("severity=warning", "team=~o.s", "site!=lyon")])
    rules.put(site.db, rules.update_of(KIND.name, MaintenanceWindow(id="silence", type="pause", pattern=pattern), ""))
    eventually(lambda: covered() == {"a"})
    feed.events([check("later", 1, tags=["team:ops"]), check("a", 2)])
    eventually(lambda: covered() == {"later"})
