"""What each page takes for granted, what its reader fills in, and what its commands must show.

A page that needs none of this has no set-up.
"""

import json
import re
import shutil
import time
from contextlib import closing
from datetime import UTC, datetime, timedelta
from http.server import HTTPServer
from random import Random
from threading import Thread

import yaml

from canopsis.cli.move_in import TOKEN_VARIABLE
from canopsis.core.alarms.change import display_name
from canopsis.core.business_services.health import Health
from canopsis.core.business_services.history import Version
from canopsis.core.business_services.late_events import SlaProposal
from canopsis.core.business_services.sla import Sla
from canopsis.deploy import collection
from canopsis.store import demo
from canopsis.store.business_services import history, proposals
from canopsis.store.mongo import write
from tests.servers.api.test_alertmanager import Alertmanager
from tests.servers.deploy.test_wheel import copy
from tests.servers.move_in.test_nagios_and_icinga import ICINGA_OBJECTS, write_object_cache
from tests.site.local_site import HOST, descendants, eventually
from tests.support import slack
from tests.support.certificates import make_certificates
from tests.support.checkout import ROOT
from tests.support.icinga import real_icinga
from tests.support.manual_examples import code_blocks
from tests.support.opsgenie import server as opsgenie
from tests.support.opsgenie.company import generate_account
from tests.support.push import PushService
from tests.support.remote_servers import S3Server, SftpServer
from tests.support.servers import locate
from tests.support.services import KEY as SERVICE_KEY
from tests.support.services import serving
from tests.support.ticket_systems import JiraCloud
from tests.unit.cli import test_move_in as pagerduty_mock
from tests.unit.client import test_zabbix as zabbix_mock
from tests.unit.formats.test_snmp import MIB, SMI, SNMPTT

SET_UPS = {}

PASSWORD = "correct horse battery"
EVENT = {"connector": "shell", "connector_name": "me", "component": "web1", "resource": "disk", "state": 2}
MAIL_SERVER = "mail-server: {default: {host: mail.example.org, sender: canopsis@example.org}}"
PEOPLE = """
contact:
  alice: {name: Alice Martin, to: [alice@example.org]}
  bob: {name: Bob Durand, to: [bob@example.org]}
rota:
  ops: {members: [alice, bob], start: '2025-01-06T09:00'}
team:
  dba: {members: [alice]}
  network: {members: [bob], rota: ops}
"""
SHOP = "business-service: {shop: {members: [{entity: db01/disk}], sla: {target: 99.9}}}"
CHAT = "receiver: {ops-chat: {notifier: mattermost, settings: {url: 'https://chat.example.org/hooks/abc'}}}"
PHONE_RECEIVERS = """
receiver:
  sms: {notifier: sms, settings: {url: 'https://chat.example.org/sms', fields: {to: '{{ to }}', text: '{{ text }}'}}}
  call:
    notifier: twilio_voice
    settings: {caller: '+15555550199', account: AC00000000000000000000000000000000, token: s3cret}
"""


def page(name):
    def register(set_up):
        SET_UPS[f"docs/{name}.md"] = set_up
        return set_up

    return register


def apply(reader, *texts):
    """Create the items of configuration files that have a section for each kind."""
    items = [
        {"kind": kind, "id": item_id} | fields
        for text in texts
        for kind, section in yaml.safe_load(reader.fill_in(text)).items()
        for item_id, fields in section.items()
    ]
    (plan,) = reader.call("POST", "config/apply", {"items": items})
    assert plan["applied"], plan


def find_block(page_name, language, text):
    return next(block for block in code_blocks((ROOT / "docs" / page_name).read_text(), language) if text in block)


def use_key_of_alice(reader):
    """Give Alice a login, and let the commands use her key."""
    reader.run("canopsis people change alice --role admin --password-file -", PASSWORD)
    key = reader.run("canopsis key make alice").split()[-1]
    edit_setting(reader, "client.conf", reader.key, key)


def edit_setting(reader, file_name, old, new):
    """Change a configuration file of the site until the end of the test."""
    path = reader.site.prefix.etc(file_name)
    original = path.read_text()
    path.write_text(original.replace(old, new))
    reader.cleanup.callback(path.write_text, original)


def install_script(reader, path, script):
    """Put a program of the reader's own in the home folder, in place of ``path``."""
    program = reader.save(path.lstrip("/"), f"#!/bin/sh\n{script}\n")
    program.chmod(0o755)
    reader.values[path] = str(program)


