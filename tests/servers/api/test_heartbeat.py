"""The web server records when the site could not accept events, also without business services."""

from math import inf
from unittest.mock import Mock

from canopsis.api.server.heartbeat import record_heartbeat
from canopsis.core.schedules.schedule import Period
from canopsis.errors import TransportError
from canopsis.store import monitoring_gaps
from canopsis.store.coordination import leases


def test_a_gap_lasts_until_a_web_server_has_a_working_broker_again(database, db):
    def gaps_after_heartbeat(error=None):
        record_heartbeat(Mock(database=database, broker=Mock(depth=Mock(side_effect=error))))
        return monitoring_gaps.find(db, Period(0, inf), 0)

    assert gaps_after_heartbeat() == []
    db[leases.COLLECTION].update_one({"_id": monitoring_gaps.INTAKE}, {"$set": {"at": 1000}})
    assert gaps_after_heartbeat(TransportError("connection refused")) == []
    [gap] = gaps_after_heartbeat()
    assert (gap.start, gaps_after_heartbeat()) == (1000, [gap])
