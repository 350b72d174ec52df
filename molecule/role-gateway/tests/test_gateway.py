"""The gateway role listens without root, and spools messages until the site is reachable."""

from __future__ import annotations

import json
from typing import Any

import plays
import site_hosts as site

SEND = """
import smtplib
with smtplib.SMTP('127.0.0.1', 1025) as server:
    server.sendmail('ups@example.org', 'alerts@example.org', 'Subject: On battery\\r\\n\\r\\nRun')
"""


def test_the_gateway_runs_with_a_configuration_private_to_the_site_user(host: Any) -> None:
    assert site.programs(host) == {"gateway": "RUNNING"}
    configuration = host.file(f"{site.PREFIX}/etc/gateway.conf")
    assert (configuration.user, configuration.mode) == ("canopsis", 0o640)
    assert host.run(f"{site.PREFIX}/bin/canopsis config check").rc == 0


def test_a_confirmed_mail_waits_in_the_spool_even_when_the_gateway_is_turned_off(host: Any) -> None:
    done = host.run(f"{site.PYTHON} - <<'END'\n{SEND}END\n")
    assert done.rc == 0, done.stderr
    plays.succeed("playbooks/gateway.yml", "-e", "gateway_networks=")
    assert site.programs(host) == {}
    assert json.loads(host.check_output(f"{site.PREFIX}/bin/canopsis gateway status --json"))["waiting"] == 1
