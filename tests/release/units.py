"""The units of the release run: what each runs, what it depends on, and how much of the machine it needs."""

from collections import defaultdict
from dataclasses import dataclass, replace
from fnmatch import fnmatch
from pathlib import PurePosixPath

from tests.support.checkout import ROOT, files
from tests.support.releases import COMMITS
from tests.support.runner.sizes import may_have_release_tests

# Shares of the machine, in percent. Units run side by side while their shares add up to 100 or less.
WAITS, WORKS, ONE_HOST, SEVERAL_HOSTS, ALONE = 10, 30, 40, 60, 100

APPLICATION = tuple(
    f"canopsis/{name}/" for name in ("core", "api", "engines", "web", "sources", "notifiers", "formats", "demo")
)
"""Units that test how a site is installed and repaired do not depend on this code."""

ANSIBLE = ("roles/", "playbooks/", "plugins/", "inventories/", "site.yml", "ansible.cfg", "galaxy.yml")

SEPARATE_FILES = {
    "console/story/test_story.py": WORKS,
    "console/test_alarms.py": WORKS,
    "console/test_every_form.py": WORKS,
    "console/test_screens.py": WORKS,
    "servers/alertmanager_oracle/test_alertmanager_oracle.py": SEVERAL_HOSTS,
    "servers/business_services/test_independent_count.py": WORKS,
    "servers/business_services/test_stopped_site.py": WAITS,
    "servers/chain/test_backlog.py": WORKS,
    "servers/chain/test_sender_kills.py": WORKS,
    "servers/deploy/test_rabbitmq_3_cluster.py": ONE_HOST,
    "servers/deploy/test_rabbitmq_cluster.py": ONE_HOST,
    "servers/fuzz/test_specification.py": WORKS,
    "site/recipes/test_recipes.py": WORKS,
    "site/test_blind_time.py": WAITS,
    "site/test_canopsis_only_update.py": WORKS,
    "site/test_certificate_renewal.py": WORKS,
    "site/test_disk_reserve.py": WORKS,
    "site/test_image.py": WORKS,
    "site/test_installations.py": WORKS,
    "site/test_packages.py": WORKS,
    "site/test_server_move.py": WORKS,
    "site/test_update.py": WORKS,
    "site/test_update_of_defaults.py": WAITS,
    "site/test_update_with_alerts.py": WORKS,
    "site/watchdog/test_frozen_programs.py": WAITS,
    "site/watchdog/test_full_disk.py": WAITS,
    "site/watchdog/test_stopped_programs.py": WAITS,
}
"""Test files that are a unit of their own, with their shares. The other long tests are one unit for each folder."""

FOLDERS_THAT_WAIT = ("servers/alertmanager_oracle", "servers/slack")

TESTS_OF_THE_DEPLOYMENT = (
    *("unit/deploy", "unit/roles", "servers/deploy*", "site/test_packages.py", "site/test_installations.py"),
    *("site/test_canopsis_only_update.py", "site/test_certificate_renewal.py", "site/test_image.py"),
    "site/test_server_move.py",
)
TESTS_THAT_USE_ANSIBLE = (*TESTS_OF_THE_DEPLOYMENT, "unit", "unit/plugins", "servers/clients", "site*")
TESTS_WITH_A_SEED = ("servers/chain/test_sender_kills.py", "servers/business_services/test_independent_count.py")

SCENARIOS_OF_THE_APPLICATION = ("default", "failover", "upgrade-canopsis")
"""These deploy today's code, and check events and pages on it. The other scenarios test only the deployment."""

BENCHMARKS = {
    "chain": ("--seconds", "10"),
    "features": ("--scales", "1"),
    "kill": ("--times", "3", "--stored", "100000"),
    "prometheus_load": ("--rounds", "1", "--pages", "5"),
    "real_site": ("--rounds", "1", "--scale", "0.1", "--seconds", "30"),
}

ANSIBLE_LINT = ("ansible-lint", "--offline", "--profile", "production", "--strict")
_NOT_READ_BY_ANSIBLE_LINT = ("canopsis/", "container/", "packages/", "pyproject.toml", "setup.")


