"""The address of a source's Alertmanager, and what its API returns."""

from datetime import datetime
from typing import Annotated

import msgspec
from msgspec import Meta

from canopsis.core.rules.rule import ConfigKind, ConfigObject

CONNECTOR = "alertmanager"


class Alertmanager(ConfigObject, kw_only=True):
    """The Alertmanager behind a source. Canopsis reads its silences, and notices the alerts that it no longer has."""

    id: Annotated[str, Meta(description="The name of the source, as in the last part of its webhook URL, such as am1.")]
    url: Annotated[str, Meta(description="The URL of Alertmanager, such as http://alertmanager1:9093.")]
    headers: Annotated[
        dict[str, str],
        Meta(description="Headers to send, such as Authorization.", extra_json_schema={"writeOnly": True}),
    ] = msgspec.field(default_factory=dict)
    timeout: Annotated[float, Meta(description="Seconds before an attempt fails.", ge=0.1, le=30)] = 10.0
    verify: Annotated[bool, Meta(description="Refuse a server whose certificate is not trusted.")] = True
    ca_file: Annotated[
        str, Meta(description="Trusted certificates on the hosts of the engines; empty: the system's.")
    ] = ""
    use_proxy: Annotated[bool, Meta(description="Use the site's outbound proxy, if it has one.")] = True


KIND: ConfigKind[Alertmanager] = ConfigKind(
    "alertmanager", Alertmanager, noun="Alertmanager", columns=("url",), secrets=("headers",)
)


class RemoteAlertStatus(msgspec.Struct, frozen=True, rename="camel"):
    """``state`` is ``active``, ``suppressed`` or ``unprocessed``."""

    state: str
    silenced_by: list[str] | None = None
    muted_by: list[str] | None = None


class RemoteAlert(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """An alert that fires in Alertmanager."""

    labels: dict[str, str]
    starts_at: datetime
    ends_at: datetime
    fingerprint: str
    status: RemoteAlertStatus
    annotations: dict[str, str] | None = None
    generator_url: str = msgspec.field(default="", name="generatorURL")


class RemoteGroup(msgspec.Struct, frozen=True):
    """The alerts that one route sends together. Only here does an alert name the time intervals that mute it."""

    alerts: list[RemoteAlert]


class RemoteSilence(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    id: str
    ends_at: datetime
    created_by: str = ""
    comment: str = ""


class Reading(msgspec.Struct, frozen=True, kw_only=True):
    """What an Alertmanager had at one time.

    Attributes:
        at: When the first request was sent.
        running_since: Its start time, which changes with each restart.
        silences: Those that mute an alert, by id.
        muted: The fingerprints of the alerts that time intervals mute on all their routes.
    """

    at: float
    running_since: str
    alerts: list[RemoteAlert]
    silences: dict[str, RemoteSilence]
    muted: frozenset[str] = frozenset()
