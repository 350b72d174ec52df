"""Secret rotation on three TLS hosts under load, with a lost host, killed runs and an external vault."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import mishaps
import plays
import site_hosts as site
from posting import Posting

ALL = ("site1", "site2", "site3")
PORTS = (8082, 5672, 27017)
PLAYBOOK = "playbooks/rotate-secrets.yml"
MAIN = "import sys; from canopsis.cli.deploy import main; sys.exit(main())"
OLD = "/var/tmp/authority-before.pem"  # noqa: S108  on a test host
VERBOSE = ("-vvv", "-e", "ansible_inject_invocation=true")
BEFORE, STEP = 40, 75
"""The approximate number of tasks before the first rotation step, and the minimum number in each step."""


def command(*options: str) -> list[str]:
    """Return the command that rotates everything."""
    return [sys.executable, "-c", MAIN, "rotate-secrets", "-i", str(plays.inventory()), "-e", "which=all", *options]


def finish(*options: str) -> str:
    """Return the output of the command, which must succeed."""
    how: dict[str, Any] = {"capture_output": True, "text": True, "stdin": subprocess.DEVNULL}
    done = subprocess.run(command(*options), cwd=site.ROOT, env=plays.environment(), check=False, **how)
    assert done.returncode == 0, done.stdout[-5000:] + done.stderr
    return str(done.stdout + done.stderr)


def file() -> Path:
    """Return the file of secrets."""
    return plays.inventory() / "group_vars/canopsis/secrets.yml"


def stored() -> dict[str, str]:
    """Return what the file of secrets holds now."""
    return site.canopsis_secrets.parse(file().read_text())


def accepted(hosts: dict[str, Any], name: str, values: Mapping[str, str]) -> set[str]:
    """Return the names of the secrets in ``values`` that the host ``name`` accepts."""
    script = Path(__file__).with_name("accepted.py").read_text()
    hosts[name].run_expect([0], f"cat > /tmp/values.json <<'END'\n{json.dumps(values)}\nEND\n")
    output = site.as_user(hosts[name], f"{site.PYTHON} - /tmp/values.json {name} <<'END-OF-IT'\n{script}\nEND-OF-IT\n")
    return {secret for secret, taken in json.loads(output).items() if taken}


def verified(host: Any, authorities: str) -> list[bool]:
    """Return, for each server, whether its certificate chains to one of ``authorities``."""
    line = "openssl s_client -verify_return_error -connect {}:{} -CAfile {} </dev/null"
    return [host.run(line.format(name, port, authorities)).rc == 0 for name in ALL for port in PORTS]


def moved(hosts: dict[str, Any], old: Mapping[str, str], new: Mapping[str, str]) -> None:
    """Assert that the site is healthy, accepts ``new``, rejects ``old``, and has no temporary account left."""
    for name in ALL:
        assert accepted(hosts, name, stored()) == set(stored())
        assert accepted(hosts, name, {secret: old[secret] for secret in new}) == set()
        assert site.broker_hosts(hosts[name]) == set(ALL)
    password = stored()["mongodb_admin_password"]
    assert sorted(site.members(hosts["site1"], password).values()) == ["PRIMARY", "SECONDARY", "SECONDARY"]
    users = site.database(hosts["site1"], password, "[u['user'] for u in client.admin.system.users.find()]")
    assert "-next" not in f"{users}{site.as_user(hosts['site1'], f'{site.PREFIX}/bin/rabbitmqctl list_users')}"


def all_moved(hosts: dict[str, Any], old: Mapping[str, str], made: Mapping[str, str]) -> None:
    """Assert that every secret and the CA were rotated. ``made`` is the secrets file after the first attempt."""
    assert stored() == {name: made[name] for name in old}
    moved(hosts, old, stored())
    assert all(verified(hosts["site1"], site.AUTHORITIES))
    assert not any(verified(hosts["site1"], OLD))
    for name in ALL:
        assert hosts[name].file(site.AUTHORITIES).content_string.count("BEGIN CERTIFICATE") == 1


def longest_without_answer(host: Any, over: threading.Event) -> float:
    """Poll for alarms with the host's key until stopped, and return the longest run of failures in seconds."""
    longest, since = 0.0, None
    while not over.wait(5):
        began = time.monotonic()
        if host.run(f"{site.AS_USER} {site.PREFIX}/bin/canopsis api GET '/api/v1/alarms?limit=1'").rc:
            since = since or began
            longest = max(longest, time.monotonic() - since)
        else:
            since = None
    return round(longest, 1)


