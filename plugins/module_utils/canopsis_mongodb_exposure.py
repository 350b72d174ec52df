"""Chooses the addresses that mongod listens on, and identifies MongoDB versions with known vulnerabilities."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from ipaddress import ip_address

ALL_ADDRESSES = "0.0.0.0"  # noqa: S104 - the last resort, with a warning
LOOPBACK = "127.0.0.1"

# The doctor has the same values in canopsis/ops/host/advisories.py.
FIRST_FIXED_PATCH = {(7, 0): 35, (8, 0): 24, (8, 2): 10, (8, 3): 3}
"""For each MongoDB release series, the first patch release that fixes CVE-2026-9740."""
OLDEST_MAINTAINED_SERIES = (7, 0)


def describe_vulnerability(version: str) -> str:
    """Describe the known security problem of a MongoDB version, or return '' if it has none."""
    match = re.match(r"(\d+)\.(\d+)\.(\d+)", version)
    if not match:
        return ""
    major, minor, patch = map(int, match.groups())
    if (major, minor) < OLDEST_MAINTAINED_SERIES:
        return f"{match[0]} no longer gets security fixes"
    fixed_patch = FIRST_FIXED_PATCH.get((major, minor), 0)
    if patch < fixed_patch:
        return f"{match[0]} can be crashed without a login (CVE-2026-9740, fixed in {major}.{minor}.{fixed_patch})"
    return ""


def choose_listen_address(
    address: str,
    *,
    resolved_here: Iterable[str],
    resolved_elsewhere: Iterable[str] | None,
    interfaces: Collection[str],
    configured: str,
) -> str:
    """Return the narrowest ``bindIp`` at which all hosts of the site reach a member.

    Args:
        address: The member's name or IP address in the replica set.
        resolved_here: What the member's host resolves it to.
        resolved_elsewhere: What the other hosts resolve it to; None if this run has seen none of them.
        interfaces: The IPv4 addresses of the member's host.
        configured: The ``bindIp`` that the member has now; empty on a new host.
    """
    here = _ipv4_only(resolved_here)
    external_here = {address for address in here if not ip_address(address).is_loopback}
    if external_here:
        # The address of a NAT gateway or a load balancer is on no interface, and cannot be bound.
        return address if external_here.issubset(interfaces) else ALL_ADDRESSES
    if not here:
        return ALL_ADDRESSES

    # Debian resolves a host's own name to 127.0.1.1, so only the other hosts know its real address.
    if resolved_elsewhere is None:
        return configured.removesuffix(f",{LOOPBACK}") or ALL_ADDRESSES
    external = {address for address in _ipv4_only(resolved_elsewhere) if not ip_address(address).is_loopback}
    return ",".join([*sorted(external), address]) if external.issubset(interfaces) else ALL_ADDRESSES


def _ipv4_only(addresses: Iterable[str]) -> set[str]:
    return {address for address in addresses if re.fullmatch(r"\d+(\.\d+){3}", address)}
