"""One set of routes, groups and inhibitions, written for Alertmanager and for Canopsis."""

from typing import NamedTuple

from tests.servers.alertmanager_oracle.generator import SENDERS, TEAMS
from tests.support.servers import HOST
from tests.support.web import key_of

DEFAULT_TIMING = {"group_wait": "30s", "group_interval": "5m", "repeat_interval": "4h"}
"""The defaults of Alertmanager."""

FORWARDING_TIMING = {"group_wait": "1s", "group_interval": "10s", "repeat_interval": "4h"}
"""For the route to Canopsis, which does the waiting itself."""

GROUP_BY = ["alertname", "cluster"]

INHIBIT_RULES = [
    {
        "source_matchers": ["alertname=ClusterDown"],
        "target_matchers": ["alertname!=ClusterDown"],
        "equal": ["cluster"],
    },
    {
        "source_matchers": ["alertname=VolumeFillingUp", "severity=critical"],
        "target_matchers": ["severity=warning"],
        "equal": ["alertname", "cluster", "instance"],
    },
]

CAUSE_RULE = {
    "by": "cause",
    "cause": {"alert_labels": "alertname=ClusterDown"},
    "pattern": {"alert_labels": {"$ne": "alertname=ClusterDown"}},
    "same": ["tags.cluster"],
    "page_followers": False,
    "inform_followers": False,
}
"""The first inhibition rule. The default grouping rules of a new site equal ``GROUP_BY``."""

TWIN_RULE = {
    "pattern": {"has_critical_twin": True, "alert_labels": "alertname=VolumeFillingUp"},
    "priority": 1,
    "nobody": True,
    "final": True,
}
"""The second inhibition rule."""

NOBODY = "nobody"
OTHERWISE = "chat-ops"


class Route(NamedTuple):
    """A receiver, and a regular expression for each label that its alerts must have."""

    receiver: str
    labels: dict[str, str]
    continues: bool = False


ROUTES = (
    Route(NOBODY, {"severity": "info|none"}),
    Route("chat-staging", {"env": "staging"}),
    Route("chat-incidents", {"severity": "critical"}, continues=True),
    Route("pager-dba", {"alertname": "Postgres.*", "severity": "critical|page"}),
    Route("chat-dba", {"alertname": "Postgres.*"}),
    *(Route(f"oncall-{team}", {"team": team, "severity": "page"}) for team in TEAMS),
    Route("pager-dba", {"team": "dba", "severity": "critical"}),
    Route("chat-dba", {"team": "dba"}),
    Route("pager-web", {"team": "web", "severity": "critical"}),
    Route("chat-web", {"team": "web"}),
    Route("pager-platform", {"severity": "critical"}),
)

RECEIVERS = sorted({OTHERWISE, *(route.receiver for route in ROUTES)} - {NOBODY})


def reference_configuration(inbox_url):
    """Return the configuration of the Alertmanager that notifies people itself."""
    routes = [
        {
            "receiver": route.receiver,
            "matchers": [f'{name}=~"{expression}"' for name, expression in route.labels.items()],
            "continue": route.continues,
        }
        for route in ROUTES
    ]
    receivers = [{"name": name, "webhook_configs": [{"url": f"{inbox_url}/alertmanager/{name}"}]} for name in RECEIVERS]
    return {
        "route": DEFAULT_TIMING | {"receiver": OTHERWISE, "group_by": GROUP_BY, "routes": routes},
        "inhibit_rules": INHIBIT_RULES,
        "receivers": [{"name": NOBODY}, *receivers],
    }


def forwarding_configuration(web_port):
    """Return the configuration of an Alertmanager in front of Canopsis."""
    routes, receivers = [], [{"name": NOBODY}]
    for sender in SENDERS:
        if not sender.is_direct:
            url = f"http://{HOST}:{web_port}/api/v1/sources/alertmanager/{sender.name}?mapping={sender.mapping}"
            webhook = {"url": url, "http_config": {"authorization": {"credentials": key_of("operator")}}}
            receivers.append({"name": sender.name, "webhook_configs": [webhook]})
            watchdog = {"matchers": ["alertname=Watchdog"], "group_interval": "30s", "repeat_interval": "1m"}
            routes.append({"receiver": sender.name, "matchers": [f"prometheus={sender.name}"], "routes": [watchdog]})
    return {
        "route": FORWARDING_TIMING | {"receiver": NOBODY, "group_by": GROUP_BY, "routes": routes},
        "inhibit_rules": INHIBIT_RULES,
        "receivers": receivers,
    }


def site_configuration(inbox_url, forwarder_port):
    """Yield the API path and the fields of each item that the site needs."""
    for name in RECEIVERS:
        # A chat gets the text that people read. A webhook would also get the stored alarm, with all its alerts.
        # The limit is high because digests would hide how many messages there are.
        settings = {"url": f"{inbox_url}/canopsis/{name}"}
        yield f"receivers/{name}", {"notifier": "mattermost", "settings": settings, "per_minute": 100_000}
        if not name.startswith("chat-"):
            yield f"contacts/{name}-person", {"to": [name]}
    for team in TEAMS:
        yield f"teams/{team}", {"members": [f"oncall-{team}-person"]}

    timing = {"after": DEFAULT_TIMING["group_wait"], "repeat": DEFAULT_TIMING["repeat_interval"]}
    for position, route in enumerate(ROUTES):
        conditions = [{"alert_labels": {"$regex": f"^{name}=({value})$"}} for name, value in route.labels.items()]
        rule = {"pattern": {"$and": conditions}, "priority": position + 10, "final": not route.continues}
        action = {"nobody": True} if route.receiver == NOBODY else timing | {"to": [_address_of(route.receiver)]}
        yield f"notification-rules/route{position}", rule | action
    yield "notification-rules/rest", timing | {"otherwise": True, "to": [OTHERWISE]}
    yield "notification-rules/inhibited-warnings", TWIN_RULE
    yield "grouping-rules/cluster-down", CAUSE_RULE
    for sender in SENDERS:
        if not sender.is_direct:
            yield f"alertmanagers/{sender.name}", {"url": f"http://{HOST}:{forwarder_port}"}


def _address_of(receiver):
    if receiver.startswith("oncall-"):
        return "alarm:team"
    return receiver if receiver.startswith("chat-") else f"contact:{receiver}-person"
