"""Clients that know only the site's common address do not notice the loss of a host. They run on this machine."""

import json
import re
import shutil
import socket
import ssl
import subprocess
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPConnection, HTTPSConnection
from itertools import count

import mishaps
import plays
import pytest
import releases
import site_hosts as site
import yaml
from playwright.sync_api import expect, sync_playwright

from canopsis.transport.connection import connect
from canopsis.transport.settings import AmqpSettings
from tests.support.receiver import Receiver
from tests.support.servers import locate

ALL = ("site1", "site2", "site3")
ADDRESS, THIS_MACHINE = "10.90.0.100", "10.90.0.1"
ALERTMANAGER_PORT = 9093
OUTAGE_SECONDS = 30
SATURATED_SECONDS = 3 * 60
BUSY_LOOP_ON_EACH_CORE = "for _ in $(seq $(nproc)); do while :; do :; done & done; wait"
STEADY_EVENT = {"connector": "test", "connector_name": "t", "component": "steady", "state": 0}
CA_FILE = plays.inventory() / "group_vars/canopsis/tls/ca.pem"


def request(method, path, body=None, *, key="", port=443):
    """Send one request to the common address, without a retry, and return its status."""
    headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {key}"} if key else {})
    context = ssl.create_default_context(cafile=CA_FILE)
    with closing(HTTPSConnection(ADDRESS, port, context=context, timeout=60)) as connection:
        connection.request(method, path, body and json.dumps(body), headers)
        return connection.getresponse().status


def can_connect(host, address, port):
    return host.run("python3 -c %s", f"import socket; socket.create_connection(('{address}', {port}), 5)").rc == 0


@pytest.fixture
def key(secrets):
    return secrets["webserver_admin_authkey"]


@pytest.fixture
def pager(key):
    with closing(Receiver(host=THIS_MACHINE, said=b"ok")) as receiver:
        chat = {"notifier": "slack", "settings": {"url": receiver.url}, "per_minute": 600}
        assert request("PUT", "/api/v1/receivers/pager", chat, key=key) in (200, 201)
        rule = {"pattern": {"component": {"$regex": "^failed-"}}, "to": ["pager"], "after": "0s"}
        assert request("PUT", "/api/v1/notification-rules/page", rule, key=key) in (200, 201)
        yield receiver


@pytest.fixture
def fire(key, tmp_path):
    """Run Alertmanager, and yield a function that gives it an alert about a host."""
    http = {"authorization": {"credentials": key}, "tls_config": {"ca_file": str(CA_FILE)}}
    webhook = {"url": f"https://{ADDRESS}/api/v1/sources/alertmanager/am1?mapping=2", "http_config": http}
    route = {"receiver": "canopsis", "group_by": ["..."], "group_wait": "0s"}
    config = tmp_path / "alertmanager.yml"
    config.write_text(yaml.dump({"route": route, "receivers": [{"name": "canopsis", "webhook_configs": [webhook]}]}))
    program = locate("alertmanager", "bin/alertmanager")
    listen = [f"--web.listen-address={THIS_MACHINE}:{ALERTMANAGER_PORT}", "--cluster.listen-address="]

    def is_listening():
        with socket.socket() as probe:
            return probe.connect_ex((THIS_MACHINE, ALERTMANAGER_PORT)) == 0

    def post_alert(name):
        alert = {"labels": {"alertname": "Down", "instance": name, "severity": "critical"}}
        with closing(HTTPConnection(THIS_MACHINE, ALERTMANAGER_PORT)) as connection:
            connection.request("POST", "/api/v2/alerts", json.dumps([alert]), {"Content-Type": "application/json"})
            assert connection.getresponse().status == 200

    command = [program, f"--config.file={config}", f"--storage.path={tmp_path}", *listen]
    # Debian's build looks for its templates in the working directory.
    with subprocess.Popen(command, cwd=program.parents[1] / "share") as process:
        try:
            site.eventually(is_listening, True)
            yield post_alert
        finally:
            process.kill()


@pytest.fixture
def console(secrets):
    with sync_playwright() as tools:
        program = shutil.which("chromium-headless-shell")
        page = tools.chromium.launch(executable_path=program, args=["--no-proxy-server"]).new_page(
            ignore_https_errors=True
        )
        page.goto(f"https://{ADDRESS}/console?screen=alarms")
        page.get_by_label("Name").fill("admin")
        page.get_by_label("Password").fill(secrets["webserver_admin_login_password"])
        page.keyboard.press("Enter")
        expect(page.locator(".badge")).to_have_class("badge live", timeout=60_000)
        yield page