def start_icinga(reader, objects=""):
    icinga = reader.cleanup.enter_context(real_icinga(reader.home / "icinga", objects))
    reader.values["https://icinga1:5665"] = icinga.url
    shutil.copy(icinga.ca_file, reader.home / "ca.crt")
    reader.save(".netrc", f"machine {HOST} login {icinga.user} password {icinga.password}\n")
    return icinga


def make_calendar(summary, *, all_day=False):
    """Return a calendar file with one event next week."""
    start = datetime.now(UTC) + timedelta(days=7)
    form = ";VALUE=DATE:%Y%m%d" if all_day else ":%Y%m%dT%H0000Z"
    times = [f"DTSTART{start:{form}}", f"DTEND{start + timedelta(days=1):{form}}"]
    event = ["BEGIN:VEVENT", "UID:1", f"SUMMARY:{summary}", *times, "END:VEVENT"]
    return "\n".join(["BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:test", *event, "END:VCALENDAR", ""])


def get_start_of_last_month():
    this_month = datetime.now(UTC).replace(day=1, hour=0, minute=0, second=0, microsecond=0)
    return (this_month - timedelta(days=1)).replace(day=1)


def await_mail(reader, subject):
    eventually(lambda: any(subject in mail["Subject"] for mail in reader.mocks.mails), 120, f"the mail {subject!r}")


@page("alarms")
def set_up_alarms(reader):
    reader.values["K7QX-27AB"] = display_name(reader.open_alarm("web1", "disk")["id"])
    reader.expect("canopsis act snooze", answer="yes")


@page("alerts")
def set_up_alerts(reader):
    reader.expect("canopsis why", shows=("orders is full", "mail is slow"))


@page("api")
def set_up_api(reader):
    apply(reader, MAIL_SERVER, "notification-rule: {ops: {pattern: {state: 3}, to: [ops@example.org]}}")
    alarm = reader.open_alarm("web1", "disk")
    reader.open_alarm("web1", "load")
    reader.run("export CANOPSIS_URL=https://canopsis.example.org CANOPSIS_AUTHKEY=KEY")

    def fail_a_notification():
        reader.mocks.web.statuses.append(404)
        apply(reader, CHAT, "notification-rule: {chat: {pattern: {component: db1}, to: [ops-chat]}}")
        reader.call("POST", "notification-rules/chat/test")
        eventually(lambda: reader.site.listed("notifications", state="failed"), 60, "a notification fails")

    reader.values |= {
        "key=…": f"key={reader.key}",
        "0d9b…": alarm["id"],
        "8a1c…": reader.find_in_output(r'"event_id":"(.*?)"'),
        "c0de…": reader.find_in_output(r'"task_id":"(.*?)"'),
        "8a33…": reader.find_in_output(r'"id":"(.*?)"'),
        "9b1d…": lambda: reader.site.listed("events", component="web1")[0]["id"],
        "{…}": json.dumps(EVENT),
        '"…"': f'"{PASSWORD}"',
        "2035-01-01T00": f"{datetime.now(UTC).year + 2}-01-01T00",
        # The reader ends the stream with Ctrl-C.
        "curl -sSNL": "timeout 10 curl -sSNL",
    }
    reader.expect("get events/", shows=('"outcome"', '"applied"'))
    reader.expect("get event-filters/no-noise", shows=('"counts"',))
    reader.expect("get 'notifications?state=failed", before=fail_a_notification)
    reader.expect("post me/keys", shows=('"authkey"',), after=lambda: reader.call("DELETE", "me/keys/wall"))
    reader.expect("curl -sSNL", code=124, shows=("reset",))


@page("api/compatibility")
def set_up_compatibility(reader):
    reader.open_alarm("web1", "disk")
    reader.run(f"url={reader.url} key={reader.key} PATH=$PATH:{locate('alertmanager', 'bin/amtool').parent}")


