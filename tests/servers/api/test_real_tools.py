"""The examples of docs/connect run as they are printed, with Debian's real tools, while Canopsis is busy."""

import json
import os
import re
import subprocess
import time

import pytest
import yaml

from tests.servers.api.test_alertmanager import Alertmanager, alert
from tests.support.busy_proxy import busy_proxy
from tests.support.checkout import ROOT
from tests.support.debian_tools import GROUP, USER, installed, running
from tests.support.icinga import real_icinga
from tests.support.manual_sections import SITE_URL, read_section
from tests.support.servers import HOST, eventually, free_port, locate
from tests.support.web import key_of
from tests.support.zabbix import real_zabbix

pytestmark = pytest.mark.long

PLUGIN = "#!/bin/sh\necho 'DISK CRITICAL - 95% used | /=95%;80;90'; exit 2\n"

NAGIOS = """
log_file={0}/nagios.log
cfg_file={0}/objects.cfg
object_cache_file={0}/objects.cache
status_file={0}/status.dat
check_result_path={0}/results
lock_file={0}/nagios.lock
temp_file={0}/nagios.tmp
temp_path={0}
command_file={0}/nagios.cmd
query_socket={0}/nagios.qh
state_retention_file={0}/retention.dat
nagios_user={1}
nagios_group={2}
interval_length=1
illegal_macro_output_chars=`~$&|'"<>
"""
OBJECTS = """
define command {{
    command_name disk
    command_line {0}/plugin
}}
define contact {{
    contact_name nobody
    host_notifications_enabled 0
    service_notifications_enabled 0
    host_notification_options n
    service_notification_options n
    host_notification_commands disk
    service_notification_commands disk
}}
define host {{
    host_name db1
    address 127.0.0.1
    check_command disk
    check_interval 1
    max_check_attempts 1
}}
define service {{
    host_name db1
    service_description Disk usage
    check_command disk
    check_interval 1
    max_check_attempts 1
}}
"""
ICINGA = """
object NotificationComponent "notification" { }
object Endpoint "agent" { }
object Zone "agent" { endpoints = [ "agent" ]; parent = NodeName }
object Service "On the agent" {
  host_name = "db1"
  zone = NodeName
  command_endpoint = "agent"
  check_command = "passive"
  enable_active_checks = false
  max_check_attempts = 3
}
"""
COLLECTD = """
Hostname "db1"
Interval 1
BaseDir "{0}"
PIDFile "{0}/collectd.pid"
LoadPlugin load
LoadPlugin threshold
<Plugin threshold>
  <Type "load">
    FailureMax -1
    Persist true
  </Type>
</Plugin>
"""
CHECKMK = {
    "NOTIFY_WHAT": "SERVICE",
    "NOTIFY_HOSTNAME": "db1",
    "NOTIFY_HOSTSTATEID": "1",
    "NOTIFY_HOSTOUTPUT": "No route",
    "NOTIFY_SERVICEDESC": "Disk usage",
    "NOTIFY_SERVICESTATEID": "2",
    "NOTIFY_SERVICEOUTPUT": "95% used",
    "NOTIFY_MICROTIME": "1700000000123456",
}


@pytest.fixture
def folder(tmp_path):
    """A folder with a plugin that finds a full disk."""
    (tmp_path / "plugin").write_text(PLUGIN)
    (tmp_path / "plugin").chmod(0o755)
    return tmp_path


@pytest.fixture
def busy(web):
    """The URL of a Canopsis that responds with 503 to each first attempt."""
    with busy_proxy(web.port) as url:
        yield url


def page_for(url, page):
    """Return a page, or its section if ``page`` is ``NAME#HEADING``, for the web server at ``url``."""
    name, _, heading = page.partition("#")
    text = read_section(f"connect/{name}.md", heading) if heading else (ROOT / f"docs/connect/{name}.md").read_text()
    text = text.replace(SITE_URL, url)
    # Prometheus takes the scheme and the host separately.
    text = text.replace("scheme: https", "scheme: http")
    text = text.replace(SITE_URL.removeprefix("https://"), url.removeprefix("http://"))
    return re.sub(r"\bKEY\b", key_of("operator"), text)


def pasted(page, url):
    """Return the code blocks of a page or a section, for the web server at ``url``."""
    return re.findall(r"```\w*\n(.*?)```", page_for(url, page), re.DOTALL)


def events_until(tap, condition):
    """Return the events that arrive until one of them meets the condition."""
    events = []
    eventually(lambda: events.extend(tap.events()) or any(map(condition, events)))
    return events


