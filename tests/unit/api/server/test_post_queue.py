"""Scheduling of small posts, and backpressure on large ones."""

from types import SimpleNamespace

import pytest

from canopsis.api.backend import backpressure
from canopsis.api.limits import MAX_WAIT, SMALL_POST
from canopsis.api.server.post_queue import BATCH_DELAY, PostQueue
from canopsis.api.server.posts import Post
from canopsis.errors import StoreError


def queued(queue, addresses, arrived=0.0):
    posts = [Post(SimpleNamespace(address=address), None, b"{}", arrived) for address in addresses]
    for post in posts:
        queue.add(post)
    return posts


def test_threads_are_shared_fairly_between_client_addresses():
    queue = PostQueue(lambda _: None, 2)
    posts = queued(queue, "aaab")
    assert list(queue.for_threads()) == [posts[0], posts[3]]
    queue.thread_done()
    assert list(queue.for_threads()) == [posts[1]]


def test_first_post_is_sent_immediately_and_later_posts_are_batched():
    queue = PostQueue(lambda _: "known", 2)
    queued(queue, "a")
    assert len(queue.batch(1.0)) == 1
    queued(queue, "abc")
    assert queue.batch(1.0) == []
    queue.batch_done(0.0)
    assert len(queue.batch(1.0)) == 3


@pytest.mark.parametrize(("before", "now", "wait"), [("a", "a", 0), ("ab", "ab", 0), ("ab", "a", BATCH_DELAY)])
def test_batch_waits_briefly_for_the_clients_of_the_previous_batch(before, now, wait):
    queue = PostQueue(lambda _: "known", 2)
    queued(queue, before)
    queue.batch(0.0)
    queue.batch_done(0.0)
    assert queue.seconds_until_batch(0.0) is None
    queued(queue, now)
    assert queue.seconds_until_batch(0.0) == wait
    if wait:
        assert queue.batch(wait / 2) == []
    assert len(queue.batch(wait)) == len(now)


def test_queued_posts_are_batched_once_the_first_from_their_client_is_authorised():
    known = {}
    queue = PostQueue(lambda post: known.get(post.connection.address), 1)
    queued(queue, "aaa")
    assert len(list(queue.for_threads())) == 1
    known["a"] = "known"
    queue.thread_done()
    assert (list(queue.for_threads()), len(queue.batch(1.0))) == ([], 2)


@pytest.mark.parametrize("admission", [None, "known"])
def test_only_posts_past_the_maximum_wait_are_overdue(admission):
    queue = PostQueue(lambda _: admission, 0)
    old, new = queued(queue, "ab"), queued(queue, "a", 5.0)
    assert [list(queue.overdue(MAX_WAIT + more)) for more in (0, 1, 6)] == [[], old, new]
    assert not queue


BEHIND, KEEPING_UP = {"state": "running", "waited": 9.0}, {"state": "running", "waited": 0.9}


@pytest.mark.parametrize(
    ("size", "reports", "asked"),
    [
        (1 << 20, [BEHIND, BEHIND, KEEPING_UP], 3),
        (1 << 20, [KEEPING_UP | {"backlog": 1.5}, KEEPING_UP], 2),
        (SMALL_POST, [BEHIND], 0),
        (1 << 20, [BEHIND | {"state": "waiting for the database"}], 1),
        (1 << 20, [None], 1),
    ],
    ids=[
        "until they keep up",
        "before events are late",
        "never a small post",
        "not in an outage",
        "not without a database",
    ],
)
def test_a_large_post_is_delayed_while_the_engines_are_lagging(monkeypatch, size, reports, asked):
    left = list(reports)

    def instances(*_):
        if report := left.pop(0):
            return [report]
        raise StoreError("away")

    monkeypatch.setattr("canopsis.store.coordination.leases.instances", instances)
    backpressure.Backpressure(SimpleNamespace(ask=lambda question: question(None))).wait(size)
    assert len(reports) - len(left) == asked


@pytest.mark.timeout(30)
def test_backpressure_wait_ends_even_if_the_engines_keep_lagging():
    assert backpressure.Backpressure(SimpleNamespace(ask=lambda *_: True)).wait(SMALL_POST + 1) is None
