"""Plans the management API requests that set RabbitMQ's users, permissions and policies. No I/O."""

from __future__ import annotations

import base64
import binascii
import hashlib
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

_HASHES = {
    "rabbit_password_hashing_sha256": hashlib.sha256,
    "rabbit_password_hashing_sha512": hashlib.sha512,
}
_SALT_BYTES = 4
_LAST_MIRRORED = (3, 13)
QUEUES = r"^Engine_"
"""Pattern that matches the names of the queues that engines declare."""
_MIRROR_POLICY = "ha"
_DELIVERY_POLICY = "deliveries"
_SAMPLE_ENGINE_QUEUE = "Engine_cleaner_events"
_UNLIMITED = {"delivery-limit": 1_000_000}
"""A policy that in effect disables RabbitMQ 4's limit of 20 deliveries, which also applies to older queues.
Not every 4.x accepts "unlimited" in a policy. The engines set poison messages aside themselves.
"""


@dataclass(frozen=True)
class Request:
    """One request to RabbitMQ's management API."""

    method: str
    path: str
    says: str  # Description for the operator; never contains a password.
    body: Mapping[str, Any] = field(default_factory=dict)


def password_matches(stored: str, algorithm: str, password: str) -> bool:
    """Return whether ``password`` matches ``stored``, a salted Base64 hash in RabbitMQ's format."""
    hashing = _HASHES.get(algorithm)
    if hashing is None:
        return False
    try:
        raw = base64.b64decode(stored, validate=True)
    except (binascii.Error, ValueError):
        return False
    return len(raw) > _SALT_BYTES and hashing(raw[:_SALT_BYTES] + password.encode()).digest() == raw[_SALT_BYTES:]


def plan_users(
    present: Sequence[Mapping[str, Any]], wanted: Sequence[Mapping[str, Any]], absent: Sequence[str]
) -> list[Request]:
    """Return the requests that create or update the ``wanted`` users and delete any others listed in ``absent``."""
    known = {user["name"]: user for user in present}
    requests = [_user(known.get(user["name"]), user) for user in wanted]
    unwanted = known.keys() - {user["name"] for user in wanted}
    gone = [
        Request("DELETE", f"/users/{_quote_segment(name)}", f"delete user {name}")
        for name in absent
        if name in unwanted
    ]
    return [request for request in requests if request] + gone


def _user(old: Mapping[str, Any] | None, wanted: Mapping[str, Any]) -> Request | None:
    name, tags = wanted["name"], wanted.get("tags", "")
    body = {"password": wanted["password"], "tags": tags}
    path = f"/users/{_quote_segment(name)}"
    if old is None:
        return Request("PUT", path, f"add user {name}", body)
    if not password_matches(old.get("password_hash", ""), old.get("hashing_algorithm", ""), wanted["password"]):
        return Request("PUT", path, f"change the password of user {name}", body)
    if _tags(old.get("tags", "")) != _tags(tags):
        return Request("PUT", path, f"change the tags of user {name}", body)
    return None


def plan_vhost(present: Sequence[Mapping[str, Any]], name: str) -> list[Request]:
    """Return the request that creates a RabbitMQ virtual host, or an empty list if it exists."""
    if any(vhost["name"] == name for vhost in present):
        return []
    return [Request("PUT", f"/vhosts/{_quote_segment(name)}", f"add virtual host {name}")]


def plan_permissions(
    present: Sequence[Mapping[str, Any]], vhost: str, wanted: Sequence[Mapping[str, Any]]
) -> list[Request]:
    """Return the requests that set each user's configure, write and read patterns, where they differ."""
    known = {(row["user"], row["vhost"]): _rights(row) for row in present}
    return [
        Request(
            "PUT",
            f"/permissions/{_quote_segment(vhost)}/{_quote_segment(user['name'])}",
            f"set the permissions of user {user['name']}",
            _rights(user),
        )
        for user in wanted
        if known.get((user["name"], vhost)) != _rights(user)
    ]


