"""Runs the README's production commands as printed, and checks the site from a fourth host, the controller."""

import json
import re
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import site_hosts as site
import yaml

HOSTS = ("canopsis1", "canopsis2", "canopsis3")
ADDRESS, URL = "198.51.100.10", "https://canopsis.example.org"
DEPLOY = "~/deploy/bin/canopsis-deploy"
VARIABLES = "/root/mysite/group_vars/canopsis"
CANOPSIS = f"{site.PREFIX}/bin/canopsis"
MARKER = "a-confidential-output"
TLS_RECORD = re.compile(rb"[\x14-\x17]\x03[\x01-\x03]")
EPMD_PORT, SSH_PORT = 4369, 22
PYTHON_FOLDER = "~/python/opt/python3.15/current/bin"

SCAN = """
import socket, sys
for port in range(1, 65536):
    with socket.socket() as connection:
        connection.settimeout(5)
        if connection.connect_ex((sys.argv[1], port)) == 0:
            print(port)
"""
POST = """
import ssl, sys, urllib.request
url, ca_file, body, key = sys.argv[1:]
headers = {"Content-Type": "application/json"} | ({"X-Canopsis-Authkey": key} if key != "-" else {})
request = urllib.request.Request(url, body.encode(), headers)
print(urllib.request.urlopen(request, timeout=60, context=ssl.create_default_context(cafile=ca_file)).read().decode())
"""
MAIL_SERVER = """
import asyncore, email, email.policy, smtpd
class Inbox(smtpd.SMTPServer):
    def process_message(self, peer, sender, recipients, data, **options):
        mail = email.message_from_bytes(data, policy=email.policy.default)
        with open("/root/mails", "a") as file:
            print(recipients, mail["Subject"], *mail.get_body(["plain"]).get_content().split(), file=file)
Inbox(("0.0.0.0", 25), None)
asyncore.loop()
"""


def run(host, command):
    """Run a command line in the controller's checkout, and return its exit code and output."""
    done = host.run(f"cd ~/checkout && PATH={PYTHON_FOLDER}:$PATH bash -ec %s 2>&1 </dev/null", command)
    return done.rc, done.stdout


def succeed(host, command):
    code, output = run(host, command)
    assert code == 0, f"{command}\n{output[-6000:]}"
    return output


def refuse(host, command):
    code, output = run(host, command)
    assert code != 0, f"{command}\n{output[-6000:]}"
    return " ".join(output.split())


def post(host, path, body, key="-"):
    arguments = (POST, f"{URL}/api/v1/{path}", f"{VARIABLES}/tls/ca.pem", json.dumps(body), key)
    return json.loads(host.check_output("python3 -c %s %s %s %s %s", *arguments)).get("data")


def alarm_outputs(host):
    return [alarm["output"] for alarm in site.ask(host, "alarms?component=vault")["data"]]


def read_readme_commands():
    blocks = re.findall(r"```sh\n(.*?)```", (site.ROOT / "README.md").read_text(), re.DOTALL)
    (block,) = [block for block in blocks if "canopsis-deploy" in block]
    return block.splitlines()


@pytest.fixture
def controller(hosts):
    return hosts["controller"]


@pytest.fixture
def site_secrets(controller):
    return yaml.safe_load(controller.file(f"{VARIABLES}/secrets.yml").content_string)


def test_the_four_commands_of_the_readme_deploy_a_site_and_print_how_to_log_in(controller):
    # Debian has no Python 3.15, so the controller gets one as docs/production.md says.
    succeed(controller, "./build-install.sh install --prefix ~/python python3.15")
    commands = read_readme_commands()
    assert len(commands) <= 4
    assert not re.search(r"[;&|]", "".join(commands))
    outputs = [succeed(controller, command) for command in commands]
    ending = " ".join(outputs[-1].rpartition("Show how to log in")[2].split())
    for expected in (f"The console is at {URL}.", f"{VARIABLES}/secrets.yml", f"{VARIABLES}/tls/ca.pem"):
        assert expected in ending


