"""How build-install.sh sets up the start at boot, with a fake systemctl and crontab."""

import os
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

import jinja2
import pytest

from tests.support.checkout import ROOT

TEMPLATE = ROOT / "roles/supervisor/templates/canopsis.service.j2"
SYSTEMCTL = """#!/bin/sh
echo "$*" >>"{folder}/asked"
case "$*" in
  *is-enabled*) [ ! -e "{folder}/off" ] ;;
esac
"""
RUNUSER = """#!/bin/sh
case "$*" in
  *"/bin/hypcontrol status") [ ! -e "{folder}/down" ] ;;
  *) exit 2 ;;
esac
"""
CRONTAB = """#!/bin/sh
case "$1" in
  -l) cat "{folder}/crontab" 2>/dev/null ;;
  -) all=$(cat); echo "$all" >"{folder}/crontab" ;;
esac
"""


@dataclass
class Boot:
    """A host whose systemd and crontab are scratch files."""

    folder: Path

    def run(self, script: str, prefix: str = "/opt/canopsis") -> subprocess.CompletedProcess[str]:
        """Run ``script`` with the functions of build-install.sh."""
        parts = "".join(f". {ROOT}/packages/lib/{part}.sh\n" for part in ("common", "boot", "site"))
        paths = f"SYSTEMD={self.folder}/systemd UNITS={self.folder}/units HERE={ROOT} PREFIX={prefix}\n"
        return subprocess.run(
            ["bash", "-c", f"set -euo pipefail\nshopt -s inherit_errexit\n{parts}{paths}{script}"],
            env={"PATH": f"{self.folder}/bin:{os.environ['PATH']}"},
            capture_output=True,
            text=True,
            check=False,
        )

    def run_ok(self, script: str, prefix: str = "/opt/canopsis") -> str:
        """Run ``script``, assert that it succeeds, and return its output."""
        done = self.run(script, prefix)
        assert (done.returncode, done.stderr) == (0, "")
        return done.stdout

    def systemctl_calls(self) -> list[str]:
        """Return the systemctl commands since the last call."""
        path = self.folder / "asked"
        calls = path.read_text().splitlines() if path.exists() else []
        path.unlink(missing_ok=True)
        return calls

    def unit(self, name: str = "canopsis.service") -> Path:
        return self.folder / "units" / name


@pytest.fixture
def boot(tmp_path):
    for name in ("bin", "systemd", "units"):
        (tmp_path / name).mkdir()
    for name, text in (("systemctl", SYSTEMCTL), ("runuser", RUNUSER), ("crontab", CRONTAB)):
        (tmp_path / "bin" / name).write_text(text.format(folder=tmp_path))
        (tmp_path / "bin" / name).chmod(0o755)
    return Boot(tmp_path)


def test_systemd_starts_a_site_that_root_built(boot):
    assert "systemd starts the site at boot" in boot.run_ok("start_at_boot")
    assert boot.systemctl_calls() == [
        "daemon-reload",
        "--quiet enable --now canopsis.service",
        "--quiet is-enabled canopsis.service",
    ]
    assert "ExecStart=-/opt/canopsis/bin/hypcontrol start\n" in boot.unit().read_text()


def test_systemd_unit_matches_the_role_template(boot):
    """Both use one template, so the script must supply every variable that the role does."""
    max_open_files = int(boot.run_ok("open_files"))
    values = {"supervisor_prefix": "/srv/a", "supervisor_user": "canopsis", "supervisor_open_files": max_open_files}
    template = jinja2.Template(TEMPLATE.read_text(), undefined=jinja2.StrictUndefined, keep_trailing_newline=True)
    assert boot.run_ok("render_unit", "/srv/a") == template.render(values)


def test_a_second_run_changes_nothing(boot):
    boot.run_ok("start_at_boot")
    boot.systemctl_calls()
    before = boot.unit().stat()
    boot.run_ok("start_at_boot")
    assert boot.systemctl_calls() == ["--quiet is-enabled canopsis.service"]
    assert boot.unit().stat().st_mtime_ns == before.st_mtime_ns


def test_a_unit_that_was_switched_off_stays_off(boot):
    boot.run_ok("start_at_boot")
    (boot.folder / "off").touch()
    boot.unit().write_text("[Unit]\nDescription=Canopsis in /opt/canopsis\n")
    boot.systemctl_calls()
    assert "canopsis.service is disabled; to enable it: systemctl enable canopsis.service" in boot.run_ok(
        "start_at_boot"
    )
    assert boot.systemctl_calls() == ["daemon-reload", "--quiet is-enabled canopsis.service"]