@page("backup")
def set_up_backup(reader):
    s3 = reader.cleanup.enter_context(S3Server(reader.home / "s3").running())
    sftp = reader.cleanup.enter_context(SftpServer(reader.home / "sftp").running())
    (reader.home / "nas").mkdir()
    s3.credentials_file(reader.home).rename(reader.home / "s3.conf")
    sftp_login = sftp.credentials_file(reader.home)

    def use_the_sftp_login():
        # This setting takes the place of ~/.ssh, because all sites of root share one user and its home.
        edit_setting(reader, "backup.conf", "credentials_file=", f"credentials_file={sftp_login}")

    use_the_sftp_login()
    reader.run(
        f"chown -R {reader.site.prefix.owner} nas sftp s3 credentials s3.conf && mv s3.conf /opt/canopsis/etc/s3.conf"
    )

    reader.values |= {
        "/mnt/nas": str(reader.home / "nas"),
        "sftp://backup@nas.example.org/srv/canopsis": sftp.address("canopsis"),
        "ARCHIVE": lambda: str(max(reader.site.prefix.path.glob("var/backups/*.enc"))),
    }

    def await_the_first_backup():
        eventually(lambda: list((reader.home / "nas").glob("*.enc")), 180, "a scheduled backup is in the new folder")
        use_the_sftp_login()

    reader.expect("./build-install.sh", after=await_the_first_backup)


@page("business-services")
def set_up_business_services(reader):
    for host in ("web1", "web2"):
        reader.send(host, "http", state=0, perf_data="errors=1 requests=200")
    reader.open_alarm("db1", "postgres")
    reader.run("canopsis entities set web1 pool=web && canopsis entities set web2 pool=web")

    last_month = get_start_of_last_month()
    start = int(last_month.timestamp())
    late = SlaProposal(start=start + 60, stop=start + 600, counts_as="down", recorded_as="up", output="db1 is down.")
    past = {
        history.VERSIONS: [history.version_write("shop", Version(since=start, name="shop", sla=Sla(target=99.9)))],
        history.INTERVALS: [history.interval_write("shop", start, Health(state=0))],
        proposals.COLLECTION: [proposals.insert("shop", late, time.time())],
    }

    def add_the_past():
        with reader.site.database() as db:
            write.apply(db, past)

    zabbix = reader.cleanup.enter_context(closing(zabbix_mock.Zabbix()))
    service = {
        "serviceid": "1",
        "name": "Wiki",
        "algorithm": "2",
        "children": [],
        "problem_tags": [{"tag": "service", "value": "wiki"}],
    }
    zabbix.responses = [zabbix_mock.result(value) for value in ("7.4.1", [service], [])]
    reader.values |= {
        "2026-06": f"{last_month:%Y-%m}",
        "/etc/icingaweb2/modules/businessprocess": str(reader.home),
        "https://zabbix.example.org": zabbix.url,
        "ZABBIX_TOKEN=…": "ZABBIX_TOKEN=s3cret",
    }
    reader.save("processes/wiki.conf", "web = web1;http | web2;http\n")
    reader.expect("canopsis business-services status", shows=("shop", "web"))
    reader.expect("canopsis business-services history", before=add_the_past)
    reader.expect("canopsis computed-metrics values", shows=("error-rate",))


@page("concepts")
def set_up_concepts(reader):
    teams = "team: {platform: {name: Platform, members: [bob]}}"
    apply(reader, MAIL_SERVER, PEOPLE, teams, "notification-rule: {databases: {pattern: {team: dba}, nobody: true}}")


@page("configuration-as-code")
def set_up_configuration_as_code(reader):
    apply(reader, MAIL_SERVER, PEOPLE, CHAT, "notification-rule: {critical: {pattern: {state: 2}, to: ['rota:ops']}}")
    reader.open_alarm("web1", "disk")


@page("connect-a-tool")
def set_up_connect_a_tool(reader):
    reader.values["KEY"] = reader.find_in_output(r"(\S+)\s*$")
    reader.expect("curl", after=lambda: reader.await_alarm("web1", "backup"))

    def check_that_the_site_has_tls():
        address = f"myhost.example.org:{reader.site.port}"
        options = f"--noproxy '*' --resolve {address}:127.0.0.2 --cacert /opt/canopsis/etc/ssl/ca.pem"
        reader.run(f"curl -sS --fail {options} https://{address}/api/v1/healthz")

    reader.expect("./build-install.sh", after=check_that_the_site_has_tls)
    reader.expect("canopsis sources", shows=("SOURCE STATE LAST SENT ACCEPTED REJECTED IGNORED",))


