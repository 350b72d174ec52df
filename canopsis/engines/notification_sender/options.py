"""The options of the notification sender."""

from __future__ import annotations

import re
from typing import Annotated
from urllib.parse import urlencode

from canopsis.errors import ConfigError
from canopsis.runtime.manifest import Options, about, count, seconds

_ADDRESS = re.compile(r"https?://[\w.:\[\]-]+(/[\w.~%/-]*)?", re.ASCII)


class SenderOptions(Options, frozen=True):
    """How much is sent at once, when one is given up, and where its link leads."""

    threads: Annotated[int, count(1, 100, "Receivers that get notifications at the same time.")] = 8
    attempts: Annotated[int, count(1, 100, "Attempts before a notification is given up.")] = 12
    give_up: Annotated[
        float, seconds(60, 2.6e6, "A notification that waits for longer is given up when an attempt fails.")
    ] = 86400.0
    console_url: Annotated[str, about("The address of the console, for links in messages; empty: no links.")] = ""

    def check(self) -> None:
        """Raise ConfigError for an address that no link can begin with."""
        if self.console_url and not _ADDRESS.fullmatch(self.console_url):
            raise ConfigError(
                f"console_url: {self.console_url!r} is refused; allowed: the address that people open, "
                "such as https://canopsis.example.org/console, without a user, ? or #"
            )

    def link(self, **state: str) -> str:
        """Return the address of a state of the console; nothing where the console's is not known."""
        site = self.console_url.rstrip("/").removesuffix("/console")
        return site and f"{site}/console?{urlencode(state)}"
