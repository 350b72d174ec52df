"""The alarms that a dry run keeps in memory."""

from msgspec import structs

from canopsis.core.alarms.alarm import Cause
from canopsis.core.dry_run.worker import SimulatedWorker, StoredEntity
from tests.support.replay import build_stored
from tests.unit.core.replay.past import START, build_alarm


def test_a_follower_can_leave_its_group_after_the_cause_has_been_forgotten():
    worker = SimulatedWorker(build_stored(since=START).unchanged, lambda _entity_id: StoredEntity())
    follower = build_alarm("web", open=True, resolved=None, cause=Cause("sw", "sw", "parent", "sw", "sw"))
    worker.store(build_alarm("sw"))
    worker.store(follower)

    worker.forget("sw")
    assert (worker.alarms, worker.list_followers("sw")) == ({"web": follower}, [follower])
    worker.store(structs.replace(follower, cause=None))
    assert worker.list_followers("sw") == []
