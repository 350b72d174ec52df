"""The validation of runbooks and jobs, the state machine of a run, its guards and its hold."""

import pytest
from msgspec import structs

from canopsis.core.alarms.alarm import TEST_TAG, Alarm, Alert, Cause, Mark
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.rules.rule import parse
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.core.runbooks import guards, transitions
from canopsis.core.runbooks.automation import Arming, Automation
from canopsis.core.runbooks.hold import find_hold
from canopsis.core.runbooks.job import Job, SavedJob, format_value
from canopsis.core.runbooks.run import new_run
from canopsis.core.runbooks.runbook import KIND, Runbook, RunbookStep
from canopsis.core.runbooks.wording import describe_repair
from canopsis.errors import InputError

NOW = 1_000_000.0
NAMES = {"entity_id": "component:web", "source_type": "component", "connector": "c", "connector_name": "n"}
ALARM = Alarm(id="a", component="web", state=2, status=1, created=NOW, updated=NOW, last_event=NOW, **NAMES)
ALERT = snapshot_alert(ALARM)
STEPS = [{"text": "Look."}, {"job": "fix"}, {"job": "fix"}]
DOCUMENT = {"id": "r", "pattern": {"state": 2}, "steps": STEPS, "automatic": {"after": 0, "hold": "5m"}}
RUNBOOK, RUNBOOKS = parse(Runbook, DOCUMENT), build_rule_set(KIND, [DOCUMENT], {})
ARMED = Automation(runner_seen_at=NOW, runbooks={"r": Arming("armed")})
STOPPED = structs.replace(ARMED, stopped=True)
UNARMED = structs.replace(ARMED, runbooks={"r": Arming()})


def job(**fields):
    return SavedJob(parse(Job, {"id": "fix", "runner": "webhook"} | fields), 1.0)


def manual_run():
    return new_run(RUNBOOK, ALERT, number=1, author="ann", now=NOW)


def requested(**job_fields):
    run = manual_run()
    assert transitions.request_job(run, 1, saved=job(**job_fields), alert=ALERT, user="ann", now=NOW)
    return run


def planned(alert=ALERT, *, is_armed=True, **job_fields):
    return guards.plan_run(RUNBOOK, alert, jobs={"fix": job(**job_fields)}, is_armed=is_armed, now=NOW)


def launch(run, result="", output=None):
    assert transitions.begin_launch(run, run.current, owner="runner", now=NOW)
    assert transitions.record_progress(run, NOW, output=output)
    if result:
        assert transitions.finish(run, result, NOW)
    return run


def refusal(run, alert=ALERT, automation=ARMED, related=()):
    return guards.check_launch(run, alert, runbooks=RUNBOOKS, automation=automation, related=related, now=NOW)


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"steps": [{"text": " "}]}, "steps[0]"),
        ({"steps": [{"link": "https://a", "job": "fix"}]}, "steps[0].link"),
        ({"steps": [{"link": "{{ output }}"}]}, "steps[0].link"),
        ({"steps": [{"text": "Look."}]}, "automatic"),
        ({"automatic": {"after": "2m", "hold": "5m"}}, "automatic.hold"),
    ],
)
def test_an_invalid_runbook_names_the_field(fields, field):
    with pytest.raises(InputError) as raised:
        parse(Runbook, DOCUMENT | fields)
    assert raised.value.field == field


@pytest.mark.parametrize("fields", [{"timeout": "2d"}, {"variables": {"a b": ""}}, {"variables": {"ansible_host": ""}}])
def test_an_invalid_job_names_the_field(fields):
    with pytest.raises(InputError) as raised:
        job(**fields)
    assert raised.value.field in fields


def test_a_link_encodes_its_values_and_is_left_out_if_one_is_missing():
    step = RunbookStep(link="https://logs/?q={{ infos.path }}&tag={{ tags[0] }}")
    assert step.render_link({"infos": {"path": "/a&b"}, "tags": ["x y"]}) == "https://logs/?q=%2Fa%26b&tag=x%20y"
    assert step.render_link(ALERT) == ""


def test_a_run_of_texts_succeeds_with_its_last_tick_which_can_be_undone():
    runbook = parse(Runbook, DOCUMENT | {"steps": STEPS[:1], "automatic": None})
    run = new_run(runbook, ALERT, number=1, author="ann", now=NOW)
    for user in ("ann", "bob"):
        transitions.tick(run, 0, done=True, user=user, now=NOW)
    assert (run.state, run.step.by) == ("succeeded", "ann")
    transitions.tick(run, 0, done=False, user="bob", now=NOW)
    assert (run.state, run.ended_at) == ("open", None)


def test_a_tick_does_not_disturb_a_running_job():
    run = launch(requested())
    assert transitions.tick(run, 0, done=True, user="ann", now=NOW)
    assert (run.state, run.current) == ("running", 1)