def plan_policies(
    present: Sequence[Mapping[str, Any]], vhost: str, wanted: Sequence[Mapping[str, Any]]
) -> list[Request]:
    """Return the requests that set the ``wanted`` policies and delete all others in the virtual host."""
    known = {row["name"]: _policy(row) for row in present if row["vhost"] == vhost}
    names = {policy["name"] for policy in wanted}
    changes = [
        Request("PUT", _policy_path(vhost, policy["name"]), f"set policy {policy['name']}", _policy(policy))
        for policy in wanted
        if known.get(policy["name"]) != _policy(policy)
    ]
    gone = sorted(set(known) - names)
    return changes + [Request("DELETE", _policy_path(vhost, name), f"delete policy {name}") for name in gone]


def ha_refusal(mode: str, version: str) -> str:
    """Return an error if this RabbitMQ version does not support the queue mode (quorum or classic), else ''."""
    release = tuple(int(part) for part in version.split(".")[:2] if part.isdigit())
    if mode == "classic" and release > _LAST_MIRRORED:
        return f"rabbitmq_ha_mode is classic, and RabbitMQ {version} has no mirrored queues: set it to quorum"
    return ""


def unmirror_refusal(
    mode: str, version: str, policies: Sequence[Mapping[str, Any]], queues: Sequence[Mapping[str, Any]]
) -> str:
    """Return an error if switching to quorum mode would leave mirrored classic queues with one copy, else ''."""
    mirrored = not ha_refusal("classic", version) and any(policy["name"] == _MIRROR_POLICY for policy in policies)
    if mode == "classic" or not mirrored:
        return ""
    names = sorted(
        queue["name"] for queue in queues if queue.get("type") == "classic" and re.match(QUEUES, queue["name"])
    )
    if not names:
        return ""
    return (
        f"{', '.join(names)} would have one copy each with rabbitmq_ha_mode quorum: a queue keeps its type. Stop the "
        "engines when they are empty, delete them (rabbitmqctl delete_queue NAME -p VHOST --if-empty), run this again"
    )


def site_policies(mode: str, nodes: int, own: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Return the site's RabbitMQ policies: the built-in ones, followed by the operator's ``own``.

    For quorum queues, a built-in policy raises RabbitMQ's limit on redeliveries. RabbitMQ applies only one policy to a
    queue, so that limit is also added to each of the operator's policies that covers the Canopsis queues.
    """
    if mode == "classic":
        return [*ha_policies(mode, nodes), *map(dict, own)]
    delivery_policy = {
        "name": _DELIVERY_POLICY,
        "pattern": QUEUES,
        "definition": _UNLIMITED,
        "priority": -1,
        "apply-to": "queues",
    }
    return [delivery_policy, *({**policy, "definition": _definition(policy)} for policy in own)]


def _definition(policy: Mapping[str, Any]) -> dict[str, Any]:
    covers_engine_queues = policy.get("apply-to", "all") in ("all", "queues", "quorum_queues") and re.search(
        policy["pattern"], _SAMPLE_ENGINE_QUEUE
    )
    return {**(_UNLIMITED if covers_engine_queues else {}), **policy["definition"]}


def ha_policies(mode: str, nodes: int) -> list[dict[str, Any]]:
    """Return the policy that mirrors classic queues to a majority of the nodes. Quorum mode needs none."""
    if mode != "classic" or nodes < 2:
        return []
    definition = {
        "ha-mode": "exactly",
        "ha-params": nodes // 2 + 1,
        "ha-sync-mode": "automatic",
        "ha-promote-on-shutdown": "when-synced",
        "ha-promote-on-failure": "when-synced",
    }
    return [{"name": _MIRROR_POLICY, "pattern": QUEUES, "definition": definition, "priority": 0, "apply-to": "queues"}]


def _rights(row: Mapping[str, Any]) -> dict[str, str]:
    return {right: row[right] for right in ("configure", "write", "read")}


def _policy(row: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "pattern": row["pattern"],
        "definition": dict(row["definition"]),
        "priority": row.get("priority", 0),
        "apply-to": row.get("apply-to", "all"),
    }


def _policy_path(vhost: str, name: str) -> str:
    return f"/policies/{_quote_segment(vhost)}/{_quote_segment(name)}"


def _tags(tags: str | Sequence[str]) -> set[str]:
    parts = tags.split(",") if isinstance(tags, str) else tags
    return {part.strip() for part in parts if part.strip()}


def _quote_segment(text: str) -> str:
    return quote(text, safe="")
