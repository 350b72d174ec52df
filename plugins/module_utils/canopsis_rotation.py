"""Plans a rotation of secrets: its steps, and the value that each secret has during each step. No I/O.

Each step is compatible with the previous one, so hosts can advance one at a time. Every host stores the current step,
and every deployment follows it.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ansible_collections.canopsis.canopsis.plugins.module_utils.canopsis_secrets import digest

STEPS = ("trust", "sign", "retire")
"""Steps of a rotation: servers also accept the new value, clients switch to it, servers reject the old one."""

PARTS: dict[str, tuple[str, ...]] = {
    "database": ("mongodb_admin_password", "mongodb_engines_password", "mongodb_webserver_password"),
    "broker": (
        "rabbitmq_admin_password",
        "rabbitmq_engines_password",
        "rabbitmq_webserver_password",
        "rabbitmq_collectd_password",
    ),
    "keyfile": ("mongodb_keyfile",),
    "cookie": ("rabbitmq_erlang_cookie",),
    "api": ("webserver_session_secret", "webserver_admin_login_password", "webserver_admin_authkey"),
    "certificates": (),
    "authority": (),
}
"""The parts of a site that ``-e which=`` can select for rotation, each with the names of its secrets."""
NAMES = tuple(name for names in PARTS.values() for name in names)
TLS_PARTS = ("certificates", "authority")
SPARE = "-next"
"""Suffix of the temporary account that a service uses while the password of its own account changes."""

_REQUIRED_STEPS = {"database": STEPS, "broker": STEPS, "authority": STEPS, "keyfile": STEPS[::2], "api": STEPS[::2]}
"""The rotation steps that each part needs. A part that is not listed needs only the first step."""
_GROUPS = {"database": "mongodb", "keyfile": "mongodb", "broker": "rabbitmq", "cookie": "rabbitmq", "api": "webserver"}
_ROTATE_COMMAND = "canopsis-deploy rotate-secrets"


@dataclass(frozen=True)
class Record:
    """The progress of a secret rotation, stored on every host."""

    number: int = 0  # Incremented with each change.
    step: str = ""  # Empty between rotations.
    parts: list[str] = field(default_factory=list)
    since: int = 0  # Unix time. Certificates issued before it are replaced.
    moving: dict[str, list[str]] = field(default_factory=dict)  # By secret: digests of old and of old + new.
    retired: dict[str, list[str]] = field(default_factory=dict)  # The same, for finished rotations.


@dataclass(frozen=True)
class State:
    """The state of a site's secret rotation, derived from the progress saved on its hosts and from the inventory."""

    record: Record = field(default_factory=Record)  # The newest record on any host.
    waiting: dict[str, list[str]] = field(default_factory=dict)  # Digests of secrets whose rotation has not started.
    given: bool = False  # The inventory has an old value for at least one secret.

    @classmethod
    def of(cls, plain: Mapping[str, Any]) -> State:
        """Rebuild a state from the dictionary that ``dataclasses.asdict`` made of it."""
        # Convert to plain types, because Ansible's list and dict subclasses cannot be copied.
        own = json.loads(json.dumps(plain))
        return cls(**own | {"record": Record(**own["record"])})


@dataclass(frozen=True)
class Plan:
    """The remaining work of a secret rotation."""

    parts: list[str] = field(default_factory=list)
    steps: list[str] = field(default_factory=list)
    lacking: list[str] = field(default_factory=list)  # Secrets that still need a new value.


@dataclass(frozen=True)
class SecretUsage:
    """Which values of one secret clients and servers use in the current rotation step, and under which accounts."""

    value: str  # The value that clients present.
    too: str = ""  # A second value that servers also accept.
    other: str = ""  # A value that a server may still have instead.
    suffix: str = ""  # Suffix of the account name that clients use.
    accounts: tuple[str, ...] = ("",)  # Suffixes of the accounts whose password is `value`.


def observe(records: Iterable[Record], new: Mapping[str, str], previous: Mapping[str, object]) -> State:
    """Derive the rotation state from the progress saved on each host and the inventory's new and previous secrets.

    Raises ValueError if they conflict.
    """
    record = max(records, key=lambda candidate: candidate.number, default=Record())
    pairs = {name: _digest_pair(name, old, new) for name, old in sorted(previous.items())}
    for name, pair in pairs.items():
        retired_pair = record.retired.get(name, pair)
        reuses_retired_value = pair != retired_pair and pair[0] == retired_pair[0]
        if reuses_retired_value:
            raise ValueError(f"rotate_previous has a value of {name} that was retired already: take it out")
    pending = {name: pair for name, pair in pairs.items() if record.retired.get(name) != pair}
    if record.step and pending != record.moving:
        names = sorted(name for name in {*pending, *record.moving} if pending.get(name) != record.moving.get(name))
        raise ValueError(
            f"a rotation of {', '.join(record.parts)} is under way, and it began with other values of "
            f"{', '.join(names)}: put the new and the previous ones back, and finish it with {_ROTATE_COMMAND}"
        )
    return State(record, {} if record.step else pending, bool(previous))


