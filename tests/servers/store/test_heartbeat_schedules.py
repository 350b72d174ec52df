"""Heartbeats with a cron schedule, closed hours, and stored rules with an ambiguous duration."""

from datetime import UTC, datetime

import pytest

from canopsis.store import rules
from tests.servers.store.clockwork import START, Clockwork
from tests.servers.store.paging_site import PagingSite

JOB = "shop/export"
MINUTE, HOUR = 60, 3600


@pytest.fixture
def site(store):
    return Clockwork(store)


def call(site):
    site.check(0, JOB, connector="canopsis", connector_name="heartbeat")


def wait_until(site, hours):
    """Move the clock to some hours after midnight, in steps as the beat would."""
    while site.now < START + hours * HOUR:
        site.wait(min(15 * MINUTE, START + hours * HOUR - site.now))


def close(site, start, stop, **fields):
    times = {
        name: datetime.fromtimestamp(START + hours * HOUR, UTC) for name, hours in (("start", start), ("stop", stop))
    }
    site.save("maintenance-window", "closed", **{"hosts": ["shop"], "type": "inactive"} | times | fields)


def assert_alarm_opens_between(site, before, after, name=JOB):
    wait_until(site, before)
    assert site.alarms(name) == []
    wait_until(site, after)
    assert site.alarm(name)["state"] == 2


@pytest.fixture
def hourly(site):
    site.save("heartbeat", "export", component="shop", every="1h")
    call(site)


@pytest.mark.usefixtures("hourly")
class TestClosedHours:
    def test_a_heartbeat_timeout_restarts_after_closed_hours(self, site):
        close(site, 0.5, 3)
        wait_until(site, 2)
        site.restart()
        assert_alarm_opens_between(site, 4, 4.2)

    def test_a_call_after_closed_hours_starts_the_normal_timeout(self, site):
        close(site, 0.5, 3)
        wait_until(site, 3.9)
        call(site)
        assert_alarm_opens_between(site, 4.9, 5.1)

    def test_ending_closed_hours_early_brings_the_deadline_forward(self, site):
        close(site, 0.5, 30)
        wait_until(site, 2)
        site.delete("maintenance-window", "closed")
        assert_alarm_opens_between(site, 3, 3.5)

    def test_recurring_closed_hours_postpone_a_heartbeat_deadline_only_once(self, site):
        close(site, 0.75, 1.25, rrule="FREQ=HOURLY;INTERVAL=1")
        assert_alarm_opens_between(site, 2.25, 2.5)

    @pytest.mark.parametrize("fields", [{"type": "maintenance"}, {"hosts": ["other"]}])
    def test_unrelated_windows_do_not_extend_a_heartbeat_deadline(self, site, fields):
        close(site, 0.5, 3, **fields)
        assert_alarm_opens_between(site, 1, 1.2)


def test_a_hosts_silence_timeout_restarts_after_closed_hours(site):
    site.check(0, "shop")
    site.save("silence-rule", "shops", pattern={"component": "shop"}, after="1h")
    close(site, 0.5, 3)
    assert_alarm_opens_between(site, 3.9, 4.1, "shop")


def test_closed_hours_do_not_excuse_a_run_that_was_due_before_them(site):
    site.save("heartbeat", "export", component="shop", cron="0 1 * * *", timezone="Europe/Paris", grace="2h")
    close(site, 2, 5)
    assert_alarm_opens_between(site, 2.9, 3.2)


def test_a_cron_job_is_late_after_its_scheduled_time_in_its_zone(site):
    site.save("heartbeat", "export", component="shop", cron="0 1,4 * * *", timezone="Europe/Paris", grace="30m")
    wait_until(site, 1.25)
    call(site)
    assert_alarm_opens_between(site, 4.4, 4.6)
    call(site)
    site.wait(0)
    assert site.alarm(JOB)["state"] == 0


@pytest.mark.long
@pytest.mark.parametrize("schedule", [{"every": "1h"}, {"cron": "0 * * * *"}], ids=["interval", "cron"])
def test_each_missed_run_ends_the_acknowledgement_and_pages_again(store, schedule):
    site = PagingSite(store)
    site.add_recipients()
    site.rule(pattern={"component": "shop", "state": 2}, repeat="never")
    site.save("heartbeat", "export", component="shop", **schedule)
    site.wait(MINUTE)
    call(site)

    def count_pages(minutes):
        return len(site.run(minutes * MINUTE, step=5 * MINUTE))

    assert count_pages(80) == 1
    site.act("ack", JOB)
    assert count_pages(35) == 0
    assert (count_pages(25), site.alarm(JOB)["ack"]) == (1, None)
    site.restart()
    assert (count_pages(35), count_pages(25)) == (0, 1)
    call(site)
    site.wait(0)
    assert site.alarm(JOB)["state"] == 0


def test_deleting_a_heartbeat_ends_the_alert_of_its_missed_runs(site):
    site.save("heartbeat", "export", component="shop", every="10m")
    wait_until(site, 1)
    site.delete("heartbeat", "export")
    site.wait(MINUTE)
    assert (site.alarm(JOB)["state"], site.alarm(JOB).get("alerts", [])) == (0, [])


def test_the_alarm_of_a_job_that_never_called_says_how_to_call(site):
    site.save("heartbeat", "export", component="shop", every="10m")
    wait_until(site, 0.5)
    assert "never called: POST to /api/v1/heartbeats/export, or add /ping for a GET" in site.alarm(JOB)["output"]


def test_a_stored_duration_with_a_capital_m_is_reported_once_and_stays_in_force(site):
    site.save("heartbeat", "export", component="shop", every="1M")
    # An earlier release stored it without the mark.
    site.db[rules.COLLECTION].update_many({}, {"$unset": {"ambiguous": ""}})
    [report] = rules.mark_unusable(site.db)
    assert report.startswith("heartbeat/export stays in force, but check every: '1M'; write 1m for minutes")
    assert (rules.mark_unusable(site.db), rules.find_unusable(site.db)) == ([], [])
    assert "ambiguous" in rules.RuleStore("heartbeat").get(site.db, "export")
    assert_alarm_opens_between(site, 0.05, 0.25)

    site.save("heartbeat", "export", component="shop", every="31d")
    assert "ambiguous" not in rules.RuleStore("heartbeat").get(site.db, "export")
