"""A well-configured company, with its API and engines over one database. It also runs on the code of 1.2.0."""

import json
from datetime import UTC, datetime
from urllib.parse import quote

import msgspec

from canopsis.api.auth import Identity
from canopsis.api.http.call import EXTENSION
from canopsis.core.entities.entity import id_of
from canopsis.core.rules.kinds import kinds
from canopsis.errors import RequestError
from canopsis.store import notifications
from canopsis.store.access import users
from canopsis.store.coordination import leases
from tests.servers.store.clockwork import START, Clockwork
from tests.support.clocked import Clocked
from tests.support.outbox import mark_sent
from tests.support.web import key_of

MINUTE, DAY = 60, 86_400
IN_A_MINUTE, IN_TWENTY_MINUTES = (10, MINUTE), (10, MINUTE, *[5 * MINUTE] * 3, 4 * MINUTE)

PEOPLE = {
    "p-ann": "Ann Lee",
    "p-bob": "Bob Müller",
    "p-chloe": "Chloé Petit",
    "p-dan": "Dan O'Neil",
    "p-eve": "Eve Santos",
    "p-wei": "王伟",
    "p-gus": "Gus Lindqvist",
    "p-max": "Max Weber",
}
TEAMS = {"t-db": "Databases", "t-net": "Network Ops", "t-web": "Équipe Web"}
HOSTS = {"db1": "t-db", "sw1": "t-net", "web1": "t-web"}
CLUSTER = "cluster"
"""A host without a team, whose alerts name theirs in a label."""

_ROLES = {"r-data": ("p-ann", "p-bob", "p-gus"), "r-links": ("p-chloe", "p-dan"), "r-pages": ("p-eve", "p-wei")}
_STATE = (
    *("alarms", "alarm_steps", "news", "escalation_steps", "notifications", "notification_progress"),
    *("notification_lanes", "safety_check", "safety_check_progress"),
)
_CONFIGURATION = ("rules", "users", "entities", "views")


def _time(days):
    return datetime.fromtimestamp(START + days * DAY, UTC).isoformat()