@page("connect/devices")
def set_up_devices(reader):
    (reader.home / "docs").symlink_to(ROOT / "docs")
    message = {"kind": "syslog", "id": "1", "received": time.time(), "host": "nas1", "message": "disk 3 has failed"}
    reader.call("POST", "sources/gateway/gw", [message])
    reader.save("mibs/SNMPv2-SMI", SMI)
    reader.save("mibs/ACME-MIB", MIB)
    reader.values |= {
        "3fa9c1d20b7e": lambda: eventually(lambda: reader.site.listed("unmatched-messages"), 60, "it is listed")[0][
            "id"
        ],
        "/etc/snmp": str(reader.save("snmp/snmptt.conf", SNMPTT).parent),
    }


@page("connect/json")
def set_up_json(reader):
    payload = {"heartbeat": {"status": 0, "msg": "timeout"}, "monitor": {"name": "shop", "hostname": "web1"}}
    reader.save("down.json", json.dumps(payload))
    reader.expect("canopsis rules try", shows=("shop: timeout",))


@page("connect/prometheus")
def set_up_prometheus(reader):
    alertmanager = reader.cleanup.enter_context(Alertmanager(reader.home / "alertmanager", receiver="").running())
    reader.values["http://alertmanager1:9093"] = f"http://{HOST}:{alertmanager.port}"


@page("connect/scripts")
def set_up_scripts(reader):
    apply(reader, "heartbeat: {backup: {every: 1d}}")
    install_script(reader, "/usr/local/bin/backup", "true")
    # pip builds inside the folder that it installs.
    reader.values["pip install ."] = f"pip install {copy(reader.home / 'checkout')}"

    def check_the_client():
        reader.run("~/canopsis-client/bin/canopsis check --component far --resource job -- sh -c 'exit 2' || true")
        reader.await_alarm("far", "job")

    reader.expect("export CANOPSIS_PREFIX", after=check_the_client)


@page("deployment")
def set_up_deployment(reader):
    worker = {"process": "worker", "host": "canopsis4", "n": 1, "seen": datetime.now(UTC) - timedelta(hours=1)}
    with reader.site.database() as db:
        db.leases.insert_one(worker | {"_id": "instance:worker:canopsis4:1"})
    reader.values["HOST"] = "canopsis4"


@page("event-format")
def set_up_event_format(reader):
    reader.run(find_block("api.md", "bash", "post()").replace("key=…", "key=KEY"))
    reader.expect("get 'metrics/", shows=('"success":true', "95.0"))


@page("forecasts")
def set_up_forecasts(reader):
    reader.expect("canopsis forecast", shows=("HOST STATE FORECAST",))


@page("from-alertmanager")
def set_up_from_alertmanager(reader):
    labels = {"alertname": "KafkaLag", "instance": "kafka1", "severity": "warning"}
    reader.call(
        "POST", "sources/alertmanager/prom1", {"version": "4", "alerts": [{"status": "firing", "labels": labels}]}
    )
    reader.await_alarm("kafka1", "KafkaLag")
    reader.expect("canopsis rules try", shows=("streaming-chat",))


@page("gateway")
def set_up_gateway(reader):
    def await_states(states):
        def list_states():
            alarms = reader.site.listed("alarms")
            return [alarm["state"] for alarm in alarms if alarm.get("resource") == "interface 7" and alarm["state"]]

        eventually(lambda: list_states() == states, 60, f"the states of the link's failing alarms are {states}")

    reader.expect("snmptrap", after=lambda: await_states([2]))
    reader.expect("snmptrap", after=lambda: await_states([]))


@page("grouping")
def set_up_grouping(reader):
    reader.values["K7QX-27AB"] = display_name(reader.open_alarm("sw-par-01")["id"])
    reader.values["M3RD-5XQA"] = display_name(reader.open_alarm("db1", "disk")["id"])
    reader.open_alarm("sw-par-01", "uplink")
    reader.expect("canopsis alarms --fold", shows=("STATE NAME WHAT GROUP", "behind it", "2 causes"))
    reader.expect("canopsis act ungroup", before=lambda: await_group(reader))


def await_group(reader):
    eventually(lambda: "1 cause" in reader.run("canopsis alarms --fold"), 60, "all alarms are in one group")


@page("hosts")
def set_up_hosts(reader):
    reader.open_alarm("web1", "http")
    for name in ("cmdb.csv", "hosts.csv"):
        reader.save(name, find_block("hosts.md", "csv", "host,service"))
    reader.run(f"URL={reader.url} KEY={reader.key}")
    reader.expect("canopsis alarms", shows=("web1",))


