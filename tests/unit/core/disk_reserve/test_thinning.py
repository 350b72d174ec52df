"""Which events are still stored while the database is short of disk space."""

import pytest

from canopsis.core.decoding.envelope import Envelope
from canopsis.core.disk_reserve import thinning
from canopsis.core.disk_reserve.thinning import Needs, Thinner
from canopsis.core.event_types.ack import Ack
from canopsis.core.event_types.log import Log
from canopsis.core.event_types.perf import Perf
from canopsis.core.event_types.trap import Trap
from canopsis.core.events.perfdata import PerfData
from canopsis.core.facts import KnownEntity
from tests.support.core_samples import NOW, act, check

NO_NEEDS = Needs()
METRICS = [PerfData("load", 1.5), PerfData("users", 3.0)]


def result(state, at, **fields):
    """Return a check of the host srv1, whose id is its time."""
    return check(state, at, str(at), **fields)


def stored_times(*events, needs=NO_NEEDS, envelope=None):
    """Pass each event in a batch of its own, and return the times of those that are stored."""
    thinner, envelope = Thinner(), envelope or Envelope()
    return [stored.timestamp - NOW for event in events for stored in thinner.select([event], envelope, needs)]


@pytest.mark.parametrize(
    ("states", "stored"),
    [
        ([0, 0, 0], []),
        ([2, 2, 2], [0]),
        ([0, 0, 2, 2, 2, 0], [1, 2, 4, 5]),
        ([2, 1, 0], [0, 1, 2]),
    ],
)
def test_only_changes_of_state_are_stored_each_with_the_result_before_it(states, stored):
    assert stored_times(*(result(state, at) for at, state in enumerate(states))) == stored


def test_the_confirmation_of_a_soft_state_is_a_change():
    assert stored_times(result(2, 0, state_type=0), result(2, 1)) == [0, 1]


def test_a_result_that_changed_its_alarm_is_stored_although_its_state_is_the_same():
    envelope = Envelope(alerts={"1": {"kind": "changed"}})
    assert stored_times(result(2, 0), result(2, 1), result(2, 2), envelope=envelope) == [0, 1]


def test_each_alert_of_an_entity_is_compared_with_its_own_last_result():
    alerts = [(2, "disk"), (1, "load")] * 2
    assert stored_times(*(result(state, at, alert_fingerprint=key) for at, (state, key) in enumerate(alerts))) == [0, 1]


def test_a_batch_that_changes_an_entity_keeps_all_its_results_so_that_a_retry_is_recognised():
    batch = [result(0, 0), result(0, 1), result(2, 2)]
    assert Thinner().select(batch, Envelope(), NO_NEEDS) == batch


@pytest.mark.parametrize(("late_state", "stored"), [(0, [10, 5]), (2, [10])])
def test_a_late_result_is_stored_if_it_differs_but_does_not_become_the_last_result(late_state, stored):
    assert stored_times(result(2, 10), result(late_state, 5, late=True), result(2, 20)) == stored


def test_every_failure_is_stored_once_no_more_alerts_can_be_remembered(monkeypatch):
    monkeypatch.setattr(thinning, "MAX_REMEMBERED", 0)
    assert stored_times(result(2, 0), result(2, 1)) == [0, 1]


@pytest.mark.parametrize(
    ("failed_host", "parents", "stored"),
    [
        pytest.param("srv1", (), [60, 360], id="own host"),
        pytest.param("router", ("switch",), [60, 360], id="perhaps a parent's parent"),
        pytest.param("router", (), [], id="unrelated host"),
    ],
)
def test_results_that_show_a_host_working_despite_a_failure_are_stored_every_five_minutes(failed_host, parents, stored):
    needs = Needs(failed_at={failed_host: NOW + 30})
    envelope = Envelope({"component:srv1": KnownEntity(parents=parents)})
    assert stored_times(*(result(0, at) for at in range(60, 600, 60)), needs=needs, envelope=envelope) == stored


def test_the_first_good_result_after_a_new_failure_is_stored_at_once():
    results = (result(1, at) for at in (0, 20, 40, 60))
    assert stored_times(*results, needs=Needs(failed_at={"srv1": NOW + 30})) == [0, 40]


@pytest.mark.parametrize(
    "event", [result(0, 0, perf_data_array=METRICS), act(Perf, 0, "e1", perf_data_array=METRICS)], ids=["check", "perf"]
)
@pytest.mark.parametrize(
    ("entity_id", "stored_metrics"), [("component:srv1", [METRICS[:1]]), ("", [METRICS[:1]]), ("component:srv2", [])]
)
def test_only_the_inputs_of_computed_metrics_are_stored(event, entity_id, stored_metrics):
    stored = Thinner().select([event], Envelope(), Needs(metrics={(entity_id, "load")}))
    assert [thinned.perf_data_array for thinned in stored] == stored_metrics
    assert event.perf_data_array == METRICS


@pytest.mark.parametrize(("keeps_lines", "stored"), [(True, [0, 1, 2]), (False, [2])])
def test_actions_are_stored_even_when_log_events_and_traps_no_longer_are(keeps_lines, stored):
    events = (act(Log, 0, "log"), act(Trap, 1, "trap"), act(Ack, 2, "ack"))
    assert stored_times(*events, needs=Needs(keeps_lines=keeps_lines)) == stored
