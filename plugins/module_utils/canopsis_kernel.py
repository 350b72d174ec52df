"""Compares a host's kernel settings with those that its MongoDB version needs. No I/O."""

from __future__ import annotations

from collections.abc import Mapping

HUGE = "/sys/kernel/mm/transparent_hugepage"
MINIMUM_SETTINGS = frozenset({"/proc/sys/vm/max_map_count"})
"""Kernel settings whose recommended value is a minimum, so a higher value is left alone."""
SYSCTL_FILE = "/etc/sysctl.d/60-canopsis-mongodb.conf"
TMPFILES_FILE = "/etc/tmpfiles.d/canopsis-mongodb.conf"


def recommended_settings(version: str) -> dict[str, str]:
    """Return the kernel settings for a MongoDB version, by path.

    From 8.0 on, MongoDB's allocator benefits from transparent huge pages. Before that, they waste memory.
    """
    settings = {
        "/proc/sys/vm/swappiness": "1",
        "/proc/sys/vm/max_map_count": "128000",
        "/proc/sys/vm/zone_reclaim_mode": "0",
    }
    if int(version.split(".", 1)[0]) < 8:
        return settings | {f"{HUGE}/enabled": "never", f"{HUGE}/defrag": "never"}
    return settings | {
        "/proc/sys/vm/overcommit_memory": "1",
        f"{HUGE}/enabled": "always",
        f"{HUGE}/defrag": "defer+madvise",
        f"{HUGE}/khugepaged/max_ptes_none": "0",
    }


def active_value(text: str) -> str:
    """Return the active value of a kernel setting. In a list like ``always [never]``, it is the one in brackets."""
    marked = [word[1:-1] for word in text.split() if word.startswith("[")]
    return marked[0] if marked else text.strip()


def settings_to_change(version: str, present: Mapping[str, str]) -> dict[str, str]:
    """Return the kernel settings that must change, by path. ``present`` holds the current content of each file."""
    active = {path: active_value(text) for path, text in present.items()}
    return {
        path: value
        for path, value in recommended_settings(version).items()
        if path in active
        and active[path] != value
        and not (path in MINIMUM_SETTINGS and active[path].isdecimal() and int(active[path]) >= int(value))
    }


def boot_files(version: str) -> dict[str, str]:
    """Return the sysctl.d and tmpfiles.d files that restore the kernel settings after a reboot."""
    settings = recommended_settings(version)
    sysctl = [
        f"{path.removeprefix('/proc/sys/').replace('/', '.')} = {value}"
        for path, value in settings.items()
        if path.startswith("/proc/sys/")
    ]
    huge = [f"w {path} - - - - {value}" for path, value in settings.items() if path.startswith(HUGE)]
    return {SYSCTL_FILE: _text(sysctl), TMPFILES_FILE: _text(huge)}


def _text(lines: list[str]) -> str:
    return "\n".join(["# Written by site.yml.", *lines, ""])


def reason_to_skip(*, managed: bool, root: bool, container: bool) -> str:
    """Return why the kernel settings of this host must not be changed, or '' if they may be."""
    if container:
        return "a container shares its host's kernel: configure it there"
    if not managed:
        return "mongodb_manage_kernel is false"
    return "" if root else "not root: the user of the connection needs sudo, or set mongodb_manage_kernel to false"
