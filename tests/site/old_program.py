"""A program written for an earlier release: it makes every call of that release's OpenAPI document."""

import itertools
import json
import re
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import quote, urlencode

from canopsis.ops.config_files import files
from canopsis.transport.publisher import ConfirmingPublisher
from canopsis.transport.topology import EVENTS
from tests.site import old_program_features, old_program_incidents, old_program_services, old_program_slack
from tests.site.local_site import HOST, eventually

PASSWORD = "a password of then"
SOURCE = {"connector": "old", "connector_name": "program"}
FLIPS = 151
"""More steps than the document of an alarm holds."""

ACTIONS = {
    **{name: {} for name in ("ack", "ackremove", "cancel", "uncancel", "comment")},
    "snooze": {"duration": 86400},
    "unsnooze": {},
    "changestate": {"state": 1},
    "declareticket": {"ticket_system": "desk"},
    "assocticket": {"ticket": "INC-4711"},
}
VALUES = {"from": ["-1d"], "to": ["2100-01-01T00:00:00Z"], "interval": ["5m"], "filter": ["{}"]}
NEEDED_QUERIES = {
    "/api/v1/alarm-groups": "by=component",
    "/api/v1/availability": "entity_id=component:{name}",
    "/api/v1/on-call-calendar": "rota={name}",
    "/api/v1/host-timeline": "host={name}",
    "/api/v1/what-if": "host={name}-shop",
    "/nrdp": urlencode({"cmd": "submitcheck", "JSONDATA": '{"checkresults": []}'}),
}
LISTS = (
    *("alarms?show=all&connector=old", "alarms?connector=alertmanager", "events?connector=old"),
    *("entities?search=before", "metrics?search=before", "dead-letters?", "event-filters?", "tables?", "mappers?"),
    *("notification-rules?", "notifications?rule=before"),
    *("roles?", "users?", "keys?", "sessions?", "views?", "audit?"),
    *old_program_features.LISTS,
    *old_program_services.LISTS,
    *old_program_incidents.LISTS,
    *old_program_slack.LISTS,
)


def check(component, resource, state=2, **more):
    return SOURCE | {"component": component, "resource": resource, "state": state, "output": "plein à 95 %"} | more


def fields(value, path=""):
    """Return the paths of all fields of an answer."""
    if isinstance(value, list):
        return {field for element in value for field in fields(element, path)}
    if isinstance(value, dict):
        if "$ref" in value and "$defs" in value:
            # A program finds the root of a JSON schema through $ref, whatever its name is.
            root = value["$ref"].removeprefix("#/$defs/")
            value = value | {"$defs": {"ROOT" if name == root else name: item for name, item in value["$defs"].items()}}
        return {path}.union(*(fields(child, f"{path}.{name}") for name, child in value.items()))
    return {path}


def lost(old, new, path=""):
    """Return the parts of ``old`` that are missing from ``new``. Additional fields are allowed."""
    if isinstance(old, dict) and isinstance(new, dict):
        return [loss for name in old for loss in lost(old[name], new.get(name, "(missing)"), f"{path} {name}")]
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        return [loss for pair in zip(old, new, strict=True) for loss in lost(*pair, path)]
    return [] if old == new else [f"{path}: {old!r:.200} became {new!r:.200}"]


