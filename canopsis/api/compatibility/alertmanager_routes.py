"""Serves open alarms through Alertmanager's API v2, for clients such as Nagstamon, karma and ``amtool``."""

from collections import defaultdict
from collections.abc import Iterator
from typing import Annotated, Any

import msgspec
from flask import Response

from canopsis import __version__
from canopsis.api.backend.rendered_alarms import RenderedAlert
from canopsis.api.compatibility import silences, snoozes
from canopsis.api.compatibility.firing_alerts import BATCH_SIZE, MatchingAlarm, firing_alarms, read_firing
from canopsis.api.compatibility.label_matchers import Matcher, labels_of, read, time_text
from canopsis.api.events.routes import EventResult
from canopsis.api.events.sources_routes import ALERTMANAGER_RESPONSES, receive_as_alertmanager
from canopsis.api.http.body import JSON, MAX_BODY, Body
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import bare, bare_pieces
from canopsis.api.json_encoding import EncodedArray, encode
from canopsis.base.hashing import blake2b
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.batches import chunks
from canopsis.core.notifications.messages.message_content import is_web_url
from canopsis.core.parameters import flag, repeated, text
from canopsis.sources.conversion import SourceQuery
from canopsis.sources.webhooks import alertmanager
from canopsis.store import alarms

resource = Resource("alertmanager", service="alertmanager", prefix="/api/v2", plain_errors=True)
silences.declare(resource)

ENDS_IN = 300.0
"""Seconds from now to an alert's ``endsAt``, after which a client that has had no update may consider it resolved."""

RECEIVER = "canopsis"

CONFIGURATION = f"route:\n  receiver: {RECEIVER}\nreceivers:\n  - name: {RECEIVER}\n"
"""Grafana's data source and ``amtool`` reject a configuration without a route."""

ReceiverMatchers = Annotated[
    list[str] | None, repeated("A matcher for a receiver's labels; it has only `name`.", f'such as name="{RECEIVER}"')
]


class ReceiversQuery(msgspec.Struct, frozen=True):
    """Alertmanager's query parameters for filtering receivers."""

    receiver_matchers: ReceiverMatchers = None


class AlertsQuery(silences.Filter, frozen=True):
    """Alertmanager's query parameters for filtering alerts."""

    active: Annotated[bool, flag("Include active alerts.")] = True
    silenced: Annotated[bool, flag("Include alerts that are snoozed or in maintenance.")] = True
    inhibited: Annotated[bool, flag("Accepted but ignored: no alarm inhibits another.")] = True
    unprocessed: Annotated[bool, flag("Accepted but ignored.")] = True
    muted: Annotated[bool, flag("Accepted but ignored.")] = True
    receiver: Annotated[str | None, text(f"An expression for receivers; the only receiver is {RECEIVER}.")] = None
    receiver_matchers: ReceiverMatchers = None


class AlertStatus(msgspec.Struct):
    """Whether an alert is active, or suppressed by a silence."""

    state: str
    silencedBy: list[str]  # noqa: N815 - Alertmanager's field name
    inhibitedBy: list[str] = []  # noqa: N815 - Alertmanager's field name
    mutedBy: list[str] = []  # noqa: N815 - Alertmanager's field name


class AlertmanagerAlert(msgspec.Struct):
    """One firing alert of an open alarm, in the format of an Alertmanager alert."""

    fingerprint: str
    labels: dict[str, str]
    annotations: dict[str, str]
    startsAt: str  # noqa: N815 - Alertmanager's field name
    updatedAt: str  # noqa: N815 - Alertmanager's field name
    generatorURL: str  # noqa: N815 - Alertmanager's field name
    receivers: list[dict[str, str]]
    status: AlertStatus
    endsAt: str  # noqa: N815 - Alertmanager's field name


@resource.get(
    "/alerts",
    "List open alarms as Alertmanager alerts.",
    query=AlertsQuery,
    answer=list[AlertmanagerAlert],
    bare=True,
    bounded=True,
)
def alerts(call: Call) -> Response:
    array = EncodedArray(call.reserve)
    for _, alert in _matching_alerts(call):
        array.append(alert)
    return bare_pieces(array.pieces())


@resource.post(
    "/alerts",
    "Send alerts as to Alertmanager. Their source is named after the key's account.",
    role="operator",
    subject="sources",
    audited=False,
    query=SourceQuery,
    answer=EventResult,
    bounded=True,
    takes_events=True,
    source=(alertmanager.SOURCE.kind, "{user}"),
    body=Body({}, (JSON,), limit=MAX_BODY),
    answers=ALERTMANAGER_RESPONSES,
)
def send_alerts(call: Call) -> Response:
    return receive_as_alertmanager(call, alertmanager.SOURCE, call.sends_as, call.query.mapping)