def test_a_fourth_host_reaches_only_the_ports_that_the_manual_calls_open(controller):
    open_section = (site.ROOT / "docs/production.md").read_text().split("## Open ports")[1].split("\n## ")[0]
    documented = set(re.findall(r"(?m)^\| (\d+) \|", open_section))
    assert documented == {"22", "443"}
    for target in (*HOSTS, ADDRESS):
        ip = controller.check_output("getent ahostsv4 %s", target).split()[0]
        assert set(controller.check_output("python3 -c %s %s", SCAN, ip).split()) == documented, target


def test_a_capture_of_a_login_an_event_and_replication_shows_no_secret(hosts, controller, site_secrets):
    script = Path(__file__).with_name("capture.py").read_text()
    for name in HOSTS:
        hosts[name].check_output("printf %%s %s >/root/capture.py; rm -f /root/capture.json", script)
        hosts[name].check_output("systemd-run --collect --unit capture python3 /root/capture.py /root/capture.json")
        site.eventually(lambda name=name: hosts[name].file("/root/capture.json").exists, True)

    # The services log in to the database and the broker again.
    site.service(hosts["canopsis2"], "amqp2engines", "restart")
    post(controller, "login", {"username": "admin", "password": site_secrets["webserver_admin_login_password"]})
    event = {"connector": "test", "connector_name": "test", "event_type": "check", "source_type": "component"}
    event |= {"component": "vault", "state": 2, "output": MARKER}
    post(controller, "events", event, site_secrets["webserver_admin_authkey"])
    site.eventually(lambda: alarm_outputs(hosts["canopsis3"]), [MARKER], 120)

    streams = []
    for name in HOSTS:
        hosts[name].check_output("systemctl stop capture")
        recorded = json.loads(hosts[name].file("/root/capture.json").content_string)
        streams += [
            (set(map(int, re.findall(r":(\d+)", ends))), bytes.fromhex(data)) for ends, data in recorded.items()
        ]
    everything = b"".join(data for _, data in streams)
    assert b"SSH-2.0-" in everything or b"rabbit" in everything, "the capture does not show plain text"
    assert {443, 8082, 25672, 27017} <= set().union(*(ports for ports, _ in streams))
    assert [name for name, value in {**site_secrets, "event": MARKER}.items() if value.encode() in everything] == []
    # MongoDB compresses what it replicates, so the absence of a text alone proves little.
    unencrypted = [ports for ports, data in streams if not TLS_RECORD.search(data)]
    assert [ports for ports in unencrypted if ports.isdisjoint({SSH_PORT, EPMD_PORT})] == []


def test_a_second_run_changes_nothing_and_the_site_is_healthy(controller):
    output = succeed(controller, read_readme_commands()[-1])
    assert set(re.findall(r" changed=(\d+)", output)) == {"0"}, output
    succeed(controller, f"{DEPLOY} health --folder ~/mysite")


def test_a_folder_with_other_secrets_changes_nothing_on_the_hosts(controller):
    *_, init, deploy = (command.replace("mysite", "othersite") for command in read_readme_commands())
    succeed(controller, init)
    output = refuse(controller, deploy)
    assert "Nothing was changed" in output
    assert "those of another site" in output
    assert not re.search(r"changed=[1-9]", output)


def test_the_address_moves_when_haproxy_stops_and_health_notices_when_nobody_has_it(hosts, controller):
    def holders():
        return [name for name in HOSTS if ADDRESS in hosts[name].check_output("ip address")]

    (holder,) = holders()
    hosts[holder].check_output("systemctl stop haproxy")
    try:
        site.eventually(lambda: len(current := holders()) == 1 and current != [holder], True)
        for name in HOSTS:
            hosts[name].check_output("systemctl stop keepalived")
        assert f"address {ADDRESS} no response" in refuse(controller, f"{DEPLOY} health --folder ~/mysite")
    finally:
        for name in HOSTS:
            hosts[name].check_output("systemctl start haproxy keepalived")


