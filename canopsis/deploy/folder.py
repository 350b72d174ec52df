"""Implements ``canopsis-deploy init``, which creates a site's folder with hosts, variables and ``ansible.cfg``."""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from canopsis.deploy.home import CONFIG
from canopsis.errors import InputError, SiteError

MARK = "# Made by canopsis-deploy init; it renews the paths and keeps the rest."
HOSTS = "hosts.yml"
SECRETS = Path("group_vars", "canopsis", "secrets.yml")
TLS = Path("group_vars", "canopsis", "tls")
VARIABLES = Path("group_vars", "canopsis", "main.yml")
LOCAL_SAMPLE = "local"
"""The sample inventory whose secrets file is safe to copy: it only refers to secrets that the host generates."""

_LOGIN = re.compile(r"(?m)^ansible_user: .*$")
PATHS = {
    "roles_path": "roles",
    "library": "plugins/modules",
    "module_utils": "plugins/module_utils",
    "filter_plugins": "plugins/filter",
    "become_plugins": "plugins/become",
    "callback_plugins": "plugins/callback",
}


@dataclass(frozen=True, slots=True)
class InitResult:
    """The files that ``canopsis-deploy init`` wrote and those that it kept, relative to the site's folder."""

    wrote: list[str]
    kept: list[str]


def samples(home: Path) -> list[str]:
    return sorted(path.parent.name for path in (home / "inventories").glob(f"*/{HOSTS}"))


def init(home: Path, folder: Path, sample: str, user: str = "") -> InitResult:
    """Copy a sample inventory into a folder that has none yet, and create or update its ``ansible.cfg``.

    ``user`` is the SSH user, or empty for the sample's default. Raises InputError for an unknown sample or an unusable
    user, and SiteError if the folder has an ``ansible.cfg`` that this command did not create.
    """
    if sample not in samples(home):
        raise InputError.unknown("--inventory", sample, ", ".join(samples(home)))
    if user:
        _check_user(home / "inventories" / sample, folder, user)
    config = folder / CONFIG
    if config.exists() and MARK not in config.read_text(encoding="utf-8"):
        raise SiteError(f"{config} was not created by canopsis-deploy: choose an empty folder, or move that file away")
    _reject_colon(home)
    result = InitResult([], [])
    fresh = not (folder / HOSTS).exists()
    for name, path in inventory_files(home / "inventories" / sample):
        if fresh and not (folder / name).exists():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(path, folder / name)
            if user and name == VARIABLES:
                _put_user(folder / name, user)
            result.wrote.append(str(name))
        elif (folder / name).exists():
            result.kept.append(str(name))
    folder.mkdir(parents=True, exist_ok=True)
    before = config.read_text(encoding="utf-8") if config.exists() else (home / CONFIG).read_text(encoding="utf-8")
    config.write_text(configuration(before, home), encoding="utf-8")
    result.wrote.append(CONFIG)
    return result


def _check_user(sample: Path, folder: Path, user: str) -> None:
    """Validate the ``--user`` option of ``canopsis-deploy init``, an SSH user name. Raises InputError.

    It is also rejected if it would have no effect: the sample uses no SSH, or the folder already has an inventory.
    """
    if not re.fullmatch(r"[a-z_][a-z0-9_.-]*", user):
        raise InputError("--user", user, "a user name: lower-case letters, digits, _ . and -")
    if not _LOGIN.search((sample / VARIABLES).read_text(encoding="utf-8")):
        allowed = f"no user, with --inventory {sample.name}: it deploys here, without SSH"
        problem = f"--inventory {sample.name} deploys here, without SSH"
        raise InputError("--user", user, allowed, problem=problem, advice="Remove --user")
    if (folder / HOSTS).exists() or (folder / VARIABLES).exists():
        allowed = f"a new folder; set ansible_user in {folder / VARIABLES}, which is kept"
        advice = f"Set ansible_user in {folder / VARIABLES}"
        raise InputError("--user", user, allowed, problem="the folder already has an inventory", advice=advice)


def _put_user(path: Path, user: str) -> None:
    path.write_text(_LOGIN.sub(f"ansible_user: {user}", path.read_text(encoding="utf-8")), encoding="utf-8")


def _reject_colon(home: Path) -> None:
    if ":" in str(home):
        raise SiteError(f"{home}: Ansible cannot use a path with a colon; install Canopsis in another folder")


def ssh_user_of(folder: Path) -> str:
    path = folder / VARIABLES
    match = _LOGIN.search(path.read_text(encoding="utf-8")) if path.is_file() else None
    return match[0].partition(": ")[2] if match else ""


def inventory_files(sample: Path) -> Iterator[tuple[Path, Path]]:
    """Yield the relative and the full path of each file of a sample inventory."""
    for path in sorted(sample.rglob("*")):
        name = path.relative_to(sample)
        # Secrets and keys that were generated in a checkout belong to another site.
        is_generated = name.is_relative_to(TLS) or (name == SECRETS and sample.name != LOCAL_SAMPLE)
        if path.is_file() and not is_generated:
            yield name, path


def configuration(text: str, home: Path) -> str:
    """Update the role and plugin paths in the text of an ``ansible.cfg``, keeping the other settings."""
    lines = text.splitlines()
    for key, path in PATHS.items():
        lines = [re.sub(rf"^{key}\s*=.*", lambda _, k=key, p=path: f"{k} = {home / p}", line) for line in lines]  # type: ignore[misc]
    if MARK not in lines:
        lines = [MARK, *(re.sub(r"^inventory\s*=.*", f"inventory = {HOSTS}", line) for line in lines)]
    return "\n".join(lines) + "\n"
