"""Plans the steps that bring supervisord's programs in line with their configuration files. No I/O."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from fnmatch import fnmatch

UP = ("RUNNING", "STARTING")


def program_of(path: str) -> str:
    """Return the supervisord program that a configuration file belongs to, or '' for any other file."""
    match = re.fullmatch(r"etc/(engines|supervisord\.d)/([^/]+)\.conf", path)
    if not match:
        return ""
    return f"engine-{match[2]}" if match[1] == "engines" else match[2]


@dataclass(frozen=True)
class Files:
    """The programs whose configuration files were added, changed or removed since supervisord loaded them."""

    added: frozenset[str] = frozenset()
    changed: frozenset[str] = frozenset()
    removed: frozenset[str] = frozenset()

    def with_written(self, paths: Iterable[str], states: Mapping[str, str]) -> Files:
        """Return a copy that treats the configuration files ``paths`` as written.

        Each file's program counts as changed if it is in ``states``, supervisord's known programs, and else as added.
        """
        programs = {name for path in paths if (name := program_of(path))}
        return Files(self.added | (programs - states.keys()), self.changed | (programs & states.keys()), self.removed)


@dataclass(frozen=True)
class Plan:
    """The supervisord programs to remove, reload with a new configuration, restart or start. The lists are disjoint."""

    remove: tuple[str, ...] = ()
    replace: tuple[str, ...] = ()
    restart: tuple[str, ...] = ()
    start: tuple[str, ...] = ()

    @property
    def lines(self) -> list[str]:
        """The steps as text, such as ``restart mongodb``."""
        steps = (("remove", self.remove), ("replace", self.replace), ("restart", self.restart), ("start", self.start))
        return [f"{verb} {name}" for verb, names in steps for name in names]

    def without_restarts(self, states: Mapping[str, str]) -> tuple[Plan, tuple[str, ...]]:
        """Return a plan that leaves running programs alone, and the names of those whose restart it postpones."""
        held = (*(name for name in self.replace if states.get(name) in UP), *self.restart)
        replace = tuple(name for name in self.replace if name not in held)
        return Plan(self.remove, replace, (), self.start), tuple(sorted(held))


def plan(wanted: Iterable[str], family: str, files: Files, states: Mapping[str, str], drifted: bool) -> Plan:
    """Return the plan that runs the ``wanted`` programs, and removes others that match the glob pattern ``family``.

    A program restarts if its supervisord file changed. ``drifted`` means that some file that the programs use was
    rewritten. If so, and no program was added, changed or removed, all running ``wanted`` programs restart.
    """
    names = sorted(set(wanted))
    missing = [name for name in names if name not in states and name not in files.added]
    if missing:
        raise ValueError(f"no program file names {', '.join(missing)}; write etc/supervisord.d or etc/engines first")
    removed = tuple(sorted(name for name in states if fnmatch(name, family) and name not in names))
    replaced = tuple(name for name in names if name in files.changed)
    running = tuple(name for name in names if states.get(name) in UP and name not in replaced)
    has_file_changes = replaced or removed or any(name in files.added for name in names)
    restarted = running if drifted and not has_file_changes else ()
    started = tuple(name for name in names if name not in (*replaced, *running))
    return Plan(removed, replaced, restarted, started)
