"""After an import, a failure pages the people whom the real Nagios or Icinga 2 notifies first."""

import json
from collections import defaultdict
from dataclasses import dataclass, field
from random import Random

import pytest

from canopsis.cli import move_in
from canopsis.core.entities.entity import id_of
from canopsis.formats.entities import files
from canopsis.ops.wait import until
from tests.support.icinga import real_icinga
from tests.support.nagios import real_nagios
from tests.support.servers import eventually
from tests.unit.formats.move_in.imported_site import ImportedSite

PEOPLE = [f"person{number}" for number in range(12)]
GROUPS = {f"group{number}": PEOPLE[number * 3 : number * 3 + 4] for number in range(4)}
WEEK = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
LAST_HOST = "last"
"""It fails after all others and notifies the first person, which shows that the tool has finished."""


@dataclass
class Notified:
    """A person or a checked object, with the settings that can keep it from notifications."""

    is_enabled: bool = True
    period: str = "always"
    failures: tuple[str, ...] = ("host", "service")
    groups: list[str] = field(default_factory=lambda: ["group0"])
    people: list[str] = field(default_factory=list)
    escalation: tuple[bool, str] | None = None
    """Whether it applies to the first notification, and its group."""


def generate(random):
    """Return the people by name, and 40 hosts and 160 services by their names."""

    def draw():
        return Notified(
            is_enabled=random.random() > 0.1,
            period=random.choices(["always", "never"], [9, 1])[0],
            failures=random.choices([("host", "service"), ("host",), ("service",)], [6, 1, 1])[0],
            groups=random.sample(list(GROUPS), random.choice([1, 1, 2])),
            people=random.sample(PEOPLE, random.choice([0, 0, 1])),
            escalation=random.choice([None, None, (random.random() < 0.5, random.choice(list(GROUPS)))]),
        )

    people = {name: draw() for name in PEOPLE} | {PEOPLE[0]: Notified()}
    checked = {(f"host{host}", service): draw() for host in range(40) for service in ("", "a", "b", "c", "d")}
    return people, checked | {(LAST_HOST, ""): Notified()}


def describe_for_nagios(people, checked, log):
    def define(kind, **directives):
        return (
            f"define {kind} {{\n"
            + "".join(f" {name} {value}\n" for name, value in directives.items() if value != "")
            + "}\n"
        )

    def options(kind, notified):
        return {"host": "d,r", "service": "c,r"}[kind] if kind in notified.failures else "r"

    text = define("timeperiod", timeperiod_name="always", alias="Always", **dict.fromkeys(WEEK, "00:00-24:00"))
    text += define("timeperiod", timeperiod_name="never", alias="Never")
    for kind, service in (("host", ""), ("service", "$SERVICEDESC$")):
        line = f'/bin/echo "$HOSTNAME$,{service},$CONTACTNAME$" >> {log}'
        text += define("command", command_name=f"log-{kind}", command_line=line)
    for name, person in people.items():
        settings = {}
        for kind in ("host", "service"):
            settings[f"{kind}_notifications_enabled"] = int(person.is_enabled)
            settings[f"{kind}_notification_period"] = person.period
            settings[f"{kind}_notification_options"] = options(kind, person)
            settings[f"{kind}_notification_commands"] = f"log-{kind}"
        text += define("contact", contact_name=name, email=f"{name}@example.org", **settings)
    for name, members in GROUPS.items():
        text += define("contactgroup", contactgroup_name=name, members=",".join(members))
    for (host, service), item in checked.items():
        kind, names = "service" if service else "host", {"host_name": host, "service_description": service}
        text += define(
            kind,
            **names,
            check_command="nothing",
            active_checks_enabled=0,
            max_check_attempts=1,
            notifications_enabled=int(item.is_enabled),
            notification_period=item.period,
            notification_options=options(kind, item),
            contact_groups=",".join(item.groups),
            contacts=",".join(item.people),
        )
        if item.escalation:
            is_first, group = item.escalation
            steps = {"first_notification": 1 if is_first else 3, "last_notification": 0, "notification_interval": 60}
            text += define(f"{kind}escalation", **names, **steps, contact_groups=group)
    return text


