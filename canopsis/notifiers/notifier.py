"""The notifier interface: its declaration, its settings and the masking of secrets."""

from __future__ import annotations

import re
import ssl
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, Self, get_args, get_type_hints
from urllib.parse import quote, urlsplit

import msgspec

from canopsis import extensions, http_client
from canopsis.core.ack_links import mask_tokens
from canopsis.core.rules.notification import Filed, Message
from canopsis.core.structs import prepare, refusal
from canopsis.errors import DeliveryError, InputError, shorten
from canopsis.http_client import host_of

GROUP = "canopsis.notifiers"
"""The group of entry points under which a site's own package gives its notifiers: ``NAME = module:NOTIFIER``."""

MASK = "********"
"""What stands in the place of a secret wherever settings are shown."""

_SECRET_PART = re.compile(r"[^\s/?&=#@:,]{8,}")
_SHORTEST_SECRET = 4
"""A shorter one would be found in any text."""

Lookup = Callable[[str, str], Mapping[str, Any] | None]
"""Returns what the site stores under a kind and an id, or None."""


class Settings(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The settings of a notifier, each with its meaning by one of the functions below."""

    def check(self) -> None:
        """Raise InputError for what the types do not tell."""

    def completed(self, _lookup: Lookup) -> Self:
        """Return the settings with what they leave to the site. Raises InputError when the site lacks that."""
        return self


def setting(doc: str, **bounds: Any) -> msgspec.Meta:  # noqa: ANN401 - those of Meta
    """Return the meaning of a setting, and its ``bounds`` (``ge``, ``le``, ``max_length`` …)."""
    return msgspec.Meta(description=doc, **bounds)


def secret(doc: str) -> msgspec.Meta:
    """Return the meaning of a text, or of an object of texts, that is stored and never shown again."""
    return msgspec.Meta(description=doc, extra={"secret": True}, extra_json_schema={"writeOnly": True})


def secret_url(doc: str) -> msgspec.Meta:
    """Return the meaning of an address of which no more than the host is shown again: many hold a token."""
    return msgspec.Meta(description=doc, extra={"secret": True, "url": True})


Receipt = str
"""What the receiver answered, for people to read: ``200 OK`` and what came with it."""


@dataclass(frozen=True, slots=True)
class Ticketed:
    """The receipt of a ticket system, with the alarm's ticket if it has one: later messages get that as ``ticket``."""

    receipt: Receipt
    ticket: Filed | None


@dataclass(frozen=True, slots=True)
class Notifier:
    """A notifier. ``deliver`` gets a message and settings of the struct ``settings``; threads call it.

    It returns once the receiver has the message, or raises DeliveryError. It may take ``timeout`` seconds of the
    settings, where they have one, and at most a minute: others of the same rule wait for it.

    One that ``tracks`` alarms opens and closes something for each, like a pager or a ticket system: it gets no digests.

    One that ``repeats`` keeps ringing until it is cancelled, so it gets every acknowledgement and snooze of an alarm
    that it was paged for, whatever the rule's ``on`` says.
    """

    kind: str
    summary: str
    settings: type[Settings]
    deliver: Callable[[Message, Any], Receipt | Ticketed]
    tracks: bool = False
    repeats: bool = False

    def __post_init__(self) -> None:
        """Have threads find the struct ready."""
        prepare(self.settings)

    def read(self, given: Mapping[str, Any], *, masked: bool = False) -> Settings:
        """Return the settings ``given``, checked. Raises InputError, which shows no secret.

        With ``masked``, a mask may stand for a secret and end the check: read the settings again once ``restored``.
        """
        try:
            found = msgspec.convert(given, self.settings)
            found.check()
        except msgspec.ValidationError as error:
            name, value, allowed = refusal(error, given, self.settings)
            raise self._refused(name, shorten(value), allowed) from None
        except InputError as error:
            if not (masked and error.field in self._secrets() and given.get(error.field) == MASK):
                raise self._refused(error.field, error.value, error.allowed) from None
        return found

    def shown(self, given: Mapping[str, Any]) -> dict[str, Any]:
        """Return the settings ``given`` as anybody may see them."""
        secrets = self._secrets()
        return {name: _masked(value, secrets[name]) if name in secrets else value for name, value in given.items()}

    def restored(self, given: Mapping[str, Any], stored: Mapping[str, Any]) -> dict[str, Any]:
        """Return the settings ``given`` with the secrets that are ``stored`` where they stand as they are shown."""
        shown, secrets = self.shown(stored), self._secrets()
        found = dict(given)
        for name in secrets.keys() & given.keys():
            found[name] = unmasked(given[name], shown.get(name), stored.get(name), f"settings.{name}")
        return found

    def _refused(self, name: str, shown: str, allowed: str) -> InputError:
        """Return the error of a setting; ``shown`` is the value as errors have it."""
        field = f"settings.{name}" if name else "settings"
        if name.partition(".")[0].partition("[")[0] in self._secrets():
            return InputError(field, MASK, allowed)
        error = InputError(field, None, allowed, f"{field}: {shown} is refused; allowed: {allowed}")
        error.value = shown
        return error

    def _secrets(self) -> dict[str, bool]:
        """Return which settings are secrets, and whether each is an address."""
        return _secrets_of(self.settings)


@cache
def _secrets_of(settings: type[Settings]) -> dict[str, bool]:
    extras = {name: _extra_of(hint) for name, hint in get_type_hints(settings, include_extras=True).items()}
    return {name: "url" in extra for name, extra in extras.items() if extra.get("secret")}


def _extra_of(hint: object) -> Mapping[str, Any]:
    metas = (each for each in get_args(hint) if isinstance(each, msgspec.Meta))
    return {name: value for meta in metas for name, value in (meta.extra or {}).items()}


def _masked(value: object, is_url: bool) -> object:
    if isinstance(value, dict):
        return dict.fromkeys(value, MASK)
    if not value or not isinstance(value, str):
        return value
    parts = urlsplit(value) if is_url else None
    return f"{parts.scheme}://{host_of(value)}/{MASK}" if parts is not None and parts.scheme else MASK


def without_secrets(text: str, settings: Settings, more: Iterable[str] = ()) -> str:
    """Return ``text`` with a mask for the secrets of ``settings``, for ``more``, and for each long word of them."""
    whole = [*_secret_texts(settings), *more]
    whole += [quote(each, safe="") for each in whole]
    parts = {part for each in whole for part in parts_of(each)}
    for part in sorted((each for each in parts if len(each) >= _SHORTEST_SECRET), key=len, reverse=True):
        text = text.replace(part, MASK)
    # Receivers such as ntfy echo the message, and anybody who may read notifications sees the receipt.
    return mask_tokens(text, MASK)


def parts_of(whole: str) -> list[str]:
    """Return what betrays a secret: all of it, and each long word of it."""
    return [whole, *_SECRET_PART.findall(whole)]


def _secret_texts(settings: Settings) -> Iterator[str]:
    for name, is_url in _secrets_of(type(settings)).items():
        value = getattr(settings, name)
        if isinstance(value, dict):
            yield from map(str, value.values())
        elif isinstance(value, str):
            yield value.partition(host_of(value) or "/")[2] if is_url else value


def unmasked(given: object, shown: object, stored: object, field: str) -> object:
    """Return the secret ``given``, or the ``stored`` one where it is sent as it was ``shown``. Raises InputError."""
    if isinstance(given, dict):
        before = stored if isinstance(stored, dict) else {}
        masked = dict.fromkeys(before, MASK)
        return {k: unmasked(v, masked.get(k), before.get(k), f"{field}.{k}") for k, v in given.items()}
    if not isinstance(given, str) or MASK not in given:
        return given
    if given == shown:
        return stored
    raise InputError(field, MASK, "the secret itself, because none is stored")


def tls_context(ca_file: str, verify: bool) -> ssl.SSLContext:
    """Return a context that trusts the certificates in ``ca_file``, or the system's. Raises DeliveryError."""
    try:
        return http_client.tls_context(ca_file, verify)
    except ssl.SSLError as error:
        raise DeliveryError(str(error.strerror), again=True) from None


@cache
def notifiers() -> extensions.Found[Notifier]:
    """Return the notifiers by kind: those of this package, and a site's own."""
    own = {each.kind: each for each in extensions.in_package("canopsis.notifiers", "NOTIFIER", Notifier)}
    return extensions.of_site(GROUP, Notifier, own, "kind")


def notifier_of(kind: str) -> Notifier:
    """Return the notifier ``kind``. Raises InputError."""
    found = notifiers()
    if kind in found.broken:
        raise InputError("notifier", kind, f"one that can be loaded ({found.broken[kind]})")
    if kind not in found.things:
        raise InputError("notifier", kind, ", ".join(sorted(found.things)))
    return found.things[kind]
