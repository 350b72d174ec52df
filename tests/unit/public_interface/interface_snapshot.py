"""Snapshots of the public interface: their format, their comparison, and the script that takes them.

    python tests/unit/public_interface/interface_snapshot.py RELEASE...

This writes ``releases/RELEASE.txt`` and ``releases/behaviour/RELEASE.txt`` from the git history. Add each new release
to ``COMMITS``, and run it. Without a release it takes all snapshots again, as needed when what they describe changes.

A snapshot has one line for each subject, with its members: ``schema Ticket: author number url``. A member that starts
with ``!`` is something that the caller must pass.
"""

import os
import subprocess
import sys
import tempfile
from importlib import import_module
from pathlib import Path

RELEASES = Path(__file__).parent / "releases"
REPOSITORY = Path(__file__).resolve().parents[3]

Interface = dict[str, set[str]]

REQUIRED = "!"
_DESCRIBE_WORKING_DIRECTORY = "--describe"
_DESCRIBE_BEHAVIOUR = "--describe-behaviour"

COMMITS = {
    "schema-1": "82a1854",
    "schema-6": "7970308",
    "schema-10": "5e6e166",
    "1.0.0": "fa69a03d",
    "1.1.0": "e276c288",
    "1.2.0": "3ccef321",
}
"""The commit of each release. Those before 1.0.0 have no number, and are named after their database version."""


def describe(checkout: Path, release: str = "") -> Interface:
    """Return the interface of the checkout that ``canopsis`` is imported from. ``release`` is its name, if any."""
    from tests.unit.public_interface.interface_parts import (  # noqa: PLC0415
        RELEASE_WITH_PUBLIC_STORE,
        describe_commands,
        describe_openapi,
        describe_python,
        describe_roles,
        describe_store,
    )

    interface = describe_openapi() | describe_commands(checkout) | describe_roles(checkout) | describe_python(checkout)
    return interface | describe_store(checkout) if release in ("", RELEASE_WITH_PUBLIC_STORE) else interface


def describe_behaviour() -> Interface:
    from tests.unit.public_interface.interface_behaviour import describe_access, describe_alerts  # noqa: PLC0415

    return describe_access() | describe_alerts()


def to_text(interface: Interface) -> str:
    return "".join(" ".join([f"{subject}:", *sorted(members)]) + "\n" for subject, members in sorted(interface.items()))


def from_text(text: str) -> Interface:
    lines = (f"{line} ".partition(": ") for line in text.splitlines())
    return {subject: set(members.split()) for subject, _, members in lines}


def find_breaks(released: Interface, current: Interface) -> list[str]:
    """Return what a program that was written for ``released`` would stumble over in ``current``."""
    breaks = []
    for subject, members in released.items():
        if subject not in current:
            breaks.append(f"{subject} is gone")
            continue
        lost = sorted(member for member in members - current[subject] if not _is_relaxed(member, current[subject]))
        newly_required = sorted(member[1:] for member in current[subject] - members if member.startswith(REQUIRED))
        if lost:
            breaks.append(f"{subject} has lost {' '.join(lost)}")
        if newly_required:
            breaks.append(f"{subject} now requires {' '.join(newly_required)}")
    return breaks


def _is_relaxed(member: str, members_today: set[str]) -> bool:
    """Whether ``member`` was a restriction that has been lifted: a requirement, or the choices of a flag."""
    flag, _, choice = member.partition("=")
    takes_any_value = bool(choice) and not any(member.startswith(f"{flag}=") for member in members_today)
    return member.startswith(REQUIRED) or takes_any_value


def take_snapshot(release: str, option: str, folder: Path) -> None:
    """Describe ``release`` in a process of its own, which imports that release's code."""
    commit = COMMITS[release]
    with tempfile.TemporaryDirectory() as checkout:
        archive = subprocess.run(["git", "archive", commit], cwd=REPOSITORY, check=True, stdout=subprocess.PIPE)
        subprocess.run(["tar", "-x", "--anchored", "--exclude=tests", "-C", checkout], input=archive.stdout, check=True)
        described = subprocess.run(
            [sys.executable, Path(__file__).resolve(), option, release],
            cwd=checkout,
            env=os.environ | {"PYTHONPATH": f"{checkout}:{REPOSITORY}"},
            check=True,
            stdout=subprocess.PIPE,
        )
    (folder / f"{release}.txt").write_bytes(described.stdout)


if __name__ == "__main__":
    if sys.argv[1:2] == [_DESCRIBE_WORKING_DIRECTORY]:
        sys.stdout.write(to_text(describe(Path.cwd(), sys.argv[2])))
    elif sys.argv[1:2] == [_DESCRIBE_BEHAVIOUR]:
        # The database in memory imports this name, which 1.1.0 does not have.
        vars(import_module("canopsis.errors")).setdefault("WriteConflict", AssertionError)
        sys.stdout.write(to_text(describe_behaviour()))
    else:
        for release in sys.argv[1:] or COMMITS:
            take_snapshot(release, _DESCRIBE_WORKING_DIRECTORY, RELEASES)
            if not release.startswith("schema-"):
                take_snapshot(release, _DESCRIBE_BEHAVIOUR, RELEASES / "behaviour")
