"""Counting the processes that a message has crashed."""

from canopsis.store.coordination import poison_messages


def test_a_process_does_not_count_its_own_repeated_attempts_as_crashes(store):
    processes = ["first", "first", "first", "second", "second", "third"]
    assert [poison_messages.begin(store, "message", process) for process in processes] == [0, 0, 0, 1, 1, 2]
