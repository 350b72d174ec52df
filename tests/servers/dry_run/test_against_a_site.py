"""The timeline of a dry run equals what a real site sends for the same alerts and actions."""

import os
import re
from collections import Counter, defaultdict
from typing import NamedTuple

import pytest

from tests.servers.alertmanager_oracle.http_servers import LocalServer
from tests.servers.dry_run.cases import DURATION, Case, generate_case
from tests.servers.store.clockwork import START

SEED = int(os.environ.get("CANOPSIS_TEST_SEED", "1"))


class Message(NamedTuple):
    second: float
    receiver: str
    subject: str
    happened: tuple[str, ...]
    rule: str


class Webhooks(LocalServer):
    """Records messages by the case that their subject names. ``second`` is the time since the start of the cases."""

    def __init__(self):
        super().__init__()
        self.second = 0
        self.by_case: dict[str, list[Message]] = defaultdict(list)

    def respond(self, path, body):
        for item in body.get("folded", [body]):
            message = Message(
                self.second, path.removeprefix("/"), item["subject"], tuple(item["happened"]), item.get("rule", "")
            )
            case = re.search(r"c\d{3}", message.subject)
            self.by_case[case[0] if case else ""].append(message)
        return 200, b"ok"


def send_alert(site, alert):
    if "event" in alert:
        site.call("POST", "/events", alert["event"])
        return
    status = "resolved" if alert.get("resolved") else "firing"
    payload = alert.get("payload") or {"alerts": [{"status": status, "labels": alert["labels"]}]}
    site.call("POST", f"/sources/{alert['source']}", payload)


def perform_action(site, case, action):
    for alarm in site.call("GET", f"/alarms?q={case.name}-"):
        names = {name: alarm.get(name) for name in ("connector", "connector_name", "component", "resource")}
        duration = {"duration": action["duration"]} if "duration" in action else {}
        site.call("POST", "/events", names | duration | {"event_type": action["action"], "author": "An operator"})


def play(site, cases, webhooks):
    site.clock.move_to(START)
    for second in range(DURATION + 1):
        webhooks.second = second
        for case in cases:
            for alert in (alert for alert in case.alerts if alert["after"] == second):
                send_alert(site, alert)
            for action in (action for action in case.actions if action["after"] == second):
                perform_action(site, case, action)
        site.run_worker()
        site.run_sender()
        assert site.clock.now() < START + second + 1, "the machine is too slow: the clock has crept a second ahead"
        # Keep the milliseconds that have passed, or a timer that was set in them would end a second late.
        site.clock.move_to(site.clock.now() + 1)


def predict(site, case: Case) -> list[Message]:
    body = {"alerts": case.alerts, "actions": case.actions, "at": case.time(0), "duration": DURATION}
    # Only its own rules can match, and explaining those of all other cases would take minutes.
    (result,) = site.call("POST", "/notification-rules/try", body | {"rules": case.rules, "alone": True})
    return [
        Message(row["t"] - START, row["receiver"], row["subject"], tuple(row["happened"]), row["rule"])
        for row in result["messages"]
    ]


def is_same(predicted: list[Message], sent: list[Message]) -> bool:
    # A digest does not name the rules of the messages that it combines.
    return len(predicted) == len(sent) and all(
        actual in (expected, expected._replace(rule=""))
        for expected, actual in zip(sorted(predicted), sorted(sent), strict=True)
    )


def describe(case: Case, predicted: list[Message], sent: list[Message]) -> str:
    lines = [f"{case.name}: {case.alerts} {case.actions}"]
    lines += [f"  {item}" for item in case.items if item["kind"] not in ("receiver", "contact", "team")]
    for title, messages in (("predicted", predicted), ("sent", sent)):
        lines += [f"  {title} {tuple(message)}" for message in sorted(messages)]
    return "\n".join(lines)


@pytest.mark.timeout(1800)
@pytest.mark.long
def test_a_site_sends_what_a_dry_run_predicts(site):
    with Webhooks().running() as webhooks:
        cases = [generate_case(SEED, number, start=START, url=webhooks.url) for number in range(100, 600)]
        settings = {"url": f"{webhooks.url}/fallback"}
        fallback = [
            {"kind": "receiver", "id": "fallback", "notifier": "webhook", "settings": settings, "per_minute": 100_000},
            {"kind": "notification-settings", "id": "default", "fallback": ["fallback"]},
        ]
        site.call("POST", "/config/apply", {"items": [*fallback, *(item for case in cases for item in case.items)]})
        predictions = [predict(site, case) for case in cases]
        play(site, cases, webhooks)

    differences, kinds = [], Counter()
    for case, predicted in zip(cases, predictions, strict=True):
        sent = webhooks.by_case.pop(case.name, [])
        kinds.update(message.happened[0] for message in sent)
        if not is_same(predicted, sent):
            differences.append(describe(case, predicted, sent))
    summary = f"seed {SEED}: {len(differences)} of {len(cases)} cases differ; messages: {kinds.total()}, {dict(kinds)}"
    print(summary)  # noqa: T201 - the result, for -s
    assert not differences, "\n\n".join(differences)
    assert not webhooks.by_case
    assert kinds.keys() >= {"opened", "escalation", "resolve"}
