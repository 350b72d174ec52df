"""`canopsis prove` on a real site: the engines match the model despite injected faults, and the site recovers."""

import json

import pytest

from canopsis.prove import plan

pytestmark = pytest.mark.long

ROUNDS = 7
"""One for each program that is killed, then one for each that is frozen but the last."""


def test_prove_passes_on_a_real_site_while_its_processes_are_killed(site):
    arguments = ("--rounds", str(ROUNDS), "--events", "80", "--freeze", "2", "--seed", "5", "--yes", "--json")
    done = site.command("canopsis", "prove", "--strikes", "engines,database,freeze", *arguments)
    assert done.code == 0, done.text
    report = json.loads(done.out)
    assert report["proved"] is True
    struck = [round_report["strikes"].split(" (")[0] for round_report in report["rounds"]]
    assert struck[:4] == ["kill engine-cleaner", "kill engine-sender", "kill engine-worker", "kill mongodb"]
    assert [strike.rpartition(" ")[0].rpartition(" ")[0] for strike in struck[4:]] == [
        "freeze engine-cleaner",
        "freeze engine-sender",
        "freeze engine-worker",
    ]
    assert all(round_report["events"] >= 80 for round_report in report["rounds"])
    assert site.listed("alarms", connector=plan.CONNECTOR, state="1,2,3") == []
    site.good("canopsis", "status")


def test_prove_refuses_to_run_on_an_unhealthy_site(site):
    site.good("service", "webserver", "stop")
    try:
        done = site.command("canopsis", "prove", "--yes")
    finally:
        site.good("service", "webserver", "start")
        site.ready()
    assert done.code == 2
    assert "the site is not healthy, nothing was done" in done.err
    assert "webserver: is STOPPED" in done.err
