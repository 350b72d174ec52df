"""The command line of ``./run-tests.sh release``."""

import argparse
import signal
import sys
from contextlib import suppress
from difflib import get_close_matches
from fnmatch import fnmatch
from math import inf

from tests.release.run import ReleaseRun
from tests.release.units import find_units


def main(arguments, units):
    parser = argparse.ArgumentParser(
        prog="./run-tests.sh release",
        description="Run what .ci/run leaves out. Exit with 0 only if every unit has passed on today's inputs.",
    )
    parser.add_argument("names", nargs="*", metavar="UNIT", help="a unit, a folder of units, or a pattern with *")
    parser.add_argument("--minutes", type=float, default=inf, metavar="N", help="stop after N minutes")
    parser.add_argument("--list", action="store_true", help="only list the units to run, with their times")
    parser.add_argument("--again", action="store_true", help="also run the units that are current")
    options = parser.parse_args(arguments)

    all_names = [unit.name for unit in units]
    selected = []
    for pattern in options.names or ["*"]:
        matches = _find_matches(pattern, all_names)
        if not matches:
            nearest = ", ".join(get_close_matches(pattern, all_names, cutoff=0))
            parser.error(f"there is no unit {pattern}. The nearest names are {nearest}; --list --again shows all")
        selected += [name for name in matches if name not in selected]

    run = ReleaseRun(units, selected, again=options.again)
    run.print_plan()
    if options.list:
        return 0
    # A shell makes background jobs ignore SIGINT, and the units would inherit that.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    with suppress(KeyboardInterrupt):
        run.run(options.minutes * 60)
    run.print_summary()
    return 0 if run.is_complete else 1


def _find_matches(pattern, names):
    """Return the unit of that name, or else those in that folder, or else those that match the pattern."""
    if pattern in names:
        return [pattern]
    return [name for name in names if name.startswith(f"{pattern.rstrip('/')}/") or fnmatch(name, pattern)]


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:], find_units()))
