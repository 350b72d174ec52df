"""Builds the Ansible collection ``canopsis.canopsis`` from the roles, playbooks and plugins of this release.

The sources use short plugin names, because the ``ansible.cfg`` of every existing site finds plugins by their folder. In
a collection, filters, become methods and module utilities need their full names, so the build qualifies them.
"""

from __future__ import annotations

import json
import re
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

from canopsis import __version__
from canopsis.deploy.folder import inventory_files, samples
from canopsis.deploy.home import CONFIG, PACKAGE, Site, run_ansible_program

NAME = "canopsis.canopsis"
MIN_ANSIBLE = "2.14.0"
"""What the modules for users' playbooks need. The preflight role checks for the newer release that deploys."""

_ANSIBLE_PARTS = ("roles", "playbooks", "plugins")
_HOST_SOURCES = ("build-install.sh", "packages", "requirements", "setup.cfg", "pyproject.toml", "README.md", "LICENSE")
"""What a host builds its packages from, besides the Python package. These files are copied unchanged."""

_MODULE_UTILS = f"ansible_collections.{NAME}.plugins.module_utils"
_IN_PYTHON = (
    (r"from ansible\.module_utils(?=\.canopsis_| import)", f"from {_MODULE_UTILS}"),
    (r"(?m)^  (canopsis_\w+:)$", rf"  {NAME}.\1"),  # The tasks in a module's examples.
)
_IN_YAML = (
    (r"(\| *|map\(')(canopsis_\w+)", rf"\1{NAME}.\2"),
    (r"\bcanopsis_runuser\b", f"{NAME}.canopsis_runuser"),
    # Each play then finds the roles and modules by their short names.
    (r"(?m)^(  hosts: .*)$", rf"\1\n  collections: [{NAME}]"),
)
_REPLACEMENTS = {".py": _IN_PYTHON, ".yml": _IN_YAML, ".j2": _IN_YAML}


def build(home: Path, output: Path, repository: str | None = None) -> Path:
    """Write the collection's archive into the folder ``output``, and return its path. Raises SiteError.

    ``repository`` is the URL of the source code, which a Galaxy server requires.
    """
    output = output.absolute()
    with tempfile.TemporaryDirectory(prefix="canopsis-collection-") as folder:
        write_tree(home, Path(folder), repository)
        arguments = ["collection", "build", folder, "--output-path", str(output), "--force"]
        run_ansible_program(Site(home / CONFIG), "ansible-galaxy", arguments)
    return output / f"{NAME.replace('.', '-')}-{__version__}.tar.gz"


def write_tree(home: Path, root: Path, repository: str | None = None) -> None:
    """Write the files that ``ansible-galaxy collection build`` packs."""
    for name in _HOST_SOURCES:
        for path in _files(home / name):
            _copy(path, root / path.relative_to(home))
    # In a checkout, canopsis/manual is a link, which rglob does not follow.
    for path in {*_files(PACKAGE), *_files(PACKAGE / "manual")}:
        if not path.is_relative_to(PACKAGE / "deploy" / "share"):
            _copy(path, root / path.relative_to(PACKAGE.parent))

    ansible_files = [path for name in _ANSIBLE_PARTS for path in _files(home / name)]
    ansible_files += [path for name in samples(home) for _, path in inventory_files(home / "inventories" / name)]
    for path in ansible_files:
        text = path.read_text(encoding="utf-8")
        for pattern, replacement in _REPLACEMENTS.get(path.suffix, ()):
            text = re.sub(pattern, replacement, text)
        _write(root / path.relative_to(home), text)

    # The generated files are JSON, which is valid YAML: canopsis-deploy imports only the standard library.
    # Ansible cannot address a playbook of a collection whose name has a hyphen.
    for path in (home / "playbooks").glob("*-*.yml"):
        alias = [{"name": f"Run {path.name}", "ansible.builtin.import_playbook": path.name}]
        _write(root / "playbooks" / path.name.replace("-", "_"), json.dumps(alias))
    _write(root / "meta" / "runtime.yml", json.dumps({"requires_ansible": f">={MIN_ANSIBLE}"}))
    _write(root / "galaxy.yml", json.dumps(_metadata(repository)))


def _metadata(repository: str | None) -> dict[str, object]:
    namespace, name = NAME.split(".")
    return {
        "namespace": namespace,
        "name": name,
        "version": __version__,
        "description": "Deploys Canopsis, with its RabbitMQ and MongoDB, to one host or many",
        "readme": "README.md",
        "authors": ["Canopsis"],
        "license": ["Apache-2.0"],
        "repository": repository,
        "tags": ["monitoring"],
    }


def _files(path: Path) -> Iterator[Path]:
    for file_path in [path] if path.is_file() else path.rglob("*"):
        if file_path.is_file() and "__pycache__" not in file_path.parts:
            yield file_path


def _copy(source: Path, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, target)


def _write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
