"""Automatic runs: their guards, their effect on pages, and that each job starts at most once."""

from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

import pytest

from canopsis.core.runbooks import transitions
from canopsis.core.runbooks.automation import Arming
from canopsis.engines.job_runner.engine import JobRunner, RunnerOptions
from canopsis.runtime.context import StoreContext
from canopsis.store.backup import dump, load
from canopsis.store.runbooks import automation, runs
from tests.servers.job_runner.runner_site import RunnerSite
from tests.servers.store.clockwork import START
from tests.servers.store.paging_site import at
from tests.support.job_services import Webhook
from tests.support.servers import eventually
from tests.support.services import serving


@pytest.fixture
def webhook(site):
    with serving(Webhook()) as service:
        site.add_remote_job(service)
        yield service


@pytest.fixture
def paging(site):
    site.add_recipients()
    site.rule(after="0s")


def fail_and_repair(site, *names):
    """Open alarms, let their automatic runs finish, and return the pages so far."""
    site.checks(2, *names or ["web/disk"])
    pages = site.run(8, step=2)
    site.finish_jobs()
    return pages


@pytest.mark.long
@pytest.mark.usefixtures("paging")
def test_nobody_is_paged_if_the_playbook_repairs_the_problem_within_the_hold(site):
    site.add_playbook_job({"raw": f"touch {site.folder}/repaired"})
    site.add_automatic_runbook(hold="5m")
    assert fail_and_repair(site) + site.run(120, step=10) == []
    assert (site.folder / "repaired").exists()
    site.check(0)
    assert site.run(900, step=30) == []


@pytest.mark.long
@pytest.mark.usefixtures("paging")
def test_a_failed_playbook_ends_the_hold_and_the_run(site, webhook):
    site.add_playbook_job({"fail": {"msg": "nothing to delete"}}, name="clean")
    site.add_automatic_runbook(steps=["clean", "fix"], hold="5m")
    assert fail_and_repair(site) + site.run(20, step=5) == ["first web/disk opened"]
    assert "nothing to delete" in site.last_run().step.output
    assert webhook.launches == []


@pytest.mark.usefixtures("paging")
def test_a_runner_that_dies_during_a_launch_holds_no_page_and_the_job_is_not_repeated(site, webhook):
    site.add_automatic_runbook(hold="5m")
    site.check(2)
    site.wait(2)
    del site.beats["runner"]
    site.wait(5)
    assert runs.update(
        site.db, site.last_run().id, lambda run: transitions.begin_launch(run, 0, owner="dead", now=site.now)
    )
    assert site.run(60, step=5) == ["first web/disk opened"]
    site.start_runner()
    site.finish_jobs()
    assert (site.last_run().state, webhook.launches) == ("unknown", [])


def test_a_double_click_and_two_runners_start_one_job(site, webhook, monkeypatch):
    site.request_job()
    site.request_job()
    both_have_read, begin_launch = Barrier(2, timeout=60), transitions.begin_launch

    def begin_together(*args, **kwargs):
        both_have_read.wait()
        return begin_launch(*args, **kwargs)

    monkeypatch.setattr(transitions, "begin_launch", begin_together)
    runners = [site.runner, JobRunner(RunnerOptions())]
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda each: each.beat(site.now, StoreContext(site.db, site.now)), runners))
    eventually(lambda: all(runner.is_idle for runner in runners))
    assert (site.last_run().state, len(webhook.launches)) == ("succeeded", 1)


def test_two_runners_keep_to_the_limits_even_if_both_believe_that_they_hold_the_lease(site, webhook):
    site.add_automatic_runbook(pattern={"connector": "icinga"})
    site.checks(2, *(f"web{number}/{check}" for number in range(12) for check in ("disk", "load")))
    runners = [site.runner, JobRunner(RunnerOptions())]

    def beat_both():
        site.now += 0.5
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda each: each.beat(site.now, StoreContext(site.db, site.now)), runners))

    eventually(lambda: beat_both() or automation.read(site.db).mode_of("repair") == "suspended")
    eventually(lambda: all(runner.is_idle for runner in runners))
    hosts = [launch["host"] for launch in webhook.launches]
    assert len(hosts) == len(set(hosts)) == 10


