"""Checks login servers in the background, so that a slow one does not delay the status."""

from __future__ import annotations

import threading
import time
from collections.abc import Sequence

from canopsis.api.auth import Login
from canopsis.core.health import Server

KEPT = 15.0
"""Seconds for which an answer is kept."""

PATIENCE = 1.0
"""Seconds that are waited for new answers; until they come, the last ones count."""


class LoginServers:
    """The servers behind some login methods."""

    def __init__(self, logins: Sequence[Login]) -> None:
        self._logins = tuple(logins)
        self._lock = threading.Lock()
        self._asked = float("-inf")
        self._asking: threading.Thread | None = None
        self._known: tuple[Server, ...] = ()

    def known(self) -> tuple[Server, ...]:
        """Return what they said last."""
        with self._lock:
            is_asking = self._asking is not None and self._asking.is_alive()
            if not is_asking and time.monotonic() - self._asked > KEPT:
                self._asked = time.monotonic()
                self._asking = threading.Thread(target=self._ask, daemon=True)
                self._asking.start()
            asking = self._asking
        if asking is not None:
            asking.join(PATIENCE)
        return self._known

    def _ask(self) -> None:
        self._known = tuple(server for login in self._logins if (server := login.server()) is not None)
