"""A Jinja filter that reads the playbooks, the inventory and the SSH key of the job runner on the controller."""

from __future__ import annotations

import base64
import os
from collections.abc import Callable
from configparser import ConfigParser
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any

import yaml
from ansible.errors import AnsibleError, AnsibleFilterError
from ansible.parsing.dataloader import DataLoader
from ansible.parsing.vault import VaultLib, VaultSecretsContext, get_file_vault_secret
from ansible.utils.display import Display

MAX_MEGABYTES = 100
"""All files travel in the arguments of one task."""

_DEFAULT_INVENTORY = b"localhost ansible_connection=local ansible_python_interpreter=auto_silent\n"
_VAULT_HEADER = b"$ANSIBLE_VAULT;"
_CONTENT_FOLDERS = {"files", "templates"}
"""Tasks copy what is in these folders to hosts, so modes and hidden files such as .htaccess count there."""


class VaultReader:
    """Decrypts files with the passwords of this deployment, or with those that the playbooks' ansible.cfg names."""

    def __init__(self, project: Path | None) -> None:
        self._project = project

    def read(self, path: Path) -> bytes:
        content = path.read_bytes()
        try:
            if content.startswith(_VAULT_HEADER):
                content = self._vault.decrypt(content)
            if _VAULT_HEADER in content and path.suffix in ("", ".yml", ".yaml"):
                # A file that is not YAML has no values that Ansible would decrypt.
                with suppress(yaml.YAMLError, UnicodeDecodeError):
                    content = self._decrypt_values(content.decode()).encode()
        except AnsibleError:
            message = f"{path} cannot be decrypted for the runner. Deploy with its --vault-password-file."
            raise AnsibleFilterError(message) from None
        return content

    def _decrypt_values(self, text: str) -> str:
        for event in reversed(list(yaml.parse(text, yaml.SafeLoader))):
            if isinstance(event, yaml.ScalarEvent) and event.tag == "!vault" and event.start_mark and event.end_mark:
                value = self._vault.decrypt(event.value).decode()
                quoted = yaml.safe_dump(value, default_style='"', width=float("inf"))
                anchor = f"&{event.anchor} " if event.anchor else ""
                # Ansible does not evaluate {{ }} in an encrypted value.
                text = f"{text[: event.start_mark.index]}{anchor}!unsafe {quoted}{text[event.end_mark.index :]}"
        return text

    @cached_property
    def _vault(self) -> VaultLib:
        secrets = list(VaultSecretsContext.current().secrets)
        for path in _list_password_files(self._project) if self._project else ():
            # The file may exist only on its author's machine.
            with suppress(AnsibleError):
                secret = get_file_vault_secret(filename=str(path), loader=DataLoader())
                secret.load()
                secrets.append(("default", secret))
        return VaultLib(secrets)


def runner_files(playbooks: str, *, inventory: str, ssh_key: str, examples: str = "") -> list[dict[str, str]]:
    """Return the files of ``etc/runner`` for the module canopsis_files. Each argument is a path, or empty."""
    project, hosts, key = _find_path(playbooks), _find_path(inventory), _find_path(ssh_key)
    sources = _list_files(_find_path(examples), "playbooks/examples") | _list_files(project, "playbooks")
    files = []
    if hosts:
        inventory_path, inventory_files = _place_inventory(hosts, project)
        sources |= inventory_files
        files.append(_describe_file("inventory_path", inventory_path.encode()))
    else:
        files.append(_describe_file("inventory/hosts", _DEFAULT_INVENTORY))

    if sum(path.stat().st_size for path in sources.values()) > MAX_MEGABYTES << 20:
        raise AnsibleFilterError(f"The runner's files exceed {MAX_MEGABYTES} MB. Move large ones out of {playbooks}.")
    if project and "playbooks/ansible.cfg" not in sources and (project.parent / "ansible.cfg").exists():
        advice = f"If they need it, set engines_runner_playbooks to {project.parent}"
        Display().warning(f"Jobs do not read {project.parent / 'ansible.cfg'}. {advice}.")

    reader = VaultReader(project)
    for name, path in sorted(sources.items()):
        # Only the site's user can enter etc/runner, whatever the modes inside.
        mask = 0o700 if _CONTENT_FOLDERS.isdisjoint(Path(name).parts) else 0o777
        files.append(_describe_file(name, reader.read(path), (path.stat().st_mode & mask) | 0o600))
    if key:
        # ssh rejects a key without a final newline.
        files.append(_describe_file("ssh_key", reader.read(key).rstrip() + b"\n"))
    return files


def _place_inventory(inventory: Path, project: Path | None) -> tuple[str, dict[str, Path]]:
    """Return the inventory's path on the runner, and its files."""
    folder = inventory if inventory.is_dir() else inventory.parent
    # Inside the playbooks' folder it keeps its place, so that paths from inventory_dir stay valid.
    target = f"playbooks/{folder.relative_to(project)}" if project and folder.is_relative_to(project) else "inventory"
    files = _list_files(inventory, target)
    for name in ("group_vars", "host_vars"):
        files |= _list_files(folder / name, f"{target}/{name}")
    return str(target / inventory.relative_to(folder)), files


def _list_files(root: Path | None, target: str) -> dict[str, Path]:
    """Return a file, or the files below a folder, by the paths of their copies below ``target``."""
    if root is None:
        return {}
    files = {str(Path(target, root.name)): root} if root.is_file() else {}
    for parent, folders, names in os.walk(root, followlinks=True):
        relative = Path(parent).relative_to(root)
        folders[:] = [name for name in folders if _is_copied(relative / name)]
        files |= {str(target / relative / name): Path(parent, name) for name in names if _is_copied(relative / name)}
    return files


def _is_copied(path: Path) -> bool:
    if path.name in (".git", "__pycache__"):
        return False
    return not path.name.startswith(".") or not _CONTENT_FOLDERS.isdisjoint(path.parts)


def _list_password_files(project: Path) -> list[Path]:
    config = ConfigParser(interpolation=None, inline_comment_prefixes=(";",))
    config.read(project / "ansible.cfg")
    identities = config.get("defaults", "vault_identity_list", fallback="").split(",")
    names = [identity.split("@", 1)[-1].strip() for identity in identities]
    names.append(config.get("defaults", "vault_password_file", fallback=""))
    return [project / Path(os.path.expandvars(name)).expanduser() for name in names if name]


def _find_path(name: str) -> Path | None:
    if not name:
        return None
    path = Path(os.path.normpath(Path(name).expanduser()))
    if not path.exists():
        raise AnsibleFilterError(f"{name} does not exist on the controller. Correct the path.")
    return path


def _describe_file(name: str, content: bytes, mode: int = 0o600) -> dict[str, str]:
    return {"path": f"runner/{name}", "mode": f"{mode:04o}", "secret_base64": base64.b64encode(content).decode()}


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"canopsis_runner_files": runner_files}
