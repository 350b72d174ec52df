"""Runs an engine process in which alarm timers, grouping and paging work only when a test asks for a beat.

The test creates the file that ``get_request_file`` names. The process removes it when it has finished a beat.
"""

import os
import runpy
from pathlib import Path

from canopsis.runtime.beat import BeatScheduler, BeatTask
from tests.support.chain_processes import PROGRAM

FOLDER_VARIABLE = "CANOPSIS_TEST_BEATS"
STEPPED_ENGINES = ("alarm", "notification_sender")
POLL_INTERVAL = 0.05


def get_request_file(folder: Path, engine: str) -> Path:
    return folder / f"{engine}.beat"


def main():
    folder, run_beat = Path(os.environ[FOLDER_VARIABLE]), BeatScheduler._beat

    def run_if_requested(scheduler: BeatScheduler, task: BeatTask, now: float):
        if task.engine.name not in STEPPED_ENGINES:
            run_beat(scheduler, task, now)
            return
        task.due = now + POLL_INTERVAL
        request = get_request_file(folder, task.engine.name)
        if request.exists():
            run_beat(scheduler, task, now)
            if task.has_lease:
                request.unlink()

    BeatScheduler._beat = run_if_requested
    runpy.run_path(str(PROGRAM), run_name="__main__")


if __name__ == "__main__":
    main()
