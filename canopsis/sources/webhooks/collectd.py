"""collectd: the notifications of its thresholds, by the plugin write_http (``Notifications true``, ``Format "JSON"``).

They look like alerts of Prometheus, but the severity says how it is now: ``OKAY`` is their end.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from canopsis.errors import InputError
from canopsis.sources.webhook import Arrival, Raw, Source, object_of
from canopsis.sources.webhooks import alertmanager

_STATES = {"OKAY": 0, "WARNING": 1, "FAILURE": 2}


def _map(payload: Any, arrival: Arrival) -> Iterator[Raw]:  # noqa: ANN401 - JSON is anything
    for each in payload if isinstance(payload, list) else [payload]:
        alert = object_of(each, "notification")
        if not isinstance(alert.get("labels"), dict):
            raise InputError("labels", alert.get("labels"), "a notification; send values with the plugin amqp")
        event = alertmanager.event_of(alert, {}, arrival)
        event["state"] = _STATES.get(str(alert["labels"].get("severity")).upper(), 3)
        # The newest word about a value counts, whatever the one before said.
        yield {name: value for name, value in event.items() if not name.startswith("alert_")}


SOURCE = Source("collectd", "Thresholds of collectd (write_http, notifications)", _map)
