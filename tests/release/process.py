"""Runs the command of one unit, with its output in a log file."""

import os
import signal
import subprocess
import time
from contextlib import suppress

from tests.support.checkout import ROOT

LOGS = ROOT / "log/tests/release"
STOP_SECONDS = 120
"""How long an interrupted unit may take to stop its servers."""


class UnitProcess:
    def __init__(self, job, seed):
        self.job = job
        self.seed = seed
        self.log = LOGS / f"{job.unit.name.replace('/', '-').replace('.py', '')}.log"
        self._began = time.monotonic()
        environment = os.environ | {"PYTHONPATH": str(ROOT), "NO_COLOR": "1"}
        if seed is not None:
            environment["CANOPSIS_TEST_SEED"] = str(seed)
        LOGS.mkdir(parents=True, exist_ok=True)
        with self.log.open("w") as log:
            # If the release run is killed, the unit is interrupted and stops its servers.
            self._process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "INT", *job.unit.command],
                cwd=ROOT,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    @property
    def seconds(self):
        return round(time.monotonic() - self._began)

    @property
    def exit_code(self):
        """None while it runs."""
        return self._process.poll()

    def interrupt(self):
        self._signal(signal.SIGINT)

    def clean_up(self):
        """Wait for an interrupted unit to end, and remove what it has left."""
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(STOP_SECONDS)
        self._signal(signal.SIGKILL)
        self._process.wait()
        if self.job.unit.clean_up:
            subprocess.run(self.job.unit.clean_up, cwd=ROOT, capture_output=True, check=False)

    def _signal(self, number):
        with suppress(ProcessLookupError):
            os.killpg(self._process.pid, number)