@pytest.mark.parametrize("result", ["failed", "cancelled", "unknown"])
def test_nothing_continues_a_run_whose_job_did_not_succeed(result):
    run = launch(requested(), result)
    assert not transitions.tick(run, 0, done=True, user="ann", now=NOW)
    assert not transitions.request_job(run, 2, saved=job(), alert=ALERT, user="ann", now=NOW)
    assert not transitions.approve(run, 1, saved=job(), user="bob", now=NOW)
    assert not transitions.begin_launch(run, 1, owner="runner", now=NOW)
    assert not transitions.record_progress(run, NOW)
    assert not transitions.refuse_outdated(run, None, NOW)
    assert not transitions.finish_dry_run(run, NOW)
    assert not transitions.finish(run, "succeeded", NOW)
    assert not transitions.cancel(run, "ann", NOW)


@pytest.mark.parametrize(("minutes", "state"), [(30, "queued"), (31, "refused")])
def test_approval_needs_another_person_within_30_minutes(minutes, state):
    run = requested(approval=True)
    assert not transitions.begin_launch(run, 1, owner="runner", now=NOW)
    with pytest.raises(InputError, match="another person"):
        transitions.approve(run, 1, saved=job(), user="ann", now=NOW)
    transitions.approve(run, 1, saved=job(), user="bob", now=NOW + minutes * 60)
    assert run.state == state


@pytest.mark.parametrize(("saved", "seconds"), [(job(), 301), (None, 0), (job()._replace(saved_at=2.0), 0)])
def test_an_approved_job_is_refused_if_it_is_late_deleted_or_edited(saved, seconds):
    run = requested(approval=True)
    transitions.approve(run, 1, saved=job(), user="bob", now=NOW)
    transitions.refuse_outdated(run, saved, NOW + seconds)
    assert run.state == "refused"


def test_a_cancellation_waits_only_for_a_launched_job_and_prevents_the_next():
    runs = [manual_run(), requested(), launch(planned())]
    assert all(transitions.cancel(run, "bob", NOW) for run in runs)
    assert [run.state for run in runs] == ["cancelled", "cancelled", "running"]
    transitions.finish(runs[2], "succeeded", NOW)
    assert runs[2].state == "cancelled"


def test_a_run_keeps_the_last_64_kib_of_all_its_output():
    run = launch(launch(planned(), "succeeded", "é" * 40_000), "succeeded", "end")
    assert [step.output for step in run.steps] == ["é" * 32_766, "end"]


@pytest.mark.parametrize(
    ("alert", "fields"),
    [
        (ALERT | {"component": "all"}, {}),
        (ALERT, {"approval": True}),
        (ALERT, {"variables": {"a": "{{ infos.missing }}"}}),
        (ALERT | {"output": "x" * 40_000}, {"variables": {"a": "{{ output }}"}}),
    ],
)
def test_an_automatic_run_that_cannot_work_is_refused_at_once(alert, fields):
    assert planned(alert, **fields).state == "refused"


@pytest.mark.parametrize("field", ["maintenance", "pending_until", "ack", "snooze", "cancel", "cause", "muted"])
def test_no_job_starts_by_itself_for_a_muted_handled_or_grouped_alarm(field):
    alert = ALERT | {field: 1}
    assert guards.find_automatic_runbooks(alert, RUNBOOKS, automation=ARMED, now=NOW) == []
    assert refusal(planned(), alert)
    assert refusal(launch(planned(), "succeeded"), alert)


@pytest.mark.parametrize(("muted_state", "starts"), [(1, True), (2, False)])
def test_a_job_starts_by_itself_only_for_a_matching_alert_that_is_not_muted(muted_state, starts):
    alerts = [{"fingerprint": str(state), "connector": "probe", "state": state} for state in (1, 2)]
    alerts[muted_state - 1]["pending_until"] = NOW + 60
    assert (
        bool(guards.find_automatic_runbooks(ALERT | {"alerts": alerts}, RUNBOOKS, automation=ARMED, now=NOW)) == starts
    )


def test_a_launch_needs_the_switch_the_arming_and_a_matching_alarm():
    assert refusal(planned()) == ""
    assert "stopped" in refusal(planned(), automation=STOPPED)
    assert "no longer armed" in refusal(planned(), automation=UNARMED)
    assert "cleared" in refusal(planned(), None)
    assert "no longer matches" in refusal(planned(), ALERT | {"state": 1})


def test_a_later_job_runs_although_the_alarm_has_cleared():
    assert refusal(launch(planned(), "succeeded"), ALERT | {"state": 0}) == ""


