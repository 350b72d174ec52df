"""Compares the desired configuration files with those on disk. No I/O."""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from fnmatch import fnmatch
from pathlib import PurePosixPath
from typing import Any


@dataclass(frozen=True)
class DesiredFile:
    """The desired content and mode of a configuration file."""

    path: str  # Relative to the installation prefix.
    content: str
    mode: int
    secret: bool = False  # The content is hidden in diffs.


@dataclass(frozen=True)
class ExistingFile:
    """The current content and mode of a file. The content is None if the file does not exist."""

    content: str | None
    mode: int = 0


@dataclass(frozen=True)
class Plan:
    """The files to write, to chmod and to remove."""

    write: tuple[DesiredFile, ...] = ()
    chmod: tuple[DesiredFile, ...] = ()
    remove: tuple[str, ...] = ()

    @property
    def paths(self) -> list[str]:
        """All paths that the plan changes, sorted."""
        return sorted([wanted.path for wanted in (*self.write, *self.chmod)] + list(self.remove))


def parse_files(files: Iterable[Mapping[str, Any]]) -> list[DesiredFile]:
    """Parse the ``files`` option of the canopsis_files module. Raises ValueError for an invalid entry."""
    wanted = []
    for file in files:
        plain, secret, encoded = file.get("content"), file.get("secret_content"), file.get("secret_base64")
        if sum(value is not None for value in (plain, secret, encoded)) != 1:
            raise ValueError(f"files: {file['path']}: give either content or secret_content or secret_base64")
        if encoded is None:
            content = _with_final_newline(secret if plain is None else plain)
        else:
            content = b64decode(encoded).decode(errors="surrogateescape")
        wanted.append(
            DesiredFile(
                safe_relative_path(file["path"]),
                content,
                parse_file_mode(file["mode"]),
                plain is None,
            )
        )
    return wanted


def safe_relative_path(path: str) -> str:
    """Return a normalized relative path. Raises ValueError if it could escape the installation prefix."""
    parts = PurePosixPath(path).parts
    if not parts or path.startswith("/") or ".." in parts:
        raise ValueError(f"path {path!r} is not valid. Use a path inside the prefix, relative to it.")
    return str(PurePosixPath(path))


def parse_file_mode(mode: str) -> int:
    """Parse a file mode such as ``0640``. Raises ValueError if it is not three or four octal digits."""
    if not (3 <= len(mode) <= 4 and set(mode) <= set("01234567")):
        raise ValueError(f"mode {mode!r} is not valid. Use three or four octal digits in quotes, such as '0640'.")
    return int(mode, 8)


def _with_final_newline(text: str | None) -> str:
    return (text or "").rstrip("\n") + "\n"


def plan(
    wanted: Iterable[DesiredFile], existing: Mapping[str, ExistingFile], prune: Iterable[str], present: Iterable[str]
) -> Plan:
    """Return the changes that turn the existing files into the desired ones.

    A path in ``present`` is removed if it matches a ``prune`` pattern and is not among the desired files.
    """
    files = list(wanted)
    names = {file.path for file in files}
    patterns = list(prune)
    unwanted = {path for path in present if path not in names and any(fnmatch(path, pattern) for pattern in patterns)}
    write = tuple(file for file in files if existing[file.path].content != file.content)
    chmod = tuple(file for file in files if file not in write and existing[file.path].mode != file.mode)
    return Plan(write, chmod, tuple(sorted(unwanted)))


def differences(steps: Plan, existing: Mapping[str, ExistingFile]) -> list[dict[str, str]]:
    """Return the planned file changes in Ansible's diff format, with the content of secret files hidden."""
    shown = []
    for file in steps.write:
        before, after = existing[file.path].content or "", file.content
        before = before.encode(errors="replace").decode()
        if file.secret:
            before, after = "(hidden)\n" if before else "", "(hidden, differs)\n"
        shown.append(_difference(file.path, before, after))
    shown += [_difference(f.path, f"mode {existing[f.path].mode:04o}\n", f"mode {f.mode:04o}\n") for f in steps.chmod]
    return shown + [_difference(path, "(present)\n", "") for path in steps.remove]


def _difference(path: str, before: str, after: str) -> dict[str, str]:
    return {"before_header": path, "after_header": path, "before": before, "after": after}
