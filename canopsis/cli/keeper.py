"""Runs the keeper, the process that restarts a killed supervisord: ``python -m canopsis.cli.keeper PREFIX``."""

import logging
import sys
import threading
from pathlib import Path

from canopsis.base.clock_steps import watch_clock_steps
from canopsis.ops.host import keeper
from canopsis.ops.prefix import Prefix

_LOG = logging.getLogger(__name__)


def main() -> None:
    """Watch the supervisord of the installation given on the command line, and restart it if it is killed."""
    (path,) = sys.argv[1:]
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
    prefix = Prefix(Path(path))
    watch_clock_steps()
    for job in (keeper.measure, keeper.run_watchdog):
        threading.Thread(target=job, args=(prefix, _LOG.warning, threading.Event()), daemon=True).start()
    keeper.supervise(prefix, _LOG.warning)


if __name__ == "__main__":
    main()
