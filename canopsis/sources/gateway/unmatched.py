"""Groups the gateway messages that produced no event, and drafts a mapping rule (mapper) from an example."""

from __future__ import annotations

import re
from typing import Any

from canopsis.sources.gateway import Message
from canopsis.sources.gateway.standard_traps import EXPIRES_SOON

_MAX_WORDS = 12
_MAX_TEXT = 200
_ANY = "*"
_REGEX_SPECIAL = re.compile(r"[\\.+*?()|\[\]{}^$]")


def _words(text: object) -> list[str]:
    """Return the first words of a text. Words with digits vary between messages, so they become a placeholder."""
    words = str(text or "")[:_MAX_TEXT].split()[:_MAX_WORDS]
    return [_ANY if any(map(str.isdigit, word)) else word for word in words]


def pattern_of(message: Message) -> str:
    """Return a key for grouping similar messages, such as a trap's name or the first words of a syslog line."""
    if message["kind"] == "snmp":
        return str(message.get("name") or message.get("oid"))[:_MAX_TEXT]
    if message["kind"] == "event":
        return f"event from {message.get('sender')}"[:_MAX_TEXT]
    origin, text = ("from", "subject") if message["kind"] == "mail" else ("app", "message")
    label = str(message.get(origin) or "")[:_MAX_TEXT]
    return " ".join([*([f"{label}:"] if label else []), *_words(message.get(text))])


def _regex(text: object) -> str:
    parts = (r"\S+" if word == _ANY else _REGEX_SPECIAL.sub(r"\\\g<0>", word) for word in _words(text))
    return r"^\s*" + r"\s+".join(parts)


def draft_mapper(example: Message) -> dict[str, Any]:
    """Draft a mapping rule that opens a warning for messages like ``example``, and has the example as a test case."""
    kind = example["kind"]
    conditions: dict[str, Any]
    fields: dict[str, Any]
    if kind == "snmp":
        label = example.get("name") or example.get("oid")
        conditions, output = {"oid": example.get("oid")}, "{{ name or oid }}: {{ values|join(', ') }}"
        fields = {"component": "$.host", "resource": f"{label} {{{{ index }}}}", "output": output}
    elif kind == "mail":
        label = " ".join(word for word in _words(example.get("subject")) if word != _ANY)
        conditions = {"from": example.get("from"), "subject": {"$regex": _regex(example.get("subject"))}}
        component = {"from": ["$.from", "$.host"]}
        fields = {"component": component, "resource": "mail", "output": "$.subject", "long_output": "$.body"}
    else:
        label = example.get("app") or kind
        conditions = {"app": example.get("app"), "message": {"$regex": _regex(example.get("message"))}}
        fields = {"component": "$.host", "resource": {"from": "$.app", "default": kind}, "output": "$.message"}
    return {
        "id": re.sub(r"[^A-Za-z0-9.]+", "-", f"{kind}-{label}")[:64].strip("-"),
        "pattern": {"kind": kind} | conditions,
        "fields": fields | {"state": 1} | EXPIRES_SOON,
        "tests": [{"name": "the example", "payload": example, "events": [{"state": 1}]}],
    }
