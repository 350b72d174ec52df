"""The latest result of each unit.

results.json is tracked, so a commit takes the results to another machine. The cache has a copy, so a fresh clone on
this machine also knows those that nobody has committed.
"""

import fcntl
import json
from dataclasses import asdict, dataclass
from pathlib import Path

from tests.support.checkout import CACHE, ROOT

TRACKED = ROOT / "tests/release/results.json"
CACHED = CACHE / "release-results.json"


@dataclass(frozen=True, kw_only=True)
class UnitResult:
    passed: bool
    inputs: str
    """The hash of the inputs on which the unit ran."""
    seconds: int
    finished: str
    """The time in ISO format, in UTC."""
    seed: int | None = None


def load_results(input_hashes):
    """Return the latest result of each unit in ``input_hashes``. One on today's inputs wins over a later one."""
    sources = [_read(TRACKED), _read(CACHED)]
    latest = {}
    for name, inputs in input_hashes.items():
        if candidates := [results[name] for results in sources if name in results]:
            latest[name] = max(candidates, key=lambda result: (result.inputs == inputs, result.finished))
    return latest


def has_passed(result, inputs):
    return result is not None and result.passed and result.inputs == inputs


def cache_result(name, result):
    CACHE.mkdir(parents=True, exist_ok=True)
    # Runs in other clones write the same file.
    with CACHED.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        _write(CACHED, _read(CACHED) | {name: result})


def track_results(results):
    _write(TRACKED, results)


def _read(path: Path):
    stored = json.loads(path.read_text()) if path.is_file() else {}
    return {name: UnitResult(**fields) for name, fields in stored.items()}


def _write(path: Path, results):
    """Replace the file atomically. Each unit has one line, so that git can merge the results of two machines."""
    lines = (f"{json.dumps(name)}: {json.dumps(asdict(result))}" for name, result in sorted(results.items()))
    partial = path.with_suffix(".part")
    partial.write_text("{\n" + ",\n".join(lines) + "\n}\n")
    partial.replace(path)