def build_items():
    """Return the configuration. It has an item of each kind that can name another."""
    since, rights = _time(-30), ["alarms:read", "alarms:act"]
    escalation = [{"after": "5m", "to": ["alarm:team/2"]}, {"after": "5m", "to": ["alarm:team/manager"]}]
    of_network = [{"after": "5m", "to": ["rota:o-net/2"]}, {"after": "5m", "to": ["team:t-net/manager"]}]
    stand_in = {"contact": "p-gus", "start": _time(-1), "stop": _time(300)}
    has_layers = "layers" in kinds()["rota"].struct.__struct_fields__
    turns = {"members": ["p-chloe", "p-dan"], "start": since}
    weekend = {"layers": [turns | {"hours": ["Fri-Sun"], "timezone": "UTC"}]} if has_layers else {}
    by_kind = {
        "mail-server": [{"id": "default", "host": "smtp.invalid", "sender": "canopsis@example.org"}],
        "receiver": [{"id": "c-room", "notifier": "mattermost", "settings": {"url": "https://chat.invalid/hook"}}],
        "contact": [{"id": key, "name": name, "to": [f"{key}@example.org"]} for key, name in PEOPLE.items()],
        "rota": [
            {"id": "o-db", "name": "DB nights", "members": ["p-ann", "p-bob"], "start": since, "overrides": [stand_in]},
            {"id": "o-net", "name": "NOC", "announce": ["c-room"], **turns, **weekend},
        ],
        "team": [
            {"id": "t-db", "members": ["p-ann", "p-bob"], "rota": "o-db", "manager": "p-max"},
            {"id": "t-net", "members": ["p-chloe", "p-dan"], "rota": "o-net", "manager": "p-max"},
            {"id": "t-web", "members": ["p-eve", "p-wei"], "manager": "p-max"},
        ],
        "notification-settings": [{"id": "default", "fallback": ["contact:p-max"]}],
        "notification-rule": [
            {
                "id": "by-team",
                "pattern": {"state": 2, "team": {"$ne": "t-net"}},
                "to": ["alarm:team", "c-room"],
                "after": "5s",
                "escalate": escalation,
            },
            {
                "id": "switches",
                "pattern": {"team": "t-net"},
                "to": ["rota:o-net"],
                "after": "5s",
                "escalate": of_network,
            },
        ],
        "role": [
            {"id": "r-data", "rights": rights, "facts": ["team:t-db"], "perimeter": [f"{CLUSTER}/t-db*"]},
            {"id": "r-links", "rights": rights, "facts": ["team:t-net"], "perimeter": [f"{CLUSTER}/t-net*"]},
            {"id": "r-pages", "rights": rights, "facts": ["team:t-web"], "perimeter": [f"{CLUSTER}/t-web*"]},
            {"id": "r-guest", "rights": ["alarms:read"], "facts": ["team:t-web"]},
        ],
        "business-service": [
            {"id": "b-front", "name": "Front end", "members": [{"pattern": {"team": {"$in": ["t-web"]}}}]},
            {"id": "b-shop", "name": "Online Shop", "members": [{"business_service": "b-front"}], "team": "t-web"},
        ],
        "report-schedule": [{"id": "weekly", "to": ["boss@example.org"], "team": "t-db"}],
        "heartbeat": [{"id": "backup", "every": "300d", "team": "t-db"}],
        "silence-rule": [{"id": "quiet", "pattern": {"component": "lab"}, "after": "1d", "team": "t-net"}],
        "status-page": [{"id": "public", "title": "Us", "services": [{"business_service": "b-shop", "name": "Buy"}]}],
        "maintenance-window": [
            {"id": "later", "business_services": ["b-shop"], "start": _time(200), "stop": _time(201)},
        ],
        "table": [{"id": "x-sites", "rows": {}}],
        "event-filter": [
            {
                "id": "lab",
                "type": "enrich",
                "pattern": {"component": "lab"},
                "actions": [
                    {"type": "set", "field": "team", "value": "t-net"},
                    {"type": "lookup", "table": "x-sites", "key": "lab", "fields": {"site": "infos.site"}},
                ],
            }
        ],
        "grouping-rule": [{"id": "apart", "pattern": {"team": "t-web", "component": "lab"}, "by": "never"}],
        "delay-rule": [{"id": "patient", "pattern": {"team": "t-db", "component": "lab"}, "problem_delay": "1h"}],
        "flapping-rule": [{"id": "nervous", "pattern": {"team": "t-db", "component": "lab"}, "changes": 5}],
        "job": [{"id": "j-fix", "runner": "ansible", "settings": {"playbook": "fix.yml"}}],
        "runbook": [{"id": "disks", "pattern": {"team": "t-db"}, "steps": [{"job": "j-fix"}]}],
        "computed-metric": [
            {
                "id": "load",
                "inputs": [{"name": "load", "metric": "load1", "pattern": {"team": "t-web"}}],
                "formula": "avg(load)",
                "team": "t-web",
            }
        ],
        "view": [{"id": "wall", "title": "Wall", "screen": "alarms", "start": ["r-guest"]}],
    }
    by_kind["team"] = [team | {"name": TEAMS[team["id"]]} for team in by_kind["team"]]
    return [{"kind": kind} | item for kind, items in by_kind.items() for item in items]


def build_users():
    roles = {login: role for role, logins in _ROLES.items() for login in logins} | {"p-max": "operator"}
    people = [{"id": key, "full_name": name, "mail": f"{key}@example.org"} for key, name in PEOPLE.items()]
    return [*(person | {"roles": [roles[person["id"]]]} for person in people), {"id": "guest", "roles": ["r-guest"]}]


def path_of_host(host):
    return f"/entities/{quote(id_of(host), safe='')}"


class Engines(Clockwork):
    more_beats = ("notification",)
    order = ("event_filter", "context", "alarm", "notification")