@page("incidents")
def set_up_incidents(reader):
    apply(reader, MAIL_SERVER, PEOPLE, SHOP)
    reader.open_alarm("db01", "disk")
    status_page = find_block("incidents.md", "yaml", "kind: status-page")
    reader.run("canopsis status-pages apply -", status_page)
    with_subscriptions = status_page + find_block("incidents.md", "yaml", "subscriptions: true")

    def check_the_review():
        review = (reader.home / "review.md").read_text()
        assert review.startswith("# Major incident: The order database is full\n")
        assert "Orders fail: Orders work again." in review

    reader.values["ID"] = reader.find_in_output(r"([0-9a-f]{8,})")
    reader.expect("canopsis incidents review", after=check_the_review)
    reader.expect(
        "canopsis status-pages subscribe ",
        before=lambda: reader.run("canopsis status-pages apply -", with_subscriptions),
    )
    reader.expect("canopsis status-pages subscribers", shows=("ann@example.org",))


@page("install")
def set_up_install(reader):
    def check_the_number_of_workers():
        master = reader.site.pid("webserver")
        eventually(lambda: len(descendants(master)) == 4, 60, "the web server has four workers")

    reader.expect("./build-install.sh -- -e", after=check_the_number_of_workers)


@page("maintenance")
def set_up_maintenance(reader):
    now = datetime.now(UTC)
    sunday = now + timedelta(days=27 - now.weekday())
    reader.save("changes.ics", make_calendar("New disks"))
    # A period of this series is running at any time, and the next one begins at 22:00.
    start = (now - timedelta(hours=22)).replace(hour=22, minute=0)
    times = {"start": f"{start:%FT%R}", "stop": f"{start + timedelta(days=1):%FT%R}", "timezone": "UTC"}
    series = {"hosts": ["db1"], "rrule": "FREQ=DAILY", "reason": "batch"} | times
    apply(reader, json.dumps({"maintenance-window": {"nightly": series}}))
    reader.values |= {"ID": "nightly", "2030-05-05": f"{sunday:%F}", "2030-05-01T23": f"{sunday:%F}T23"}


@page("move-in")
def set_up_move_in(reader):
    apply(reader, MAIL_SERVER)
    reader.save("site/receivers.yml", MAIL_SERVER + PHONE_RECEIVERS)
    routes = pagerduty_mock.pagerduty([pagerduty_mock.layer()], pagerduty_mock.weekly_shifts())
    handler = type("Handler", (pagerduty_mock.MockService,), {"routes": routes, "failures": [], "tokens": set()})
    pagerduty = reader.cleanup.enter_context(HTTPServer((HOST, 0), handler))
    Thread(target=pagerduty.serve_forever, daemon=True).start()
    reader.cleanup.callback(pagerduty.shutdown)
    opsgenie_url = reader.cleanup.enter_context(opsgenie.serve(generate_account(Random(1), datetime.now(UTC))))
    reader.run(f"export {TOKEN_VARIABLE}={opsgenie.API_KEY}")
    start_icinga(reader, ICINGA_OBJECTS)
    reader.values |= {
        "move-in pagerduty": f"move-in pagerduty --url http://{HOST}:{pagerduty.server_port}",
        "move-in opsgenie": f"move-in opsgenie --url {opsgenie_url}",
        "/var/lib/nagios4/objects.cache": str(write_object_cache(reader.home)),
    }


@page("notifications")
def set_up_notifications(reader):
    apply(reader, MAIL_SERVER)
    reader.expect("canopsis api POST", after=lambda: await_mail(reader, "test"))


@page("on-call")
def set_up_on_call(reader):
    def add_rotas():
        rota = "{members: [alice], start: '2025-01-06T09:00', hours: ['Mon-Fri 09:00-18:00'], timezone: UTC}"
        apply(reader, SHOP, f"rota: {{days: {rota}, nights: {rota}}}")

    def leave_a_gap():
        apply(reader, "notification-rule: {critical: {pattern: {state: 2}, to: ['rota:days']}}")

    reader.save("france.ics", make_calendar("Holiday", all_day=True))
    reader.save("shifts.ics", make_calendar("Al"))
    reader.expect("canopsis on-call  ", shows=("ops",))
    reader.expect("canopsis holidays", before=add_rotas)
    reader.expect("canopsis on-call import", code=1)
    reader.expect("canopsis on-call back", before=lambda: reader.run("canopsis on-call away alice --for 1h"))
    reader.expect(
        "canopsis on-call readiness", before=leave_a_gap, code=1, shows=("rule critical: reaches nobody from",)
    )