def test_start_command_is_printed_on_a_host_without_systemd(boot):
    (boot.folder / "systemd").rmdir()
    output = boot.run_ok("start_at_boot")
    assert "this host has no systemd" in output
    assert "/opt/canopsis/bin/hypcontrol start" in output
    assert (boot.systemctl_calls(), list((boot.folder / "units").iterdir())) == ([], [])


def test_systemd_failure_is_reported(boot):
    (boot.folder / "bin/systemctl").write_text('#!/bin/sh\ncase "$*" in *enable*) exit 1 ;; esac\n')
    done = boot.run("start_at_boot")
    assert done.returncode == 1
    assert "systemd could not take it over; see journalctl -u canopsis.service" in done.stderr


def test_program_that_fails_under_systemd_produces_a_warning(boot):
    (boot.folder / "down").touch()
    done = boot.run("start_at_boot")
    assert done.returncode == 0
    assert "not all of it runs; see /opt/canopsis/bin/hypcontrol status" in done.stderr


def test_each_prefix_has_its_own_systemd_unit(boot):
    boot.run_ok("start_at_boot")
    boot.run_ok("start_at_boot", "/srv/one+two/a-b_c")
    assert sorted(path.name for path in (boot.folder / "units").iterdir()) == [
        "canopsis-srv-one_two-a--b_c.service",
        "canopsis.service",
    ]


def test_remove_disables_and_deletes_the_unit(boot):
    boot.run_ok("start_at_boot")
    boot.systemctl_calls()
    assert f"Removed {boot.unit()}" in boot.run_ok("forget_boot")
    assert boot.systemctl_calls() == ["--quiet disable --now canopsis.service", "daemon-reload"]
    assert not boot.unit().exists()


def test_remove_keeps_the_unit_of_another_installation(boot):
    boot.unit().write_text("[Unit]\nDescription=Canopsis in /opt/other\n")
    assert boot.run_ok("forget_boot") == ""
    assert boot.unit().exists()
    assert boot.systemctl_calls() == []


def test_non_root_user_is_shown_a_working_crontab_command(boot):
    (boot.folder / "crontab").write_text("5 4 * * * mine\n")
    output = boot.run_ok("tell_boot", "/home/a/canopsis")
    line = output.splitlines()[1]
    assert re.match("To start the site at boot, run this line:", output)
    boot.run_ok(line)
    assert (boot.folder / "crontab").read_text() == "5 4 * * * mine\n@reboot /home/a/canopsis/bin/hypcontrol start\n"
    assert boot.run_ok("tell_boot", "/home/a/canopsis") == ""


def test_missing_crontab_command_suggests_the_cron_package(boot):
    (boot.folder / "bin/crontab").unlink()
    output = boot.run("PATH=$PATH:/nowhere; command() { return 1; }; tell_boot").stdout
    assert "(crontab is in the Debian package cron)" in output


def test_no_crontab_hint_is_shown_when_a_systemd_unit_exists(boot):
    boot.run_ok("start_at_boot")
    assert boot.run_ok("tell_boot") == ""


def test_remove_warns_about_a_remaining_crontab_entry(boot):
    (boot.folder / "crontab").write_text("@reboot /home/a/bin/hypcontrol start\n")
    assert "remove its line with crontab -e" in boot.run("forget_boot", "/home/a").stderr


@pytest.mark.skipif(os.geteuid() != 0, reason="only root removes a user")
def test_removing_a_site_keeps_the_user_while_a_stopped_site_needs_it(boot):
    remove_user = "userdel() { :; }; MADE_USER=canopsis; remove_user"
    boot.run_ok("start_at_boot", "/srv/other")
    assert "the user canopsis stays" in boot.run(remove_user).stderr
    boot.run_ok("forget_boot", "/srv/other")
    assert "Removed the user canopsis" in boot.run_ok(remove_user)


def test_the_site_that_created_a_user_no_longer_removes_it_once_another_site_uses_it(boot):
    first = boot.folder / "first"
    boot.run_ok("write_site made_user canopsis", str(first))
    accounts = f'id() {{ :; }}; getent() {{ echo "canopsis:x:9:9::{first}:/bin/bash"; }}; runuser() {{ "${{@:4}}"; }}'
    for prefix, made_user in ((first, "canopsis"), (boot.folder / "second", "")):
        boot.run_ok(
            f"{accounts}; . {ROOT}/packages/lib/files.sh; chown() {{ :; }}; SITE_USER=canopsis; make_user", str(prefix)
        )
        assert (first / "var/lib/site.info").read_text().removeprefix("made_user").strip() == made_user
