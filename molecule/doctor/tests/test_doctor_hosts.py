"""The doctor playbook reports problems and fixes for any host. Support bundles cover all hosts and omit secrets."""

from __future__ import annotations

import base64
import json
import shlex
import tarfile
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote

import mishaps
import plays
import pytest
import site_hosts as site

DOCTOR, BUNDLE = "playbooks/doctor.yml", "playbooks/support-bundle.yml"
SETTLED = 300
"""Seconds after which every host has noticed a change."""
WANTED = {
    *("status.json", "doctor.txt", "versions.json", "database.json", "queues.json", "configuration.json"),
    *("supervisord.conf", "etc/mongodb.conf", "etc/rabbitmq/rabbitmq.conf", "etc/collectd.conf"),
    *("var/log/mongodb.log", "var/log/webserver.log"),
}

Finding = dict[str, Any]


@dataclass
class Doctor:
    """Runs the playbook; ``output`` is what its newest run printed."""

    hosts: dict[str, Any]
    report: Path
    output: str = ""

    def faults(self) -> list[Finding]:
        """Return the findings except warnings, which a busy machine can cause at any time."""
        self.report.unlink(missing_ok=True)
        done = plays.play(DOCTOR, "-e", f"doctor_report={self.report}")
        self.output = " ".join(done.stdout.split())
        assert self.report.exists(), done.stdout + done.stderr
        assert set(plays.changes(done.stdout).values()) == {0}, done.stdout
        faults = [finding for finding in json.loads(self.report.read_text()) if finding["severity"] != "warning"]
        assert bool(done.returncode) == bool(faults), done.stdout
        return faults

    def finds_nothing(self) -> None:
        """Wait until the site is healthy."""
        site.eventually(self.faults, [], SETTLED)

    def obey(self, finding: Finding) -> None:
        """Run a finding's suggested command on its hosts, as the site's user."""
        for name in finding["hosts"]:
            site.as_user(self.hosts[name], f"PATH={site.PREFIX}/bin:$PATH sh -c {shlex.quote(finding['command'])}")


@pytest.fixture
def doctor(hosts: dict[str, Any], tmp_path: Path) -> Doctor:
    """Return the doctor of the scenario's site."""
    return Doctor(hosts, tmp_path / "findings.json")


def suggested_commands(findings: list[Finding]) -> list[tuple[str, list[str]]]:
    """Return each command that the findings name, with its hosts."""
    return [(finding["command"], finding["hosts"]) for finding in findings if finding["command"]]


def unpacked(folder: Path) -> dict[str, dict[str, str]]:
    """Return the text of each file in each bundle, by host and name."""
    files_by_host: dict[str, dict[str, str]] = {}
    for path in folder.glob("*.tar.gz"):
        with tarfile.open(path) as archive:
            files = {member.name.partition("/")[2]: archive.extractfile(member) for member in archive}
            files_by_host[path.name.removesuffix(".tar.gz")] = {
                name: f.read().decode() for name, f in files.items() if f
            }
    return files_by_host


def shown(secrets: Mapping[str, str], text: str) -> list[str]:
    """Return the names of the secrets that appear in ``text``, plain or encoded."""
    lines = [(name, line) for name, value in secrets.items() for line in value.split()]
    forms = [(name, (line, quote(line, safe=""), base64.b64encode(line.encode()).decode())) for name, line in lines]
    return sorted({name for name, ways in forms if any(form in text for form in ways)})


def test_doctor_finds_no_problem_on_a_new_site(doctor: Doctor) -> None:
    doctor.finds_nothing()


def test_a_bundle_has_status_logs_and_configuration_of_every_host_and_no_secret(
    hosts: dict[str, Any], secrets: dict[str, Any], tmp_path: Path
) -> None:
    hidden = site.secrets_of(secrets)
    # Log the secret without the word "password", so that only its value identifies it.
    spilled = f"spilled {hidden['mongodb_engines_password']} and {hidden['rabbitmq_erlang_cookie']} here"
    for host in hosts.values():
        site.as_user(host, f"tee {site.PREFIX}/var/log/careless.log <<'END'\n{spilled}\nEND\n")
    verbose = ("-vvv", "-e", "ansible_inject_invocation=true")
    output = plays.succeed(BUNDLE, *verbose, "-e", f"support_folder={tmp_path / 'support'}")
    bundles = unpacked(tmp_path / "support")
    assert bundles.keys() == hosts.keys()
    for name, files in bundles.items():
        assert WANTED - {path for path, text in files.items() if text} == set(), (name, files.get("missing.txt"))
        assert json.loads(files["doctor.json"])["host"] == name
        assert {engine["host"] for engine in json.loads(files["status.json"])["api"]["engines"]} == hosts.keys()
        assert files["var/log/careless.log"].startswith("spilled ")
        assert {path: leaked for path, text in files.items() if (leaked := shown(hidden, text))} == {}
        assert hosts[name].check_output("find /tmp /var/tmp -name 'canopsis-support*'") == ""
    assert shown(hidden, output) == []
    assert (tmp_path / "support").stat().st_mode & 0o077 == 0


@pytest.mark.parametrize("service", ["webserver", "mongodb"])
def test_doctor_lists_a_stopped_service_first_and_its_advice_fixes_it(doctor: Doctor, service: str) -> None:
    command = f"service {service} start"
    site.service(doctor.hosts["site2"], service, "stop")
    faults = doctor.faults()
    assert suggested_commands(faults) == suggested_commands(faults[:1]) == [(command, ["site2"])], faults
    assert f"do, on site2: {command}" in doctor.output
    doctor.obey(faults[0])
    doctor.finds_nothing()


def test_doctor_advises_restarting_a_broker_after_a_cluster_partition(doctor: Doctor) -> None:
    suspended, other = doctor.hosts["site3"], doctor.hosts["site1"]
    count_peers = f"{site.PREFIX}/bin/rabbitmqctl eval 'length(nodes()).'"
    suspended.run_expect([0], "pkill -STOP beam.smp")
    try:
        for name in ("site1", "site2"):
            site.eventually(lambda name=name: site.as_user(doctor.hosts[name], count_peers).strip(), "1", SETTLED)
    finally:
        suspended.run_expect([0], "pkill -CONT beam.smp")

    site.eventually(
        lambda: suggested_commands(doctor.faults()[:1]), [("service rabbitmq-server restart", ["site3"])], SETTLED
    )
    assert "the cluster is split" in doctor.output
    doctor.obey(doctor.faults()[0])
    doctor.finds_nothing()
    assert site.broker_hosts(other) == set(doctor.hosts)


def test_a_lost_host_is_reported_first_and_the_other_hosts_still_produce_bundles(
    doctor: Doctor, tmp_path: Path
) -> None:
    # Use the first host of the inventory, to show that nothing depends on it.
    with mishaps.lost("site1", doctor.hosts["site1"]):
        site.service(doctor.hosts["site3"], "collectd", "stop")
        faults = doctor.faults()
        assert (faults[0]["where"], faults[0]["what"].partition(":")[0]) == ("host site1", "cannot be reached"), faults
        assert faults[0]["advice"].startswith("start it")
        assert suggested_commands(faults) == [("service collectd start", ["site3"])], faults
        doctor.obey(next(fault for fault in faults if fault["command"]))

        assert "these hosts gave none" in plays.refuse(BUNDLE, "-e", f"support_folder={tmp_path / 'support'}")
        assert unpacked(tmp_path / "support").keys() == {"site2", "site3"}
        assert (tmp_path / "support/missing.txt").read_text().startswith("site1: ")
    doctor.finds_nothing()
