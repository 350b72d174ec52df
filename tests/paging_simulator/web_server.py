"""Posts the sources' payloads to the product's own route handlers. HTTP, logins and the broker are left out."""

from contextlib import suppress
from types import SimpleNamespace

import msgspec

from canopsis.api.auth import Identity
from canopsis.api.events import routes, sources_routes
from canopsis.api.http.body import JSON, Content
from canopsis.api.http.call import Call
from canopsis.api.keyed_alerts import opsgenie_routes, pagerduty_routes
from canopsis.errors import RequestError
from canopsis.store import keyed_alerts
from tests.paging_simulator import payloads
from tests.paging_simulator.scenario import SCOPE_LABELS, SENDER, Report, SourceAck

ENDPOINTS = {
    endpoint.shown_path: endpoint
    for module in (routes, sources_routes, pagerduty_routes, opsgenie_routes)
    for endpoint in module.resource.endpoints
    if endpoint.method == "POST"
}
IDENTITY = Identity(SENDER, ("operator",), "session")
UNLIMITED_ROLES = SimpleNamespace(reach=lambda *_: None)


class KeyedAlertCollection:
    """The only collection that these handlers use. They read and replace its documents by id."""

    def __init__(self) -> None:
        self._documents: dict[str, dict] = {}

    def ask(self, function, *arguments):
        return function({keyed_alerts.COLLECTION: self}, *arguments)

    def find(self, condition: dict) -> list[dict]:
        return [self._documents[key] for key in map(repr, condition["_id"]["$in"]) if key in self._documents]

    def bulk_write(self, replacements: list, **_options: object) -> None:
        for replacement in replacements:
            self._documents[repr(replacement._filter["_id"])] = replacement._filter | replacement._doc


class WebServer:
    """Each method returns the bodies of the messages that its request has published."""

    def __init__(self, simulation) -> None:
        self._published: list = []
        backend = SimpleNamespace(
            now=lambda: simulation.now,
            new_id=simulation.new_event_id,
            database=KeyedAlertCollection(),
            broker=SimpleNamespace(publish=self._published.extend),
        )
        # The oracle names entities as mapping 1 does.
        mappings = SimpleNamespace(get=lambda _source_id: 1, remember=lambda _source_id, _mapping: None)
        self._site = SimpleNamespace(
            backend=backend, roles=UNLIMITED_ROLES, spool=None, source_mappings=mappings, find_renames=lambda *_: {}
        )

    def report(self, report: Report) -> list[bytes]:
        webhook, source = "/api/v1/sources/{kind}/{name}", {"kind": "alertmanager", "name": report.sender}
        # These labels would otherwise become a part of the resource's name.
        query = {} if report.labels.keys().isdisjoint(SCOPE_LABELS) else {"labels": "alertname"}
        match report.format:
            case "check":
                return self._post("/api/v1/events", payloads.check_event(report))
            case "alertmanager":
                return self._post(webhook, payloads.alertmanager_webhook(report), query, **source)
            case "prometheus":
                return self._post(f"{webhook}/api/v2/alerts", [payloads.prometheus_alert(report)], query, **source)
            case "pagerduty":
                return self._post("/v2/enqueue", payloads.pagerduty_event(report))
        if report.state:
            return self._post("/v2/alerts", payloads.opsgenie_alert(report))
        return self._act_in_opsgenie("close", report.key)

    def acknowledge(self, ack: SourceAck) -> list[bytes]:
        if ack.format == "pagerduty":
            return self._post("/v2/enqueue", {"event_action": "acknowledge", "dedup_key": ack.key})
        return self._act_in_opsgenie("acknowledge", ack.key)

    def _act_in_opsgenie(self, action: str, key: str) -> list[bytes]:
        return self._post("/v2/alerts/{identifier}/" + action, {}, {"identifier_type": "alias"}, identifier=key)

    def _post(self, path: str, payload: object, query: dict | None = None, **segments: str) -> list[bytes]:
        endpoint = ENDPOINTS[path]
        call = Call(
            site=self._site,
            endpoint=endpoint,
            identity=IDENTITY,
            query=endpoint.query and endpoint.query(**query or {}),
            path=segments,
            content=Content(JSON, msgspec.json.encode(payload)),
        )
        self._published.clear()
        # A tool does not act on a rejection. The oracle will miss the page.
        with suppress(RequestError):
            call.handle()
        return [publication.body for publication in self._published]
