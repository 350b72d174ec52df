"""The estimate of a backlog, which makes the API throttle bulk posts."""

import pytest

from canopsis.runtime.messages.backlog import BacklogEstimate


def seconds_for_a_megabyte(*batches):
    estimate = BacklogEstimate()
    for size, seconds in batches:
        estimate.learn(size, seconds)
    estimate.update(1_000_000)
    return estimate.seconds


def test_the_backlog_time_estimate_converges_on_the_throughput_of_large_batches():
    assert seconds_for_a_megabyte(*[(2_000_000, 0.2)] * 10) == pytest.approx(0.1, rel=0.02)


def test_small_batches_do_not_change_the_backlog_time_estimate():
    assert seconds_for_a_megabyte(*[(200, 0.01)] * 10) == seconds_for_a_megabyte()


def test_one_stalled_batch_barely_raises_the_backlog_time_estimate():
    assert seconds_for_a_megabyte((200, 30.0)) <= 1.5 * seconds_for_a_megabyte()