def demand_event(tap, source):
    events = {}

    def came():
        events.update({event.get("resource"): event for event in tap.events() if event["connector_name"] == source})
        return len(events) == 2

    eventually(came)
    # Both tools number DOWN 1. As a warning, the host would be the cause of nothing.
    assert (events[None]["component"], int(events[None]["state"])) == ("db1", 2)
    event = events["Disk usage"]
    assert (event["component"], event["resource"], int(event["state"])) == ("db1", "Disk usage", 2)
    assert event["output"] == "DISK CRITICAL - 95% used"
    assert "/=95%" in event["perf_data"]


def test_netdata_notification_script_opens_and_ends_an_alert_unless_it_is_silent(web, tap, folder):
    [settings] = pasted("other-tools#Netdata", f"http://{HOST}:{web.port}")
    (folder / "health_alarm_notify.conf").write_text(f'{settings}SEND_EMAIL="NO"\n')
    folders = {f"NETDATA_{name}_DIR": str(folder) for name in ("USER_CONFIG", "STOCK_CONFIG", "CACHE")}
    script = installed("/usr/lib/netdata/plugins.d/alarm-notify.sh", "test")
    # The script fails if it sends nothing.
    assert subprocess.run([*script, "silent"], env=os.environ | folders, check=False).returncode == 1
    subprocess.run(script, env=os.environ | folders, check=True)
    events = events_until(tap, lambda event: event["state"] == 0)
    assert [(event["resource"], event["state"]) for event in events] == [
        ("test_alarm/test.chart", state) for state in (1, 2, 0)
    ]


def test_nagios_check_results_arrive_as_events(busy, tap, folder):
    own, objects, _ = pasted("nagios#Nagios and Naemon", busy)
    (folder / "results").mkdir()
    (folder / "nagios.cfg").write_text(own + NAGIOS.format(folder, USER, GROUP))
    (folder / "objects.cfg").write_text(objects + OBJECTS.format(folder))
    with running(installed("nagios4", folder / "nagios.cfg")):
        demand_event(tap, "nagios1")


def test_nagios_sends_a_state_as_soft_until_it_is_confirmed(busy, tap, folder):
    own, objects, _ = pasted("nagios#Nagios and Naemon", busy)
    (folder / "results").mkdir()
    (folder / "nagios.cfg").write_text(own + NAGIOS.format(folder, USER, GROUP))
    host_is_up = OBJECTS.format(folder).replace("    check_command disk\n", "", 1)
    (folder / "objects.cfg").write_text(objects + host_is_up.replace("attempts 1", "attempts 4\nretry_interval 2"))
    with running(installed("nagios4", folder / "nagios.cfg")):
        events = events_until(tap, lambda each: each.get("resource") and each["state_type"] == "HARD")
    assert {event["state_type"] for event in events if event.get("resource")} == {"SOFT", "HARD"}


def test_nagios_sends_acknowledgements_except_those_from_canopsis(busy, tap, folder):
    own, objects, contact = pasted("nagios#Nagios and Naemon", busy)
    (folder / "results").mkdir()
    (folder / "nagios.cfg").write_text(own + NAGIOS.format(folder, USER, GROUP) + "check_external_commands=1\n")
    monitored = OBJECTS.format(folder).replace("max_check_attempts 1", "max_check_attempts 1\ncontacts canopsis-acks")
    (folder / "objects.cfg").write_text(objects + contact + monitored)
    commands = (
        "ACKNOWLEDGE_SVC_PROBLEM;db1;Disk usage;2;1;0;canopsis;ann: on it [Canopsis K7QX-27AB]",
        "ACKNOWLEDGE_SVC_PROBLEM;db1;Disk usage;2;1;0;bob;it's C:\\logs, 95% é",
        "ACKNOWLEDGE_HOST_PROBLEM;db1;2;1;0;eve;rebooting",
    )
    acks = []

    def have_arrived():
        acks.extend(event for event in tap.events() if event["event_type"] == "ack" and event not in acks)
        return {"bob", "eve"} <= {ack["author"] for ack in acks}

    with running(installed("nagios4", folder / "nagios.cfg")):
        demand_event(tap, "nagios1")
        (folder / "nagios.cmd").write_text("".join(f"[{int(time.time())}] {command}\n" for command in commands))
        eventually(have_arrived)
    assert {(ack["author"], ack["resource"], ack["output"], ack["from_source"]) for ack in acks} == {
        ("bob", "Disk usage", "its C:\\logs, 95% é", True),
        ("eve", None, "rebooting", True),
    }


