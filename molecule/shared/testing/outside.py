"""Changes a test host from outside its container: firewall rules and mounted file systems.

This needs root. ``init`` is the pid of the host's init process on this machine. The changes disappear with the host.
"""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

GB = 1024**3
FIREWALLS = ("iptables", "ip6tables")
ELSEWHERE = "elsewhere"
NODE = "/dev/disk-for-a-test"


def run(*command: str) -> str:
    """Run a command on this machine and return its output. A failure raises an error that includes its stderr."""
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{' '.join(command)}: {done.stderr}"
    return done.stdout


def enter(init: int, namespace: str, *command: str) -> str:
    """Return what a command prints in a namespace (net or mount) of a host."""
    return run("nsenter", "--target", str(init), f"--{namespace}", "--", *command)


# --- outbound traffic ---------------------------------------------------------------------------


def rules(firewall: str, friends: Iterable[str]) -> Iterator[tuple[str, ...]]:
    """Yield firewall rules that allow replies and traffic to ``friends``, and reject and count the rest."""
    yield ("--new-chain", ELSEWHERE)
    # A TCP reset ends the attempt. After any other rejection, the host retransmits and is counted twice.
    yield ("--append", ELSEWHERE, "--protocol", "tcp", "--jump", "REJECT", "--reject-with", "tcp-reset")
    yield ("--append", ELSEWHERE, "--jump", "REJECT")
    yield ("--append", "OUTPUT", "--out-interface", "lo", "--jump", "ACCEPT")
    yield ("--append", "OUTPUT", "--match", "conntrack", "--ctstate", "ESTABLISHED,RELATED", "--jump", "ACCEPT")
    if firewall == "iptables":
        yield from (("--append", "OUTPUT", "--destination", friend, "--jump", "ACCEPT") for friend in friends)
    else:
        # IPv6 needs ICMP for neighbour discovery.
        yield ("--append", "OUTPUT", "--protocol", "ipv6-icmp", "--jump", "ACCEPT")
    yield ("--append", "OUTPUT", "--jump", ELSEWHERE)


def cut(init: int, friends: Iterable[str]) -> None:
    """Block a host's outbound connections, including DNS, except to the addresses in ``friends``."""
    for firewall in FIREWALLS:
        for rule in rules(firewall, friends):
            enter(init, "net", firewall, "--wait", *rule)


def tried(init: int) -> int:
    """Return the number of outbound packets rejected since ``cut``."""
    listing = ("--wait", "--verbose", "--exact", "--numeric", "--list", ELSEWHERE)
    shown = (enter(init, "net", firewall, *listing).splitlines()[2:] for firewall in FIREWALLS)
    return sum(int(line.split()[0]) for lines in shown for line in lines)


# --- network partitions -------------------------------------------------------------------------


def between(change: str, strangers: Iterable[str]) -> Iterator[tuple[str, ...]]:
    """Yield firewall rules that silently drop all traffic to and from ``strangers``."""
    for address in strangers:
        yield (change, "OUTPUT", "--destination", address, "--jump", "DROP")
        yield (change, "INPUT", "--source", address, "--jump", "DROP")


@contextmanager
def apart(init: int, strangers: Iterable[str]) -> Iterator[None]:
    """Partition a host from the addresses in ``strangers`` by dropping their packets."""
    strangers = tuple(strangers)
    for rule in between("--append", strangers):
        enter(init, "net", "iptables", "--wait", *rule)
    try:
        yield
    finally:
        for rule in between("--delete", strangers):
            enter(init, "net", "iptables", "--wait", *rule)


# --- file systems -------------------------------------------------------------------------------


def mount(init: int, size_gb: int, place: str) -> None:
    """Mount an empty file system of ``size_gb`` at ``place`` on a host. It uses only a few MB of real disk."""
    with tempfile.NamedTemporaryFile() as image:
        image.truncate(size_gb * GB)
        run("mkfs.ext4", "-q", "-m", "0", "-N", "200000", image.name)
        device = run("losetup", "--find", "--show", image.name).strip()
        try:
            mount_device(init, Path(device).stat().st_rdev, place)
        finally:
            # A mounted device is not detached now, but when its last user is gone.
            run("losetup", "--detach", device)


def mount_device(init: int, number: int, place: str) -> None:
    """Mount a device of this machine, which the host does not see, at ``place`` of the host."""
    enter(init, "mount", "mkdir", "-p", place)
    enter(init, "mount", "mknod", NODE, "b", str(os.major(number)), str(os.minor(number)))
    enter(init, "mount", "mount", NODE, place)
    enter(init, "mount", "rm", NODE)


def reserve(host: Any, path: str, size_gb: float) -> None:
    """Create a file of this size with allocated but unwritten blocks."""
    host.check_output(f"mkdir -p $(dirname {path}) && rm -f {path} && fallocate -l {int(size_gb * GB)} {path}")


def free(host: Any, place: str) -> float:
    """Return the GB that an ordinary user may still use at ``place``."""
    blocks, size = host.check_output(f"stat --file-system --format '%a %S' {place}").split()
    return int(blocks) * int(size) / GB


def leave(host: Any, place: str, free_gb: float) -> None:
    """Fill the file system at ``place`` until ``free_gb`` are left."""
    ballast = f"{place}/ballast"
    host.check_output(f"rm -f {ballast}")
    reserve(host, ballast, free(host, place) - free_gb)
    left = free(host, place)
    assert abs(left - free_gb) < 0.01, left
