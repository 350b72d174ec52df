"""Runs the units that have not passed on today's inputs, and records each result as soon as it is known."""

import os
import sys
import time
from dataclasses import replace
from datetime import UTC, datetime

from canopsis.ops.wait import until
from tests.release.inputs import find_inputs, forget_sources, hash_inputs
from tests.release.process import UnitProcess
from tests.release.results import UnitResult, cache_result, load_results, track_results
from tests.release.schedule import Job, choose_next, estimate_seconds, sort_jobs
from tests.support.checkout import ROOT, files, git

MAX_UNIT_SECONDS = 90 * 60
LOG_LINES_SHOWN = 40


def find_jobs(units):
    forget_sources()
    all_files = files()
    inputs = {unit.name: find_inputs(unit, all_files) for unit in units}
    hashes = {unit.name: hash_inputs(unit, inputs[unit.name]) for unit in units}
    results = load_results(hashes)
    return [
        Job(unit=unit, inputs=inputs[unit.name], input_hash=hashes[unit.name], latest=results.get(unit.name))
        for unit in units
    ]


def build_result(job, *, passed, seconds, seed=None):
    """Return the result of a job that has just ended, or None if one of its inputs was edited meanwhile."""
    if hash_inputs(job.unit, job.inputs) != job.input_hash:
        return None
    finished = datetime.now(UTC).isoformat(timespec="seconds")
    return UnitResult(passed=passed, inputs=job.input_hash, seconds=seconds, finished=finished, seed=seed)


class ReleaseRun:
    """``selected`` names the units to look at. With ``again``, those that are current run too."""

    def __init__(self, units, selected, *, again=False):
        self._jobs = {job.unit.name: job for job in find_jobs(units)}
        self._selected = selected
        self._waiting = sort_jobs(job for job in self._selected_jobs() if again or not job.is_current)
        self._running = []
        self._slower = []
        self._track_results()

    def print_plan(self):
        for job in self._waiting:
            _print(f"{job.state:9}  {_format_time(job.expected_seconds):>8}  {job.unit.name}")
        total = _format_time(estimate_seconds(self._waiting))
        _print(f"{len(self._waiting)} of {len(self._selected)} units to run, in about {total}.")

    def run(self, seconds):
        """Run units until none is left that can end within ``seconds``. Interrupt those that still run by then."""
        deadline = time.monotonic() + seconds
        try:
            while time.monotonic() < deadline:
                self._start_units(deadline - time.monotonic())
                if not self._running:
                    break
                for process in until(self._find_ended, min(deadline - time.monotonic(), 60)):
                    self._finish(process)
        finally:
            self._interrupt_units()

    def print_summary(self):
        if self._slower:
            _print("\nThese units have become slower:", *self._slower)
        unfinished = [job for job in self._selected_jobs() if not job.is_current]
        if unfinished:
            _print("\nThese units have not passed on today's inputs:")
            self._waiting = sort_jobs(unfinished)
            self.print_plan()
        else:
            _print(f"\nAll {len(self._selected)} selected units have passed on today's inputs.")
        if git("status", "--porcelain", "tests/release/results.json"):
            _print("Commit tests/release/results.json, so that other machines continue from here.")

    @property
    def is_complete(self):
        return all(job.is_current for job in self._selected_jobs())

    def _selected_jobs(self):
        return [self._jobs[name] for name in self._selected]

    def _start_units(self, seconds_left):
        while job := choose_next(self._waiting, [process.job for process in self._running], seconds_left):
            self._waiting.remove(job)
            # In a long run, the files may have been edited since the plan.
            [job] = find_jobs([job.unit])
            self._jobs[job.unit.name] = job
            self._running.append(UnitProcess(job, _choose_seed(job)))
            _print(f"started    {'':8}  {job.unit.name}")

    def _find_ended(self):
        return [process for process in self._running if process.exit_code is not None or _is_overdue(process)]

    def _finish(self, process):
        job, seconds, passed = process.job, process.seconds, process.exit_code == 0
        name = job.unit.name
        self._running.remove(process)
        if process.exit_code is None:
            process.interrupt()
            process.clean_up()
        _print(f"{'passed' if passed else 'FAILED':9}  {_format_time(seconds):>8}  {name}")
        if not passed:
            tail = process.log.read_text(errors="replace").splitlines()[-LOG_LINES_SHOWN:]
            _print(*(f"    {line}" for line in tail), f"    The complete output is in {process.log.relative_to(ROOT)}.")
        if passed and job.latest and job.latest.passed and seconds > 1.5 * job.latest.seconds + 60:
            self._slower.append(f"{_format_time(job.latest.seconds)} before, {_format_time(seconds)} now: {name}")

        result = build_result(job, passed=passed, seconds=seconds, seed=process.seed)
        if result is None:
            _print(f"    The result is not kept, because an input of {name} was edited while it ran.")
            return
        self._jobs[name] = replace(job, latest=result)
        cache_result(name, result)
        self._track_results()

    def _interrupt_units(self):
        for process in self._running:
            _print(f"stopping   {_format_time(process.seconds):>8}  {process.job.unit.name}")
            process.interrupt()
        for process in self._running:
            process.clean_up()

    def _track_results(self):
        track_results({name: job.latest for name, job in self._jobs.items() if job.latest})


def _is_overdue(process):
    return process.seconds > MAX_UNIT_SECONDS


def _choose_seed(job):
    if not job.unit.takes_seed:
        return None
    if given := os.environ.get("CANOPSIS_TEST_SEED"):
        return int(given)
    # With other random points, a failed unit could pass although its fault is still there.
    if job.has_failed and job.latest.seed is not None:
        return job.latest.seed
    return int(git("rev-parse", "--verify", "--quiet", "HEAD")[:5] or "0", 16)


def _format_time(seconds):
    hours, minutes = divmod(round(seconds / 60), 60)
    return f"{hours} h {minutes:02}" if hours else f"{minutes} min" if seconds >= 90 else f"{seconds} s"


def _print(*lines):
    sys.stdout.writelines(f"{line}\n" for line in lines)
    sys.stdout.flush()
