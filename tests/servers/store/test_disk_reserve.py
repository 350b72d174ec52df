"""What the engines store, and what still works, while the database is short of disk space."""

import shutil

import pytest

from canopsis.core.disk_reserve.reserve import MB
from canopsis.engines.disk_reserve import POLL_SECONDS
from canopsis.engines.registry import registry
from canopsis.runtime.context import StoreContext
from canopsis.store import disk_reserve, metrics
from canopsis.store.history import event_log, segments
from canopsis.store.mongo import write
from canopsis.store.mongo.client import opened
from tests.servers.store.clockwork import ORDER, Clockwork
from tests.support.disk_shortage import ALMOST_FULL, LOW, PLENTY, report_free_space
from tests.support.servers import eventually, replica_set


class Site(Clockwork):
    order = (*ORDER[:-1], "perfdata", "eventstore")
    more_beats = ("computed_metrics",)

    def leave_free(self, megabytes):
        report_free_space(self.db, megabytes, self.now)
        self.wait(POLL_SECONDS)

    def logged(self, component="web"):
        groups = (group for segment in self.db[event_log.COLLECTION].find() for group in segments.groups(segment))
        return [event for group in groups for event in group.events if event.component == component]

    def outputs(self):
        return [event.output for event in self.logged()]


@pytest.fixture
def site(store):
    return Site(store)


def test_the_event_store_begins_and_ends_a_shortage_by_the_real_free_space(store, mongodb):
    def measure(reserve_mb):
        engine, ctx = registry()["eventstore"].engine({"disk_reserve_mb": reserve_mb}, 1), StoreContext(store)
        write.apply(store, engine.beat(ctx.now, ctx).write)
        return disk_reserve.ongoing(store)

    free_mb = shutil.disk_usage(mongodb.folder / "data").free // MB
    assert measure(2 * free_mb).free_mb == pytest.approx(free_mb, abs=2000)
    assert measure(100) is None


@pytest.mark.long
def test_every_member_that_responds_is_measured(tmp_path):
    with replica_set(tmp_path) as members, opened(members[0].settings()) as db:
        db["any"].insert_one({})
        eventually(lambda: len(db.client.secondaries) == 2)

        def count_measurements(member):
            with member.client() as client:
                return client.admin.command("serverStatus")["metrics"]["commands"]["dbStats"]["total"]

        eventually(lambda: len(disk_reserve.measure(db)) == 3)
        before = [count_measurements(member) for member in members]
        assert {disk.member for disk in disk_reserve.measure(db)} == {f"127.0.0.1:{member.port}" for member in members}
        assert [count_measurements(member) - 1 for member in members] == before
        with members[2].frozen():
            assert len(disk_reserve.measure(db)) == 2


def test_metrics_and_unchanged_results_are_left_out_until_there_is_space(site):
    site.check(0, output="before", perf_data="used=1")
    site.leave_free(LOW)
    for number in range(3):
        site.check(0, output=f"unchanged {number}", perf_data="used=2 new=2")
        site.send(site.event("web/disk", event_type="perf", perf_data="other=2"))
    site.leave_free(PLENTY)
    site.check(0, output="after", perf_data="used=3")

    assert site.outputs() == ["before", "after"]
    assert [name["m"] for name in metrics.names_after(site.db, None, 10)] == ["used"]


def test_changes_and_actions_are_stored_without_their_metrics_and_notify(site):
    site.notify_on("opened")
    site.leave_free(ALMOST_FULL)
    for state, output in [(0, "ok 1"), (0, "ok 2"), (2, "full"), (2, "full"), (2, "full")]:
        site.wait(60)
        site.check(state, output=output, perf_data="used=1")
    site.act("ack", output="on it")

    assert site.outputs() == ["ok 2", "full", "on it"]
    assert not any(event.perf_data_array for event in site.logged())
    assert site.notified_changes() == ["opened"]


def test_log_events_are_left_out_only_in_a_severe_shortage(site):
    for megabytes in (LOW, ALMOST_FULL):
        site.leave_free(megabytes)
        site.send(site.event("web", event_type="log", output=f"{megabytes} MB"))
    assert site.outputs() == [f"{LOW} MB"]


@pytest.mark.parametrize("batch_size", [3, 1])
def test_a_redelivered_ok_does_not_end_the_alarm_that_followed_it_in_the_same_second(site, batch_size):
    site.leave_free(LOW)
    times = (site.now - 60, site.now, site.now)
    events = [
        site.event("web/disk", state=state, event_id=f"e{n}", timestamp=times[n]) for n, state in enumerate((0, 0, 2))
    ]
    for _delivery in range(2):
        for start in range(0, 3, batch_size):
            site.send(*events[start : start + batch_size])
        site.restart()
    assert site.steps() == ["stateinc 2", "statusinc 1"]


def test_a_source_that_sends_only_unchanged_results_is_silent_only_once_it_stops(site):
    site.leave_free(LOW)
    for state in [2, 0, 2] + [0] * 12:
        site.wait(60)
        site.check(state)
    site.wait(0)
    assert site.alarms("poller1/icinga events") == []
    site.wait(200)
    assert site.alarm("poller1/icinga events")["state"] == 2


def test_a_host_that_reports_ok_behind_a_failed_switch_releases_its_alarms(site):
    site.leave_free(LOW)
    site.check(0, "db", parents=["sw"])
    site.wait(60)
    site.check(2, "sw")
    site.check(2, "db/sql")
    site.wait(POLL_SECONDS)
    assert site.alarm("db/sql")["cause"]["name"] == "sw"
    site.check(0, "db")
    site.wait(6)
    assert site.alarm("db/sql")["cause"] is None


def test_a_restarted_worker_does_not_blame_an_old_alarm_for_a_check_whose_ok_results_were_left_out(site):
    site.check(0, "db/sql")
    site.leave_free(ALMOST_FULL)
    site.check(2, "db")
    site.wait(3600)
    site.check(0, "db/sql")
    site.restart()
    site.wait(60)
    site.check(2, "db/sql")
    site.wait(1)
    assert site.alarm("db/sql")["cause"] is None


def test_a_service_that_works_while_its_host_is_down_leaves_a_result_every_five_minutes(site):
    site.leave_free(LOW)
    site.check(2, "web")
    for minute in range(1, 12):
        site.wait(60)
        site.check(0, output=f"minute {minute}")
    assert site.outputs()[1:] == ["minute 1", "minute 6", "minute 11"]


def test_a_computed_metric_keeps_its_inputs_and_is_unknown_in_a_severe_shortage(site):
    inputs = [{"name": "errors", "metric": "errors", "entity": "web/disk"}]
    site.save("computed-metric", "rate", inputs=inputs, formula="errors", critical=10, when_missing="ok")
    site.leave_free(LOW)
    site.check(0, perf_data="errors=50 other=1")
    site.wait(60)
    assert site.alarm("computed-metrics/rate")["state"] == 2
    assert [item.metric for event in site.logged() for item in event.perf_data_array] == ["errors"]
    site.leave_free(ALMOST_FULL)
    site.wait(600)
    assert site.alarm("computed-metrics/rate")["state"] == 3