class Program:
    """An API client, created while ``site`` runs the earlier release. ``seen`` has the response fields of each call."""

    def __init__(self, site):
        self.site, self.key = site, files.client(site.prefix).authkey
        self.paths = self.ask("GET", "openapi.json")[1]["paths"]
        self.is_first = "/api/v1/users" not in self.paths
        self.seen = {}
        self.saved = {}
        self.slack = None

    def ask(self, method, path, body=None, headers=None):
        """Return status, answer and cookie; with ``headers``, the site's key is left out."""
        headers = {"Content-Type": "application/json"} | (headers or {"X-Canopsis-Authkey": self.key})
        content = body if body is None or isinstance(body, bytes) else json.dumps(body)
        with closing(HTTPConnection(HOST, self.site.port, timeout=30)) as connection:
            connection.request(method, _absolute_path(path), content, headers)
            response = connection.getresponse()
            is_pdf = response.getheader("Content-Type") == "application/pdf"
            text = response.read().decode("latin-1" if is_pdf else "utf-8")
        response_body = json.loads(text) if "json" in response.getheader("Content-Type", "") else text
        return response.status, response_body, response.getheader("Set-Cookie", "").partition(";")[0]

    def call(self, method, path, body=None, headers=None, status=None):
        """Make a call that must succeed or return ``status``, and return its data."""
        code, content, self.cookie = self.ask(method, path, body, headers)
        assert code == status if status else code < 400, (method, path, code, content)
        self.seen.setdefault((method, self.documented(path)), set()).update(fields(content, str(code)))
        return content.get("data", content) if isinstance(content, dict) else content

    def documented(self, path):
        """Return the OpenAPI path that matches ``path``, or None."""
        asked = _absolute_path(path).partition("?")[0]
        fitting = [template for template in self.paths if re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", template), asked)]
        return min(fitting, key=lambda each: each.count("{"), default=None)

    def first(self, path):
        """Wait until a list is not empty, and return its first item."""
        eventually(lambda: self.ask("GET", path)[1].get("data"), 90, f"{path} finds something")
        return self.call("GET", path)[0]

    def log_in(self, name):
        self.call("POST", "login", {"username": name, "password": PASSWORD})
        return {"Cookie": self.cookie, "X-Requested-With": "test"}

    def alarm(self, component, resource, **more):
        """Open an alarm and return its id."""
        self.call("POST", "events", check(component, resource, **more))
        return self.first(f"alarms?component={component}&resource={quote(resource)}")["_id"]

    def act(self, alarm, action):
        body = ACTIONS[action] | {"message": "vu"} | ({"author": "ann"} if self.is_first else {})
        (sent,) = self.call("POST", f"alarms/{alarm}/{action}", body)
        eventually(lambda: sent["event_id"] in str(self.call("GET", f"alarms/{alarm}")), 60, f"{action} is done")

    # --- writing

    def use(self, name):
        """Make every call on objects called ``name``, leave one of each stored, and return the response fields."""
        self.seen = {}
        self._commands(name)
        alarm = self._alarms(name)
        self._dead_letters(name)
        self.call("POST", "logout", headers=self.log_in(name))
        if not self.is_first:
            self._rules(name, alarm)
            self._accounts(name)
            self._other_endpoints(name, alarm)
        if "/api/v1/rotas" in self.paths:
            old_program_features.use_features(self, name)
        if "/api/v1/business-services" in self.paths:
            self.saved[name] = old_program_services.use_features(self, name)
        if "/api/v1/incidents" in self.paths:
            self.saved[name] |= old_program_incidents.use_features(self, name)
        if "/api/v1/slack-settings" in self.paths:
            self.saved[name] |= old_program_slack.use_features(self, name)
        for path, methods in self.paths.items():
            if "get" in methods and "{" not in path:
                # The site's own events and entities would fill the page.
                is_crowded = "/events" in path or path == "/api/v1/entities"
                query = f"search={name}&limit=1000" if is_crowded else NEEDED_QUERIES.get(path, "")
                self.call("GET", f"{path}?{query.format(name=name)}" if query else path)
        # The document may word its schemas otherwise, as long as it has every path.
        self.seen["GET", "/api/v1/openapi.json"] = set(self.call("GET", "openapi.json")["paths"])
        every = {(method.upper(), path) for path, methods in self.paths.items() for method in methods}
        assert every - self.seen.keys() == set()
        seen, self.seen = self.seen, {}
        # The audit trail uses the names of hosts as keys.
        return {
            call: {field.replace(f":{name}-", ":NAME-") for field in field_paths} for call, field_paths in seen.items()
        }

    def _commands(self, name):
        ensure = ("user", "ensure", name, "--role", "operator", "--password-file", "-")
        self.site.good("canopsis", *ensure, given=PASSWORD)
        self.site.good("send-event", "--component", name, "--state", "1", "--perf-data", "/=95%;80;90")
        self.site.good("canopsis", "check", "--component", name, "--", "echo", "OK")
        key = f"user key {name}" if self.is_first else f"key make {name} --for 90d"
        for line in (key, "user list", "alarms --state warning --not-acked", "version", "migrate"):
            output = self.site.good_json("canopsis", *line.split(), "--json")
            self.seen["canopsis", line.replace(name, "NAME")] = fields(output)
            if line == key:
                self.users_key = {"X-Canopsis-Authkey": output["authkey"]}
        self.site.good("canopsis", "config", "check")

    def _alarms(self, name):
        more = {"perf_data": "/=95%;80;90;0;100 a.b=1", "tags": ["prod"], "long_output": "a\nb", "room": {"é": [1]}}
        alarm = self.alarm(name, "disk", **more)
        for action in ACTIONS:
            if self.documented(f"alarms/ID/{action}"):
                self.act(alarm, action)
        for action in ("ack", "cancel") if self.is_first else ("ack", "cancel", "snooze"):
            self.act(self.alarm(name, f"{action} /50%"), action)
        self.alarm(name, "over")
        self.call("POST", "/event", {"event": check(name, "over", 0)})
        kinds = ("log", "perf") if self.is_first else ("log", "perf", "trap", "user")
        self.call("POST", "events", [check(name, kind, event_type=kind, perf_data="n=1") for kind in kinds])
        self.call("POST", "events", [check(name, "flips", 1 + n % 2) for n in range(FLIPS)] + [check(name, "flips", 3)])
        self.first(f"alarms?component={name}&state=3")
        self.first(f"events?component={name}&event_type=resolve")
        self.first(f"metrics/resource:{name}%2Fdisk/%2F")
        return alarm

    def dead_letter(self, name, *more):
        """Send a faulty event, then the bodies ``more``; return the id of the event's dead letter."""
        with self.site.broker() as connection:
            publisher = ConfirmingPublisher(connection)
            for body in (json.dumps(check(name, "bad", name, connector_name=name)).encode(), *more):
                publisher.send(EVENTS, "old", body)
            publisher.flush(15)
        return self.first(f"dead-letters?search={name}")["_id"]

    def _dead_letters(self, name):
        letter = "dead-letters/" + self.dead_letter(name, b"\xff\xfe no event")
        self.call("GET", letter)
        self.call("POST", f"{letter}/replay", None if self.is_first else {"body": json.dumps(check(name, "mended"))})
        if not self.is_first:
            self.call("POST", f"{letter}/discard", {"comment": "ours"})

    def _rules(self, name, alarm):
        mine, door = {"pattern": {"component": name, "resource": {"$regex": "^ruled"}}}, {"door": "hall"}
        lookup = {"type": "lookup", "table": name, "key": "{{ connector }}", "fields": {"team": "infos.owner"}}
        # The site itself is the receiver, and rejects each message.
        hook = {"url": f"http://{HOST}:{self.site.port}/no/receiver"}
        things = {
            "tables": {"rows": {"old": {"team": "ops"}}},
            "event-filters": mine | {"type": "enrich", "actions": [lookup], "start": "2020-01-01T00:00:00Z"},
            "mappers": {
                "pattern": {"door": {"$exists": True}},
                "fields": {"component": "$.door", "state": {"from": "$.door", "map": {"hall": 2}}},
                "tests": [{"payload": door, "events": [{"component": "hall", "state": 2}]}],
            },
            "notification-rules": mine | {"on": ["opened"], "notifier": "webhook", "settings": hook},
            "roles": {"rights": ["*:read", "alarms:act"], "perimeter": [f"{name}*"]},
            "users": {"roles": ["operator", name], "full_name": "Zoé", "mail": "zoe@example.org"},
            "views": {"title": name, "screen": "alarms", "query": {"search": "db"}, "shared": True},
        }
        for kind, thing in things.items():
            once = {"X-Canopsis-Authkey": self.key, "Idempotency-Key": f"{name}-{kind}"}
            self.call("POST", kind, thing | {"id": "brief"}, once)
            self.call("DELETE", f"{kind}/brief")
            for method, body in (("PUT", thing), ("PATCH", thing), ("GET", None)):
                self.call(method, f"{kind}/{name}", body)
        mail = {"host": HOST, "port": self.site.port, "sender": "site@example.org", "to": ["ops@example.org"]}
        self.call(
            "PUT", f"notification-rules/{name}-mail", mine | {"on": ["ack"], "notifier": "mail", "settings": mail}
        )
        self.call("POST", "event-filters/try", {"events": [check(name, "ruled")]})
        self.call("POST", "mappers/try", {"payloads": [door]})
        self.call("POST", "notification-rules/try", {"alarm_ids": [alarm]})

        numbers = itertools.count()

        def in_force():
            # The owner appears only on an alarm that opens while both rules are in force.
            self.alarm(name, f"ruled{next(numbers)}")
            told = self.ask("GET", f"notifications?rule={name}&limit=1")[1]["data"]
            return told and "'owner': 'ops'" in str(self.ask("GET", f"notifications/{told[0]['_id']}"))

        eventually(in_force, 60, "the rules are in force")
        eventually(lambda: self.first(f"event-filters/{name}")["counts"]["matched"], 60, "the match is counted")
        (test,) = self.call("POST", f"notification-rules/{name}/test")
        failed = f"notifications/{test['notification_id']}"
        eventually(lambda: self.ask("GET", failed)[1]["data"][0]["state"] == "failed", 60, "the receiver refuses")
        self.call("POST", f"{failed}/retry")
        eventually(lambda: self.ask("GET", failed)[1]["data"][0]["state"] == "failed", 60, "it is tried again")
        self.call("GET", failed)

    def _accounts(self, name):
        self.call("POST", "keys", {"id": "brief", "user": name})
        self.call("DELETE", f"keys/{name}/brief")
        self.call("POST", "me/keys", {"id": "brief", "role": "reader"})
        self.call("DELETE", "me/keys/brief")
        for path in ("sessions", "me/sessions"):
            session = self.log_in(name)
            (own,) = self.call("GET", "me/sessions", headers=session)
            self.call("DELETE", f"{path}/{own['id']}", headers=session if "me" in path else None)
        self.call("DELETE", "me/sessions", headers=self.log_in(name))
        self.call("DELETE", f"sessions?user={name}")
        self.call("PUT", "me/password", {"old": PASSWORD, "password": PASSWORD}, self.log_in(name))
        self.call("POST", "/auth", {"username": name, "password": PASSWORD})
        self.call("GET", f"/autologin/{self.key}")
        self.call("GET", f"audit/{self.first('audit?right=users:update')['_id']}")
        # This site has no login server.
        self.call("GET", "login/oidc", status=404)
        self.call("GET", "login/oidc/callback", status=404)

    def _other_endpoints(self, name, alarm):
        self.call("GET", f"alarms/{alarm}/steps")
        (task,) = self.call("POST", "alarms/actions", {"action": "ack", "alarm_ids": [alarm]})
        eventually(lambda: self.first(f"alarms/actions/{task['task_id']}")["applied"], 60, "the task is done")
        event = self.first(f"events?component={name}&event_type=log")["_id"]
        self.call("GET", f"events/{event}")
        self.call("GET", f"/rest/events/event/{event}")
        for kind in ("connector", "component", "resource", "metric"):
            self.call("POST", f"/context/{kind}", {"limit": 5})
        self.call("POST", "/perfdata", {"metric_id": f"/metric/old/program/{name}/perf/n"})
        self.call("POST", "/api/v4/event", [check(name, "centreon")])
        self.call("POST", "/api/v4/bulk/pbehaviors", [{"_id": "window"}])
        alert = {"status": "firing", "labels": {"alertname": "Down", "instance": name}}
        self.call("POST", "sources/alertmanager/main", {"alerts": [alert]})
        self.call("POST", "sources/alertmanager/main/api/v2/alerts", [alert])
        self.first(f"alarms?connector=alertmanager&component={name}")
        self.call("GET", "/" + re.search(r'console/[^/"]+/[^/"]+\.js', self.call("GET", "/console"))[0])

    # --- reading

    def documents(self):
        """Return what ``use("before")`` has stored, as the API shows it, by list and id."""
        documents_by_path = {}
        for query in LISTS:
            if "get" not in self.paths.get(self.documented(query), ()):
                continue
            path = query.partition("?")[0]
            for document in self._list_all(f"{query}&limit=1000"):
                if path == "metrics":
                    place = f"metrics/{quote(document['entity_id'], safe='')}/{quote(document['metric'], safe='')}"
                    documents_by_path[place] = document | {"points": self.call("GET", f"{place}?from=-1d")}
                    continue
                place = f"{path}/{document.get('_id') or document['id']}"
                whole = self.call("GET", place)[0] if path in ("alarms", "dead-letters") else {}
                if path == "alarms" and not self.is_first:
                    # The old release showed the newest steps and a count of the rest. This one shows all steps.
                    whole["steps"] = self._steps(place)
                documents_by_path[f"{place} {document.get('user', '')}"] = document | whole
        return documents_by_path

    def _list_all(self, query, cursor=""):
        status, page, _ = self.ask("GET", query + cursor)
        assert status == 200, (query, status, page)
        # A search of the event log stops after a second, which on a busy host can be before its first match.
        if query.startswith("events?") and page.get("next"):
            return page["data"] + self._list_all(query, "&" + urlencode({"after": page["next"]}))
        return page["data"]

    def _steps(self, alarm, query=""):
        part = self.ask("GET", f"{alarm}/steps{query}")[1]
        return part["data"] + (self._steps(alarm, f"?older={part['older']}") if part["older"] else [])

    def queries(self):
        """Return the accepted queries, trying each documented value of each list parameter."""
        lists = [f"{path}?" for path, methods in self.paths.items() if "get" in methods and "{" not in path]
        lists += ["metrics/resource:before%2Fdisk/%2F?", "alarms?show=all&", "alarms?show=resolved&"]
        asked = (
            path + urlencode({parameter["name"]: value})
            for path in lists
            for parameter in self.paths[self.documented(path)]["get"].get("parameters", ())
            if parameter["in"] == "query"
            for value in VALUES.get(parameter["name"]) or _values(parameter["schema"])
        )
        return {query for query in asked if self.ask("GET", query)[0] == 200}


def _absolute_path(path):
    return path if path.startswith("/") else f"/api/v1/{path}"


def _values(schema):
    schema = schema.get("items", schema)
    bounds = [schema[name] for name in ("minimum", "maximum") if name in schema]
    return schema.get("enum") or bounds or (["true", "false"] if schema.get("type") == "boolean" else ["before"])
