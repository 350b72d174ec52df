"""Orders of events that a real Icinga cannot be made to produce on demand."""

from canopsis.sources.gateway.icinga import IcingaState, IcingaTracker


def result(state, at, **fields):
    usual = {"output": "", "performance_data": None, "vars_after": {"state_type": 1}}
    return usual | {"state": state, "execution_end": at} | fields


def connected(state, at):
    tracker = IcingaTracker("paris", IcingaState())
    attributes = {"last_check_result": result(state, at), "acknowledgement": 0, "acknowledgement_last_change": at}
    list(tracker.compare_checkables([{"name": "db1", "attrs": attributes}], []))
    return tracker


def apply(tracker, kind, at, **fields):
    return list(tracker.apply({"type": kind, "host": "db1", "timestamp": at, **fields}, at))


def test_a_check_result_older_than_the_initial_icinga_snapshot_is_skipped():
    tracker = connected(2, at=100)
    assert apply(tracker, "CheckResult", 99, check_result=result(0, 99)) == []
    assert [event["state"] for event in apply(tracker, "CheckResult", 101, check_result=result(0, 101))] == [0]


def test_acknowledgement_of_an_earlier_problem_is_skipped():
    tracker, fields = connected(2, at=100), {"author": "ann", "comment": "seen", "acknowledgement_type": 1}
    assert apply(tracker, "AcknowledgementSet", 99, **fields) == []
    assert [event["event_type"] for event in apply(tracker, "AcknowledgementSet", 101, **fields)] == ["ack"]


def test_a_host_check_warning_counts_as_up_and_structured_perf_data_is_kept():
    values = [{"label": "rta", "value": 0.2, "unit": "s", "type": "PerfdataValue"}]
    [event] = apply(connected(0, at=100), "CheckResult", 101, check_result=result(1, 101, performance_data=values))
    assert event["state"] == 0
    assert [(metric["metric"], metric["value"]) for metric in event["perf_data_array"]] == [("rta", 0.2)]
