"""Moves the clock of child processes with libfaketime. The machine's clock is never set."""

import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

DAY = 86_400


def install_libraries(folder: Path) -> list[Path]:
    """Install libfaketime and our fix for timed waits in ``folder``, and return their files."""
    # With Debian 12's libfaketime, Python cannot sleep.
    install = ["install", "--quiet", "--no-deps", "--target", str(folder), "libfaketime==3.0.1"]
    subprocess.run([sys.executable, "-m", "pip", *install], check=True, timeout=300)
    source, waits = Path(__file__).with_name("fake_clock_waits.c"), folder / "fake_clock_waits.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", str(waits), str(source)], check=True, timeout=60)
    return [next(folder.rglob("libfaketime.so.1")), waits]


@dataclass
class FakeClock:
    """A clock that is ``days`` ahead, for the processes that run with ``environment()``. They read it from ``file``."""

    libraries: list[Path]
    file: Path
    days: int = 0

    def __post_init__(self):
        self.move_to(self.days)

    def move_to(self, days: int):
        """Set the clock. Running processes follow within a second."""
        self.days = days
        draft = self.file.with_suffix(".new")
        draft.write_text(f"+{days}d\n")
        draft.chmod(0o644)
        draft.replace(self.file)

    def now(self) -> float:
        return time.time() + self.days * DAY

    def environment(self) -> dict[str, str]:
        return {
            "LD_PRELOAD": ":".join(map(str, self.libraries)),
            "FAKETIME_TIMESTAMP_FILE": str(self.file),
            "FAKETIME_CACHE_DURATION": "1",
            # As when a real clock is set, timeouts keep their length.
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }
