"""Runbooks in the console and in commands, with the real runner and a playbook."""

import json
import re
import threading
import time

import pytest
from playwright.sync_api import expect

from canopsis.engines.job_runner.engine import JobRunner, RunnerOptions
from canopsis.runtime.context import StoreContext
from canopsis.store.mongo import write
from tests.console.browser import PHONE, visiting
from tests.console.console_site import check, running
from tests.support.checkout import ROOT
from tests.support.job_services import Awx
from tests.support.servers import eventually
from tests.support.services import serving

pytestmark = pytest.mark.long

MANUAL = (ROOT / "docs/runbooks.md").read_text()
RUNBOOK, AUTOMATIC = re.findall(r"```yaml\n(.*?)```", MANUAL, re.DOTALL)[:2]
APPLY, FOLLOW, ARM = re.findall(r"```sh\n(.*?)```", MANUAL, re.DOTALL)[:3]

PLAYBOOK = """
- hosts: all
  gather_facts: false
  tasks:
    - debug: {msg: "restarting {{ service_name }}"}
    - raw: sleep 120
      when: inventory_hostname == "slow"
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    folder = tmp_path_factory.mktemp("runbooks")
    inventory = "web1 ansible_connection=local\nslow ansible_connection=local\n"
    for name, text in (("playbooks/examples/restart_service.yml", PLAYBOOK), ("inventory/hosts", inventory)):
        (folder / name).parent.mkdir(parents=True)
        (folder / name).write_text(text)
    with running(folder, server_pool) as site:
        site.send(check("web1", 2, "http"), check("slow", 2, "http"))
        eventually(lambda: site.alarms() == 2)
        stop = threading.Event()
        thread = threading.Thread(target=run_jobs, args=(site, folder, stop))
        thread.start()
        try:
            eventually(site.db.automation.find_one)
            yield site
        finally:
            stop.set()
            thread.join()


def run_jobs(site, folder, stop):
    runner = JobRunner(RunnerOptions(folder=str(folder)))
    while not stop.wait(0.5):
        effects = runner.beat(time.time(), StoreContext(site.db))
        for message in effects.publish:
            site.send_raw(message.body)
        write.apply(site.db, effects.afterwards)
    runner.close()


@pytest.fixture(scope="module")
def visitor(browser, site):
    with visiting(browser, site) as visitor:
        visitor.log_in()
        yield visitor


@pytest.fixture
def runbook_of_manual(canopsis, tmp_path):
    (tmp_path / "web-down.yml").write_text(RUNBOOK)
    code, printed = canopsis("config", "apply", str(tmp_path / "web-down.yml"))
    assert code == 0, printed


def press(visitor, *names):
    for name in names:
        visitor.page.get_by_role("button", name=name, exact=True).last.click()


def confirm(visitor, name):
    dialog = visitor.page.get_by_role("dialog")
    dialog.get_by_role("button", name=name, exact=True).click()
    expect(dialog).to_have_count(0)


def test_the_manual_works_as_printed(site, canopsis, tmp_path, monkeypatch):
    alarm = site.db.alarms.find_one({"component": "web1"})["display_name"]
    monkeypatch.chdir(tmp_path)
    output = ""
    for content, commands in ((RUNBOOK, APPLY + FOLLOW), (RUNBOOK + AUTOMATIC, APPLY + ARM)):
        (tmp_path / "web-down.yml").write_text(content)
        for line in commands.replace("ALARM", alarm).splitlines():
            code, printed = canopsis(*line.split()[1:])
            assert code == 0, printed
            output += printed
    for text in ("https://logs.example.org/web1", "1. [x]", "restarting nginx"):
        assert text in output
    assert re.search("web-down +armed", output)
    assert canopsis("runbooks", "start", alarm, "web-down", "3")[0] == 1
    [run] = [run for run in json.loads(canopsis("runbooks", "runs", "--json")[1]) if run["host"] == "web1"]
    assert "restarting nginx" in canopsis("runbooks", "output", run["_id"])[1]
    assert canopsis("runbooks", "cancel", run["_id"]) == (0, "The run is cancelled.\n")


@pytest.mark.usefixtures("runbook_of_manual")
def test_a_job_is_requested_approved_on_a_phone_watched_and_cancelled(browser, site, visitor):
    visitor.open("screen=jobs&item=restart-nginx")
    press(visitor, "Edit")
    visitor.page.get_by_role("dialog").get_by_label("Approval").check()
    visitor.take_picture("job-form")
    confirm(visitor, "Save")

    visitor.open(f"screen=alarms&item={site.db.alarms.find_one({'component': 'slow'})['_id']}")
    section = visitor.page.get_by_role("region", name="Runbook: Web server is down")
    section.get_by_label("Step 1").click()
    expect(section).to_contain_text("In progress")
    press(visitor, "Run restart-nginx")
    confirm(visitor, "Run the job")
    expect(section).to_contain_text("Ask another operator")

    with visiting(browser, site, **PHONE, color_scheme="dark") as other:
        other.log_in("some-operator")
        other.open(f"screen=runs&item={site.db.runs.find_one({'host': 'slow'})['_id']}")
        expect(other.page.locator(".run-steps dd")).to_have_text(["slow", "nginx"])
        other.take_picture("run-approval")
        press(other, "Approve")
        expect(section.locator(".job-output")).to_contain_text("restarting nginx")
    visitor.take_picture("run-output")
    assert visitor.accessibility_violations(["light", "dark"]) == []

    press(visitor, "Cancel the run")
    confirm(visitor, "Cancel the run")
    expect(visitor.page.locator(".drawer .steps").last).to_contain_text("the job restart-nginx was cancelled")
    press(visitor, "Start again")
    expect(section.get_by_label("Step 1")).not_to_be_checked()


@pytest.mark.parametrize(
    ("output", "expected"),
    [
        ('{"id": 12345678901234567890, "hosts": ["a", "b"]}', "id: 12345678901234567890\nhosts:\n  - a\n  - b"),
        ('FAILED! => {"rc": 1, "stderr": "no\\nspace"}\nend', "FAILED!\n  rc: 1\n  stderr:\n    no\n    space\nend"),
        ('{"cut": "in the mid', '{"cut": "in the mid'),
    ],
)
def test_json_in_the_output_of_a_job_is_shown_as_lines(visitor, output, expected):
    script = """async output => {
      const files = new URL(document.documentElement.dataset.files, location);
      return (await import(`${files}/runbooks/output.js`)).formatOutput(output);
    }"""
    assert visitor.page.evaluate(script, output) == expected


@pytest.mark.usefixtures("runbook_of_manual")
def test_a_runbook_from_the_form_is_automatic_only_if_asked_and_armed_only_by_its_button(visitor, canopsis):
    dialog, row = visitor.page.get_by_role("dialog"), visitor.page.get_by_role("row").filter(has_text="disk-full")
    visitor.open("screen=runbooks")
    press(visitor, "New")
    dialog.locator("[name=id]").fill("disk-full")
    dialog.get_by_label("Field").select_option(label="Service")
    dialog.get_by_label("Value").fill("disk")
    dialog.get_by_label("Job", exact=True).select_option("restart-nginx")
    visitor.take_picture("runbook-form")
    confirm(visitor, "Save")
    expect(row).to_contain_text("Manual start")

    press(visitor, "disk-full", "Edit")
    dialog.get_by_label("Hold the first page for").fill("2m")
    confirm(visitor, "Save")
    row.get_by_role("button", name="Arm", exact=True).click()
    confirm(visitor, "Arm")
    expect(row).to_contain_text("Armed")

    press(visitor, "Stop automatic runs")
    expect(visitor.page.locator(".automation")).to_contain_text("has stopped all automatic runs")
    visitor.take_picture("runbooks")
    assert visitor.accessibility_violations(["light"]) == []
    assert "Automatic runs are allowed." in canopsis("runbooks", "resume")[1]


def test_saving_an_awx_job_tests_its_connection(site, visitor):
    with serving(Awx()) as awx:
        job = {"id": "remote", "runner": "awx", "settings": awx.settings()}
        assert site.web.post("/api/v1/jobs", job, "admin").status == 201
        awx.asks_limit = False
        visitor.open("screen=jobs&item=remote")
        press(visitor, "Edit")
        confirm(visitor, "Save")
        expect(visitor.status_message("its test failed")).to_contain_text("Prompt on launch")
        awx.asks_limit = True
        press(visitor, "Test the connection")
        expect(visitor.status_message("The connection works.")).to_be_visible()


def test_the_details_of_a_runbook_render_markdown_but_not_html(site, visitor):
    runbook = {"id": "formatted", "pattern": {"tags": "linux"}, "steps": [{"text": "Look **first** at <i>logs</i>"}]}
    assert site.web.post("/api/v1/runbooks", runbook, "admin").status == 201
    visitor.open("screen=runbooks&item=formatted")
    expect(visitor.page.locator(".runbook-outline")).to_have_text("Look first at <i>logs</i>")
    expect(visitor.page.locator(".runbook-outline strong")).to_have_text("first")
    visitor.take_picture("runbook-details")
