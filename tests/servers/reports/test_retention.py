"""Resolved alarms are deleted only if an admin asks for it, and no report changes."""

import random
from math import inf

import pytest

from canopsis.engines.reports import expired_alarms
from canopsis.store import alarms, expiry, migrations, retention, rules
from canopsis.store.alarms import steps as alarm_steps
from canopsis.store.mongo.settings import Retention
from canopsis.store.reports import periods, sums

HOUR, DAY = 3600, 86_400
TEN_DAYS = Retention(resolved_alarms=10 * DAY)


@pytest.fixture
def history(site, monkeypatch):
    """A storm and a flapping service that have ended, and an alarm of the same day that is still open."""
    monkeypatch.setattr("canopsis.engines.reports.engine.RUN_SECONDS", inf)
    site.check(2, "switch")
    site.send(*(site.event(name, state=2, parents=["switch"], team="web") for name in ("web1", "web2")))
    site.wait(60)
    site.act("ack", "switch")
    for state in (1, 2) * 15:
        site.send(site.event("flappy", state=state), site.event("lasting", state=state))
        site.wait(1)
    site.checks(0, "web1", "web2", "flappy")
    site.wait(HOUR)
    site.check(0, "switch")
    site.wait(HOUR)
    site.catch_up()
    site.now += 11 * DAY
    site.check(2, "recent")
    site.check(0, "recent")
    site.wait(HOUR)
    site.catch_up()
    return site


def stored_hosts(site):
    return sorted(site.db[alarms.COLLECTION].distinct("component", {"component": {"$ne": "poller1"}}))


def figures(site):
    reports = [site.report(f"period=2037-10-23{subject}") for subject in ("", "&team=web")]
    return [{name: report[name] for name in ("current", "longest_outages", "noisiest_checks")} for report in reports]


def run_rounds(site, dies_after=None):
    # Grouped alarms go in the round after their cause.
    for _ in range(2):
        site.now += HOUR
        site.sum_up(dies_after)


def test_nothing_is_deleted_by_default(history):
    run_rounds(history)
    assert stored_hosts(history) == ["flappy", "lasting", "recent", "switch", "web1", "web2"]


@pytest.mark.long
@pytest.mark.parametrize("crashes", [False, True])
def test_expired_alarms_and_their_steps_are_deleted_without_changing_reports(history, monkeypatch, crashes):
    site, dice = history, random.Random(1)
    monkeypatch.setattr(expired_alarms, "ALARMS_PER_STEP", 3)
    monkeypatch.setattr(expired_alarms, "DOCUMENTS_PER_STEP", 3)
    site.check(0, "lasting")
    site.wait(HOUR)
    site.catch_up()
    before, flappy_id, steps = figures(site), site.alarm("flappy")["_id"], site.steps("lasting")
    assert flappy_id in site.db[alarm_steps.COLLECTION].distinct("segments.alarm_id")

    migrations.ensure(site.db, TEN_DAYS)
    run_rounds(site, (lambda writes: dice.randrange(len(writes)) if dice.random() < 0.4 else None) if crashes else None)
    assert stored_hosts(site) == ["lasting", "recent"]
    assert flappy_id not in site.db[alarm_steps.COLLECTION].distinct("segments.alarm_id")
    assert site.steps("lasting") == steps

    # Other settings make the engine sum every day again.
    site.save("report-settings", "default", site_info="room")
    site.catch_up()
    assert figures(site) == before
    assert before[1]["current"]["incidents"] == 1


def test_retention_keeps_an_open_alarm_and_report_totals_stay_correct_when_it_recovers(history):
    before = figures(history)[0]["current"]
    migrations.ensure(history.db, TEN_DAYS)
    run_rounds(history)
    assert history.alarm("lasting")["open"]
    history.check(0, "lasting")
    history.catch_up()
    after = figures(history)[0]["current"]
    assert (after["alarms"], after["ongoing"]) == (before["alarms"], before["ongoing"] - 1)


def test_availability_does_not_take_a_deleted_outage_for_uptime(history):
    resolved = history.alarm("switch")["resolved"]
    history.db[rules.PAST].insert_many([{"_id": "old", "ends": resolved - 1}, {"_id": "needed", "ends": resolved + 1}])
    migrations.ensure(history.db, TEN_DAYS)
    run_rounds(history)
    [availability] = history.get("/availability?entity_id=component:switch").json["data"]
    assert (availability["from"], availability["exact"]) == (resolved, False)
    assert history.db[rules.PAST].distinct("_id") == ["needed"]


def test_a_retention_that_deletes_alarms_needs_consent_and_can_be_turned_off(store):
    store[alarms.COLLECTION].insert_one({"_id": "old", "open": False, "resolved": 1e9})
    migrations.ensure(store, TEN_DAYS)
    assert retention.read(store, retention.ALARMS).seconds == 0
    [cut] = expiry.pending_cuts(store, TEN_DAYS)
    assert (
        str(cut) == "shortening the retention of resolved_alarms from unlimited to 10d deletes 1 document of alarms now"
    )

    migrations.ensure(store, TEN_DAYS, shorten_retention=True)
    assert (retention.read(store, retention.ALARMS).seconds, expiry.pending_cuts(store, TEN_DAYS)) == (10 * DAY, [])
    migrations.ensure(store, Retention())
    assert retention.read(store, retention.ALARMS).seconds == 0


def test_deleting_old_daily_summaries_keeps_the_monthly_figures(history):
    def monthly_figures():
        reports = [history.report(f"period={period}") for period in ("2037-10", "2037-10&team=web", "2037-11")]
        return [
            (report["current"], report["previous"], report["noisiest_checks"], report["history_since"])
            for report in reports
        ]

    def october(collection):
        return history.db[collection].count_documents({"_id": {"$regex": "^2037-10-"}})

    run_rounds(history)
    assert october(sums.COLLECTION)
    history.now += DAY
    history.sum_up()
    before, dice = monthly_figures(), random.Random(1)
    migrations.ensure(history.db, Retention(report_days=DAY))
    history.restart_reports()
    history.sum_up(lambda writes: dice.randrange(len(writes)) if dice.random() < 0.4 else None)
    run_rounds(history)
    assert (october(sums.COLLECTION), october(periods.COLLECTION)) == (0, 0)

    # Other settings make the engine sum every period again.
    history.save("report-settings", "default", site_info="room")
    history.catch_up()
    assert monthly_figures() == before
    assert "before 2037-11-01 were deleted" in history.get("/report?period=2037-10-23").json["detail"]
    assert history.report("period=2037-11-01")["previous"] is None
