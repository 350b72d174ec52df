"""Generates small, independent on-call setups, each with its alerts and actions.

Inputs and handovers come at multiples of 20 seconds, and whatever a rule waits for comes 10 seconds away from them.
The test's clock creeps by milliseconds, so an input would be later than a timer of the same second.
"""

import random
from dataclasses import dataclass, field
from datetime import UTC, datetime

DURATION = 110
"""The last recovery comes after 40 seconds, and its alarm is resolved a minute later."""

PEOPLE = ("ann", "bob", "eve")


@dataclass
class Case:
    """``items`` is its configuration. ``alerts`` and ``actions`` are in the form that a dry run takes."""

    name: str
    start: float
    items: list[dict] = field(default_factory=list)
    alerts: list[dict] = field(default_factory=list)
    actions: list[dict] = field(default_factory=list)

    @property
    def rules(self) -> list[dict]:
        return [
            {name: value for name, value in item.items() if name != "kind"}
            for item in self.items
            if item["kind"] == "notification-rule"
        ]

    def add(self, kind: str, suffix: str, **fields):
        self.items.append({"kind": kind, "id": f"{self.name}-{suffix}"} | fields)

    def time(self, after: float) -> str:
        return datetime.fromtimestamp(self.start + after, UTC).isoformat()


def generate_case(seed: int, number: int, *, start: float, url: str) -> Case:
    choices, case = random.Random(f"{seed}/{number}"), Case(f"c{number:03}", start)
    _add_recipients(case, choices, url)
    _add_rules(case, choices, url)
    _add_alerts(case, choices)
    if choices.random() < 0.5:
        action = choices.choice([{"action": "ack"}, {"action": "snooze", "duration": 30}, {"action": "cancel"}])
        case.actions.append(action | {"after": 20})
    return case


def _add_recipients(case: Case, choices: random.Random, url: str):
    name = case.name
    for receiver in (*PEOPLE, "room"):
        settings = {"url": f"{url}/{name}-{receiver}-hook"}
        is_pager = receiver != "room"
        case.add("receiver", f"{receiver}-hook", notifier="webhook", settings=settings, per_minute=100, pager=is_pager)
    for person in PEOPLE:
        case.add("contact", person, name=f"{person.title()} {name}", to=[f"{name}-{person}-hook"])
    # The rota has a handover during the case, or none, or it has not begun yet.
    began = choices.choice([60 - 7 * 86_400, -3600, -3600, 86_400])
    case.add("rota", "rota", members=[f"{name}-ann", f"{name}-bob"], start=case.time(began))
    case.add("team", "team", name=f"Team {name}", members=[f"{name}-eve"])


def _add_rules(case: Case, choices: random.Random, url: str):
    name = case.name
    hosts = [f"{name}-{host}" for host in ("sw", "web", "db")]
    own = {"component": {"$in": hosts}}
    recipients = [f"rota:{name}-rota", f"contact:{name}-eve", f"{name}-room-hook", "alarm:team"]
    conditions = [
        {"state": {"$gte": 1}},
        {"state": {"$gte": 1}},
        {"state": 2},
        {"tags": "env:prod", "state": {"$gt": 0}},
    ]
    after = choices.choice([10, 10, 30])
    for number in range(choices.randint(1, 3)):
        rule = {"pattern": own | choices.choice(conditions), "after": after, "priority": number}
        rule["to"] = choices.sample(recipients, choices.randint(1, 2))
        rule["escalate"] = [{"after": 20, "to": [choices.choice(recipients)]} for _ in range(choices.randint(0, 2))]
        rule |= choices.choice([{}, {}, {"final": True}, {"repeat": 60}, {"on": ["opened", "ack", "resolve"]}])
        case.add("notification-rule", f"rule{number}", **rule)
    extra = choices.random()
    if extra < 0.15:
        case.add("maintenance-window", "work", hosts=hosts, start=case.time(-60), stop=case.time(30))
    elif extra < 0.3:
        case.add("event-filter", "drop", type="drop", pattern={"component": f"{name}-db"})
    elif extra < 0.45:
        team = {"type": "set", "field": "team", "value": f"TEAM {name}"}
        case.add("event-filter", "team", type="enrich", pattern=own, actions=[team])
    elif extra < 0.6:
        case.add("notification-rule", "feed", pattern=own, notifier="webhook", settings={"url": f"{url}/webhook"})


def _add_alerts(case: Case, choices: random.Random):
    name, kind = case.name, choices.choice(["event", "labels", "grafana"])
    hosts = ["web", "db"][: choices.randint(1, 2)]
    team, env = choices.choice(["", f"Team {name}"]), choices.choice(["prod", "lab"])

    def add(host: str, state: int, after: int, *, was: int = 2):
        if kind == "event":
            event = {"connector": "icinga", "connector_name": name, "component": f"{name}-{host}", "state": state}
            event |= {"tags": [f"env:{env}"]} | ({} if host == "sw" else {"parents": [f"{name}-sw"]})
            case.alerts.append({"event": event | ({"team": team} if team else {}), "after": after})
            return
        severity = "critical" if (state or was) == 2 else "warning"
        labels = {"alertname": f"Down-{name}", "instance": f"{name}-{host}", "severity": severity, "env": env}
        labels |= {"team": team} if team else {}
        if kind == "labels":
            alert = {"labels": labels, "resolved": not state}
        else:
            alert = {"payload": {"alerts": [{"labels": labels, "status": "firing" if state else "resolved"}]}}
        source = "alertmanager" if kind == "labels" else "grafana"
        case.alerts.append(alert | {"source": f"{source}/{name}", "after": after})

    if kind == "event" and choices.random() < 0.5:
        hosts.insert(0, "sw")
    for offset, host in enumerate(hosts):
        state = 2 if host == "sw" else choices.choice([1, 2, 2])
        add(host, state, offset)
        if (change := choices.random()) < 0.35:
            add(host, 0, 40 + offset, was=state)
        elif change < 0.8 and state == 1 and len(case.rules) == 1:
            add(host, 2, 40 + offset)
