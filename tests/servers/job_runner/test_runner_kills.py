"""Kills a real runner process at random moments while it launches and follows jobs."""

import multiprocessing
import os
import random
import sys
import time
from collections import Counter
from contextlib import contextmanager
from dataclasses import replace

import pytest

from canopsis.engines.chain import default_chain
from canopsis.engines.job_runner.manifest import MANIFEST
from canopsis.engines.registry import registry
from canopsis.runtime import beat, process
from canopsis.runtime.settings import EngineSettings, ProcessSettings
from canopsis.store.runbooks import automation, runs
from tests.servers.job_runner.runner_site import is_alive
from tests.support.job_services import Awx, Rundeck, Webhook
from tests.support.servers import eventually
from tests.support.services import serving

pytestmark = pytest.mark.long

KILLS = 30
REGISTRY = registry()


def run_process(settings):
    beat.STARTUP_DELAY = 0.0
    process.main(settings, REGISTRY)


@pytest.fixture
def runner(site, rabbitmq, mongodb):
    """A context manager that starts a runner process, and kills it at the end. Forking saves the imports."""
    del site.beats["runner"]
    site.now = time.time()
    chain = default_chain(partitions=4)
    engine = EngineSettings(MANIFEST.name, "runner", (), 0.1, options={"folder": str(site.folder)})
    chain = replace(chain, engines=(*chain.engines, engine))
    settings = ProcessSettings("runner", chain, rabbitmq.settings(), replace(mongodb.settings(), database=site.db.name))
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload([__name__])

    @contextmanager
    def running():
        child, started = context.Process(target=run_process, args=(settings,)), time.time()
        child.start()
        try:
            eventually(lambda: automation.read(site.db).runner_seen_at > started)
            yield
        finally:
            child.kill()
            child.join()

    return running


def test_a_playbook_dies_with_its_runner(site, runner):
    file = site.folder / "pid"
    site.add_playbook_job({"raw": f"echo $$ >{file}; sleep 300"})
    site.request_job()
    with runner():
        eventually(file.read_text, 180)
    eventually(lambda: not is_alive(int(file.read_text())))


def test_after_30_kills_no_job_has_started_twice_and_every_run_has_ended(site, runner):
    chance = random.Random(int(os.environ.get("CANOPSIS_TEST_SEED", "1")))
    variables, file = {"check": "{{ resource }}"}, site.folder / "starts"
    file.touch()
    site.add_playbook_job({"raw": f"echo {{{{ check }}}} >>{file}"}, name="ansible", variables=variables)
    with serving(Webhook()) as webhook, serving(Awx(status="successful")) as awx, serving(Rundeck()) as rundeck:
        rundeck.status = rundeck.success
        for service in (webhook, awx, rundeck):
            site.add_remote_job(service, service.kind, variables=variables)
        requested = {}
        for kill in range(KILLS):
            with runner():
                has_playbook = kill % 10 == 0
                for job in ["webhook", "awx", "rundeck", *(["ansible"] if has_playbook else [])]:
                    site.now = time.time()
                    requested[f"{job}{kill}"] = site.request_job(f"web/{job}{kill}", job)
                if has_playbook and chance.random() < 0.7:
                    eventually(lambda kill=kill: f"ansible{kill}" in file.read_text().split(), 180)
                time.sleep(chance.uniform(0, 1.5 if has_playbook else 0.3))  # noqa: TID251 - the random moment
        with runner():
            eventually(lambda: not runs.find_active(site.db), 180)

    starts = Counter(file.read_text().split())
    for service, field in ((webhook, "variables"), (awx, "extra_vars"), (rundeck, "options")):
        starts.update(launch[field]["check"] for launch in service.launches)
    steps = {check: runs.get(site.db, run_id).step for check, run_id in requested.items()}
    outcomes = Counter((step.state, starts[check]) for check, step in steps.items())
    sys.stdout.write(f"runs by (result, starts): {dict(outcomes)}\n")
    assert outcomes.keys() <= {("succeeded", 1), ("unknown", 1), ("unknown", 0)}
    assert {state for state, _ in outcomes} == {"succeeded", "unknown"}
    assert {step.state for step in steps.values() if step.remote_id} == {"succeeded"}