@dataclass(frozen=True, kw_only=True)
class Unit:
    """One command of the release run."""

    name: str
    command: tuple[str, ...]
    sources: tuple[str, ...] = ()
    """Its own test code. What this imports or names is an input too."""
    ignored: tuple[str, ...] = ()
    """The beginnings of the product's paths that are not its inputs."""
    share: int = WORKS
    uses_browser: bool = False
    uses_containers: bool = False
    takes_seed: bool = False
    """Whether the commit chooses its random points. Other units always use the same ones."""
    clean_up: tuple[str, ...] = ()
    """A command that removes what an interrupted run leaves behind."""


ROLE_LINT = Unit(
    name="lint/roles",
    command=(*ANSIBLE_LINT, "site.yml", "playbooks", "roles", "plugins", "inventories"),
    ignored=_NOT_READ_BY_ANSIBLE_LINT,
)


def find_units():
    """Return all units, in the order of a first run."""
    scenario_lint = Unit(
        name="lint/molecule",
        command=(*ANSIBLE_LINT, "molecule"),
        sources=tuple(files("molecule/*.yml")),
        ignored=_NOT_READ_BY_ANSIBLE_LINT,
    )
    return [*_scenario_units(), *_test_units(), ROLE_LINT, scenario_lint, *_benchmark_units()]


def _scenario_units():
    shared = files("molecule/shared", ":!molecule/shared/testing", ":!*/saved_site.py", "molecule/images")
    for path in sorted(ROOT.glob("molecule/*/molecule.yml")):
        scenario = path.parent.name
        sources = files(f"molecule/{scenario}")
        text = "".join((ROOT / name).read_text() for name in sources)
        saved_site = ["molecule/shared/saved_site.py"] if "restore_site.yml" in text else []
        yield Unit(
            name=f"molecule/{scenario}",
            command=("molecule", "test", "--scenario-name", scenario),
            sources=(*sources, *shared, *saved_site, "molecule/conftest.py"),
            ignored=() if scenario in SCENARIOS_OF_THE_APPLICATION else APPLICATION,
            share=SEVERAL_HOSTS if "site2" in text or "canopsis2" in text else ONE_HOST,
            uses_browser="playwright" in text,
            uses_containers=True,
            takes_seed=True,
            clean_up=("molecule", "destroy", "--scenario-name", scenario),
        )


def _test_units():
    files_by_unit = defaultdict(list)
    for name in files("tests/**/test_*.py"):
        source, path = (ROOT / name).read_text(), PurePosixPath(name).relative_to("tests")
        if may_have_release_tests(source):
            # Such a file shares little with the others, which together would take an hour.
            has_own_console_site = path.parts[0] == "console" and "\ndef site(" in source
            is_separate = str(path) in SEPARATE_FILES or has_own_console_site
            files_by_unit[str(path) if is_separate else "/".join(path.parent.parts[:2])].append(name)
    for name, test_files in files_by_unit.items():
        ignored = APPLICATION if _matches(name, TESTS_OF_THE_DEPLOYMENT) else ()
        unit = Unit(
            name=name,
            command=("pytest", "--size", "release", "--verbose", "--durations", "10", "-raP", *test_files),
            sources=tuple(test_files),
            ignored=ignored if _matches(name, TESTS_THAT_USE_ANSIBLE) else ANSIBLE,
            share=SEPARATE_FILES.get(name, WAITS if name in FOLDERS_THAT_WAIT else WORKS),
            uses_browser=name.startswith("console"),
            uses_containers=name == "site/test_image.py",
            takes_seed=name in TESTS_WITH_A_SEED,
        )
        if name == "site/test_update.py":
            for release in COMMITS:
                yield replace(unit, name=f"{name}/{release}", command=(*unit.command, "-k", f"[{release}]"))
        else:
            yield unit


def _benchmark_units():
    for name, options in BENCHMARKS.items():
        yield Unit(
            name=f"benchmarks/{name}",
            command=("python", f"benchmarks/{name}.py", *options),
            sources=(f"benchmarks/{name}.py",),
            ignored=ANSIBLE,
            share=ALONE,
        )


def _matches(name, patterns):
    return any(fnmatch(name, pattern) for pattern in patterns)