@page("people")
def set_up_people(reader):
    apply(reader, MAIL_SERVER, PEOPLE, PHONE_RECEIVERS, "contact: {dave: {name: Dave, to: [dave@example.org]}}")
    escalation = "{pattern: {state: 2}, to: ['rota:ops'], escalate: [{after: 15m, to: ['rota:ops/2']}]}"
    apply(reader, f"notification-rule: {{critical: {escalation}}}")
    use_key_of_alice(reader)
    reader.values["K7QX-27AB"] = display_name(reader.open_alarm("db1", "disk")["id"])

    def add_a_second_ann():
        reader.run("canopsis people delete ann-lee")
        apply(reader, "contact: {ann-lee: {name: Ann Lee, to: [ann@example.org]}}")
        reader.call(
            "POST", "users", {"id": "alee", "roles": ["operator"], "full_name": "Ann Lee", "password": PASSWORD}
        )

    def add_them_again():
        reader.call("DELETE", "users/alee")
        add_a_second_ann()

    reader.expect("canopsis people change 'Ann Lee' --role", typed=PASSWORD)
    reader.expect("canopsis page --escalate", before=lambda: await_mail(reader, "db1 disk"))
    reader.expect("canopsis people pairs", before=add_a_second_ann, shows=("ann-lee", "alee"))
    reader.expect("canopsis people distinct", before=add_them_again)


@page("production")
def set_up_production(reader):
    def find_recipients(subject):
        await_mail(reader, subject)
        return {mail["To"] for mail in reader.mocks.mails if mail["Subject"] == subject}

    def check_the_page():
        (subject,) = re.findall(r"the subject `(.*?)`", reader.page)
        assert find_recipients(subject) in ({"alice@example.org"}, {"bob@example.org"})

    def await_the_fallback():
        def knows_it():
            return "ops@example.org" in reader.site.command("canopsis", "watchdog", "status").out

        eventually(knows_it, 60, "the watchdog knows the fallback")

    def check_the_test_message():
        assert find_recipients("Test of the Canopsis watchdog") == {"ops@example.org"}

    reader.expect("read -rsp", typed="s3cret\n")
    reader.expect("canopsis check", after=check_the_page)
    reader.expect("canopsis why", shows=tuple(re.findall(r"`(PAGED: .*?)`", reader.page)))
    reader.expect("canopsis check", after=lambda: await_mail(reader, "Resolved: drill page"))
    reader.expect("canopsis watchdog test", before=await_the_fallback, after=check_the_test_message)


@page("proxies")
def set_up_proxies(reader):
    apply(reader, CHAT.replace("https:", "http:"))
    reader.values["http://proxy.example.org:3128"] = reader.mocks.web.url

    def check_that_the_proxy_got_it():
        assert "http://chat.example.org/hooks/abc" in reader.mocks.web.paths

    reader.expect("canopsis receivers test", after=check_that_the_proxy_got_it)


@page("push")
def set_up_push(reader):
    make_certificates(reader.home)
    service = reader.cleanup.enter_context(closing(PushService(reader.home)))
    apply(reader, MAIL_SERVER, PEOPLE, f"notification-settings: {{default: {{push_services: ['{service.host}']}}}}")
    use_key_of_alice(reader)
    added = reader.run(f"canopsis api POST /api/v1/me/devices --data '{json.dumps(service.subscription)}'")
    reader.values["ID"] = re.search(r'"id": ?"(.*?)"', added)[1]


@page("receivers")
def set_up_receivers(reader):
    reader.values["requirements/apprise.txt"] = str(ROOT / "requirements/apprise.txt")

    def send_with_apprise():
        url = f"{reader.mocks.web.url.replace('http', 'json')}/apprise"
        apply(reader, f"receiver: {{other: {{notifier: apprise, settings: {{url: '{url}'}}}}}}")
        reader.run("canopsis receivers test other")
        assert any(path.endswith("/apprise") for path in reader.mocks.web.paths)

    reader.expect("canopsis receivers test", shows=("receiver ops-chat: sent: 200 OK: ok",))
    reader.expect("./build-install.sh", after=send_with_apprise)