def test_a_restore_repeats_no_job_that_started_after_the_backup(site, webhook, mongodb, monkeypatch):
    site.add_automatic_runbook()
    site.check(2, "queued/disk")
    site.wait(2)
    site.check(2, "unplanned/disk")
    parts = []
    dump.site_id(site.db)
    dump.dump(site.db, parts.append)
    site.run(10, step=2)
    site.finish_jobs()
    assert len(webhook.launches) == 2

    with mongodb.database("restored_runs") as db:
        with monkeypatch.context() as patch:
            patch.setattr(load.time, "time", lambda: site.now)
            wanted = ("meta", "rules", "alarms", "event_log", runs.COLLECTION, automation.COLLECTION)
            load.load(db, "backup", [part for part in parts if part.collection in wanted])
        restored = RunnerSite(db, site.folder / "restored")
        restored.now = site.now + 1
        fail_and_repair(restored, "new/disk")
        assert restored.last_run("queued/disk").state == "unknown"
    assert sorted(launch["host"] for launch in webhook.launches) == ["new", "queued", "unplanned"]


@pytest.mark.long
@pytest.mark.usefixtures("paging")
def test_500_alarms_start_10_jobs_suspend_the_runbook_and_are_still_paged(site, webhook):
    site.save("receiver", "first", notifier="webhook", settings={"url": "http://127.0.0.1/"}, per_minute=10_000)
    site.add_automatic_runbook(hold="5m")
    names = {f"web{number}/disk" for number in range(500)}
    pages = fail_and_repair(site, *names) + site.run(60, step=10)
    assert len(webhook.launches) == 10
    assert {page.split()[1] for page in pages} >= names - {f"{launch['host']}/disk" for launch in webhook.launches}
    pages += site.run(300, step=20)
    assert {page.split()[1] for page in pages} == names

    assert site.alarm("runbooks/suspended")["state"] == 2
    automation.set_arming(site.db, "repair", Arming("armed", "ann", site.now))
    site.run(10, step=5)
    assert (site.alarm("runbooks/suspended")["state"], len(webhook.launches)) == (0, 10)


def test_an_alarm_that_returns_after_each_repair_gets_three_runs_a_day(site, webhook):
    site.add_automatic_runbook()
    launches = []
    for pause in (900, 3600, 3600, 3600, 86_400, 0):
        fail_and_repair(site)
        launches.append(len(webhook.launches))
        site.check(0)
        site.wait(pause)
    assert launches == [1, 1, 2, 3, 3, 4]


def test_maintenance_that_begins_while_a_run_waits_prevents_it(site, webhook):
    site.add_automatic_runbook(after="2m")
    fail_and_repair(site)
    assert site.last_run().state == "queued"
    site.save("maintenance-window", "work", hosts=["web"], start=at(site.now - START + 30), stop=at(3600))
    site.run(180, step=30)
    assert (site.last_run().step.reason, webhook.launches) == ("The alarm is in maintenance.", [])


@pytest.mark.parametrize("host", ["all", "a,b", "web*"])
def test_a_host_name_that_is_a_pattern_is_refused(site, webhook, host):
    site.add_automatic_runbook()
    fail_and_repair(site, f"{host}/disk")
    assert (site.last_run(f"{host}/disk").state, webhook.launches) == ("refused", [])


def test_a_runbook_that_is_not_armed_only_records_and_ignores_older_alarms(site, webhook):
    site.check(2, "old/disk")
    del site.beats["runner"]
    site.add_automatic_runbook(mode="dry_run")
    site.start_runner()
    fail_and_repair(site)
    assert [(document["host"], document["state"]) for document in site.db[runs.COLLECTION].find()] == [
        ("web", "dry_run")
    ]
    assert webhook.launches == []


def test_an_alarm_that_matches_only_later_runs_each_job_with_its_own_key(site, webhook):
    site.add_automatic_runbook(steps=["fix", "fix"])
    site.check(1)
    site.run(10, step=2)
    fail_and_repair(site)
    site.now = max(site.now, site.last_run().step.due_at)
    site.finish_jobs()
    run = site.last_run()
    assert (run.state, [launch["key"] for launch in webhook.launches]) == ("succeeded", [f"{run.id}-1", f"{run.id}-2"])
