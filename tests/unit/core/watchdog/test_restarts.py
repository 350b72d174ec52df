"""Which programs the watchdog may restart."""

from canopsis.core.watchdog.restarts import BROKER, RestartPolicy


def test_an_engine_is_restarted_only_after_a_continuous_minute_without_response():
    policy = RestartPolicy()
    for now, unresponsive in ((0, ["a", "b"]), (30, ["a"]), (60, ["a", "b"])):
        policy.observe(unresponsive, disk_is_full=False, now=now)
    assert policy.suspects(60) == ["a"]


def test_the_broker_is_restarted_once_after_a_full_disk_has_room_again():
    policy = RestartPolicy()
    assert policy.suspects(0) == []
    policy.observe([], disk_is_full=True, now=0)
    assert (policy.suspects(59), policy.suspects(60)) == ([], [BROKER])
    policy.note_restart(BROKER, 60)
    assert policy.suspects(600) == []


def test_the_broker_is_not_restarted_for_a_disk_that_was_full_long_ago():
    policy = RestartPolicy()
    policy.observe([], disk_is_full=True, now=0)
    policy.observe([], disk_is_full=False, now=901)
    assert policy.suspects(901) == []


def test_a_program_is_restarted_at_most_three_times_an_hour():
    policy = RestartPolicy()
    for now in (0, 200, 400):
        assert policy.may_restart("a", now)
        policy.note_restart("a", now)
    assert [policy.may_restart(*attempt) for attempt in (("a", 3599), ("b", 3599), ("a", 3600))] == [False, True, True]