def under_load(hosts: dict[str, Any], run: str, every: float, work: Callable[[], object]) -> None:
    """Run the work while site1 posts events and polls. Every confirmed event must be stored."""
    host, over, run = hosts["site1"], threading.Event(), f"{run}-{int(time.time())}"
    host.run_expect([0], f"cp {site.AUTHORITIES} {OLD}")
    key = json.loads(site.as_user(host, f"{site.PREFIX}/bin/canopsis key make admin --name {run} --json"))["authkey"]
    posting = Posting(host, run, key, ALL, every)
    with ThreadPoolExecutor(1) as pool:
        asking = pool.submit(longest_without_answer, host, over)
        try:
            said = posting.during(work)
        finally:
            over.set()
    sys.stdout.write(f"{run}: {said}, queries refused for {asking.result()} s, load {os.getloadavg()}\n")
    assert asking.result() < 60
    posting.becomes_visible(hosts["site2"], said["sent"])
    assert said["slowest"] <= 10, said


def test_an_unknown_secret_group_is_rejected_before_any_secret_is_generated() -> None:
    before = stored()
    run = mishaps.watch(command("-e", "which=database,cooky"), 0, mishaps.kill)
    assert run.code != 0
    assert "which=cooky is not valid; use all, or some of database," in " ".join(run.output.split())
    assert stored() == before


def test_a_rotation_under_load_completes_after_a_lost_host_and_two_killed_runs(hosts: dict[str, Any]) -> None:
    chance, old, made, outputs = mishaps.seeded_random("rotation"), stored(), {}, []

    def lose_a_host() -> None:
        # The lost host lacks the new cookie, but has the keyfile and accounts of the first step.
        run = mishaps.watch(command(*VERBOSE), "Look for the data of a node", lambda _: mishaps.switch_off("site3"))
        try:
            assert run.code != 0
            assert "run the same command again" in run.output[-500:]
            assert site.broker_hosts(hosts["site1"]) >= {"site1", "site2"}
        finally:
            mishaps.switch_on("site3", hosts["site3"])
        made.update(stored())
        outputs.append(run.output)

    def kill_a_run(finished_steps: int) -> None:
        task = BEFORE + finished_steps * STEP + chance.randrange(1, STEP - 10)
        run = mishaps.watch(command(*VERBOSE), task, mishaps.kill)
        sys.stdout.write(f"killed in {run.struck}\n")
        assert run.struck, run.output[-5000:]
        outputs.append(run.output)

    def work() -> None:
        lose_a_host()
        # Each run repeats the recorded step. The second one finishes it, and is killed in the next.
        kill_a_run(finished_steps=0)
        kill_a_run(finished_steps=1)
        assert "leaves out site3" in plays.refuse("site.yml", "--limit", "site1,site2")
        plays.succeed("site.yml")
        outputs.append(finish(*VERBOSE))

    under_load(hosts, "rotation", 1.0, work)
    all_moved(hosts, old, made)
    keys = [path.read_text() for path in file().with_name("tls").glob("*.pem")]
    lines = [text.partition("PRIVATE KEY-----\n")[2].split("\n")[1] for text in keys if "PRIVATE" in text]
    assert [value for value in (*made.values(), *lines) if any(value in output for output in outputs)] == []


def test_secrets_from_an_external_vault_are_rotated_once(hosts: dict[str, Any]) -> None:
    old, secrets = stored(), site.canopsis_secrets
    kinds = {"mongodb_keyfile": "keyfile", "rabbitmq_collectd_password": "password"}
    new = secrets.complete({}, kinds, os.urandom)
    file().write_text(secrets.render(old | new | {f"rotate_previous.{name}": old[name] for name in new}))
    password = old["mongodb_admin_password"]
    term = "client.admin.command('replSetGetStatus')['term']"
    before = site.database(hosts["site1"], password, term)
    plays.succeed(PLAYBOOK)
    assert site.database(hosts["site1"], password, term) - before <= 2
    fingerprints = {name: site.fingerprint(hosts[name]) for name in ALL}
    for playbook in (PLAYBOOK, "site.yml"):
        assert set(plays.changes(plays.succeed(playbook)).values()) == {0}
    assert [site.difference(fingerprints[name], site.fingerprint(hosts[name])) for name in ALL] == [[], [], []]
    file().write_text(secrets.render(old | new))
    moved(hosts, old, new)
