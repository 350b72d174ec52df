"""The release run: what makes a unit stale, in which order units run, and how a run resumes."""

import json
import shutil
import signal
import subprocess
import sys
from math import inf

import pytest

from tests.release.inputs import find_inputs
from tests.release.results import UnitResult
from tests.release.schedule import Job, choose_next, estimate_seconds, sort_jobs
from tests.release.units import ALONE, SEPARATE_FILES, Unit, find_units
from tests.support.checkout import ROOT, files
from tests.support.servers import eventually
from tests.unit.test_run_tests import ENVIRON


@pytest.fixture(scope="module")
def units():
    return {unit.name: unit for unit in find_units()}


@pytest.fixture(scope="module")
def all_files():
    return files()


@pytest.mark.full
@pytest.mark.parametrize(
    ("unit", "changed", "is_input"),
    [
        ("molecule/role-mongodb", "roles/mongodb/tasks/main.yml", True),
        ("molecule/role-mongodb", "molecule/shared/hosts.py", True),
        ("molecule/role-mongodb", "canopsis/ops/wait.py", True),
        ("molecule/role-mongodb", "canopsis/core/events/event.py", False),
        ("molecule/role-mongodb", "molecule/failover/molecule.yml", False),
        ("molecule/role-mongodb", "roles/mongodb/README.md", False),
        ("molecule/role-mongodb", "docs/production.md", False),
        ("molecule/role-mongodb", "molecule/shared/testing/fingerprint.py", True),
        ("molecule/role-mongodb", "molecule/shared/testing/poster.py", False),
        ("molecule/failover", "molecule/shared/testing/poster.py", True),
        ("molecule/failover", "molecule/shared/saved_site.py", True),
        ("molecule/failover", "canopsis/core/events/event.py", True),
        ("molecule/production", "README.md", True),
        ("molecule/production", "docs/production.md", True),
        ("molecule/collection", "docs/deployment.md", True),
        ("molecule/collection", "roles/mongodb/README.md", True),
        ("site/recipes/test_recipes.py", "docs/on-call.md", True),
        ("site/test_update.py/1.2.0", "tests/site/conftest.py", True),
        ("site/test_update.py/1.2.0", "tests/support/server_pool.py", True),
        ("site/test_update.py/1.2.0", "tests/site/old_program_slack.py", True),
        ("site/test_update.py/1.2.0", "tests/site/test_kill.py", False),
        ("site/test_update.py/1.2.0", "tests/release/results.json", False),
        ("servers/chain", "canopsis/engines/chain.py", True),
        ("servers/chain", "roles/mongodb/tasks/main.yml", False),
        ("servers/chain", "CHANGELOG.md", False),
        ("benchmarks/kill", "benchmarks/filling.py", True),
        ("benchmarks/kill", "tests/servers/chain/feeding.py", True),
        ("lint/roles", "plugins/filter/canopsis.py", True),
        ("lint/roles", "canopsis/ops/wait.py", False),
    ],
)
def test_a_unit_depends_on_the_files_that_it_uses(units, all_files, unit, changed, is_input):
    assert changed in all_files
    assert (changed in find_inputs(units[unit], all_files)) == is_input


def test_every_file_that_is_named_as_a_unit_exists():
    assert [name for name in SEPARATE_FILES if not (ROOT / "tests" / name).is_file()] == []


@pytest.mark.full
@pytest.mark.main_path
def test_every_long_test_can_be_imported_and_belongs_to_a_unit(units):
    """No other run before a landing imports the files that have only long tests."""
    command = [sys.executable, "-m", "pytest", "--size", "release", "--collect-only", "--quiet", "--assert=plain"]
    done = subprocess.run(command, cwd=ROOT, env=ENVIRON, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-4000:]
    collected = {line.partition("::")[0] for line in done.stdout.splitlines() if "::" in line}
    files_by_unit = {unit.name: unit.sources for unit in units.values() if unit.command[0] == "pytest"}
    assert collected - set().union(*files_by_unit.values()) == set()
    assert [name for name, test_files in files_by_unit.items() if collected.isdisjoint(test_files)] == []


def job_of(name, *, passed=True, finished=None, seconds=60, **unit):
    latest = finished and UnitResult(passed=passed, inputs="old", seconds=seconds, finished=finished)
    return Job(unit=Unit(name=name, command=(), **unit), inputs=[], input_hash="new", latest=latest)


def test_failed_units_come_first_and_then_the_stalest():
    jobs = [
        job_of("recent", finished="2020-03-01"),
        job_of("old", finished="2020-01-01"),
        job_of("new"),
        job_of("failed", passed=False, finished="2020-04-01"),
    ]
    assert [job.unit.name for job in sort_jobs(jobs)] == ["failed", "new", "old", "recent"]


def test_a_unit_starts_only_if_it_can_end_in_time():
    long, short = job_of("long", finished="2020", seconds=900), job_of("short", finished="2020", seconds=60)
    assert [choose_next([long, short], [], seconds) for seconds in (1000, 100, 10)] == [long, short, None]


def test_a_browser_never_runs_beside_containers():
    browser, containers = job_of("browser", uses_browser=True), job_of("containers", uses_containers=True)
    assert choose_next([browser], [containers], inf) is None
    assert choose_next([containers], [browser], inf) is None


