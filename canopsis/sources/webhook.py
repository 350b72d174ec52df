"""Classes for declaring a webhook source. Its API route and its documentation are derived from the declaration."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cache
from typing import Any

from canopsis.base import extensions
from canopsis.core.events.json_body import loads
from canopsis.core.rules.rule_set import RuleKind, RuleSet
from canopsis.core.text import is_name, name_of, replace_controls, shorten_name
from canopsis.errors import InputError, InvalidEvent

GROUP = "canopsis.sources"
"""The entry point group in which third-party packages register sources: ``NAME = package.module:SOURCE``."""

Raw = dict[str, Any]
"""An event as a JSON object, before validation. Its connector fields are taken from the request path."""


@dataclass(frozen=True, slots=True)
class WebhookRequest:
    """The context of a webhook request.

    Attributes:
        now: The time of receipt, in seconds since the epoch.
        labels: The labels that distinguish alerts with the same name. Empty means the source's default.
        name: The last segment of the URL path.
        rules: The active user-written rules that convert the payload, if this webhook source uses any.
        component: The labels that can name the component (host), in order of preference. Empty means the default.
        mapping: The version of the conversion. A URL that names none gets the one that its source has used.
    """

    now: float
    labels: tuple[str, ...] = ()
    name: str = ""
    rules: RuleSet[Any, Any] = field(default_factory=RuleSet)
    component: tuple[str, ...] = ()
    mapping: int = 1


@dataclass(frozen=True, slots=True)
class RuleOutput:
    """An event or an error, with the id of the rule that produced it (or empty), for the rule's statistics.

    ``unique_key`` means that the event's key alone identifies an alert of its source, whatever its names.
    """

    rule: str
    found: Raw | InvalidEvent
    unique_key: bool = False


Map = Callable[[Any, WebhookRequest], Iterator[Raw | InvalidEvent | RuleOutput]]
"""A pure function that converts a decoded webhook payload to events. It raises InputError for a wrong format.

Yield incomplete events too: validation rejects them and explains why. Yield an error to reject one event directly.
"""


@dataclass(frozen=True, slots=True)
class Source:
    """The declaration of a webhook source, such as Alertmanager.

    Attributes:
        kind: Its name in the URL, and the ``connector`` of its events.
        suffixes: Paths that the sending tool appends to the URL by itself.
        rules: The kind of user-written rules that convert its payloads to events, if it uses any.
        decode: Decodes the request body.
        retries: Whether the tool sends a request again after a 503, for as long as an outage lasts. If it does not,
            the web server spools its events while the broker is unavailable.
        has_short_timeout: Whether the tool waits only one second. The web server then hardly waits for the database.
    """

    kind: str
    summary: str
    map: Map
    suffixes: tuple[str, ...] = ()
    rules: RuleKind[Any, Any] | None = None
    decode: Callable[[bytes], object] = loads
    retries: bool = False
    has_short_timeout: bool = False


@cache
def sources() -> extensions.LoadedExtensions[Source]:
    """Return the built-in and third-party webhook sources, by name."""
    own = {source.kind: source for source in extensions.in_package("canopsis.sources.webhooks", "SOURCE", Source)}
    return extensions.load_entry_points(GROUP, Source, own, "kind")


def with_valid_names(event: Raw, source_name: str) -> Raw:
    """Repair the names for which a converted event would be rejected. Without a host, it belongs to its source."""
    repaired = dict(event)
    for field_name, default in (("component", source_name), ("resource", None)):
        name = event.get(field_name)
        if isinstance(name, str) and not is_name(name) and not name_of(name):
            name = name_of(shorten_name(replace_controls(name))) or None
        repaired[field_name] = default if name is None else name
    if repaired["resource"] is None:
        repaired.pop("source_type", None)
        if "resource" not in event:
            del repaired["resource"]
    return repaired


def without_empty(fields: Raw) -> Raw:
    return {name: value for name, value in fields.items() if value}


def object_of(found: object, name: str) -> Mapping[str, Any]:
    """Return a payload value if it is a JSON object. Otherwise raise InputError for the field ``name``."""
    if isinstance(found, dict):
        return found
    raise InputError(name, found, "an object")


def list_of(found: object, name: str) -> list[Any]:
    """Return a payload value if it is a list. Otherwise raise InputError for the field ``name``."""
    if isinstance(found, list):
        return found
    raise InputError(name, found, "a list")
