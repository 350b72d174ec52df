"""Filters of a rotation of secrets; plugins/module_utils/canopsis_rotation.py plans it."""

from __future__ import annotations

import base64
import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Any

import ansible.module_utils
from ansible.errors import AnsibleFilterError, AnsibleUndefinedVariable
from jinja2 import pass_context
from jinja2.runtime import Context

# On the controller Ansible finds our module_utils for modules only.
_OURS = str(Path(__file__).resolve().parents[1] / "module_utils")
if _OURS not in ansible.module_utils.__path__:
    ansible.module_utils.__path__.append(_OURS)

from ansible.module_utils import canopsis_rotation as rotation  # noqa: E402
from ansible.module_utils.canopsis_secrets import digest  # noqa: E402

Variables = Mapping[str, Any]


def previous(known: Variables | Context) -> dict[str, Any]:
    """Return the previous values by name; a local site has them in its own file. Raises AnsibleFilterError."""
    found = known.get("rotate_previous") or (known.get("canopsis_secrets") or {}).get("rotate_previous") or {}
    if not isinstance(found, Mapping):
        raise AnsibleFilterError("rotate_previous is refused; allowed: the previous value of each secret, by its name")
    return dict(found)


@pass_context
def in_use(known: Context, name: str) -> dict[str, Any]:
    """Return how the secret ``name`` is used just now: the fields of Use. Raises AnsibleUndefinedVariable."""
    if name not in known:
        raise AnsibleUndefinedVariable(f"'{name}' is undefined")
    state = rotation.State.of(known["rotate_state"]) if "rotate_state" in known else None
    found = rotation.use(name, known[name], previous(known).get(name, ""), state)
    return asdict(found) | {"accounts": list(found.accounts)}


@pass_context
def login(known: Context, name: str) -> str:
    """Return what changes with the password ``name`` and with the account that it is used for."""
    use = in_use(known, name)
    return f"{use['value']}{use['suffix']}"


@pass_context
def accounts(known: Context, users: Iterable[Variables], server: str) -> list[dict[str, Any]]:
    """Return the accounts that ``server`` (mongodb, rabbitmq) has for ``users`` just now, each with its password."""
    uses = ((user, in_use(known, f"{server}_{user['name']}_password")) for user in users)
    return [
        {**user, "name": user["name"] + suffix, "password": use["value"]}
        for user, use in uses
        for suffix in use["accounts"]
    ]


def spare_accounts(names: Iterable[str]) -> list[str]:
    """Return the accounts that the services ``names`` use during a rotation."""
    return [name + rotation.SPARE for name in names]


def _values(everybody: Iterable[Variables]) -> dict[str, str]:
    """Return the secrets of a site; an inventory may give each host only its own."""
    found: dict[str, str] = {}
    for known in everybody:
        found |= {name: str(known[name]) for name in rotation.NAMES if name not in found and known.get(name)}
    return found


def state_of(hosts: Iterable[str], hostvars: Mapping[str, Variables]) -> dict[str, Any]:
    """Return the ``state`` of the site, from what was read on ``hosts``, or a ``refusal``."""
    everybody = [hostvars[host] for host in hosts]
    old = {name: value for known in everybody for name, value in previous(known).items()}
    try:
        records = [_record(known) for known in everybody if "content" in known.get("rotate_read", {})]
        return {"state": asdict(rotation.observe(records, _values(everybody) if old else {}, old)), "refusal": ""}
    except ValueError as error:
        return {"state": {}, "refusal": str(error)}


def _record(known: Variables) -> rotation.Record:
    try:
        return rotation.Record(**json.loads(base64.b64decode(known["rotate_read"]["content"])))
    except (ValueError, TypeError) as error:
        where = f"{known['rotate_read']['source']} on {known['inventory_hostname']}"
        raise ValueError(f"{where} is damaged: delete it; the other hosts have a copy") from error


@pass_context
def plan_of(known: Context, state: Variables, which: str | list[str]) -> dict[str, Any]:
    """Return the fields of Plan for ``which``, with the digest of each ``lacking`` secret, or a ``refusal``."""
    groups = [group for group, hosts in known["groups"].items() if hosts]
    absent = rotation.absent_parts(groups, known["rotate_tls"], bool(known.get("tls_ca_file")))
    try:
        asked = rotation.chosen(which.split(",") if isinstance(which, str) else which, absent)
        found = rotation.plan(rotation.State.of(state), asked)
    except ValueError as error:
        return {"refusal": str(error)}
    values = _values(known["hostvars"][host] for host in known["groups"]["canopsis"])
    lacking = {name: digest(name, values[name]) for name in found.lacking}
    return asdict(found) | {"lacking": lacking, "refusal": ""}


def advanced(state: Variables, parts: Iterable[str], step: str, now: float) -> dict[str, Any]:
    """Return ``state`` in ``step`` of the rotation of ``parts``; the empty step ends it."""
    return asdict(rotation.advance(rotation.State.of(state), list(parts), step, now))


class FilterModule:
    """What Ansible loads."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filters by name."""
        return {
            "canopsis_in_use": in_use,
            "canopsis_login": login,
            "canopsis_accounts": accounts,
            "canopsis_spare_accounts": spare_accounts,
            "canopsis_rotation_state": state_of,
            "canopsis_rotation_plan": plan_of,
            "canopsis_rotation_advanced": advanced,
        }
