"""A folder that keeps events until the site has them.

Each request is a file, written before it is sent: a job that is killed loses nothing. The names give the order. A job
locks its own file while it works on it, and first sends every older one, or waits for the job that has locked it.
"""

from __future__ import annotations

import fcntl
import json
import os
import re
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any, BinaryIO

import msgspec

from canopsis.errors import SiteAwayError, SiteError
from canopsis.ops.client.sending import Event, Result, Sender, completed
from canopsis.whole_files import sync_folder

TURN = 30.0
"""Seconds that a job waits for the jobs before it; then it leaves its events to a later one."""

REST = 10.0
"""Seconds after a failure in which events are only kept: a long input does not wait anew for each request."""

_NAME = re.compile(r"[0-9]{20}-[0-9a-f]{8}\.json")


class Spool:
    """Sends events by ``sender``, behind those that ``folder`` keeps. ``warn`` gets what a person should know."""

    def __init__(self, folder: Path, sender: Sender, warn: Callable[[str], None]) -> None:
        self._folder = folder
        self._sender = sender
        self._warn = warn
        self._rests_until = 0.0
        self._fault = ""

    def send(self, events: Sequence[Mapping[str, Any]]) -> list[Result]:
        """Send or keep ``events``; a kept one has an error where waiting will not help.

        Raises SiteError when they can be neither kept nor sent.
        """
        now = time.time()
        ready = [completed(event, timestamp=now) for event in events]
        with ExitStack() as stack:
            try:
                own = stack.enter_context(self._kept(ready))
            except OSError as error:
                self._warn(f"--spool {self._folder} cannot keep events ({error.strerror}): sending without it")
                return self._sender.send(ready)
            results = self._attempt(own, ready) if time.monotonic() >= self._rests_until else None
        return results or [Result(str(event["event_id"]), self._fault, spooled=True) for event in ready]

    def flush(self, before: Path | None = None) -> int:
        """Send the kept events, or those ``before`` a file; return how many the site took. Raises SiteError."""
        deadline = time.monotonic() + TURN
        try:
            return sum(self._resend(path, deadline) for path in self._files() if before is None or path < before)
        except OSError as error:
            raise SiteError(f"--spool {self._folder}: {error}; give a folder that this user may write") from None

    def _attempt(self, own: Path, events: Sequence[Event]) -> list[Result] | None:
        try:
            self.flush(own)
            results = self._deliver(own, events)
        except SiteError as error:
            self._rests_until = time.monotonic() + REST
            self._fault = "" if isinstance(error, SiteAwayError) else str(error)
            if not self._fault:
                self._warn(f"{self._folder} keeps the events for the next run: {error}")
            return None
        own.unlink(missing_ok=True)
        return results

    def _deliver(self, path: Path, events: Sequence[Event]) -> list[Result]:
        results = self._sender.send(events)
        for result in results:
            if result.unread:
                raise SiteError(f"{path} is not sent: {result.error}")
        return results

    def _files(self) -> list[Path]:
        found = self._folder.iterdir() if self._folder.exists() else ()
        return sorted(path for path in found if _NAME.fullmatch(path.name))

    @contextmanager
    def _kept(self, events: Sequence[Event]) -> Iterator[Path]:
        """Give the file of ``events``: on the disk, and locked before another job can see it."""
        self._folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        # A clock that was set back must not put new events before old ones.
        number = max([time.time_ns(), *(int(last.name[:20]) + 1 for last in self._files()[-1:])])
        path = self._folder / f"{number:020}-{uuid.uuid4().hex[:8]}.json"
        part = path.with_suffix(".part")
        with part.open("xb") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_EX)
                file.write(json.dumps(events).encode())
                file.flush()
                os.fsync(file)
                part.rename(path)
            finally:
                part.unlink(missing_ok=True)
            sync_folder(self._folder)
            yield path

    def _resend(self, path: Path, deadline: float) -> int:
        """Send a kept file, unless another job does; return how many events the site took."""
        with ExitStack() as stack:
            try:
                file = stack.enter_context(path.open("rb"))
                _lock(file, deadline)
                events = _events_in(path)
            except FileNotFoundError:
                return 0
            except (OSError, ValueError, RecursionError, msgspec.ValidationError) as error:
                self._put_aside(path, ".bad", f"cannot be read ({error})")
                return 0
            errors = [result.error for result in self._deliver(path, events) if result.error]
            if errors:
                self._put_aside(path, ".refused", f"has {len(errors)} of {len(events)} events refused ({errors[0]})")
            path.unlink(missing_ok=True)
            return len(events) - len(errors)

    def _put_aside(self, path: Path, suffix: str, why: str) -> None:
        with suppress(FileNotFoundError):
            aside = path.rename(path.with_suffix(suffix))
            self._warn(f"{aside} {why}: correct it and give it to send-event, or delete it")


def _events_in(path: Path) -> list[Event]:
    """Return the events of a file. Raises OSError, ValueError, ValidationError."""
    return msgspec.convert(json.loads(path.read_bytes()), list[Event])


def _lock(file: BinaryIO, deadline: float) -> None:
    """Lock ``file`` until it is closed. Raises SiteAwayError when another job holds it beyond ``deadline``."""

    def wait(copy: int) -> None:
        with os.fdopen(copy, "rb"):
            fcntl.flock(copy, fcntl.LOCK_EX)

    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        # flock has no time limit, and polling would add a pause for each job in the line.
        waiting = threading.Thread(target=wait, args=(os.dup(file.fileno()),), daemon=True)
        waiting.start()
        waiting.join(deadline - time.monotonic())
        if waiting.is_alive():
            raise SiteAwayError(f"another job is still sending {file.name}") from None
