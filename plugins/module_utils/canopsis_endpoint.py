"""Parses the URLs of external RabbitMQ and MongoDB clusters, such as amqp://user:password@b1,b2:5672/vhost."""

from __future__ import annotations

import re
from typing import Any
from urllib.parse import parse_qsl, unquote

SCHEMES = {
    "amqp": ("amqp", 5672, False),
    "amqps": ("amqp", 5671, True),
    "mongodb": ("mongodb", 27017, False),
    "mongodb+srv": ("mongodb", 27017, True),
}
"""By URL scheme: the kind of cluster, its default port, and whether it uses TLS."""
OPTIONS: dict[str, dict[str, tuple[str, ...]]] = {
    "amqp": {},
    "mongodb": {
        "replicaSet": (),
        "authSource": (),
        "tls": (),
        "ssl": ("true", "false"),
        # Vendors add these to their URLs. The client always sets them itself.
        "appName": (),
        "journal": ("true",),
        "readPreference": ("primary",),
        "retryReads": ("true",),
        "retryWrites": ("true",),
        "w": ("majority",),
    },
}
"""By kind of cluster, the supported options and their allowed values. An empty tuple allows any value."""
HIGHEST_PORT = 65535
ENCODING_HINT = (
    "percent-encode special characters in the credentials: @ is %40, / is %2F, : is %3A, # is %23, ? is %3F, % is %25"
)
_URL = re.compile(r"(?P<cluster>[^/?#]*)(?:/(?P<name>[^?#]*))?(?:\?(?P<query>[^#]*))?(?P<fragment>#.*)?", re.DOTALL)


def parse(url: str, kind: str) -> dict[str, Any]:
    """Parse the URL of an ``amqp`` or ``mongodb`` cluster into hosts, user, password, name, tls and options.

    For ``mongodb+srv://``, the result also has ``srv``, and its only host is the DNS name to look up.
    ``name`` is the virtual host or database, and may be empty. Raises ValueError. The message never quotes the URL,
    because a password that is not percent-encoded can end up in any part of it.
    """
    scheme, separator, rest = url.partition("://")
    if not separator or scheme not in SCHEMES or SCHEMES[scheme][0] != kind:
        allowed = " or ".join(f"{name}://" for name, what in SCHEMES.items() if what[0] == kind)
        raise ValueError(f"has the wrong scheme; use {allowed}")
    match = _URL.fullmatch(rest)
    if not match or match["fragment"] is not None or "@" in f"{match['name']}{match['query']}":
        raise ValueError(f"has a misplaced character; {ENCODING_HINT}")
    credentials, at, addresses = match["cluster"].rpartition("@")
    user, _, password = credentials.partition(":")
    if at and not (user and password):
        raise ValueError("has a user without a password; use user:password@ or neither")
    options = _options(match["query"] or "", kind)
    tls = options.get("tls", options.get("ssl"))
    if options.get("ssl", tls) != tls:
        raise ValueError("has different values for tls and ssl; use only tls")
    endpoint = {
        "hosts": [
            _address(address, SCHEMES[scheme][1], number)
            for number, address in enumerate(addresses.split(","), start=1)
        ],
        "user": _decoded(user, "user"),
        "password": _decoded(password, "password"),
        "name": _decoded((match["name"] or "").lstrip("/"), "virtual host" if kind == "amqp" else "database"),
        "tls": SCHEMES[scheme][2] if tls is None else tls == "true",
        "options": options,
    }
    if scheme != "mongodb+srv":
        return endpoint
    if re.search(r"[:,]|^[0-9.]+$", addresses):
        raise ValueError("has a port, an IP address or several hosts; use one DNS name after mongodb+srv://")
    if tls not in (None, "true", "false"):
        raise ValueError("has an unsupported value in its option tls; use true or false")
    if endpoint["name"] == "admin":
        # The URL names the database of the users, in which MongoDB allows no change streams.
        endpoint["name"] = ""
    return endpoint | {"srv": True}


def one_line(text: str) -> bool:
    """Return whether ``text`` is safe as a configuration value: no control characters or surrounding spaces."""
    return text == text.strip() and not re.search(r"[\x00-\x1f\x7f-\x9f\u2028\u2029]", text)


def _decoded(text: str, what: str) -> str:
    """Percent-decode one part of a URL. Raises ValueError, with ``what`` as the name of the part."""
    if re.search(r"%(?![0-9A-Fa-f]{2})", text):
        raise ValueError(f"has a % in its {what} without two digits after it; {ENCODING_HINT}")
    if not text.isprintable() or " " in text:
        raise ValueError(f"has spaces or control characters in its {what}; encode a space as %20")
    try:
        decoded = unquote(text, errors="strict")
    except UnicodeDecodeError as error:
        raise ValueError(f"has invalid UTF-8 in its {what}; {ENCODING_HINT}") from error
    if not one_line(decoded):
        raise ValueError(f"has a line break, or a leading or trailing space, in its {what}; remove it")
    return decoded


def _address(text: str, port: int, position: int) -> str:
    host, _, number = text.rpartition(":") if ":" in text else (text, "", str(port))
    if not re.fullmatch(r"[A-Za-z0-9_.-]+|\[[0-9A-Fa-f:.]+\]", host):
        raise ValueError(f"has no name or address as its host {position}; use host:port,host:port; {ENCODING_HINT}")
    if not re.fullmatch(r"[0-9]{1,5}", number) or not 0 < int(number) <= HIGHEST_PORT:
        raise ValueError(f"has no port from 1 to {HIGHEST_PORT} at its host {position}; {ENCODING_HINT}")
    return f"{host}:{number}"


def _options(query: str, kind: str) -> dict[str, str]:
    spellings = {name.lower(): name for name in OPTIONS[kind]}
    options = {spellings.get(name.lower(), name): value for name, value in parse_qsl(query, keep_blank_values=True)}
    if options.keys() - OPTIONS[kind].keys():
        allowed = ", ".join(sorted(OPTIONS[kind])) or "none"
        raise ValueError(f"has an option that is not supported (supported: {allowed}); {ENCODING_HINT}")
    wrong = sorted(name for name, value in options.items() if not one_line(value))
    if wrong:
        raise ValueError(f"has a line break, or a leading or trailing space, in its option {wrong[0]}; remove it")
    for name, value in options.items():
        allowed_values = OPTIONS[kind][name]
        if allowed_values and value not in allowed_values:
            raise ValueError(f"has an unsupported value in its option {name}; use {' or '.join(allowed_values)}")
    return options
