"""gunicorn's logs, without the keys that a request may carry."""

from __future__ import annotations

import logging
import re
import time
from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta
from functools import lru_cache
from typing import Any, NamedTuple

from gunicorn.glogging import Logger

from canopsis.api.http.masking import HIDDEN, hide_keys
from canopsis.api.server.traffic import SHARED
from canopsis.log_format import Bounded

_HEADER = re.compile(r"((?:x[-_]canopsis[-_]authkey|authorization|cookie)[\"']*\s*[:=,]?\s*)[^\r\n\"']+", re.IGNORECASE)

_LINES_A_WRITE = 20
"""All processes write to one pipe, which keeps only 4 KiB together."""


class Entry(NamedTuple):
    """An answered request."""

    client: str
    method: str
    uri: str
    protocol: str
    status: int
    sent: int
    seconds: float

    def line(self) -> str:
        """Return its line of the access log."""
        asked = f"{self.method} {hide_keys(self.uri)} {self.protocol}".replace('"', '\\"')
        moment = _written(int(time.time()))
        return f'{self.client} {moment} "{asked}" {self.status} {self.sent} {int(self.seconds * 1000)}ms\n'


class Masking(Bounded):
    """A formatter whose lines hold no key, tracebacks included, and are not too long."""

    def format(self, record: logging.LogRecord) -> str:
        """Return the line."""
        return hide_keys(_HEADER.sub(rf"\1{HIDDEN}", super().format(record)))


class AccessLogger(Logger):  # type: ignore[misc]
    """gunicorn's logger; its lines hold no key."""

    def setup(self, cfg: Any) -> None:  # noqa: ANN401 - gunicorn's
        """Open the logs."""
        super().setup(cfg)
        for handler in self.error_log.handlers:
            handler.setFormatter(Masking(self.error_fmt, self.datefmt))

    def access(self, resp: Any, req: Any, environ: dict[str, Any], request_time: timedelta) -> None:  # noqa: ANN401, ARG002 - gunicorn's
        """Count an answer of the application, and write its line."""
        asked = environ["REQUEST_METHOD"], environ["RAW_URI"], environ["SERVER_PROTOCOL"]
        status, seconds = int(str(resp.status).split(None, 1)[0]), request_time.total_seconds()
        self.answered([Entry(environ.get("REMOTE_ADDR", "-"), *asked, status, resp.sent, seconds)])

    def answered(self, entries: Sequence[Entry]) -> None:
        """Count answers, and write their lines."""
        for entry in entries:
            SHARED.count(entry.status, entry.seconds)
        lines = [entry.line() for entry in entries]
        for handler in self.access_log.handlers:
            stream = getattr(handler, "stream", None)
            if stream is None:  # that of --log-syslog
                for line in lines:
                    handler.handle(logging.makeLogRecord({"msg": line.rstrip(), "levelno": logging.INFO}))
                continue
            # Not by a record of the logging module: that took a tenth of the web server's time.
            # A full disk costs the line, not the answer.
            with handler.lock, suppress(OSError):
                for begin in range(0, len(lines), _LINES_A_WRITE):
                    stream.write("".join(lines[begin : begin + _LINES_A_WRITE]))
                    stream.flush()


@lru_cache(1)
def _written(second: int) -> str:
    """Return a moment as access logs write it."""
    return time.strftime("[%d/%b/%Y:%H:%M:%S %z]", time.localtime(second))