@page("recent-changes")
def set_up_recent_changes(reader):
    collection.build(ROOT, reader.home)
    reader.run("ansible-galaxy collection install canopsis-canopsis-*.tar.gz")
    reader.save("ansible.cfg", find_block("recent-changes.md", "ini", "callbacks_enabled"))
    reader.save("deploy.yml", "- {hosts: localhost, gather_facts: false, tasks: [command: /bin/true]}")

    def await_the_change():
        eventually(lambda: reader.site.listed("changes", host="localhost"), 60, "the playbook is reported")

    reader.expect("CANOPSIS_URL=", after=await_the_change)


@page("reports")
def set_up_reports(reader):
    apply(reader, MAIL_SERVER, PEOPLE)
    last_month = f"{get_start_of_last_month():%Y-%m}"
    reader.values |= {"2026-06": last_month, "2026-12": last_month}
    with reader.site.database() as db:
        demo.backdate_rotas(db, ["ops"], get_start_of_last_month().timestamp())
    reader.expect("canopsis reports hours --period", shows=("PERSON POSITION DAY NIGHT WEEKEND HOLIDAY TOTAL ROTAS",))


@page("rules")
def set_up_rules(reader):
    reader.save("event.json", json.dumps(EVENT | {"component": "test-1"}))
    reader.expect("canopsis rules try", shows=("no-test-hosts", "drop"))


@page("runbooks")
def set_up_runbooks(reader):
    reader.values["ALARM"] = display_name(reader.open_alarm("web1", "http")["id"])

    def make_it_automatic():
        automatic = find_block("runbooks.md", "yaml", "automatic:")
        reader.run("canopsis runbooks apply -", f"{(reader.home / 'web-down.yml').read_text()}  {automatic}")

    def run_the_diagnostics():
        alarm = display_name(reader.await_alarm("localhost", "slow")["id"])
        reader.run(f"canopsis runbooks start {alarm} slow-host 1")

    reader.save("ops/hosts.ini", "web1 ansible_connection=local\nlocalhost ansible_connection=local\n")
    reader.save("ops/playbooks/restart.yml", "- {hosts: web1, gather_facts: false, tasks: [command: /bin/true]}\n")
    reader.run(f"ssh-keygen -q -t ed25519 -N '' -f runner_key && chown {reader.site.prefix.owner} runner_key")
    reader.values |= {
        "/srv/ops": str(reader.home / "ops"),
        "/srv/keys": str(reader.home),
        # The test must not restart a service of this machine.
        "examples/restart_service.yml": "playbooks/restart.yml",
    }
    turn_on_the_runner = find_block("runbooks.md", "sh", "engines_runner_playbooks").strip() + " -e engines_runner=true"
    reader.expect("canopsis runbooks start", before=lambda: reader.run(turn_on_the_runner))
    reader.expect("canopsis runbooks runs", before=make_it_automatic)
    reader.expect("canopsis check", after=run_the_diagnostics)


@page("silence")
def set_up_silence(reader):
    apply(reader, MAIL_SERVER, PEOPLE)
    reader.run(f"url={reader.url} key={reader.key}")
    install_script(reader, "/usr/local/bin/backup", "true")


@page("slack")
def set_up_slack(reader):
    apply(reader, MAIL_SERVER, PEOPLE)
    workspace = reader.cleanup.enter_context(closing(slack.Workspace()))
    reader.run(f"export SLACK_BOT_TOKEN={slack.BOT_TOKEN} SLACK_APP_TOKEN={slack.APP_TOKEN}")
    reader.values["kind: slack-settings"] = f"kind: slack-settings\nurl: {workspace.settings['url']}"


@page("testing-changes")
def set_up_testing_changes(reader):
    reader.run(f"export SMTP_PASSWORD=s3cret; URL={reader.url}; KEY={reader.key}")
    rule = "notification-rule: {web: {pattern: {tags: 'route:web'}, to: [ann]}}"

    def mistype_a_rule():
        reader.run("canopsis config apply site/")
        apply(reader, rule)
        reader.open_alarm("web1", "Down", tags=["route:web"])
        await_mail(reader, "web1")
        reader.save("site/web.yml", rule.replace("route:web", "route=web"))

    shown = (
        "~ notification-rule web",
        'pattern.tags: "route:web" → "route=web"',
        "Alerts that lose their last person:",
    )
    reader.expect("canopsis config plan site/", before=mistype_a_rule, shows=shown)
    reader.expect("canopsis config plan site/ --json", code=1)
    reader.expect("canopsis config replay", shows=("Replayed", "RECIPIENT REALLY SENT PAGES NIGHTS DISTURBED"))


