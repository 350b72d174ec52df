"""The web server records when the site could not accept events, also without business services."""

import time
from contextlib import closing
from math import inf
from unittest.mock import Mock

import pytest

from canopsis.api.backend.broker import AmqpBroker
from canopsis.api.server.heartbeat import record_heartbeat
from canopsis.core.health import Server
from canopsis.core.schedules.schedule import Period
from canopsis.store import monitoring_gaps
from canopsis.store.coordination import leases
from tests.support.servers import RabbitMQ, eventually


def set_last_heartbeat(db, moment):
    db[leases.COLLECTION].update_one({"_id": monitoring_gaps.INTAKE}, {"$set": {"at": moment}}, upsert=True)


def test_a_gap_lasts_until_a_web_server_has_a_working_broker_again(database, db):
    def gaps_after_heartbeat(now, error=""):
        broker = Mock(server=lambda: Server("rabbitmq-server", (), error=error))
        record_heartbeat(Mock(database=database, broker=broker))
        return monitoring_gaps.find(db, Period(0, inf), now)

    assert gaps_after_heartbeat(time.time()) == []
    set_last_heartbeat(db, 1000)
    assert gaps_after_heartbeat(2000, "connection refused") == [Period(1000, 2000)]
    [gap] = gaps_after_heartbeat(time.time())
    assert (gap.start, gaps_after_heartbeat(time.time())) == (1000, [gap])


@pytest.mark.long
def test_the_time_in_which_the_broker_blocks_publishers_is_a_gap(database, db, tmp_path):
    with RabbitMQ(tmp_path).running() as rabbitmq, closing(AmqpBroker(rabbitmq.settings())) as broker:
        rabbitmq.ctl("set_disk_free_limit", "900000GB")
        eventually(lambda: broker.server().blocked)
        set_last_heartbeat(db, 1000)
        record_heartbeat(Mock(database=database, broker=broker))
        assert monitoring_gaps.find(db, Period(0, inf), 2000) == [Period(1000, 2000)]
