"""Decides which units run next."""

from dataclasses import dataclass
from math import inf

from tests.release.results import UnitResult, has_passed
from tests.release.units import ALONE, Unit

UNKNOWN_SECONDS = 300
"""The expected time of a unit that has never passed."""


@dataclass(frozen=True, kw_only=True)
class Job:
    """A unit with its present inputs and its latest result."""

    unit: Unit
    inputs: list[str]
    input_hash: str
    latest: UnitResult | None

    @property
    def is_current(self):
        return has_passed(self.latest, self.input_hash)

    @property
    def has_failed(self):
        return self.latest is not None and not self.latest.passed

    @property
    def expected_seconds(self):
        if self.latest is None:
            return UNKNOWN_SECONDS
        # A unit that failed may have ended early.
        return self.latest.seconds if self.latest.passed else max(self.latest.seconds, UNKNOWN_SECONDS)

    @property
    def state(self):
        if self.latest is None:
            return "never run"
        return "failed" if self.has_failed else "current" if self.is_current else "stale"


def sort_jobs(jobs):
    """Put failed units first, then those that never ran, then those that ran longest ago."""
    return sorted(jobs, key=lambda job: (not job.has_failed, job.latest.finished if job.latest else ""))


def choose_next(waiting, running, seconds_left):
    """Return the first waiting job that can end in time and fits beside the running ones, or None."""
    free_share = ALONE - sum(job.unit.share for job in running)
    for job in waiting:
        fits = job.unit.share <= free_share and not any(_conflict(job.unit, other.unit) for other in running)
        if fits and job.expected_seconds <= seconds_left:
            return job
    return None


def estimate_seconds(jobs):
    """Return how long it takes to run all jobs, if each takes its expected time."""
    waiting, running, now = list(jobs), [], 0
    while waiting or running:
        if job := choose_next(waiting, [job for _, job in running], inf):
            waiting.remove(job)
            running.append((now + job.expected_seconds, job))
        else:
            running.sort(key=lambda entry: entry[0])
            now, _ = running.pop(0)
    return now


def _conflict(first, second):
    # A container that starts or stops changes the host's network, and a browser then aborts its requests.
    return (first.uses_browser and second.uses_containers) or (first.uses_containers and second.uses_browser)
