"""The past of this host's gauges. It is a file of fixed size, so it can be read while every server is down."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from tempfile import NamedTemporaryFile

import msgspec

from canopsis.core.limits import trend
from canopsis.core.limits.forecast import Kind, Limit
from canopsis.errors import SiteError
from canopsis.ops.limits.gauges import Gauge
from canopsis.ops.prefix import Prefix


class Series(msgspec.Struct):
    """The least room of each hour, the newest first."""

    kind: Kind
    name: str
    hours: list[float | None]


class History(msgspec.Struct):
    """``at`` is when it was last measured, in seconds since the epoch. ``raised`` are the subjects with an alarm."""

    at: float = 0.0
    series: list[Series] = []
    raised: list[str] = []

    def with_(self, gauges: Sequence[Gauge], now: float) -> History:
        """Return the history with a measurement. A clock that was set back adds to the newest hour."""
        passed = max(int(now // trend.HOUR - self.at // trend.HOUR), 0)
        past = {(each.kind, each.name): each.hours for each in self.series}
        series = [Series(g.kind, g.name, trend.noted(past.pop((g.kind, g.name), []), passed, g.room)) for g in gauges]
        # What cannot be measured now, like the queues while the API is down, keeps its past.
        missed = [Series(*key, trend.aged(hours, passed)) for key, hours in past.items()]
        series += [each for each in missed if any(room is not None for room in each.hours)]
        return History(now, series, self.raised)

    def limits(self) -> list[Limit]:
        """Return when each gauge runs out."""
        return [Limit(each.kind, each.name, trend.seconds_left(each.hours)) for each in self.series]


def path_of(prefix: Prefix) -> Path:
    """Return where the history is kept."""
    return prefix.path / "var" / "lib" / "forecasts.json"


def load(prefix: Prefix) -> History:
    """Return the history; one that is missing or damaged begins anew."""
    try:
        return msgspec.json.decode(path_of(prefix).read_bytes(), type=History)
    except (OSError, msgspec.DecodeError):
        return History()


def save(prefix: Prefix, history: History) -> None:
    """Replace the file, or leave it as it is. Raises SiteError."""
    path = path_of(prefix)
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        with NamedTemporaryFile(dir=path.parent, prefix=f".{path.name}.", delete=False) as file:
            draft = Path(file.name)
        try:
            draft.write_bytes(msgspec.json.encode(history))
            draft.replace(path)
        finally:
            draft.unlink(missing_ok=True)
    except OSError as error:
        raise SiteError(f"{path} cannot be written: {error.strerror}; check the disk and the folder's owner") from None
