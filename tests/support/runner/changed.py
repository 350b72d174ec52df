"""Prints the test files that are closest to a change: ``python -m tests.support.runner.changed REVISION``.

This is a shortcut for the work on a change. It follows imports and names, so it can miss a test that reaches the change
only through a running server. The full run has those.
"""

import sys
from fnmatch import fnmatch
from pathlib import PurePosixPath

import grimp

from tests.support.checkout import ROOT, files, git

ALWAYS = ("tests/lint/*", "tests/types/*", "tests/layers/*", "tests/unit/test_repository.py")

_ANSIBLE = ("tests/unit/roles/*", "tests/unit/plugins/*", "tests/unit/deploy/*", "tests/unit/test_default_secrets.py")
TESTS_BY_PATH = {
    "canopsis/web/*": ("tests/console/*", "tests/unit/web/*", "tests/unit/api/console/*"),
    "roles/*": (*_ANSIBLE, "tests/site/*"),
    "playbooks/*": (*_ANSIBLE, "tests/site/*"),
    "plugins/*": (*_ANSIBLE, "tests/servers/deploy/*", "tests/site/*"),
    "inventories/*": _ANSIBLE,
    "packages/*": ("tests/unit/test_build_*", "tests/site/*"),
    "build-install.sh": ("tests/unit/test_build_*", "tests/site/*"),
    "benchmarks/*": ("tests/unit/benchmarks/*",),
    "run-tests.sh": ("tests/unit/test_run_tests.py",),
    "tests/release/results.json": (),
    "docs/*": (),
    "*.md": (),
    "molecule/*": (),
    ".github/*": (),
}
"""For files that no test imports. They also select the tests that mention their name. Any other file selects all."""


def changed_files(revision):
    """Return the files that differ from the point where this branch left ``revision``, with those not yet added."""
    base = git("merge-base", revision, "HEAD").strip()
    if not base:
        sys.exit(f"CANNOT RUN: {revision} is not a revision in this branch's history. Name a commit or a branch.")
    listed = git("diff", "--name-only", "--no-renames", "-z", base)
    listed += git("ls-files", "--others", "--exclude-standard", "-z")
    return sorted(name for name in listed.split("\0") if name)


def select_tests(changed, graph, test_files):
    """Return those of ``test_files`` that the ``changed`` files touch. ``graph`` has the imports of code and tests."""
    selected = _matching(test_files, ALWAYS)
    for name in changed:
        path = PurePosixPath(name)
        module = _module_of(name)
        patterns = [tests for pattern, tests in TESTS_BY_PATH.items() if fnmatch(name, pattern)]
        if path.name == "conftest.py" and path.parts[0] == "tests":
            selected |= _matching(test_files, [f"{path.parent}/*"])
        elif path.suffix == ".py" and module in graph.modules:
            selected |= _nearest_tests(module, graph, test_files) | _tests_of_feature(path, test_files)
        elif patterns:
            selected |= _matching(test_files, patterns[0])
            selected |= {test for test in test_files if path.name in (ROOT / test).read_text()}
        elif not fnmatch(path.name, "test_*.py"):  # A deleted test needs no run.
            return sorted(test_files)
    return sorted(selected)


def _nearest_tests(module, graph, test_files):
    """Return the tests that import a module or its package's users of it. If there are none, look further up."""
    package = module.rpartition(".")[0]
    modules = _with_importers(graph, {module}, within=package)
    while True:
        importers = _with_importers(graph, modules, within="tests")
        fixtures = [name.removesuffix("conftest").replace(".", "/") + "*" for name in importers if _is_conftest(name)]
        affected_tests = {test for test in test_files if _module_of(test) in importers} | _matching(
            test_files, fixtures
        )
        wider = modules.union(*map(graph.find_modules_that_directly_import, modules))
        if affected_tests:
            return affected_tests
        if wider == modules:
            return set(test_files)  # Nothing imports it, so it is a program that any test may start.
        modules = wider


def _is_conftest(module):
    return module.endswith(".conftest")


def _with_importers(graph, modules, *, within):
    """Return ``modules``, and the modules of the package ``within`` that import them directly or through each other."""
    affected_modules, pending = set(modules), list(modules)
    while pending:
        importers = graph.find_modules_that_directly_import(pending.pop()) - affected_modules
        inside = {name for name in importers if name == within or name.startswith(f"{within}.")}
        affected_modules |= inside
        pending += inside
    return affected_modules


def _tests_of_feature(path, test_files):
    """Return the tests named after the feature of a source file, which is the name that follows its layer."""
    if path.parts[0] != "canopsis" or len(path.parts) < 3:
        return set()
    feature = path.parts[2].removesuffix(".py")
    return _matching(test_files, [f"tests/*/{feature}/*", f"tests/*/test_{feature}.py"])


def _matching(test_files, patterns):
    return {test for test in test_files if any(fnmatch(test, pattern) for pattern in patterns)}


def _module_of(name):
    return name.removesuffix(".py").removesuffix("/__init__").replace("/", ".")


def main(revision):
    graph = grimp.build_graph("canopsis", "tests", cache_dir=None)
    test_files = files("tests/**/test_*.py")
    sys.stdout.writelines(f"{name}\n" for name in select_tests(changed_files(revision), graph, test_files))


if __name__ == "__main__":
    main(*sys.argv[1:])