def test_icinga_sends_hard_states_with_all_lines_also_of_checks_on_an_agent(busy, tap, folder):
    script, own = pasted("nagios#With a notification command", busy)
    (folder / "canopsis-event").write_text(script)
    (folder / "canopsis-event").chmod(0o755)
    with real_icinga(folder, own.replace("/usr/local/bin", str(folder)) + ICINGA) as icinga:
        icinga.result("db1", "Disk usage", 2, attempts=1)
        events = []
        for host, service, state in (("db1", "On the agent", 2), ("db1", "On the agent", 0), ("sw1", "", 2)):
            icinga.result(host, service, state)
            events += events_until(tap, bool)
    assert [(event["component"], event.get("resource"), int(event["state"])) for event in events] == [
        ("db1", "On the agent", 2),
        ("db1", "On the agent", 0),
        ("sw1", None, 2),
    ]
    assert (events[0]["output"], events[0]["long_output"], events[0]["perf_data"]) == ("State 2", "Details", "a=1")


def test_icinga_sends_acknowledgements_except_those_from_canopsis(busy, tap, folder):
    script, own = pasted("nagios#With a notification command", busy)
    (folder / "canopsis-event").write_text(script)
    (folder / "canopsis-event").chmod(0o755)
    acks = []
    with real_icinga(folder, own.replace("/usr/local/bin", str(folder)) + ICINGA) as icinga:
        for host, service, author, comment in (
            ("db1", "On the agent", "canopsis", "ann: on it [Canopsis K7QX-27AB]"),
            ("db1", "Disk usage", "bob", "it's 95%\nfull"),
            ("sw1", "", "eve", "rebooting"),
        ):
            icinga.result(host, service, 2)
            events_until(tap, bool)
            icinga.act("acknowledge-problem", host, service, author=author, comment=comment, notify=True)
            if author != "canopsis":
                acks += events_until(tap, bool)
    assert [(ack["event_type"], ack["author"], ack["resource"], ack["output"]) for ack in acks] == [
        ("ack", "bob", "Disk usage", "it's 95% full"),
        ("ack", "eve", None, "rebooting"),
    ]


def run_script(script, **variables):
    return subprocess.run(["sh", "-c", script], env=os.environ | variables, check=False).returncode


@pytest.mark.parametrize(("what", "resource"), [("SERVICE", "Disk usage"), ("HOST", None)])
def test_the_checkmk_script_retries_with_the_time_of_the_notification(busy, tap, what, resource):
    [script] = pasted("nagios#Checkmk", busy)
    assert run_script(script, **CHECKMK | {"NOTIFY_WHAT": what}) == 0
    [event] = tap.events()
    assert (event.get("resource"), int(event["state"]), event["timestamp"]) == (resource, 2, "1700000000")


def test_the_checkmk_script_asks_for_a_later_attempt_unless_the_event_is_invalid(busy, tap):
    [script] = pasted("nagios#Checkmk", busy)
    assert run_script(script.replace("--retry 20", "--retry 0"), **CHECKMK) == 1
    assert run_script(script, **CHECKMK | {"NOTIFY_SERVICESTATEID": "9"}) == 2
    assert tap.events() == []


@pytest.mark.parametrize(
    ("page", "states"),
    [("../connect-a-tool", [2]), ("other-tools#PagerDuty's format", [2]), ("other-tools#Opsgenie's format", [2, 0])],
)
def test_the_curl_examples_retry(busy, tap, page, states):
    [script] = [block for block in pasted(page, busy) if "curl" in block]
    assert run_script(script[script.index("curl") :]) == 0
    assert [event["state"] for event in tap.events()] == states


def test_alertmanager_retries_until_a_busy_server_accepts_the_alert(busy, tap, tmp_path):
    [receiver] = yaml.safe_load(pasted("prometheus", busy)[0])["receivers"]
    webhooks = f"webhook_configs: {json.dumps(receiver['webhook_configs'])}"
    with Alertmanager(tmp_path / "alertmanager", receiver=webhooks).running() as alertmanager:
        alertmanager.call("POST", "/api/v2/alerts", [alert()])
        assert events_until(tap, bool)[0]["resource"] == "DiskFull/9100"