def test_the_estimate_counts_units_that_run_side_by_side_once():
    jobs = [job_of(name, finished="2020", seconds=100, share=share) for name, share in enumerate((50, 50, ALONE))]
    assert estimate_seconds(jobs) == 200


SCRATCH_RUN = """
import sys
from tests.release.__main__ import main
from tests.release.units import ALONE, Unit
script = 'echo $0 $CANOPSIS_TEST_SEED >>../started; . ./$0.sh'
units = [Unit(name=name, command=("sh", "-c", script, name), share=ALONE, takes_seed=True) for name in "abc"]
sys.exit(main(sys.argv[1:], units))
"""


class Checkout:
    """A clone with the release run and three units, each of which is a shell script."""

    def __init__(self, folder, cache):
        self.folder = folder
        self._options = {"cwd": folder, "env": ENVIRON | {"CANOPSIS_TEST_CACHE": str(cache)}, "text": True}

    def git(self, *arguments):
        identity = ("-c", "user.name=test", "-c", "user.email=test@example.org")
        subprocess.run(["git", *identity, *arguments], capture_output=True, check=True, **self._options)

    def commit(self, **scripts):
        for name, script in scripts.items():
            (self.folder / f"{name}.sh").write_text(script)
        self.git("add", ".")
        self.git("commit", "--allow-empty", "--message", "Change")

    def clone(self, cache):
        self.git("clone", ".", "../clone")
        return Checkout(self.folder.with_name("clone"), self.folder.with_name(cache))

    def start(self, *arguments):
        self._started.write_text("")
        command = [sys.executable, "-c", SCRATCH_RUN, *arguments]
        return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **self._options)

    def run(self, *arguments):
        """Return the exit code, and the names of the units that started."""
        with self.start(*arguments) as process:
            self.output = process.communicate()[0]
        return process.returncode, "".join(self.seeds())

    def seeds(self):
        return dict(line.split() for line in self._started.read_text().splitlines())

    @property
    def _started(self):
        return self.folder.with_name("started")


@pytest.fixture
def checkout(tmp_path):
    folder = tmp_path / "checkout"
    shutil.copytree(ROOT / "tests/release", folder / "tests/release", ignore=shutil.ignore_patterns("results.json"))
    shutil.copytree(ROOT / "tests/support/runner", folder / "tests/support/runner")
    (folder / "canopsis/ops").mkdir(parents=True)
    for name in ("tests/support/checkout.py", "tests/support/releases.py", "canopsis/ops/wait.py", ".gitignore"):
        shutil.copy(ROOT / name, folder / name)
    checkout = Checkout(folder, tmp_path / "cache")
    checkout.git("init")
    checkout.commit(a="true", b="true", c="true")
    return checkout


@pytest.mark.full
class TestRun:
    def test_a_unit_runs_again_only_after_its_inputs_have_changed(self, checkout):
        assert checkout.run() == (0, "abc")
        (checkout.folder / "README.md").write_text("A page that no unit reads.")
        assert checkout.run() == (0, "")
        checkout.commit(a="true again")
        assert checkout.run("--list") == (0, "")
        assert "stale" in checkout.output
        assert "3 of 3 units to run, in about" in checkout.output

    def test_a_killed_run_continues_in_a_fresh_clone(self, checkout):
        checkout.commit(b="test -e ../continue || exec sleep 600")
        with checkout.start() as process:
            eventually(lambda: "b" in checkout.seeds())
            process.send_signal(signal.SIGKILL)
        checkout.folder.with_name("continue").touch()
        assert checkout.clone("cache").run() == (0, "bc")

    def test_another_machine_continues_from_the_committed_results(self, checkout):
        assert checkout.run("a") == (0, "a")
        checkout.commit()
        assert checkout.clone("another cache").run() == (0, "bc")

    def test_a_failed_unit_fails_the_run_and_is_repeated_first_with_its_seed(self, checkout):
        checkout.commit(c="echo the reason; false")
        assert checkout.run() == (1, "abc")
        assert "the reason" in checkout.output
        seeds = checkout.seeds()
        checkout.commit(c="true")
        assert checkout.run() == (0, "cab")
        assert [name for name, seed in checkout.seeds().items() if seed == seeds[name]] == ["c"]

    def test_a_run_that_is_out_of_time_stops_its_unit_and_fails(self, checkout):
        checkout.run()
        checkout.commit(a="exec sleep 600")
        assert checkout.run("a", "--minutes", "0.03") == (1, "a")
        assert "stale" in checkout.output.partition("have not passed")[2]

    def test_a_pass_does_not_count_if_an_input_was_edited_while_the_unit_ran(self, checkout):
        checkout.commit(a="echo >>b.sh")
        assert checkout.run("a", "b") == (1, "ab")
        assert json.loads((checkout.folder / "tests/release/results.json").read_text()).keys() == {"b"}

    def test_a_mistyped_unit_is_rejected_with_the_nearest_names(self, checkout):
        assert checkout.run("bb") == (2, "")
        assert "there is no unit bb. The nearest names are b" in checkout.output
