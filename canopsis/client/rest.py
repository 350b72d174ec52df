"""The supported Python client of the REST API. See docs/api.md."""

import time
import uuid
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any, Literal
from urllib.parse import quote

import msgspec

from canopsis.client.apiclient import PREFIX, Api
from canopsis.client.models import Alarm, AlarmUpdate, Duty, MaintenanceWindow
from canopsis.client.sending import DEFAULT_RETRY_SECONDS, Sender, SendResult, wait_for_retry
from canopsis.client.settings import ClientSettings
from canopsis.core.status import STATES
from canopsis.errors import InputError, SiteAwayError

_ALARMS_PER_PAGE = 500


class Client:
    """A connection to one site. Use one for each thread.

    Every method raises ApiError if the server rejects the request, and SiteAwayError if no server is available.

    Args:
        urls: The address of a web server, or of several. If one fails, the next is tried.
        key: An API key.
        timeout: Seconds to wait for one response.
        retry_for: Seconds for which a request is repeated while the site is unavailable.
        ca_file: The certificates to trust, in place of the system's.
    """

    def __init__(
        self,
        urls: str | Sequence[str],
        key: str,
        *,
        timeout: float = 10.0,
        retry_for: float = DEFAULT_RETRY_SECONDS,
        ca_file: str = "",
    ) -> None:
        addresses = tuple(url.rstrip("/") for url in _as_list(urls))
        if not addresses or not all(url.startswith(("http://", "https://")) for url in addresses):
            raise InputError("urls", urls, "an address such as https://canopsis.example.org:8082")
        settings = ClientSettings(
            urls=addresses, authkey=key.strip(), timeout=timeout, ca_file=ca_file, source="the arguments of Client"
        )
        self._api = Api(settings)
        self._sender = Sender(self._api, retry_for)
        self._retry_for = retry_for

    def send(
        self,
        host: str,
        service: str | None = None,
        *,
        state: Literal["ok", "warning", "critical", "unknown"] | int,
        output: str = "",
        **fields: object,
    ) -> str:
        """Send the result of a check, and return the id of its event. ``fields`` are further fields of the event."""
        if isinstance(state, str) and state not in STATES:
            raise InputError.unknown("state", state, ", ".join(STATES))
        event = {
            "connector": "python",
            "connector_name": "client",
            "component": host,
            "resource": service,
            "state": STATES.index(state) if isinstance(state, str) else state,
            "output": output,
            "event_id": uuid.uuid4().hex,
        }
        return str(self._call("POST", "/events", body=event | fields)["data"][0]["event_id"])

    def send_events(self, events: Sequence[Mapping[str, Any]]) -> list[SendResult]:
        """Send many events, and return a result for each. A rejected event has an ``error``, and stops no other."""
        return self._sender.send(events)

    def list_alarms(self, search: str = "", **filters: object) -> Iterator[Alarm]:
        """Yield the open alarms that match a search, such as ``state:critical host:web*``, and the API's filters."""
        query: dict[str, Any] = {"q": search or None, "limit": _ALARMS_PER_PAGE, **filters}
        return (msgspec.convert(item, Alarm) for item in self.list_items("/alarms", **query))

    def follow_alarms(self, search: str = "", **filters: object) -> Iterator[AlarmUpdate]:
        """Yield all matching alarms as one update, and then their changes as they happen."""
        listed_ids: set[str] = set()
        for event, data in self._stream(_encode_query({"q": search or None, **filters})):
            if event == "reset":
                changed = list(self.list_alarms(search, **filters))
                gone = listed_ids - {alarm.id for alarm in changed}
            elif event == "alarms":
                update = msgspec.json.decode(data, type=AlarmUpdate)
                changed, gone = update.changed, listed_ids.intersection(update.gone)
            else:
                continue
            listed_ids -= gone
            listed_ids.update(alarm.id for alarm in changed)
            if changed or gone or event == "reset":
                yield AlarmUpdate(changed=changed, gone=sorted(gone))

    def acknowledge(self, alarm_id: str, message: str = "", *, until_ok: bool = False) -> None:
        """Acknowledge an alarm. With ``until_ok``, a worse state does not end the acknowledgement."""
        body = {"message": message, "until_ok": until_ok, "event_id": uuid.uuid4().hex}
        self._act(f"/alarms/{quote(alarm_id, safe='')}/ack", body)

    def resolve(self, alarm_id: str, message: str = "") -> None:
        """Resolve an alarm. If its source reports the problem again, a new alarm opens."""
        self._act(f"/alarms/{quote(alarm_id, safe='')}/resolve", {"message": message, "event_id": uuid.uuid4().hex})

    def plan_maintenance(
        self, hosts: str | Sequence[str], duration: timedelta, *, reason: str = "", start: datetime | None = None
    ) -> MaintenanceWindow:
        """Mute hosts and their services, from ``start`` or from now."""
        stop = (start or datetime.now(UTC)) + duration
        body = {"hosts": _as_list(hosts), "start": start, "stop": stop, "reason": reason}
        # With an id of our own, a retry replaces the window and does not add a second one.
        [window] = self.request("PUT", f"/maintenance-windows/mw-{uuid.uuid4().hex[:12]}", body)
        return msgspec.convert(window, MaintenanceWindow)

    def end_maintenance(self, window_id: str) -> None:
        """End a window now. Nothing happens if it is not running."""
        path = f"/maintenance-windows/{quote(window_id, safe='')}"
        if self.request("GET", path)[0]["active"]:
            self._act(f"{path}/end", None)

    def list_on_call(self, at: datetime | None = None) -> list[Duty]:
        """Return who is on call in each rota, now or at another time."""
        return [msgspec.convert(item, Duty) for item in self.list_items("/on-call", at=at)]

    def list_items(self, path: str, /, **query: object) -> Iterator[dict[str, Any]]:
        """Yield the items of all pages of any list, such as ``/entities``."""
        while True:
            page = self._call("GET", path, query=query)
            yield from page["data"]
            if "next" not in page:
                return
            query |= {"after": page["next"], "start": None}

    def request(self, method: str, path: str, /, body: object = None, **query: object) -> Any:  # noqa: ANN401 - JSON
        """Call any operation below ``/api/v1``, and return the ``data`` of its response, or the bytes of a file.

        A POST that may have reached a server is not repeated, because it could take effect twice.
        """
        method = method.upper()
        result = self._call(method, path, body=body, query=query, may_repeat=method != "POST")
        return result.get("data", result) if isinstance(result, dict) else result

    def _act(self, path: str, body: object) -> None:
        # With an idempotency key, a retry gets the first response instead of an error that the action is done.
        self._call("POST", path, body=body, headers={"Idempotency-Key": uuid.uuid4().hex})

    def _call(
        self,
        method: str,
        path: str,
        *,
        body: object = None,
        query: Mapping[str, object] | None = None,
        headers: Mapping[str, str] | None = None,
        may_repeat: bool = True,
    ) -> Any:  # noqa: ANN401 - JSON
        path = f"{PREFIX}/{path.removeprefix(PREFIX).lstrip('/')}"
        content = body if body is None or isinstance(body, bytes) else msgspec.json.encode(body)
        send = partial(self._api.call, method, path, content, query=_encode_query(query or {}), headers=headers)
        response = self._sender.retry(partial(send, idempotent=True)) if may_repeat else send()
        if response.is_unavailable:
            raise SiteAwayError(f"{method} {path}: {response.problem()}")
        response.require_success(f"{method} {path}")
        # An HTML page comes from another program at this URL, which json() reports.
        is_file = response.status < 300 and not response.content_type.endswith(("json", "html"))
        return response.content if is_file else response.json()

    def _stream(self, query: Mapping[str, object]) -> Iterator[tuple[str, str]]:
        """Yield the name and the data of each server-sent event, and resume after a lost connection."""
        position = deadline = None
        while True:
            try:
                for fields in self._api.stream(f"{PREFIX}/stream", {**query, "last_event_id": position}):
                    position, deadline = fields["id"], None
                    yield fields["event"], fields["data"]
            except SiteAwayError:
                deadline = deadline or time.monotonic() + self._retry_for
                if not wait_for_retry(0.0, deadline):
                    raise


def _as_list(value: str | Sequence[str]) -> list[str]:
    return [value] if isinstance(value, str) else list(value)


def _encode_query(query: Mapping[str, object]) -> dict[str, object]:
    """Convert booleans and times to the API's spelling. ``from_`` and ``not_`` stand for Python's keywords."""
    return {
        name.removesuffix("_"): str(value).lower() if isinstance(value, bool) else msgspec.to_builtins(value)
        for name, value in query.items()
    }
