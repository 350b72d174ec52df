"""Receives a gateway's messages (syslog, traps, mail), lists those that produced no event, and converts SNMP files."""

from collections.abc import Mapping, Sequence
from typing import Annotated, Any, Literal, NamedTuple
from weakref import WeakKeyDictionary

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.events import intake
from canopsis.api.events.sources_routes import rule_counts
from canopsis.api.gateway import snmp_files
from canopsis.api.http.body import JSON, MAX_BODY, Body, body_of
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import ItemLookup, Resource
from canopsis.api.http.responses import one
from canopsis.api.keyed_alerts.alerts import store_alerts
from canopsis.api.keyed_alerts.zabbix_routes import store_polled
from canopsis.base.hashing import blake2b
from canopsis.core.mappers.rule import KIND, RawEvent
from canopsis.core.rules import table
from canopsis.errors import InputError, bounded
from canopsis.formats.snmp.conversion import NAMES_TABLE, numbered_values
from canopsis.sources.gateway import Message, mapping, restarts, standard_traps
from canopsis.sources.gateway.restarts import Uptime
from canopsis.sources.gateway.unmatched import draft_mapper, pattern_of
from canopsis.sources.keyed_alerts.zabbix import PolledChange
from canopsis.sources.webhook import RuleOutput
from canopsis.store import gateway, rules, trap_uptimes
from canopsis.store.gateway import Unmatched, UnmatchedPattern, UnmatchedQuery
from canopsis.store.live_rules import LiveKinds
from canopsis.store.mongo.operations import Document

resource = Resource("gateway", service="gateway")

MAX_MESSAGES = intake.MAX_EVENTS // mapping.MAX_EVENTS


class GatewayMessage(msgspec.Struct):
    """The common fields of a message that a gateway forwards, such as an SNMP trap. The others depend on `kind`."""

    kind: Literal["syslog", "snmp", "mail", "event", "zabbix"]
    id: Annotated[str, Meta(pattern="^[0-9a-f]{1,32}$")]
    received: float
    varbinds: list[dict[str, Any]] = []


class GatewayReceipt(msgspec.Struct):
    """Confirms that a gateway's messages were accepted.

    ``events`` counts the events queued, and ``unmatched`` counts the messages that produced no valid event.
    """

    events: int
    unmatched: int


class UnmatchedExample(UnmatchedPattern, kw_only=True):
    """A group of similar gateway messages that produced no event, with the latest one as an example."""

    example: dict[str, Any]
    draft: Annotated[dict[str, Any], Meta(description="A mapper that opens a warning for such messages.")]


class _CachedNames(NamedTuple):
    """Cached names of SNMP OIDs, and the version of the lookup tables that they were read from."""

    versions: Mapping[str, int]
    names: Mapping[str, str]


_NAMES: WeakKeyDictionary[LiveKinds, _CachedNames] = WeakKeyDictionary()
"""The names of each application, keyed by its cache of rules."""

_MESSAGE = msgspec.json.schema_components([GatewayMessage])[1]["GatewayMessage"]


@resource.post(
    "/sources/gateway/<name>",
    "Send the syslog lines, SNMP traps and mails that a gateway has received.",
    role="operator",
    subject="sources",
    audited=False,
    bounded=True,
    takes_events=True,
    source=("gateway", "{name}"),
    segments={"name": "Name of the gateway: the `connector_name` of its events."},
    body=Body({"type": "array", "items": _MESSAGE, "maxItems": MAX_MESSAGES}, (JSON,), limit=MAX_BODY),
    answer=GatewayReceipt,
    answers={202: "The messages are safe.", 503: "Send them again; each counts once."},
)
def receive(call: Call) -> Response:
    name, now, mappers = call.own_source_name("gateway", call.path["name"]), call.now, call.rules(KIND)
    unmatched: list[Unmatched] = []
    outputs: list[RuleOutput] = []
    origins: list[Message] = []
    messages, polled = _messages(call)
    # Zabbix's changes get the current time, not the gateway's. A recovery that waited in the spool would otherwise be
    # older than the connector's last event, and be ignored.
    zabbix_batches = store_polled(call, polled)
    for event in (event for batch in zabbix_batches for event in batch.events):
        outputs.append(RuleOutput(mapping.EVENT_MAPPER, event))
        origins.append({"kind": "event", "sender": "Zabbix", "host": event["component"], "event": event})
    names = _oid_names(call) if any(message["kind"] == "snmp" for message in messages) else {}
    for sent in messages:
        message = _with_trap_fields(sent, names) if sent["kind"] == "snmp" else sent
        mapper, results = mapping.map_message(message, mappers, name, now)
        if not mapper:
            unmatched.append(Unmatched(message, pattern_of(message)))
        outputs += [RuleOutput(mapper, result) for result in results]
        origins += [message] * len(results)

    uptimes = _mark_restarts(call, outputs, origins)
    validated = intake.validate_events(
        [output.found for output in outputs], call.backend, sender=intake.sender_of(call)
    )
    for output, message, result in zip(outputs, origins, validated.results, strict=True):
        if result["status"] == "refused":
            reason = bounded(f"mapper {output.rule}: {result.get('detail', 'invalid event')}")
            unmatched.append(Unmatched(message, pattern_of(message), reason))
    if validated.taken:
        intake.send(validated, call.backend)
    for batch in zabbix_batches:
        store_alerts(call, batch.recovered)
    # This follows the events, so that a request that fails and is sent again still shows the restart.
    if uptimes:
        call.ask(trap_uptimes.put_all, uptimes, now)
    if unmatched:
        call.ask(gateway.record, name, unmatched, now)
    call.count(rule_counts(KIND.name, outputs, validated, now))
    return one(GatewayReceipt(len(validated.taken), len(unmatched)), 202)