def test_the_public_port_serves_neither_the_console_nor_the_api():
    assert request("GET", "/api/v1/healthz") == 200
    for path in ("/console", "/api/v1/healthz", "/ack/../api/v1/healthz"):
        assert request("GET", path, port=8443) == 404


def test_recipes_use_the_common_address_on_whichever_host_the_console_is_open(console):
    console.goto("https://10.90.0.12/console")
    module = "import(new URL(document.documentElement.dataset.files + '/base/api.js', location.href))"
    assert console.evaluate(f"{module}.then((api) => api.publicAddress('/api/v1'))") == f"https://{ADDRESS}/api/v1"


def test_the_address_serves_amqp(secrets):
    login = {"user": "webserver", "password": secrets["rabbitmq_webserver_password"]}
    with closing(connect(AmqpSettings(hosts=((ADDRESS, 5671),), tls=True, ca_file=str(CA_FILE), **login))) as broker:
        assert broker.version >= (4, 2)


def test_another_host_reaches_the_console_but_not_the_cluster_ports(hosts):
    assert can_connect(hosts["site4"], ADDRESS, 443)
    open_ports = [port for port in (22, 4369, 5672, 25672, 27017) if can_connect(hosts["site4"], "site1", port)]
    assert open_ports == [22]


def read_failovers(host, secret):
    """Return what changes whenever a part of the site takes a host or a program for dead."""
    broker_log = host.file(f"{site.PREFIX}/var/log/rabbitmq/rabbitmq.log").content_string
    journal = host.check_output("journalctl --unit keepalived --unit haproxy")
    return {
        "database term": site.database(host, secret, "client.admin.command('replSetGetStatus')['term']"),
        "broker elections": [line for line in broker_log.splitlines() if "candidate -> leader" in line],
        "moves of the address": journal.count("Entering MASTER STATE"),
        "servers marked down": journal.count(" is DOWN"),
        "programs": site.as_user(host, "pgrep -f '[c]anopsis engine run'"),
    }


def test_saturated_cores_cause_no_failover_and_no_warning(hosts, pager, key, secret):
    settings, watchdog = "/api/v1/notification-settings/default", f"{site.PREFIX}/bin/canopsis watchdog status"
    assert request("PUT", settings, {"fallback": ["pager"]}, key=key) in (200, 201)
    site.eventually(lambda: all("notifies   pager" in site.as_user(hosts[name], watchdog) for name in ALL), True, 120)
    before = {name: read_failovers(hosts[name], secret) for name in ALL}

    statuses = set()
    with ExitStack() as stack:
        # The loops run on the hosts. Outside, their share of the CPU would depend on this machine's cgroups.
        for name in ALL:
            hosts[name].check_output("systemd-run --unit busy sh -c %s", BUSY_LOOP_ON_EACH_CORE)
            stack.callback(hosts[name].check_output, "systemctl is-active busy && systemctl stop busy")
        deadline = time.monotonic() + SATURATED_SECONDS
        while time.monotonic() < deadline:
            statuses.add(request("POST", "/api/v1/events", STEADY_EVENT, key=key))
            time.sleep(1)  # noqa: TID251 - the pace of the load

    assert request("PUT", settings, {"fallback": []}, key=key) == 200
    after = {name: read_failovers(hosts[name], secret) for name in ALL}
    assert after == before, f"before: {before}\nafter: {after}"
    assert (statuses, list(pager.bodies)) == ({202}, [])


@contextmanager
def powered_off(name, host):
    # Without the cut, the container's kernel would close its connections, which a dead host cannot do.
    with mishaps.unplugged(name, reconnect=False):
        mishaps.switch_off(name)
    try:
        yield
    finally:
        mishaps.switch_on(name, host)


@contextmanager
def frozen(name, _host):
    with mishaps.unplugged(name), mishaps.paused(name):
        yield


def cut_off(name, _host):
    return mishaps.unplugged(name)


VICTIMS = mishaps.seeded_random("victims").sample(ALL, 3)
"""Each host fails once, in a way that the seed chooses."""