def test_the_daily_backup_is_encrypted_and_restores_to_another_host(hosts, controller, site_secrets):
    host = hosts["canopsis1"]

    def newest_archive():
        return json.loads(host.run(f"{site.AS_USER} {CANOPSIS} status --json").stdout)["backup"]["archive"]

    site.eventually(lambda: bool(newest_archive()), True, 120)
    first = newest_archive()
    # The first backup is older than the alarm. Without its record, the schedule finds the next one due.
    host.check_output(f"rm {site.PREFIX}/var/lib/backup.json")
    site.service(host, "backup", "restart")
    site.eventually(lambda: newest_archive() not in ("", first), True, 180)
    archive = newest_archive()
    assert archive.endswith(".enc")
    assert host.run("tar --list --file %s", archive).rc != 0

    succeed(controller, f"scp root@canopsis1:{archive} ~/daily.tar.enc")
    succeed(controller, f"{DEPLOY} init ~/newsite --hosts {site.address(hosts['replacement'])}")
    controller.check_output("printf %%s %s >/root/backup.key", site_secrets["engines_backup_passphrase"])
    options = "-e restore_archive=/root/daily.tar.enc -e backup_passphrase_file=/root/backup.key"
    succeed(controller, f"{DEPLOY} restore --folder ~/newsite {options}")
    assert alarm_outputs(hosts["replacement"]) == [MARKER]


def set_up_site(controller, key):
    """Store what the screen Set-up stores if every proposal is accepted, and return the keys of two tools."""
    controller.check_output("printf %%s %s >/root/inbox.py; touch /root/mails", MAIL_SERVER)
    controller.check_output("systemd-run --collect --unit inbox python3 /root/inbox.py")
    mail_server = {"host": site.address(controller), "sender": "canopsis@example.org", "security": "none"}
    escalation = {"to": ["rota:operations"], "escalate": [{"after": "15m", "to": ["rota:operations/2"]}]}
    items = [
        {"kind": "mail-server", "id": "default", **mail_server},
        {"kind": "contact", "id": "ann", "to": ["ann@example.org"]},
        {"kind": "rota", "id": "operations", "members": ["ann"], "start": "2020-01-06T09:00:00Z"},
        {"kind": "notification-rule", "id": "critical", "pattern": {"state": 2}, "ack_timeout": "24h", **escalation},
    ]
    post(controller, "config/apply", {"items": items}, key)
    return [post(controller, "tools", {"id": name}, key)[0]["authkey"] for name in ("prom1", "cron")]


def test_after_set_up_a_dead_prometheus_a_revoked_key_and_a_crashed_member_reach_a_person(
    hosts, controller, site_secrets
):
    prometheus_key, cron_key = set_up_site(controller, site_secrets["webserver_admin_authkey"])
    # This is the last request of a Prometheus that dies.
    ends_at = (datetime.now(UTC) + timedelta(minutes=4)).isoformat()
    watchdog = {"labels": {"alertname": "Watchdog", "severity": "none"}, "endsAt": ends_at}
    post(controller, "sources/alertmanager/prom1/api/v2/alerts", [watchdog], prometheus_key)
    began_at = time.monotonic()

    event = {"connector": "cron", "connector_name": "nightly", "component": "batch", "state": 0}
    post(controller, "events", event, cron_key)
    site.as_user(hosts["canopsis1"], f"{CANOPSIS} key revoke cron")
    # The member cannot start again without its files.
    hosts["canopsis3"].check_output(f"chmod 0 {site.PREFIX}/var/lib/mongodb && pkill -KILL --exact mongod")
    site.eventually(
        lambda: "401" in str(site.result_or_error(lambda: post(controller, "events", event, cron_key))), True
    )

    problems = {
        "prometheus": r"prom1.*has sent nothing",
        "key": r"key main of cron was revoked",
        "member": r"mongodb.*canopsis3|canopsis3.*mongodb",
    }
    notified_after = {}

    def find_unreported():
        mails = controller.file("/root/mails").content_string
        for name, text in problems.items():
            if re.search(f"ann@example.org.*(?:{text})", mails, re.IGNORECASE):
                notified_after.setdefault(name, round(time.monotonic() - began_at))
        return [] if len(notified_after) == len(problems) else [problems.keys() - notified_after, mails]

    site.eventually(find_unreported, [], began_at + 600 - time.monotonic())
    print("Seconds until a person was notified:", notified_after)  # noqa: T201