def _mark_restarts(call: Call, outputs: Sequence[RuleOutput], origins: Sequence[Message]) -> dict[str, Uptime]:
    """Mark each problem trap that follows a device's reboot as a new alert. Return the uptimes to store."""
    problems = []
    for output, message in zip(outputs, origins, strict=True):
        event, uptime = output.found, restarts.uptime_of(message) if message["kind"] == "snmp" else None
        if uptime is not None and isinstance(event, dict) and restarts.is_failure(event):
            problems.append((_uptime_keys(call.sends_as, message, event), event, message, uptime))
    if not problems:
        return {}

    stored = call.ask(trap_uptimes.get_all, {key for keys, *_ in problems for key in keys})
    latest = {key: Uptime(*values) for key, values in stored.items()}
    updated = {}
    for (alert_key, entity_key), event, trap, uptime in problems:
        # 1.1.0 stored one uptime for all alerts of an entity.
        previous = latest.get(alert_key) or latest.get(entity_key)
        if previous is not None and restarts.has_restarted(trap, previous, uptime):
            event["alert_new"] = True
        latest[alert_key] = updated[alert_key] = uptime
    return updated


def _uptime_keys(user: str, trap: Message, event: RawEvent) -> list[str]:
    """Return the keys of the stored uptimes of a trap's alert and of its entity. Without a fingerprint, both agree."""
    entity = (user, trap.get("host"), event.get("component"), event.get("resource"))
    alert = (*entity, event["alert_fingerprint"]) if event.get("alert_fingerprint") else entity
    return [blake2b(ascii(names).encode(), digest_size=16).hexdigest() for names in (alert, entity)]


def _messages(call: Call) -> tuple[list[Message], list[PolledChange]]:
    """Split the body into the messages that need a mapper and the changes polled from Zabbix. Raises InputError."""
    try:
        messages: list[Message] = msgspec.json.decode(call.content.data)
        msgspec.convert(messages, Annotated[list[GatewayMessage], Meta(max_length=MAX_MESSAGES)])
        from_zabbix = [message for message in messages if message["kind"] == "zabbix"]
        polled = msgspec.convert(from_zabbix, list[PolledChange], strict=False)
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        allowed = f"a list of at most {MAX_MESSAGES} messages of a gateway"
        raise InputError.malformed("body", str(error), allowed) from None
    return _without_resends([message for message in messages if message["kind"] != "zabbix"]), polled


def _without_resends(messages: Sequence[Message]) -> list[Message]:
    """Drop retransmissions, which differ only in ``received``. Intake would reject them for reusing an event id."""
    first_by_id: dict[str, Message] = {}
    kept = []
    for message in messages:
        first = first_by_id.setdefault(message["id"], message)
        if message is first or message | {"received": first["received"]} != first:
            kept.append(message)
    return kept


def _oid_names(call: Call) -> Mapping[str, str]:
    """Return the standard and imported SNMP names by OID. They are cached until a lookup table changes."""
    cached = _NAMES.get(call.site.rules, _CachedNames({}, standard_traps.NAMES))
    changed = call.ask(rules.read_if_changed, (table.KIND.name,), cached.versions)
    if changed is None:
        return cached.names
    rows = table.tables_of(changed.of_kind[table.KIND.name]).get(NAMES_TABLE, {})
    # The built-in mappers match by name, so a vendor's own "linkDown" must not get that name.
    reserved = {"", *standard_traps.NAMES.values()}
    imported = {oid.lstrip("."): str(row.get("name") or "") for oid, row in rows.items()}
    names = {oid: name for oid, name in imported.items() if name not in reserved} | standard_traps.NAMES
    _NAMES[call.site.rules] = _CachedNames(changed.versions, names)
    return names


def _with_trap_fields(sent: Message, names: Mapping[str, str]) -> Message:
    trap = mapping.with_names(sent, names)
    has_imported_names = len(names) > len(standard_traps.NAMES)
    if has_imported_names and trap["name"] in standard_traps.NAMES.values():
        # The index is part of the alarm's name, which an import must not change while the alarm is open.
        trap["index"] = mapping.with_names(sent, standard_traps.NAMES)["index"]
    return trap | numbered_values(trap["values"])


def _with_draft(_call: Call, stored: Document) -> Document:
    return stored | {"draft": draft_mapper(stored["example"])}


_READING: dict[str, Any] = {"subject": "unmatched_messages", "role": "operator"}

resource.listing(
    "/unmatched-messages",
    "List the messages of gateways that became no event, grouped by pattern.",
    gateway.listing,
    UnmatchedQuery,
    answer=UnmatchedPattern,
    **_READING,
)
resource.item(
    "/unmatched-messages/<pattern_id>",
    "Show the last message of a pattern, and a draft of a mapper for it.",
    ItemLookup("pattern", "pattern_id", gateway.get),
    _with_draft,
    answer=UnmatchedExample,
    **_READING,
)

resource.post(
    "/snmp-files/convert",
    "Convert MIBs to the table of names, or SNMPTT files to mappers; nothing is changed.",
    role="admin",
    subject="mappers",
    verb="create",
    audited=False,
    body=body_of(snmp_files.SnmpFiles, limit=MAX_BODY),
    answer=snmp_files.SnmpConversion,
)(snmp_files.convert)
