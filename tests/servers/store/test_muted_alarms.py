"""Maintenance windows, flapping and delays, from the stored rule to the notification."""

import pytest

from tests.servers.store.clockwork import START, Clockwork

HOUR = 3600
NIGHT = {"start": "2037-10-24T22:00", "stop": "2037-10-25T06:00", "timezone": "Europe/Paris"}
WEB = {"component": "web"}


@pytest.fixture
def site(store):
    made = Clockwork(store)
    made.notify_on("opened", "stateinc", "resolve")
    return made


def until(site, hours):
    site.wait(START + hours * HOUR - site.now)


def test_a_window_across_a_clock_change_covers_alarms_that_receive_no_events(site):
    site.check(2)
    site.check(2, "db")
    site.save("maintenance-window", "patch", hosts=["web"], reason="patches", requested_by="ann", **NIGHT)
    until(site, 21.999)
    assert site.alarm()["maintenance"] is None
    site.wait(4)
    mark = {"window": "patch", "type": "maintenance", "reason": "patches", "author": "ann", "until": START + 31 * HOUR}
    assert (site.alarm()["maintenance"], site.alarm("db")["maintenance"]) == (mark, None)
    until(site, 30.99)
    assert site.steps()[2:] == ["pbhenter 2"]
    until(site, 31)
    assert (site.steps()[2:], site.alarm()["maintenance"]) == (["pbhenter 2", "pbhleave 2"], None)
    assert site.notified_changes() == ["opened stateinc"] * 2


def test_an_alarm_opened_in_a_window_is_notified_once_at_its_end_unless_resolved(site):
    site.save("maintenance-window", "patch", pattern={"component": {"$like": "w*"}}, **NIGHT)
    until(site, 23)
    for state in (2, 0, 1, 2):
        site.check(state)
    site.check(2, "web/http")
    site.check(0, "web/http")
    site.wait(61)
    assert (site.notified_changes(), site.alarm("web/http")["open"]) == ([], False)
    site.restart()
    until(site, 31)
    site.wait(30)
    assert site.notified_changes() == ["opened stateinc"]


def test_a_window_that_is_changed_or_deleted_acts_at_once(site):
    site.check(2)
    site.save("maintenance-window", "w", hosts=["web"], type="pause")
    assert site.alarm()["maintenance"]["until"] is None
    site.save("maintenance-window", "w", hosts=["web"], stop="2037-10-24T12:00:00+02:00")
    assert site.alarm()["maintenance"]["until"] == START + 12 * HOUR
    site.save("maintenance-window", "w", hosts=["db"], type="pause")
    assert site.alarm()["maintenance"] is None
    site.save("maintenance-window", "w", entities=["resource:web/disk"], type="pause")
    site.delete("maintenance-window", "w")
    assert site.steps()[2:] == ["pbhenter 2", "pbhleave 2"] * 2


def test_an_alarm_enters_a_window_when_its_host_gets_a_matching_field(site):
    site.check(2)
    site.save("maintenance-window", "paris", pattern={"infos.site": "paris"}, type="pause")
    site.change("component:web", infos={"site": "paris"})
    assert site.alarm()["maintenance"]["window"] == "paris"
    site.delete("maintenance-window", "paris")
    site.save("maintenance-window", "again", pattern={"infos.site": "paris"}, type="pause")
    assert site.alarm()["maintenance"]["window"] == "again"


def test_a_recurring_window_covers_the_alarm_in_each_period(site):
    site.check(2)
    site.save("maintenance-window", "nightly", hosts=["web"], rrule="FREQ=DAILY", exceptions=["2037-10-25"], **NIGHT)
    covered = []
    for hours in (23, 32, 48, 72, 80):
        until(site, hours)
        covered.append(site.alarm()["maintenance"] is not None)
    assert covered == [True, False, False, True, False]


def test_an_alarm_that_missed_its_maintenance_window_is_corrected_within_seconds(site):
    site.check(2)
    site.save("maintenance-window", "w", hosts=["web"], type="pause")
    site.db["alarms"].update_many({}, {"$set": {"maintenance": None, "muted": None}})
    site._engines["alarm"].forget(None)
    site.wait(6)
    assert site.alarm()["maintenance"]["window"] == "w"


def test_periodic_checks_do_not_wake_alarms_that_are_up_to_date(site):
    site.check(2)
    site.save("maintenance-window", "w", hosts=["web"], type="pause")
    woken = site.woken
    for seconds in (1, 6, 7, 7, 100):
        site.wait(seconds)
    assert site.woken == woken


def test_flapping_is_found_across_alarms_and_restarts(site):
    site.save("flapping-rule", "f", pattern=WEB, changes=4, within="1h")
    for _ in range(8):
        site.check(2)
        site.wait(120)
        site.check(0)
        site.wait(120)
        site.restart()
    assert [(alarm["open"], alarm["status"]) for alarm in site.alarms()] == [(False, 0), (False, 0), (True, 3)]
    assert site.notified_changes() == ["opened stateinc", "resolve"] * 2 + ["opened stateinc flapping"]
    site.wait(HOUR)
    site.wait(60)
    assert site.notified_changes()[5:] == ["resolve"]


def test_a_rule_sets_the_delay_before_an_alarm_is_resolved(site):
    site.save("delay-rule", "quick", pattern={"resource": "disk"}, resolve_delay="2s")
    for name in ("web/disk", "web/http"):
        site.check(2, name)
        site.check(0, name)
    site.wait(2)
    assert site.steps() == ["stateinc 2", "statusinc 1", "statedec 0", "statusdec 0", "resolve 0"]
    assert site.alarm("web/http")["open"]


def test_a_delayed_alarm_is_notified_only_after_its_delay(site):
    site.save("delay-rule", "slow", pattern=WEB, problem_delay="5m")
    site.check(2)
    site.check(2, "web/http")
    site.wait(299)
    site.check(0, "web/http")
    assert site.notified_changes() == []
    site.wait(1)
    site.wait(100)
    assert (site.notified_changes(), site.alarm()["pending_until"]) == (["opened stateinc"], None)
