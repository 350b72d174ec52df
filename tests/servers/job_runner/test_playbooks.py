"""The runner with real playbooks on local connections."""

import os
import sys
from pathlib import Path

import pytest

from canopsis.engines.job_runner import engine
from canopsis.executors import ansible
from canopsis.executors.executor import AnsibleInstallation, JobRequest
from tests.servers.job_runner.runner_site import is_alive
from tests.support.servers import eventually

pytestmark = pytest.mark.long


def test_alarm_text_arrives_unchanged_on_one_host_and_secrets_are_masked(site):
    message = "{{ inventory_hostname }} got <{{ text }}> with {{ shop_password }}"
    site.add_playbook_job({"debug": {"msg": message}}, variables={"text": "{{ output }}"})
    step = site.run_job(output="{{ 6*7 }} $(id) é")
    assert step.state == "succeeded", step
    assert "web got <{{ 6*7 }} $(id) é> with ********" in step.output
    assert step.output.count(" got <") == 1
    comments = [(step["author"], step["message"]) for step in site.alarm()["steps"] if step["type"] == "comment"]
    assert [(author, text.split("fix ")[1]) for author, text in comments] == [
        ("ann", "was started."),
        ("ann", "succeeded."),
    ]

    site.add_playbook_job({"debug": {"msg": "{{ text | default('no variable is left') }}"}})
    assert "no variable is left" in site.run_job("web/load").output


@pytest.mark.parametrize(("host", "reason"), [("db", "is a group"), ("localhost", "is not in the inventory")])
def test_a_playbook_does_not_run_for_a_group_or_an_unknown_host(site, host, reason):
    site.add_playbook_job({"debug": {}})
    step = site.run_job(f"{host}/disk")
    assert (step.state, step.output) == ("failed", "")
    assert reason in step.reason


def test_a_play_that_touched_no_host_fails(site):
    site.add_playbook_job({"debug": {}}, hosts="db1")
    step = site.run_job()
    assert (step.state, step.reason) == ("failed", "No task ran on the host. Check the hosts line of the playbook.")


def test_a_missing_playbook_fails_with_advice(site):
    site.save("job", "fix", runner="ansible", settings={"playbook": "absent.yml"})
    assert "absent.yml is not deployed. Add it to engines_runner_playbooks" in site.run_job().reason


@pytest.mark.parametrize(("end", "state"), [("cancel", "cancelled"), ("timeout", "failed"), ("shutdown", "unknown")])
def test_ending_a_playbook_kills_its_child_processes(site, monkeypatch, end, state):
    file = site.folder / "pids"
    script = f"(setsid sleep 300 & echo $! >{file}); echo $$ >>{file}; sleep 300"
    site.add_playbook_job({"name": "Hang", "raw": script})
    run_id = site.request_job()
    site.wait(0)
    eventually(lambda: len(file.read_text().split()) == 2 and "TASK [Hang]" in site.last_run().step.output, 180)
    pids = [int(pid) for pid in file.read_text().split()]
    assert all(map(is_alive, pids))

    if end == "cancel":
        site.cancel(run_id)
    elif end == "timeout":
        site.runner._threads[run_id]._clock_offset += 600
    else:
        monkeypatch.setattr(engine, "STOP_SECONDS", 0.0)
        site.runner.close()
    site.finish_jobs()
    assert site.last_run().state == state
    assert ("timed out after 10m" in site.last_run().step.reason) == (end == "timeout")
    eventually(lambda: not any(map(is_alive, pids)))


def test_a_playbook_ends_at_its_timeout_even_if_the_runner_is_frozen(site):
    site.add_playbook_job({"raw": "sleep 300"})
    installation = AnsibleInstallation(Path(sys.executable), site.folder)
    request = JobRequest(key="1", job="fix", alarm_id="a", host="web", variables={}, timeout=1, ansible=installation)
    execution = ansible.launch(request, ansible.AnsibleSettings("fix.yml"))
    eventually(lambda: execution.poll().state == "cancelled")


def test_the_example_deletes_only_old_rotated_logs(site):
    logs = site.folder / "logs"
    logs.mkdir()
    for name in ("old.log", "old.log.2.gz", "new.log.1"):
        (logs / name).touch()
        if name.startswith("old"):
            os.utime(logs / name, (0, 0))
    settings = {"playbook": "examples/free_disk_space.yml"}
    site.save("job", "fix", runner="ansible", settings=settings, variables={"log_folder": str(logs)})
    assert "Files deleted: 1" in site.run_job().output
    assert sorted(path.name for path in logs.iterdir()) == ["new.log.1", "old.log"]


def test_a_playbook_that_cannot_be_loaded_fails_with_the_place_of_the_error(site):
    site.add_playbook_job()
    (site.folder / "playbooks/fix.yml").write_text("- hosts: all\n  tasks: a: b\n")
    step = site.run_job()
    assert step.state == "failed"
    assert "fix.yml:2" in step.output