@pytest.mark.parametrize(("victim", "failure"), list(zip(VICTIMS, (cut_off, frozen, powered_off), strict=True)))
def test_alerts_are_paged_while_a_host_is_lost(hosts, pager, fire, console, *, victim, failure):
    names = (f"failed-{time.time_ns()}-{number:02d}" for number in count())
    fired_at, delays, links = {}, {}, {}

    def find_unpaged():
        while pager.bodies:
            page = json.dumps(pager.bodies.pop())
            for name in (name for name in fired_at.keys() - delays.keys() if name in page):
                delays[name] = time.monotonic() - fired_at[name]
                links[name] = re.search(rf"https://{ADDRESS}(/ack/[\w.-]+)", page)[1]
        return fired_at.keys() - delays.keys()

    def fire_next():
        fired_at[name := next(names)] = time.monotonic()
        fire(name)
        return name

    # Alertmanager then has an open connection, as it would in production.
    fire_next()
    site.eventually(find_unpaged, set())
    with failure(victim, hosts[victim]):
        for _ in range(OUTAGE_SECONDS):
            last = fire_next()
            time.sleep(1)  # noqa: TID251 - the pace of the load
            find_unpaged()
        site.eventually(find_unpaged, set(), 180)
        sys.stdout.write(f"{victim} {failure.__name__}: the slowest page took {max(delays.values()):.0f} s\n")
        assert {request("GET", link, port=port) for link in links.values() for port in (443, 8443)} == {200}
        expect(console.get_by_text(last).first).to_be_attached(timeout=90_000)

    def read_health():
        host = hosts[victim]
        return mishaps.is_up(host) and (site.status(host)[0], site.broker_hosts(host))

    returned_at = time.monotonic()
    site.eventually(read_health, (0, set(ALL)), 120)
    # Until its replicas have caught up, the next failure would leave a queue with only one of its three.
    site.eventually(lambda: site.count_lagging_replicas(hosts[victim]), 0, 180)
    sys.stdout.write(f"{victim} had caught up after {time.monotonic() - returned_at:.0f} s\n")


@pytest.fixture
def larger(tmp_path):
    """Return an inventory in which the fourth host runs engines too."""
    inventory = yaml.safe_load((plays.inventory() / "hosts.yml").read_text())
    inventory["canopsis"]["children"]["engines"] = {"hosts": dict.fromkeys((*ALL, "site4"))}
    folder = plays.other_inventory(tmp_path / "inventory", ())
    (folder / "hosts.yml").write_text(yaml.safe_dump(inventory))
    return folder


def test_a_host_joins_through_the_firewall_and_a_second_run_changes_nothing(hosts, larger):
    assert f"The console is at https://{ADDRESS}." in plays.succeed("site.yml", of=larger)
    assert can_connect(hosts["site4"], "site1", 27017)
    assert set(plays.changes(plays.succeed("site.yml", of=larger)).values()) == {0}


def test_engines_that_cannot_reach_the_broker_are_not_rolled_out_to_a_second_host(hosts):
    before = [site.pids(hosts[name], "engine run") for name in ALL[1:]]
    typo = plays.inventory() / "group_vars/canopsis/typo.yml"
    typo.write_text("environment_amqp_vhost: no-such-vhost\n")
    try:
        assert "waiting for the broker" in plays.refuse("playbooks/engines.yml")
    finally:
        typo.unlink()
    assert [site.pids(hosts[name], "engine run") for name in ALL[1:]] == before
    plays.succeed("playbooks/engines.yml")


def test_a_rolling_update_fails_no_request(hosts, key, larger, tmp_path):
    source = releases.next_release(tmp_path / "next", ("mongodb", "rabbitmq-server", "canopsis"))

    def read_processes():
        programs = ("/mongod ", "/beam.smp ", "gunicorn", "engine run")
        return {(name, process) for name in ALL for process in site.pids(hosts[name], *programs)}

    before, statuses = read_processes(), Counter()
    with ThreadPoolExecutor(1) as pool:
        run = pool.submit(plays.succeed, "playbooks/upgrade.yml", *source, "-e", "upgrade_backup=false", of=larger)
        while not run.done():
            statuses[request("POST", "/api/v1/events", STEADY_EVENT, key=key)] += 1
            statuses[request("GET", "/api/v1/alarms?limit=1", key=key)] += 1
            time.sleep(0.5)  # noqa: TID251 - the pace of the load
        run.result()
    sys.stdout.write(f"responses during the update: {dict(statuses)}\n")
    assert statuses.keys() == {200, 202}
    assert before and before.isdisjoint(read_processes())


def test_the_console_is_reachable_while_the_engines_are_down(hosts):
    for host in hosts.values():
        site.service(host, "engine-worker", "stop")
    site.eventually(lambda: request("GET", "/api/v1/readyz"), 503, 120)
    assert request("GET", "/console") == 200


def test_uninstalling_removes_the_address_and_the_firewall(hosts):
    plays.succeed("playbooks/uninstall.yml", "-e", f"canopsis_confirm_uninstall={site.PREFIX}")
    for name in ALL:
        assert "canopsis" not in hosts[name].check_output("nft list tables")
        assert ADDRESS not in hosts[name].check_output("ip address")
        assert not hosts[name].file("/etc/haproxy/canopsis.pem").exists
