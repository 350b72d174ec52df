"""Filters of the role upgrade."""

from __future__ import annotations

import json
import re
import tarfile
from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import ansible.module_utils

# On the controller Ansible finds our module_utils for modules only; filters use the same planners.
_OURS = str(Path(__file__).resolve().parents[1] / "module_utils")
if _OURS not in ansible.module_utils.__path__:
    ansible.module_utils.__path__.append(_OURS)

from ansible.module_utils import canopsis_upgrade  # noqa: E402
from ansible.module_utils.canopsis_capacity import as_rows  # noqa: E402

_SERVER_FILES = {
    "mongodb": ("etc/mongodb.conf",),
    "rabbitmq": ("etc/rabbitmq/rabbitmq.conf", "etc/rabbitmq/rabbitmq-env.conf", "etc/rabbitmq/enabled_plugins"),
}
"""By role, the configuration files whose change restarts its server."""


def offered(text: str) -> dict[str, str]:
    """Return release by package from what `build-install.sh build --newest` says."""
    return dict(re.findall(r"(?m)^  offered +(\S+) (\S+)$", text))


def _installed_packages(known: Mapping[str, Any]) -> list[dict[str, Any]]:
    return [row for row in json.loads(known["environment_before"]["stdout"]) if row["installed"]]


def _own_mongod_version(known: Mapping[str, Any]) -> str:
    """Return the version of the operator's own mongod; empty if the host uses the bundled one."""
    found = re.search(r"v([\d.]+)", known.get("mongodb_version", {}).get("stdout", ""))
    return found[1] if found else ""


def _installed_host(name: str, known: Mapping[str, Any]) -> canopsis_upgrade.Host:
    """Return what is known of a host before anything is built."""
    rows = _installed_packages(known)
    changed_files = {path for role in _SERVER_FILES for path in known.get(f"{role}_files", {}).get("paths", ())}
    return canopsis_upgrade.Host(
        name,
        installed={row["name"]: row["version"] for row in rows},
        previous={row["name"]: row["previous"] for row in rows},
        held=[row["name"] for row in rows if row["held"] == "yes"],
        groups=list(known["group_names"]),
        reconfigured=[role for role, files in _SERVER_FILES.items() if changed_files.intersection(files)],
    )


def _host(name: str, known: Mapping[str, Any]) -> canopsis_upgrade.Host:
    releases = offered(known["environment_staged"]["stdout"])
    if own_version := _own_mongod_version(known):
        releases["mongod"] = own_version
    return replace(_installed_host(name, known), offered=releases, **known["upgrade_seen"]["seen"])


def preliminary_plan(names: Iterable[str], hostvars: Mapping[str, Any]) -> str:
    """Return the text of what can be planned without fetching or building anything."""
    hosts = []
    for name in names:
        known, expected = hostvars[name], {}
        for row in _installed_packages(known):
            if row["name"] == "canopsis" and row["outdated"]:
                expected["canopsis"] = "new"
            is_bundled_mongodb = row["name"] == "mongodb" and not _own_mongod_version(known)
            if is_bundled_mongodb and not row["version"].startswith(f"{row['pinned']}-"):
                expected["mongodb"] = row["pinned"]
        hosts.append(replace(_installed_host(name, known), offered=expected))
    text: str = canopsis_upgrade.preliminary_text(hosts)
    return text


def upgrade_plan(
    names: Iterable[str], hostvars: Mapping[str, Any], back: str, mirrored: bool, backup: bool
) -> dict[str, Any]:
    """Return the plan for the hosts ``names``, from what the role registered of each; see canopsis_upgrade."""
    hosts = [_host(name, hostvars[name]) for name in names]
    packages = back.replace(",", " ").split()
    made = (
        canopsis_upgrade.plan_back(hosts, packages)
        if packages
        else canopsis_upgrade.plan(hosts, mirrored=mirrored, backup=backup)
    )
    return asdict(made) | {
        "findings": as_rows(made.findings),
        "text": canopsis_upgrade.text(made),
        "final": any(step.final for step in made.steps),
        "back": bool(packages),
        "moving": any(host.moving for host in hosts),
    }


def _bundled(path: str) -> set[str] | None:
    """Return the systems that a bundle is for; None without a bundle."""
    if not path:
        return None
    try:
        with tarfile.open(Path(path).expanduser()) as bundle:
            kinds = (re.fullmatch(r"canopsis\.([a-z]+)-(.+)-[^-]+\.sources", name) for name in bundle.getnames())
            return {f"{kind[1]} {kind[2]}" for kind in kinds if kind}
    except tarfile.TarError:
        return set()


def _system(name: str, known: Mapping[str, Any]) -> canopsis_upgrade.System:
    rows = json.loads(known["upgrade_system_listed"].get("stdout", "[]"))
    return canopsis_upgrade.System(
        name,
        known["preflight_seen"]["system"],
        deployed=bool(rows),
        outdated=any(row.get("outdated", True) for row in rows if row["name"] == "canopsis"),
        begun=_has_begun(known),
        local=known.get("ansible_connection") == "local",
        bundle=_bundled(known.get("canopsis_bundle", "")),
    )


def _has_begun(known: Mapping[str, Any]) -> bool:
    return bool(known.get("upgrade_system_begun", {}).get("stat", {}).get("exists"))


def system_plan(names: Iterable[str], hostvars: Mapping[str, Any]) -> dict[str, Any]:
    """Return the ``hosts`` that get Debian 13, the plan as ``text``, and the ``findings`` against it."""
    made = canopsis_upgrade.plan_system([_system(name, hostvars[name]) for name in names])
    return {"hosts": made.old, "text": canopsis_upgrade.text(made), "findings": as_rows(made.findings)}


def unfinished_first(names: Iterable[str], hostvars: Mapping[str, Any]) -> list[str]:
    """Return the pattern of a play: no other host may stop while one is half upgraded."""
    return sorted(names, key=lambda name: not (name in hostvars and _has_begun(hostvars[name]))) or ["canopsis"]


class FilterModule:
    """What Ansible loads."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filters by name."""
        return {
            "canopsis_offered": offered,
            "canopsis_preliminary_plan": preliminary_plan,
            "canopsis_upgrade_plan": upgrade_plan,
            "canopsis_system_plan": system_plan,
            "canopsis_unfinished_first": unfinished_first,
        }
