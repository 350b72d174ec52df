"""Plans a rotation of secrets: which steps it takes, and which values hold in each. Pure.

Every step works beside the one before it, so hosts may get there one by one. The hosts keep a record of the step, and
every deployment obeys it.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ansible.module_utils.canopsis_secrets import digest

STEPS = ("trust", "sign", "retire")
"""Servers take the new value too; everybody shows it; the old one is refused."""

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
"""What ``which`` may name, with the secrets of each."""
NAMES = tuple(name for names in PARTS.values() for name in names)
OF_TLS = ("certificates", "authority")
SPARE = "-next"
"""Ends the name of the account that a service uses while its own gets the new password."""

_NEEDS = {"database": STEPS, "broker": STEPS, "authority": STEPS, "keyfile": STEPS[::2], "api": STEPS[::2]}
"""The steps that change something; other parts are done in the first."""
_GROUPS = {"database": "mongodb", "keyfile": "mongodb", "broker": "rabbitmq", "cookie": "rabbitmq", "api": "webserver"}
_AGAIN = "canopsis-deploy rotate-secrets"


@dataclass(frozen=True)
class Record:
    """What every host keeps. ``number`` grows with each change; ``step`` is empty between rotations.

    ``moving`` and ``retired`` hold, by the name of a secret, the digests of its previous value and of both values.
    Certificates that were made before ``since`` (seconds since the epoch) are replaced.
    """

    number: int = 0
    step: str = ""
    parts: list[str] = field(default_factory=list)
    since: int = 0
    moving: dict[str, list[str]] = field(default_factory=dict)
    retired: dict[str, list[str]] = field(default_factory=dict)


@dataclass(frozen=True)
class State:
    """The newest record, the digests of the secrets whose rotation has not begun, and whether any has two values."""

    record: Record = field(default_factory=Record)
    waiting: dict[str, list[str]] = field(default_factory=dict)
    given: bool = False

    @classmethod
    def of(cls, plain: Mapping[str, Any]) -> State:
        """Return the state that ``asdict`` was given."""
        # Ansible's own lists and dictionaries cannot be copied.
        own = json.loads(json.dumps(plain))
        return cls(**own | {"record": Record(**own["record"])})


@dataclass(frozen=True)
class Plan:
    """The ``steps`` that are left for ``parts``, and the secrets of them that are ``lacking`` a second value."""

    parts: list[str] = field(default_factory=list)
    steps: list[str] = field(default_factory=list)
    lacking: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Use:
    """A secret just now: the ``value`` to show, one that is taken ``too``, and an ``other`` that may still be set.

    ``suffix`` ends the name of the account to use; ``accounts`` are the suffixes of those that have ``value``.
    """

    value: str
    too: str = ""
    other: str = ""
    suffix: str = ""
    accounts: tuple[str, ...] = ("",)


def observe(records: Iterable[Record], new: Mapping[str, str], previous: Mapping[str, object]) -> State:
    """Return where the site is, from the records of its hosts and the values of the inventory. Raises ValueError."""
    record = max(records, key=lambda each: each.number, default=Record())
    pairs = {name: _pair(name, old, new) for name, old in sorted(previous.items())}
    for name, pair in pairs.items():
        if pair != (done := record.retired.get(name, pair)) and pair[0] == done[0]:
            raise ValueError(f"rotate_previous has a value of {name} that was retired already: take it out")
    pending = {name: pair for name, pair in pairs.items() if record.retired.get(name) != pair}
    if record.step and pending != record.moving:
        names = sorted(name for name in {*pending, *record.moving} if pending.get(name) != record.moving.get(name))
        raise ValueError(
            f"a rotation of {', '.join(record.parts)} is under way, and it began with other values of "
            f"{', '.join(names)}: put the new and the previous ones back, and finish it with {_AGAIN}"
        )
    return State(record, {} if record.step else pending, bool(previous))


def _pair(name: str, old: object, new: Mapping[str, str]) -> list[str]:
    if name not in new:
        raise ValueError(f"rotate_previous names {name}; allowed: {', '.join(new)}")
    if not isinstance(old, str) or not old or old == new[name]:
        raise ValueError(f"rotate_previous needs the text that {name} had before, and {name} a new one")
    return [digest(name, old), digest(name, old, new[name])]


def absent_parts(groups: Collection[str], tls: bool, own_certificates: bool) -> dict[str, str]:
    """Return why a site with hosts in ``groups`` cannot rotate a part, by part."""
    found = {part: f"the group {group} has no host" for part, group in _GROUPS.items() if group not in groups}
    if own_certificates:
        found |= dict.fromkeys(OF_TLS, "tls_ca_file names your own certificates; docs/tls.md says how to replace them")
    return found if tls else found | dict.fromkeys(OF_TLS, "canopsis_tls is off")


def chosen(which: Iterable[str], absent: Mapping[str, str]) -> list[str]:
    """Return the parts that ``which`` names, in their order. Raises ValueError."""
    words = {word.strip() for word in which} - {""}
    for word in sorted(words - {"all"}):
        if word not in PARTS:
            raise ValueError(f"which names {word}; allowed: all, or some of {','.join(PARTS)}")
        if word in absent:
            raise ValueError(f"which names {word}, but {absent[word]}: leave it out")
    return [part for part in PARTS if part in words or ("all" in words and part not in absent)]


def plan(state: State, asked: list[str]) -> Plan:
    """Return what is left to do of the parts ``asked``; without any, of what has two values. Raises ValueError."""
    record = state.record
    if record.step:
        if asked and asked != record.parts:
            raise ValueError(f"a rotation of {','.join(record.parts)} is under way: finish it first, with {_AGAIN}")
        return Plan(record.parts, _steps(record.parts, record.step))
    waiting = [part for part, names in PARTS.items() if state.waiting.keys() & set(names)]
    if state.given and not waiting:
        _demand_done(record, asked)
        return Plan()
    if not asked and not waiting:
        raise ValueError(f"no rotation is under way; name what to rotate: -e which=all, or some of {','.join(PARTS)}")
    if left := [part for part in waiting if asked and part not in asked]:
        raise ValueError(f"secrets of {','.join(left)} have a previous value already: add that to which")
    parts = asked or waiting
    # An operator who gives values may rotate one password of a part.
    return Plan(parts, _steps(parts, STEPS[0]), [name for part in parts if part not in waiting for name in PARTS[part]])


def _demand_done(record: Record, asked: list[str]) -> None:
    if other := [part for part in asked if part not in record.parts]:
        raise ValueError(
            f"which names {','.join(other)}, but rotate_previous is still that of the last rotation: "
            f"take it out, or run {_AGAIN} without which"
        )


def _steps(parts: Iterable[str], first: str) -> list[str]:
    needed = {step for part in parts for step in _NEEDS.get(part, STEPS[:1])}
    return [step for step in STEPS[STEPS.index(first) :] if step in needed]


def advance(state: State, parts: list[str], step: str, now: float) -> State:
    """Return the state in ``step`` of the rotation of ``parts``; the empty step ends it."""
    record = state.record
    if step == record.step:
        return state
    if not record.step:
        record = replace(record, parts=parts, since=int(now), moving=state.waiting)
    if not step:
        record = replace(record, moving={}, retired=record.retired | record.moving)
    return State(replace(record, number=record.number + 1, step=step), {}, state.given)


def use(name: str, new: str, old: str, state: State | None) -> Use:
    """Return how the secret ``name`` is used in ``state``; None is a playbook that has not read the record."""
    if state is None:
        return Use(new, other=old)
    if name in state.waiting:
        return Use(old, other=new)
    if name not in state.record.moving:
        return Use(new)
    if state.record.step == "trust":
        return Use(new, too=old, other=old, suffix=SPARE, accounts=(SPARE,))
    return Use(new, too=old, accounts=("", SPARE)) if state.record.step == "sign" else Use(new)
