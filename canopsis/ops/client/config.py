"""Exports, plans and applies the configuration through the API, for the commands and the Ansible module."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import msgspec

from canopsis.core.config.plan import ItemChange, Plan
from canopsis.errors import SiteError
from canopsis.ops.client.apiclient import PREFIX, Api
from canopsis.ops.configuration.files import client
from canopsis.ops.formats.config_files import Located
from canopsis.ops.prefix import Prefix

_PATH = f"{PREFIX}/config"
_PATIENCE = 300.0
"""Seconds to wait at least: a busy server needs longer for thousands of items than for any other call."""


def connect(prefix: Prefix) -> Api:
    """Return the client of a site. Raises SiteError, ConfigError."""
    settings = client(prefix)
    return Api(replace(settings, timeout=max(settings.timeout, _PATIENCE)))


def export(api: Api, query: Mapping[str, object], *, secrets: bool = False) -> list[dict[str, Any]]:
    """Return the exported kinds. Raises SiteError."""
    method, path = ("POST", f"{_PATH}/export-secrets") if secrets else ("GET", _PATH)
    found: list[dict[str, Any]] = api.data(method, path, query=query)
    return found


def send(api: Api, verb: str, items: Sequence[Located], options: Mapping[str, object]) -> Plan:
    """Return the answer to ``plan`` or ``apply``; if items are refused, an unapplied plan. Raises SiteError."""
    given = {name: value for name, value in options.items() if value}
    body = msgspec.json.encode({"items": [each.item.document for each in items]} | given)
    answer = api.call("POST", f"{_PATH}/{verb}", body)
    if answer.good:
        return msgspec.convert(answer.json()["data"][0], Plan)
    if answer.status == 400 and (refused := answer.json().get("refused")):
        return Plan(msgspec.convert(refused, list[ItemChange]), 0, 0, "")
    hint = f"; {verb} one kind or one file at a time" if answer.status == 413 else ""
    raise SiteError(f"cannot {verb} the configuration: {answer.problem()}{hint}")


def refusals(plan: Plan, items: Sequence[Located]) -> list[str]:
    """Return a line for each refused item, with the files that have it."""
    files: dict[tuple[str, str], dict[str, None]] = {(each.kind, each.id): {} for each in plan.refused}
    for item, file in items:
        files.get((item.kind, item.id), {})[file] = None
    places = {key: f"{', '.join(names)}: " if names else "" for key, names in files.items()}
    return [f"{places[each.kind, each.id]}{each.kind} {each.id}: {each.reason}" for each in plan.refused]