def describe_for_icinga(people, checked, log):
    def define(kind, name, **attributes):
        return (
            f'object {kind} "{name}" {{\n'
            + "".join(f" {key} = {json.dumps(value)}\n" for key, value in attributes.items())
            + "}\n"
        )

    def list_states(notified, kinds):
        states = {"host": "Down", "service": "Critical"}
        return [states[kind] if kind in notified.failures else {"host": "Up", "service": "OK"}[kind] for kind in kinds]

    ranges = "; ".join(f'{day} = "00:00-24:00"' for day in WEEK)
    text = 'object NotificationComponent "notification" { }\nobject TimePeriod "never" { ranges = { } }\n'
    text += f'object TimePeriod "always" {{ ranges = {{ {ranges} }} }}\n'
    for kind, service in (("host", ""), ("service", "$service.name$")):
        command = ["/bin/sh", "-c", f"echo $host.name$,{service},$user.name$ >> {log}"]
        text += define("NotificationCommand", f"log-{kind}", command=command)
    text += "".join(define("UserGroup", name) for name in GROUPS)
    for name, person in people.items():
        text += define(
            "User",
            name,
            email=f"{name}@example.org",
            groups=[group for group, members in GROUPS.items() if name in members],
            enable_notifications=person.is_enabled,
            period=person.period,
            states=list_states(person, ("host", "service")),
        )
    for (host, service), item in checked.items():
        kind = "service" if service else "host"
        passive = {"check_command": "passive", "enable_active_checks": False, "max_check_attempts": 1}
        passive["enable_notifications"] = item.is_enabled
        text += define("Service", service, host_name=host, **passive) if service else define("Host", host, **passive)
        common = {"host_name": host, "service_name": service, "command": f"log-{kind}", "period": item.period}
        common["states"] = list_states(item, [kind])
        text += define("Notification", "own", **common, user_groups=item.groups, users=item.people)
        if item.escalation:
            is_first, group = item.escalation
            escalation = define("Notification", "escalation", **common, user_groups=[group])
            text += escalation if is_first else escalation.replace("}\n", " times.begin = 1h\n}\n")
    return text


def in_order_of_failing(checked):
    """Services come first, because neither tool notifies of a service whose host is down."""
    return sorted(checked, key=lambda names: (not names[1], names[0] == LAST_HOST))


def assert_same_recipients(tool, source, *, checked, log, capsys):
    hosts = source.with_name("hosts.json")
    assert move_in.main([tool, "--file", str(source), "--hosts", str(hosts)]) == 0
    site = ImportedSite(capsys.readouterr().out.replace("enabled: false", "enabled: true"))
    team_ids = {edit.id: edit.facts.get("team") for edit in files.read([hosts.read_bytes()])}

    def list_paged(host, service):
        entity_id = id_of(host, service or None)
        team_id = team_ids.get(entity_id) or team_ids.get(id_of(host))
        is_paged = site.page_alarm({"entity_id": entity_id, "team": team_id, "state": 2})
        return set(site.get_items("team")[team_id]["members"]) if is_paged else set()

    def read_notified():
        notified = defaultdict(set)
        for host, service, person in (line.split(",") for line in log.read_text().splitlines()):
            notified[host, service].add(person)
        return {names: notified[names] for names in checked}

    paged = {names: list_paged(*names) for names in checked}
    eventually(lambda: read_notified()[LAST_HOST, ""])
    # Both tools run the commands of several notifications at once.
    until(lambda: read_notified() == paged, 10)
    assert paged == read_notified()
    assert 100 < sum(map(bool, paged.values())) < 190
    assert "Its field" not in site.comments


@pytest.fixture
def log(tmp_path):
    (tmp_path / "notified").touch()
    return tmp_path / "notified"


@pytest.mark.long
def test_200_failures_page_whom_nagios_notifies_first(tmp_path, log, capsys):
    people, checked = generate(Random(132))
    with real_nagios(tmp_path, more_objects=describe_for_nagios(people, checked, log)) as nagios:
        for host, service in in_order_of_failing(checked):
            result = f"SERVICE_CHECK_RESULT;{host};{service};2" if service else f"HOST_CHECK_RESULT;{host};1"
            nagios.command(f"PROCESS_{result};It fails")
        assert_same_recipients("nagios", tmp_path / "objects.cache", checked=checked, log=log, capsys=capsys)


@pytest.mark.long
def test_200_failures_page_whom_icinga_notifies_first(tmp_path, log, capsys):
    people, checked = generate(Random(132))
    with real_icinga(tmp_path, describe_for_icinga(people, checked, log)) as icinga:
        kinds = ("users", "hosts", "services", "notifications", "timeperiods", "dependencies")
        source = tmp_path / "icinga.json"
        source.write_text("".join(json.dumps(icinga.call("GET", f"/v1/objects/{kind}")) for kind in kinds))
        for host, service in in_order_of_failing(checked):
            icinga.result(host, service, 2, attempts=1)
        assert_same_recipients("icinga2", source, checked=checked, log=log, capsys=capsys)
