"""Runs each Molecule scenario against fresh container hosts."""

import os
import subprocess
import time

import pytest

from tests.molecule.results import result_file
from tests.support.checkout import ROOT

SHORT = ("preflight", "cluster3")
"""The scenarios that `all` runs. The others run only when this stage is named."""

SCENARIOS = sorted(path.parent.name for path in ROOT.glob("molecule/*/molecule.yml"))
HAS_IMAGE = os.geteuid() == 0 or "CANOPSIS_TEST_IMAGE" in os.environ


@pytest.mark.long
@pytest.mark.timeout(4 * 3600)  # upgrade takes hours on two cores
@pytest.mark.skipif(not HAS_IMAGE, reason="only root builds an image of a host, or CANOPSIS_TEST_IMAGE names one")
@pytest.mark.parametrize("name", SCENARIOS)
def test_the_molecule_scenario_passes(request, name):
    named = request.config.option.keyword or any("molecule" in argument for argument in request.config.args)
    if name not in SHORT and not named:
        pytest.skip("runs when the stage is named: ./run-tests.sh molecule")
    result, started = result_file(ROOT, name), time.monotonic()
    if result.exists() and not request.config.option.keyword:
        pytest.skip(f"{name} passed on the same files, in {result.read_text()}. To run it again, add -k {name}")
    result.unlink(missing_ok=True)
    done = subprocess.run(["molecule", "test", "-s", name], cwd=ROOT, check=False)
    assert done.returncode == 0, f"./run-tests.sh molecule -k {name} shows it again"
    result.parent.mkdir(parents=True, exist_ok=True)
    result.write_text(f"{time.monotonic() - started:.0f} s")