def test_prometheus_posts_directly(web, tap, tmp_path):
    rule = {"alert": "DiskFull", "expr": "vector(1)", "labels": {"instance": "db1:9100"}}
    (tmp_path / "rules.yml").write_text(json.dumps({"groups": [{"name": "all", "interval": "1s", "rules": [rule]}]}))
    (tmp_path / "main.yml").write_text(pasted("prometheus", f"http://{HOST}:{web.port}")[1] + "rule_files: [rules.yml]")
    options = ["--config.file=main.yml", "--storage.tsdb.path=data", f"--web.listen-address={HOST}:{free_port()}"]
    with running([locate("prometheus", "bin/prometheus"), *options, "--rules.alert.resend-delay=1s"], cwd=tmp_path):
        event = events_until(tap, bool)[0]
    assert (event["connector_name"], event["component"], event["resource"]) == ("prom1", "db1", "DiskFull/9100")


def test_collectd_sends_threshold_notifications(web, tap, tmp_path):
    [own] = pasted("other-tools#collectd", f"http://{HOST}:{web.port}")
    (tmp_path / "collectd.conf").write_text(COLLECTD.format(tmp_path) + own)
    with running(installed("collectd", "-fC", tmp_path / "collectd.conf"), tmp_path / "collectd.log"):
        event = events_until(tap, bool)[0]
    assert (event["connector_name"], event["component"], event["state"]) == ("collectd1", "db1", 2)


def add_zabbix_webhook(zabbix, url):
    """Create the media type that the manual describes, and return its id."""
    header = (ROOT / "docs/mappers/zabbix.yml").read_text().partition("# Do not")[0]
    parameters = dict(re.findall(r"(\w+) (\{[A-Z.]+\})", header))
    parameters |= {"url": f"{url}/api/v1/sources/generic/zabbix1", "key": key_of("operator")}
    media_type = {
        "name": "Canopsis",
        "type": 4,
        "script": pasted("zabbix", url)[-1],
        "parameters": [{"name": name, "value": value} for name, value in parameters.items()],
        "message_templates": [
            {"eventsource": 0, "recovery": recovery, "subject": "-", "message": "-"} for recovery in (0, 1)
        ],
    }
    return zabbix.call("mediatype.create", media_type)["mediatypeids"][0]


def configure_zabbix_opsgenie(zabbix, url):
    """Fill in the media type Opsgenie that comes with Zabbix, and return its id."""
    [media_type] = zabbix.call(
        "mediatype.get", {"filter": {"name": "Opsgenie"}, "output": ["mediatypeid", "parameters"]}
    )
    [api] = re.findall(r"`opsgenie_api` \| `(.*?)`", page_for(url, "other-tools"))
    values = {"opsgenie_api": api, "opsgenie_web": url, "opsgenie_token": key_of("operator")}
    parameters = [
        parameter | {"value": values.get(parameter["name"], parameter["value"])}
        for parameter in media_type["parameters"]
    ]
    zabbix.call("mediatype.update", media_type | {"parameters": parameters})
    return media_type["mediatypeid"]


def test_zabbix_sends_problems_and_recoveries_through_the_webhook_and_opsgenie_endpoints(busy, tap, tmp_path):
    def configure(zabbix):
        media_types = [add_zabbix_webhook(zabbix, busy), configure_zabbix_opsgenie(zabbix, busy)]
        for media_type_id in media_types:
            zabbix.call("mediatype.update", {"mediatypeid": media_type_id, "status": 0, "attempt_interval": "1s"})
        media = [{"mediatypeid": media_type_id, "sendto": "-"} for media_type_id in media_types]
        zabbix.call("user.update", {"userid": "1", "medias": media})
        send = [{"operationtype": 0, "opmessage": {"default_msg": 1}, "opmessage_usr": [{"userid": "1"}]}]
        zabbix.call("action.create", {"name": "all", "eventsource": 0, "operations": send, "recovery_operations": send})

    keys = {}

    def have_arrived(state):
        keys.update({(event["connector"], event["state"]): event["alert_fingerprint"] for event in tap.events()})
        return {("generic", state), ("opsgenie", state)} <= keys.keys()

    with real_zabbix(tmp_path, configure) as zabbix:
        for state in (2, 0):
            zabbix.result(state)
            eventually(lambda state=state: have_arrived(state))
        assert keys["generic", 0] == keys["generic", 2] is not None
        # Zabbix also reads the response, and marks an alert as sent only if it understands it.
        eventually(lambda: [zabbix_alert["status"] for zabbix_alert in zabbix.call("alert.get", {})] == ["1"] * 4)
