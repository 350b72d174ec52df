"""Remembers which scenarios have passed on which files, so that an interrupted run resumes."""

import hashlib
import os
import subprocess
from pathlib import Path

UNUSED_BY_SCENARIOS = ("docs/", "benchmarks/", "tests/")
VARIABLES = ("CANOPSIS_TEST_ENGINE", "CANOPSIS_TEST_IMAGE", "CANOPSIS_TEST_BUNDLE")


def result_file(checkout: Path, scenario: str) -> Path:
    """Return the file that exists if the scenario has passed on the current content of the checkout."""
    return checkout / "log/tests/molecule" / f"{scenario}-{digest_inputs(checkout, scenario)}"


def digest_inputs(checkout: Path, scenario: str = "") -> str:
    """Hash the files that all scenarios use, and those of one scenario."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = subprocess.run(command, cwd=checkout, capture_output=True, text=True, check=True).stdout.split("\0")
    scenarios = {path.parent.name for path in checkout.glob("molecule/*/molecule.yml")}
    unused = (*UNUSED_BY_SCENARIOS, *(f"molecule/{other}/" for other in scenarios - {scenario}))
    digest = hashlib.sha256(repr([os.environ.get(name) for name in VARIABLES]).encode())
    for name in sorted(names):
        if (checkout / name).is_file() and (name.startswith("tests/support/") or not name.startswith(unused)):
            digest.update(name.encode() + b"\0" + (checkout / name).read_bytes())
    return digest.hexdigest()[:12]
