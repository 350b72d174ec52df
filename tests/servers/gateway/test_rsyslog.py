"""A real rsyslog forwards to a real gateway."""

import subprocess

import pytest

from tests.support.debian_tools import installed, running
from tests.support.gateway import Gateway
from tests.support.servers import HOST, eventually

pytestmark = pytest.mark.long

LINES = 50
FORWARDING = (
    'protocol="udp"',
    'protocol="tcp"',
    'protocol="tcp" template="RSYSLOG_ForwardFormat"',
    'protocol="tcp" template="RSYSLOG_SyslogProtocol23Format" TCP_Framing="octet-counted"',
)


def test_every_line_arrives_in_each_format_and_framing(tmp_path):
    log = tmp_path / "log.socket"
    with Gateway(tmp_path) as gateway:
        lines = ['global(localHostname="web1")', 'module(load="imuxsock" SysSock.Use="off")']
        lines += [f'input(type="imuxsock" Socket="{log}")']
        target = f'type="omfwd" target="{HOST}" port="{gateway.syslog_port}"'
        lines += [f"local3.* action({target} {options})" for options in FORWARDING]
        (tmp_path / "rsyslog.conf").write_text("\n".join(lines) + "\n")
        texts = [f"disk {number} is full: é" for number in range(LINES)]
        with running(installed("rsyslogd", "-n", "-iNONE", "-f", tmp_path / "rsyslog.conf"), tmp_path / "rsyslog.log"):
            eventually(log.exists)
            command = ["logger", "-u", log, "-t", "backup", "-p", "local3.err"]
            subprocess.run(command, input="\n".join(texts).encode(), check=True)
            eventually(lambda: len(gateway.spooled()) >= LINES * len(FORWARDING), 20)
    assert sorted(record["message"] for record in gateway.spooled()) == sorted(texts * len(FORWARDING))
    assert {(x["host"], x["app"], x["facility"], x["level"]) for x in gateway.spooled()} == {
        ("web1", "backup", "local3", 3)
    }