@pytest.mark.parametrize(
    ("count", "fields", "reason"),
    [
        (1, {"state": "running", "number": 1}, "Another job is running"),
        (1, {"alarm_id": "a", "number": 1}, "already run"),
        (1, {"number": 1}, ""),
        (1, {"launched_at": None, "state": "dry_run"}, ""),
        (1, {"launched_at": NOW - 1799}, "30 minutes"),
        (2, {"launched_at": NOW - 1800}, ""),
        (3, {"launched_at": NOW - 86_399}, "3 automatic runs"),
        (9, {"host": "db"}, ""),
        (10, {"host": "db"}, "is suspended"),
        (10, {"host": "db", "launched_at": NOW - 600}, ""),
    ],
)
def test_earlier_runs_limit_an_automatic_run(count, fields, reason):
    other = structs.replace(launch(planned(), "failed"), **{"id": "other", "alarm_id": "b"} | fields)
    actual_reason = refusal(planned(), related=[other] * count)
    assert reason in actual_reason if reason else not actual_reason


def test_a_dry_run_cannot_be_launched_and_leaves_pages_and_the_history_alone():
    run = planned(is_armed=False)
    assert not transitions.begin_launch(run, 0, owner="runner", now=NOW)
    assert transitions.finish_dry_run(run, NOW)
    assert (run.hold_until, run.unreported, describe_repair([run])) == (0, [], ("", ""))


def test_a_page_quotes_only_the_end_of_the_output():
    summary, output = describe_repair([launch(planned(), "failed", "ok\n" * 100 + "fatal\n\n")])
    assert (summary, output) == ("Automatic repair (r): the job fix failed.", "ok\n" * 11 + "fatal")


def is_held(*runs, seconds=5, automation=ARMED, **fields):
    alarm, now = structs.replace(ALARM, **fields), NOW + seconds
    hold = find_hold(alarm, runs, runbooks=RUNBOOKS, automation=automation, now=now)
    return hold is not None and now < hold.until


def test_a_page_waits_ten_seconds_for_a_run_that_a_live_runner_should_plan():
    assert is_held()
    assert not is_held(seconds=10)
    assert not is_held(automation=structs.replace(ARMED, runner_seen_at=0))
    assert not is_held(automation=UNARMED)
    assert not is_held(created=NOW - 60, automation=structs.replace(ARMED, since=NOW))
    assert not is_held(ack=Mark("ann", "", NOW))
    assert not is_held(tags=[TEST_TAG])


def test_a_hold_needs_evidence_that_the_repair_can_still_work():
    succeeded = launch(launch(planned(), "succeeded"), "succeeded")
    assert is_held(planned(), seconds=29)
    assert not is_held(planned(), seconds=30)
    assert not is_held(planned(), automation=STOPPED)
    assert not is_held(launch(planned(), "failed"))
    assert is_held(succeeded, seconds=299)
    assert not is_held(succeeded, seconds=300)
    assert not is_held(succeeded, last_ok=NOW + 2)
    assert not is_held(succeeded, cause=Cause("sw", "sw", "parent", "sw", "sw", NOW))


@pytest.mark.parametrize("host", ["https://shop.example.org/cart?id=1", "db:5432", "[2001:db8::1]:443", "shop/cart"])
def test_only_a_webhook_runs_for_a_host_that_is_a_url(host):
    assert planned(ALERT | {"component": host}).state == "queued"
    assert planned(ALERT | {"component": host}, runner="ansible").state == "refused"


def with_failed_units(*alerts):
    return snapshot_alert(structs.replace(ALARM, alerts=list(alerts)))


def failed_unit(name, state=2, **fields):
    return Alert(name, state, labels=(f"unit={name}",), connector="prometheus", **fields)


def test_jobs_get_the_labels_of_the_matching_alert_even_after_it_has_ended():
    alarm = with_failed_units(failed_unit("cron", 1), failed_unit("sshd", pending_until=NOW), failed_unit("nginx"))
    variables = {"unit": "{{ labels.unit }}"}
    assert planned(alarm, variables=variables).step.variables == {"unit": "nginx"}

    run = new_run(RUNBOOK, alarm, number=1, author="ann", now=NOW)
    transitions.request_job(run, 1, saved=job(variables=variables), alert=ALERT, user="ann", now=NOW)
    assert run.step.variables == {"unit": "nginx"}


def test_an_automatic_run_is_refused_when_only_other_alerts_than_its_own_are_left():
    alarm = with_failed_units(failed_unit("nginx"), failed_unit("cron"))
    assert refusal(planned(alarm), alarm) == ""
    assert "Its alert has ended" in refusal(planned(alarm), with_failed_units(failed_unit("cron")))


def test_a_playbook_runs_for_a_plain_host_name():
    assert planned(ALERT | {"component": "web-1.example.org"}, runner="ansible").state == "queued"


def test_variables_keep_their_types_and_the_strings_in_a_list_are_templates():
    variables = {"keep_days": 30, "reboot": False, "folders": ["/var/log", "/srv/{{ component }}"]}
    assert planned(variables=variables).step.variables == variables | {"folders": ["/var/log", "/srv/web"]}


def test_a_list_is_joined_by_commas_for_a_service_that_takes_only_texts():
    assert format_value(["/var/log", 30, False]) == "/var/log,30,false"
