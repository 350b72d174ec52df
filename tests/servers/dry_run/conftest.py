"""A site with production's processes and settings, which the test takes through time one second after another."""

import itertools
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pytest

from canopsis.core.entities.entity import id_of, partition_of
from canopsis.engines.chain import default_chain
from canopsis.runtime.settings import PARTITIONS, ProcessSettings
from canopsis.store import alarms, change_feed, migrations, notifications
from canopsis.store.coordination import leases
from canopsis.store.history import event_log
from canopsis.store.mongo import client
from canopsis.store.mongo.client import Store
from canopsis.store.notifications import results
from tests.console.story.story_launcher import Controls
from tests.servers.dry_run import stepped_engine
from tests.servers.store.clockwork import START
from tests.support.chain_processes import EngineProcess
from tests.support.servers import eventually, with_long_timeout
from tests.support.web import DATABASE, Web, add_server_user, add_users

TIMEOUT = 240.0


class SteppedSite:
    """Its clock almost stands still between two moves, so the load of the machine changes nothing that it sends."""

    def __init__(self, web: Web, db: Store, clock: Controls):
        self.web, self.clock, self._db = web, clock, db
        self._markers = [_build_marker(partition) for partition in range(PARTITIONS)]

    def call(self, method: str, path: str, body: object = None):
        response = self.web.call(method, f"/api/v1{path}", "admin", body)
        assert response.status < 300, response.json
        return response.json["data"]

    def run_worker(self):
        """Wait until the worker has processed all events, and has applied the timers and the groups that are due."""
        self._await_events()
        while True:
            self._run_beat("alarm")
            self._await_events()
            is_due = self._db[alarms.COLLECTION].find_one({"wake_at": {"$gt": 0, "$lte": self.clock.now()}})
            if not is_due and change_feed.grouped_until(self._db) is None:
                return

    def run_sender(self):
        """Wait until the sender has delivered all that it owes. A delivery can make further messages due."""
        while True:
            was_idle = self._is_outbox_idle()
            self._run_beat("notification_sender")
            if was_idle and self._is_outbox_idle():
                return

    def _is_outbox_idle(self) -> bool:
        return not notifications.count_waiting(self._db) and not results.find_unreported(self._db, 1)

    def _run_beat(self, engine: str):
        request = stepped_engine.get_request_file(self.web.prefix, engine)
        request.touch()
        eventually(lambda: not request.exists(), TIMEOUT)

    def _await_events(self):
        """Send an event through each partition. Once it is stored, so is all that was queued before."""
        now = self.clock.now()
        sent = [(receipt["event_id"], now) for receipt in self.call("POST", "/events", self._markers)]
        eventually(lambda: all(map(event_log.events_with_ids(self._db, sent).get, dict(sent))), TIMEOUT)


def _build_marker(partition: int) -> dict[str, str]:
    names = (f"marker{number}" for number in itertools.count())
    name = next(name for name in names if partition_of(id_of(name), PARTITIONS) == partition)
    return {"connector": "Engine", "connector_name": "test", "event_type": "log", "component": name}


@pytest.fixture
def site(server_pool, mongodb, tmp_path, monkeypatch):
    monkeypatch.setenv(stepped_engine.FOLDER_VARIABLE, str(tmp_path))
    broker, chain, clock = server_pool.new_vhost(), default_chain(), Controls(tmp_path)
    clock.move_to(START - 60)
    with mongodb.database(DATABASE) as db, ExitStack() as stack:
        store = replace(mongodb.settings(), database=db.name)
        with client.opened(with_long_timeout(store)) as patient_db:
            migrations.ensure(patient_db)
        add_users(db)
        add_server_user(db)
        for name in chain.processes():
            settings = ProcessSettings(name, chain, broker.settings(), store)
            program = Path(stepped_engine.__file__)
            process = EngineProcess(settings, tmp_path / f"{name}.log", program=program, python=clock.python())
            process.start()
            stack.callback(process.kill)

        def all_are_running():
            return [instance["state"] for instance in leases.instances(db, 30)] == ["running"] * len(chain.processes())

        eventually(all_are_running, TIMEOUT)
        web = stack.enter_context(Web(tmp_path, python=clock.python()).running(broker, mongodb))
        yield SteppedSite(web, db, clock)