@resource.get(
    "/alerts/groups",
    "List open alarms as groups of alerts, one for each name.",
    query=AlertsQuery,
    answer=Any,
    bare=True,
    bounded=True,
)
def groups(call: Call) -> Response:
    by_name: dict[str, EncodedArray] = defaultdict(lambda: EncodedArray(call.reserve))
    for name, alert in _matching_alerts(call):
        by_name[name].append(alert)
    pieces = [b"["]
    for index, (name, array) in enumerate(by_name.items()):
        labels, receiver = encode({"alertname": name}), encode({"name": RECEIVER})
        pieces.append(b'%b{"labels":%b,"receiver":%b,"alerts":' % (b"," if index else b"", labels, receiver))
        pieces += [*array.pieces(), b"}"]
    return bare_pieces([*pieces, b"]"])


@resource.get("/receivers", "List the only receiver.", query=ReceiversQuery, answer=Any, bare=True, bounded=True)
def receivers(call: Call) -> Response:
    return bare([{"name": RECEIVER}] if _selects_receiver(call.query.receiver_matchers) else [])


@resource.get("/status", "Show the version in Alertmanager's format.", answer=Any, bare=True, bounded=True)
def status(call: Call) -> Response:
    unknown = dict.fromkeys(("branch", "buildDate", "buildUser", "goVersion", "revision"), "")
    version = unknown | {"version": __version__}
    moment = time_text(call.now)
    cluster = {"name": "canopsis", "status": "ready", "peers": []}
    return bare({"cluster": cluster, "versionInfo": version, "config": {"original": CONFIGURATION}, "uptime": moment})


def _selects_receiver(matchers: list[str] | None) -> bool:
    return all(matcher.test()(RECEIVER if matcher.name == "name" else "") for matcher in map(read, matchers or ()))


def _matching_alerts(call: Call) -> Iterator[tuple[str, msgspec.Raw]]:
    """Yield the name and the JSON of each requested alert."""
    query: AlertsQuery = call.query
    wanted = [read(matcher) for matcher in query.filter or ()]
    if query.receiver and not Matcher("receiver", query.receiver, is_regex=True).test()(RECEIVER):
        return
    if not _selects_receiver(query.receiver_matchers):
        return
    tail = encode(time_text(call.now + ENDS_IN)) + b"}"
    for rendered in map(_render, firing_alarms(call, wanted)) if wanted else _render_all(call):
        for name, is_silenced, head in rendered:
            if query.silenced if is_silenced else query.active:
                yield name, msgspec.Raw(head + tail)


def _render_all(call: Call) -> Iterator[list[RenderedAlert]]:
    """Yield the alerts of each open alarm. Only the alarms that have changed since the last list are read in full."""
    cache, revisions = call.site.rendered_alarms, call.ask(alarms.list_open_revisions, call.scope)
    if call.scope is None:
        cache.keep_only(revisions)
    by_id = cache.get_current(revisions)
    for batch in chunks(revisions, BATCH_SIZE):
        for firing in read_firing(call, [alarm_id for alarm_id in batch if alarm_id not in by_id]):
            alarm = firing.alarm
            by_id[alarm.id] = _render(firing)
            cache.put(alarm.id, (alarm.rev, alarm.last_event), by_id[alarm.id])
        yield from (by_id.pop(alarm_id, []) for alarm_id in batch)


def _render(firing: MatchingAlarm) -> list[RenderedAlert]:
    converted = (_alert(single, _fingerprint(firing.alarm, single)) for single in firing.singles)
    return [
        RenderedAlert(alert.labels["alertname"], bool(alert.status.silencedBy), encode(alert).removesuffix(b'""}'))
        for alert in converted
    ]


def _fingerprint(alarm: Alarm, single: Alarm) -> str:
    """Return the alarm's id for the alert that opened it, as earlier releases did, and a hash for any other."""
    if not single.alerts:
        return alarm.id
    alert, first = single.alerts[0], alarm.alerts[0]
    is_first = alert.fingerprint == first.fingerprint and first.connector in ("", alert.connector)
    if is_first and alert.since <= alarm.created:
        return alarm.id
    return blake2b(f"{alarm.id} {alert.id}".encode(), digest_size=16).hexdigest()


def _alert(alarm: Alarm, fingerprint: str) -> AlertmanagerAlert:
    """Convert an alarm that has at most one alert. ``endsAt`` is left empty, because it depends on the time."""
    alert = next(iter(alarm.alerts), None)
    annotations = {"summary": alarm.output, "description": alarm.long_output, "display_name": alarm.display_name}
    if fingerprint != alarm.id:
        annotations["alarm_id"] = alarm.id
    if alert is not None and alert.count > 1:
        annotations["merged_alerts"] = str(alert.count)
    if alarm.ack is not None:
        annotations["acknowledged_by"] = alarm.ack.author
    silenced = [alarm.maintenance.window] if alarm.maintenance is not None else []
    silenced += [snoozes.id_of(alarm.snooze)] if alarm.snooze is not None else []
    return AlertmanagerAlert(
        fingerprint,
        labels_of(alarm),
        {name: value for name, value in annotations.items() if value},
        time_text(alarm.created if alert is None else alert.started),
        time_text(alarm.last_event),
        alert.url if alert is not None and is_web_url(alert.url) else "",
        [{"name": RECEIVER}],
        AlertStatus("suppressed" if silenced else "active", silenced),
        "",
    )