def _digest_pair(name: str, old: object, new: Mapping[str, str]) -> list[str]:
    if name not in new:
        raise ValueError(f"rotate_previous names {name}, which is not a secret to rotate; use one of: {', '.join(new)}")
    if not isinstance(old, str) or not old or old == new[name]:
        raise ValueError(f"rotate_previous needs the old value of {name}, and {name} needs a different new value")
    return [digest(name, old), digest(name, old, new[name])]


def absent_parts(groups: Collection[str], tls: bool, own_certificates: bool) -> dict[str, str]:
    """Return the secret groups that this site cannot rotate, such as certificates without TLS, each with the reason."""
    reasons = {part: f"the group {group} has no host" for part, group in _GROUPS.items() if group not in groups}
    if own_certificates:
        reasons |= dict.fromkeys(
            TLS_PARTS, "tls_ca_file names your own certificates; docs/secrets.md says how to replace them"
        )
    return reasons if tls else reasons | dict.fromkeys(TLS_PARTS, "canopsis_tls is off")


def parse_parts(which: Iterable[str], absent: Mapping[str, str]) -> list[str]:
    """Validate the secret groups selected with ``-e which=``, and return them in rotation order. Raises ValueError."""
    words = {word.strip() for word in which} - {""}
    for word in sorted(words - {"all"}):
        if word not in PARTS:
            raise ValueError(f"which={word} is not valid; use all, or some of {','.join(PARTS)}")
        if word in absent:
            raise ValueError(f"which={word} cannot be rotated, because {absent[word]}: leave it out")
    return [part for part in PARTS if part in words or ("all" in words and part not in absent)]


def plan(state: State, requested: list[str]) -> Plan:
    """Return the remaining steps to rotate the requested parts (groups of secrets). Raises ValueError.

    With no part requested, rotate the secrets that have both an old and a new value in the inventory.
    """
    record = state.record
    if record.step:
        if requested and requested != record.parts:
            raise ValueError(
                f"a rotation of {','.join(record.parts)} is under way: finish it first, with {_ROTATE_COMMAND}"
            )
        return Plan(record.parts, _steps(record.parts, record.step))
    waiting = [part for part, names in PARTS.items() if state.waiting.keys() & set(names)]
    if state.given and not waiting:
        _require_already_rotated(record, requested)
        return Plan()
    if not requested and not waiting:
        raise ValueError(f"no rotation is under way; name what to rotate: -e which=all, or some of {','.join(PARTS)}")
    if left := [part for part in waiting if requested and part not in requested]:
        raise ValueError(f"secrets of {','.join(left)} have a previous value already: add them to -e which=")
    parts = requested or waiting
    # If the operator supplied values for a part, rotate only those, even if that is a single password.
    return Plan(parts, _steps(parts, STEPS[0]), [name for part in parts if part not in waiting for name in PARTS[part]])


def _require_already_rotated(record: Record, requested: list[str]) -> None:
    if other := [part for part in requested if part not in record.parts]:
        raise ValueError(
            f"which names {','.join(other)}, but rotate_previous is left over from the last rotation: "
            f"take it out, or run {_ROTATE_COMMAND} without which"
        )


def _steps(parts: Iterable[str], first: str) -> list[str]:
    needed = {step for part in parts for step in _REQUIRED_STEPS.get(part, STEPS[:1])}
    return [step for step in STEPS[STEPS.index(first) :] if step in needed]


def advance(state: State, parts: list[str], step: str, now: float) -> State:
    """Return the rotation state after the secret groups ``parts`` enter ``step``. An empty step ends the rotation."""
    record = state.record
    if step == record.step:
        return state
    if not record.step:
        record = replace(record, parts=parts, since=int(now), moving=state.waiting)
    if not step:
        record = replace(record, moving={}, retired=record.retired | record.moving)
    return State(replace(record, number=record.number + 1, step=step), {}, state.given)


def use(name: str, new: str, old: str, state: State | None) -> SecretUsage:
    """Return which value of a secret (old or new) clients send, and which servers accept, in this rotation step.

    ``state`` is None if the playbook did not read the rotation's progress from the hosts.
    """
    if state is None:
        return SecretUsage(new, other=old)
    if name in state.waiting:
        return SecretUsage(old, other=new)
    if name not in state.record.moving:
        return SecretUsage(new)
    if state.record.step == "trust":
        return SecretUsage(new, too=old, other=old, suffix=SPARE, accounts=(SPARE,))
    if state.record.step == "sign":
        return SecretUsage(new, too=old, accounts=("", SPARE))
    return SecretUsage(new)