@page("tickets")
def set_up_tickets(reader):
    apply(reader, MAIL_SERVER, PEOPLE)
    jira = reader.cleanup.enter_context(serving(JiraCloud()))
    reader.values |= {
        "K7QX-27AB": display_name(reader.open_alarm("web1", "disk")["id"]),
        "https://example.atlassian.net": jira.url,
        "ATATT3xFfGF0": SERVICE_KEY,
    }
    reader.expect("canopsis ticket", shows=("OPS",))


@page("tutorial")
def set_up_tutorial(reader):
    def explain():
        return reader.run("canopsis why shop1/disk")

    def check_the_reminder():
        assert "reminder to tutorial-pager" in reader.last_output

    def await_no_reminder():
        eventually(lambda: "reminder to tutorial-pager" not in explain(), 60, "the reminders have stopped")

    def await_the_resolution():
        def list_subjects():
            return [message["subject"] for message in reader.site.listed("notifications", state="sent")]

        eventually(lambda: "Resolved: shop1 disk" in list_subjects(), 60, "the resolution is delivered")

    reader.expect("canopsis alarms", shows=("97% full",))
    reader.expect(
        "canopsis why", shows=tuple(re.findall(r"`(Delivered to.*?)`", reader.page)), after=check_the_reminder
    )
    reader.expect("canopsis act ack", after=await_no_reminder)
    reader.expect("canopsis alarms", shows=("deleting old logs",), after=await_the_resolution)


@page("users-and-logins")
def set_up_users_and_logins(reader):
    reader.expect("canopsis user ensure alice", typed=PASSWORD)
    reader.expect("canopsis key make alice", before=lambda: reader.run("canopsis user enable alice"))
    reader.expect("canopsis key make am1", before=lambda: reader.run("canopsis tool add am1"))
    reader.expect("canopsis tool sources am2", before=lambda: reader.run("canopsis tool add am2"))


@page("watchdog")
def set_up_watchdog(reader):
    apply(reader, MAIL_SERVER, "notification-settings: {default: {fallback: [ops@example.org]}}")

    def knows_the_fallback():
        return "ops@example.org" in reader.site.command("canopsis", "watchdog", "status").out

    eventually(knows_the_fallback, 120, "the watchdog knows the fallback")
    reader.expect("canopsis watchdog test", after=lambda: await_mail(reader, "Test of the Canopsis watchdog"))


@page("why")
def set_up_why(reader):
    people = "contact: {ann: {name: Ann, to: [ann@example.org]}, eve: {name: Eve, to: [eve@example.org]}}"
    rules = """
notification-rule:
  ops: {pattern: {component: web}, to: [ann], escalate: [{after: 15m, to: [eve]}]}
  databases: {pattern: {tags: 'route:db'}, to: [ann], escalate: [{after: 15m, to: [eve]}]}
  web: {pattern: {tags: 'route:web'}, to: [ann]}
"""
    apply(reader, MAIL_SERVER, people, rules)
    reader.open_alarm("sw-par-01")
    reader.open_alarm("web", "disk")
    reader.save("event.json", json.dumps(EVENT))
    reader.save("alert.json", json.dumps({"alerts": [{"status": "firing", "labels": {"alertname": "Down"}}]}))
    reader.save("ops.yml", rules)
    report = ("PAGED: delivered to Ann [rule ops]", "Next, unless somebody acknowledges", "rules that do not apply")
    reader.expect("canopsis why", shows=report)
    timeline = (
        "+5s page to Ann via ann@example.org [rule databases]: CRITICAL db1 db: PostgresDown",
        "+15m5s escalation to Eve via eve@example.org [rule databases]: CRITICAL db1 db: PostgresDown (escalated)",
        "rules that apply: databases",
        "not web: fails on tags",
    )
    reader.expect("canopsis rules try --labels", shows=timeline)


@page("write-back")
def set_up_write_back(reader):
    icinga = start_icinga(reader)
    reader.values |= {"s3cret": icinga.password, "/etc/ssl/icinga-ca.crt": str(reader.home / "ca.crt")}

    def await_delivery():
        eventually(lambda: reader.site.listed("notifications", state="sent"), 60, "Icinga accepts the login")

    reader.expect("canopsis api POST", after=await_delivery)