class Company:
    """``labels`` has what the alerts of each team give as their team."""

    def __init__(self, database, db):
        self.database, self.db, self.labels = database, db, {team: team for team in TEAMS}
        self.api, self.engines = Clocked(database, db, START), Engines(db)
        self.require("POST", "/config/apply", {"items": build_items()})
        for user in build_users():
            self.require("POST", "/users", user)
        for host, team in HOSTS.items():
            self.require("POST", "/entities", {"component": host, "team": team})
        self.engines.wait(1)

    def call(self, method, path, body=None):
        """Send a request as an administrator, and return its status and its body."""
        headers = {"X-Canopsis-Authkey": key_of("admin")}
        self.api.now = self.engines.now
        response = self.api.client.open(f"/api/v1{path}", method=method, headers=headers, json=body)
        assert response.status_code < 500, response.text
        return response.status_code, json.loads(response.data)

    def require(self, method, path, body=None):
        status, response = self.call(method, path, body)
        assert status < 300, response
        return response["data"]

    def get(self, path):
        return self.require("GET", path)[0]

    def rejection(self, method, path, body=None):
        """Return the error of a request that must be rejected."""
        status, response = self.call(method, path, body)
        assert status == 400, response
        return response["detail"]

    def take_snapshot(self):
        return {name: list(self.db[name].find()) for name in _CONFIGURATION}, dict(self.labels)

    def restore(self, snapshot):
        documents, self.labels = snapshot[0], dict(snapshot[1])
        for name, stored in documents.items():
            current = {document["_id"]: document for document in self.db[name].find()}
            for document in stored:
                if current.pop(document["_id"], None) != document:
                    self.db[name].replace_one({"_id": document["_id"]}, document, upsert=True)
            if current:
                self.db[name].delete_many({"_id": {"$in": list(current)}})
        # While an alert with a mistyped label fires, that label counts as a team.
        self.db["alarms"].delete_many({"alerts.team": {"$nin": list(TEAMS)}})
        self.db["rule_versions"].update_many({}, {"$inc": {"version": 1}})

    def list_alerts(self):
        """Return the event fields of two alerts for each team, by entity: one on its host, and one with its label."""
        of_hosts = {f"{host}/disk": {} for host in HOSTS}
        labelled = {f"{CLUSTER}/{team}": {"alert_fingerprint": team, "alert_team": self.labels[team]} for team in TEAMS}
        return of_hosts | labelled

    def find_rights(self):
        """Return each login, right and alert such that the login has the right on the alert."""
        known = self.api.client.application.extensions[EXTENSION].roles
        roles, rights = type(known)(self.database, known.lowest), set()
        entity_ids = {name: id_of(*name.split("/")) for name in self.list_alerts()}
        for user in filter(lambda user: user.enabled, users.listing(self.db)):
            for right in ("alarms:read", "alarms:act", "users:update"):
                try:
                    scope = roles.scope(Identity(user.name, tuple(user.roles), "session"), right)
                except RequestError:
                    continue
                covered = (name for name, entity_id in entity_ids.items() if scope is None or scope.holds(entity_id))
                rights.update((user.name, right, name) for name in covered)
        return rights

    def describe_state(self):
        """Return the stored configuration as a text, without who wrote it and when."""
        rules = self.db["rules"].find({}, ["kind", "rule", "former_names"], sort=[("kind", 1), ("id", 1)])
        logins = self.db["users"].find({}, ["roles", "enabled", "mail", "full_name"], sort=[("_id", 1)])
        hosts = self.db["entities"].find({"type": "component"}, ["team", "owner", "enabled"], sort=[("_id", 1)])
        items = [{name: value for name, value in item.items() if name != "_id"} for item in rules]
        return json.dumps([items, [*logins], [*hosts], self.labels], sort_keys=True, default=str)

    def raise_alerts(self, waits=IN_A_MINUTE, rights=None):
        """Raise all alerts, and return who is paged first for each among those who can act on it.

        ``waits`` are the seconds between two looks, for the steps of the escalation and for the fallback.
        """
        for name in _STATE:
            self.db[name].delete_many({})
        engines, alerts, rights = self.engines, self.list_alerts(), rights or self.find_rights()
        began, paged, waiting = engines.now, {}, []
        engines.restart()
        engines.send(*(engines.event(name, state=2, **fields) for name, fields in alerts.items()))
        for seconds in waits:
            for row in waiting:
                mark_sent(self.db, notifications.claim_one(self.db, row["_id"], engines.now), "250 OK")
            leases.announce(self.db, "sender", "host", 0, {"engines": ["notification_sender"]})
            engines.wait(seconds)
            waiting = list(self.db[notifications.COLLECTION].find({"state": "waiting"}, sort=[("order", 1)]))
            pages = (page for row in waiting for page in _list_pages(row, alerts))
            able = [(login, name) for login, name in pages if (login, "alarms:act", name) in rights]
            for name in {name for _, name in able} - paged.keys():
                paged[name] = sorted({login for login, own in able if own == name})
            if len(paged) == len(alerts):
                break
        engines.now = began
        return paged


def _list_pages(message, alerts):
    """Return the login that a message goes to, with each alert that it names."""
    alert = msgspec.json.decode(message["alert"])
    login, is_mail, _ = message["receiver"].partition("@")
    # The summary of the safety check names its alarms in its text.
    text = f"{alert['component']}/{alert['resource']} {alert['output']}"
    return [(login, name) for name in alerts if is_mail and name in text]
