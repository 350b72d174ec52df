"""Finds the hosts of unreachable database, broker and web servers. Times are monotonic seconds."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

SAME_LOSS_WITHIN = 90.0
"""A server and the engines of a host count as one loss if they fail within this many seconds of each other."""

_HOST_IS_UP = ("connection refused", "neither primary nor secondary")
"""Errors from a host that responds: its server was stopped, for example by ``hypcontrol stop``, or is catching up."""


@dataclass(frozen=True, slots=True)
class UnreachableServer:
    """One member of a cluster. ``address`` is its name or IP address, without the port."""

    service: str
    address: str
    error: str


class LostServers:
    """Maps unreachable database, broker and web servers to hosts, so that one dead host is reported only once.

    Engines report their host name, while servers are configured by an address that may look nothing like it.
    """

    def __init__(self) -> None:
        self._lost_at: dict[str, float] = {}

    def assign_hosts(
        self, servers: Sequence[UnreachableServer], silent_since: Mapping[str, float], now: float
    ) -> list[tuple[str, UnreachableServer]]:
        """Return (host name, server) for each server whose host seems down. ``silent_since`` has last heartbeats."""
        lost = [server for server in servers if not any(text in server.error.lower() for text in _HOST_IS_UP)]
        self._lost_at = {server.address: self._lost_at.get(server.address, now) for server in lost}
        return [(self._find_host(server.address, silent_since), server) for server in lost]

    def _find_host(self, address: str, silent_since: Mapping[str, float]) -> str:
        lost_at = self._lost_at[address]
        same_name = [host for host in silent_since if host.partition(".")[0] == address.partition(".")[0]]
        same_time = [host for host, since in silent_since.items() if abs(since - lost_at) <= SAME_LOSS_WITHIN]
        return min(same_name or same_time, default=address)
