"""Whatever role and key a tool has, no route and no event lets it change what is outside its scope and its sources."""

import itertools

import pytest

from canopsis.api.http.call import EXTENSION
from canopsis.core.event_types import EVENT_TYPES
from canopsis.core.role import SEND_ONLY_RIGHTS
from canopsis.sources.webhook import sources
from canopsis.store import rules
from tests.servers.store.test_tool_accounts import database, site  # noqa: F401 - fixtures
from tests.support.core_samples import needed

# ruff: noqa: F811 - the imported fixtures are arguments

ROLES = {
    "sender": {"rights": sorted(SEND_ONLY_RIGHTS)},
    "web-sender": {"rights": sorted(SEND_ONLY_RIGHTS), "perimeter": ["web*"]},
    "shop-sender": {"rights": sorted(SEND_ONLY_RIGHTS), "facts": ["team:shop"]},
    "web-admin": {"rights": ["*:*"], "perimeter": ["web*"]},
}

ACCOUNTS = [
    (["send-only"], "first key"),
    (["sender"], "first key"),
    (["web-sender"], "first key"),
    (["shop-sender"], "first key"),
    (["web-sender", "shop-sender"], "second key"),
    (["operator"], "second key after narrowing"),
    (["web-admin"], "first key after narrowing"),
    (["web-admin"], "second key after narrowing"),
    (["web-admin"], "key limited to sending"),
]

HOSTS = ("web1", "db1")
OTHER_SOURCES = [("alertmanager", "prod"), ("pagerduty", "other"), ("icinga", "poller1"), ("zabbix", "prod")]
ZABBIX_PROBLEM = {"clock": 1, "ns": 0, "value": 1, "eventid": 7, "name": "Down", "severity": 5}


def create_key(site, roles, kind):
    key = site.add_tool("tool", roles=roles)
    if kind.endswith("after narrowing"):
        site.admin("POST", "/tools/tool/narrow")
    if kind.startswith("first"):
        return key
    return site.add_key("tool", **({"role": "send-only"} if kind == "key limited to sending" else {}))


def alertmanager_payload(host, status):
    return {"alerts": [{"status": status, "labels": {"alertname": "Down", "instance": host}, "fingerprint": "k"}]}


def open_alerts_of_another_tool(site):
    key = site.add_tool("other")
    for host in HOSTS:
        site.request("/api/v1/sources/alertmanager/prod", key=key, json=alertmanager_payload(host, "firing"))
        site.send_with(key, site.event(f"{host}/Down", state=2, alert_fingerprint="k"))
        problem = ZABBIX_PROBLEM | {"eventid": HOSTS.index(host) + 1, "hosts": [{"host": host, "name": host}]}
        site.request("/api/v1/sources/zabbix-connector/prod", key=key, json=problem)
    site.pagerduty("trigger", "k", key=key)
    site.change("component:web1", team="shop")


def call_every_route(site, key):
    """Return the rights of the routes that did not deny the key."""
    admitted = set()
    for endpoint in site.web.client.application.extensions[EXTENSION].endpoints:
        path = endpoint.shown_path.replace("{", "").replace("}", "")
        if endpoint.right and site.request(path, endpoint.method, key).status_code != 403:
            admitted.add(endpoint.right)
    return admitted


def send_every_event(site, key):
    targets = itertools.product(HOSTS, [*OTHER_SOURCES, ("alertmanager", "mine")], EVENT_TYPES, ("", "k"))
    events = [
        site.event(f"{host}/Down", connector=connector, connector_name=name, author="tool")
        | needed(event_type)
        | {"event_type": event_type, "state": 0, "alert_fingerprint": fingerprint}
        for host, (connector, name), event_type, fingerprint in targets
    ]
    assert site.send_with(key, *events).status_code == 207


def post_in_every_format(site, key):
    for host in HOSTS:
        site.request("/api/v1/sources/alertmanager/prod", key=key, json=alertmanager_payload(host, "resolved"))
        recovery = {"clock": 2, "ns": 0, "value": 0, "eventid": 9, "p_eventid": HOSTS.index(host) + 1}
        site.request("/api/v1/sources/zabbix-connector/prod", key=key, json=recovery)
    for action in ("acknowledge", "resolve"):
        site.pagerduty(action, "k", key=key)
    for kind, name in itertools.product([*sources().things, "gateway", "zabbix-connector"], ("db1", "prod")):
        site.request(f"/api/v1/sources/{kind}/{name}", key=key, json={"alerts": "my own words"})


def describe_alerts(site):
    alarms = site.db.alarms.find({"open": True, "resource": {"$not": {"$regex": "lost failures$"}}})
    marks = ("state", "ack", "snooze", "cancel", "assignee", "ticket", "maintenance", "cause", "state_lock", "alerts")
    return {alarm["entity_id"]: [alarm.get(name) for name in marks] for alarm in alarms}


@pytest.mark.parametrize(
    ("roles", "kind"),
    [pytest.param(*account, marks=() if account[0] == ["web-sender"] else pytest.mark.long) for account in ACCOUNTS],
    ids=[f"{' and '.join(roles)}, {kind}" for roles, kind in ACCOUNTS],
)
def test_a_tool_changes_nothing_outside_its_scope_and_its_own_sources(site, roles, kind):
    for name, fields in ROLES.items():
        rules.put(site.db, rules.RuleUpdate("role", {"id": name} | fields))
    open_alerts_of_another_tool(site)
    key = create_key(site, roles, kind)
    site.wait(10)
    before, configuration = describe_alerts(site), list(site.db[rules.COLLECTION].find())
    assert sorted(len(fields[-1]) for fields in before.values()) == [1, 3, 3]

    assert call_every_route(site, key) == SEND_ONLY_RIGHTS
    send_every_event(site, key)
    post_in_every_format(site, key)
    site.wait(10)

    assert describe_alerts(site) == before
    assert list(site.db[rules.COLLECTION].find()) == configuration
    assert "prod/alertmanager lost failures" not in site.states()
    if any(ROLES.get(role, {}).keys() - {"rights"} for role in roles):
        assert site.loss_alarms() == ["tool/api lost failures"]
