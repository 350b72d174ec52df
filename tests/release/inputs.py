"""Finds the files that a unit depends on, and hashes them.

Every file of the product is an input, unless the unit ignores it, so a new folder is one by default. Test code and
documents are inputs only if the unit's own code imports or names them.
"""

import ast
import hashlib
import os
import re
from functools import cache
from pathlib import PurePosixPath

from tests.support.checkout import ROOT

_TEST_CODE = ("tests/", "benchmarks/", "molecule/")
_READ_ONLY_BY_NAME = (*_TEST_CODE, "docs/", ".ci/", ".github/", ".gitignore", "run-tests.sh")
_WHOLE_MANUAL = re.compile(r"""["']docs/?["']|docs/[*{]""")
_FILE_NAME = re.compile(r"""([\w.-]+\.\w+)["']""")
_MODULE_NAME = re.compile(r"tests(\.\w+)+")

VARIABLES = tuple(f"CANOPSIS_TEST_{name}" for name in ("SERVERS", "IMAGE", "BUNDLE", "SITE", "CHECKOUT", "ALERTS"))
"""These change what a unit tests, so their values are inputs."""


def find_inputs(unit, all_files):
    """Return those of ``all_files`` that can change the unit's result."""
    code = _with_helpers(unit.sources, frozenset(all_files))
    text = "".join(_read_text(name) for name in code if name.endswith(".py"))
    named = set(_FILE_NAME.findall(text))
    reads_whole_manual = bool(_WHOLE_MANUAL.search(text))
    uses_test_data = any(name.startswith("tests/") for name in code)

    def is_input(name):
        path = PurePosixPath(name)
        if name in code:
            return True
        if name.startswith("tests/") and not name.startswith("tests/release/") and path.suffix != ".py":
            return uses_test_data
        if name.startswith("docs/") and reads_whole_manual:
            return True
        if name.startswith(_READ_ONLY_BY_NAME) or path.suffix == ".md":
            return path.name in named and not name.startswith(_TEST_CODE)
        return not name.startswith(unit.ignored)

    return [name for name in all_files if is_input(name)]


def hash_inputs(unit, inputs):
    """Hash the unit's command, and the names and present contents of its inputs."""
    digest = hashlib.sha256(repr((unit.command, [os.environ.get(name) for name in VARIABLES])).encode())
    for name in inputs:
        path = ROOT / name
        digest.update(name.encode() + hashlib.sha256(path.read_bytes() if path.is_file() else b"").digest())
    return digest.hexdigest()[:12]


def forget_sources():
    """Make ``find_inputs`` read the test code again."""
    _possible_helpers.cache_clear()
    _read_text.cache_clear()


def _with_helpers(sources, all_files):
    """Return ``sources``, and the test code that they use directly or through each other."""
    code, pending = set(sources), list(sources)
    while pending:
        name = pending.pop()
        helpers = (_possible_helpers(name) & all_files) - code if name.endswith(".py") else set()
        code |= helpers
        pending += helpers
    return code


@cache
def _possible_helpers(name):
    """Return the paths of test code that a Python file may import or start. Most of them do not exist."""
    path, text = PurePosixPath(name), _read_text(name)
    modules = set()
    for node in ast.walk(ast.parse(text)):
        match node:
            case ast.Import(names=aliases):
                modules |= {alias.name for alias in aliases}
            case ast.ImportFrom(module=str(module), names=aliases):
                modules |= {module, *(f"{module}.{alias.name}" for alias in aliases)}
            case ast.Constant(value=str(value)) if _MODULE_NAME.fullmatch(value):
                modules |= {value, f"{value}.__main__"}
    # Benchmarks and scenarios import their helpers by their bare names.
    folders = ("", f"{path.parent}/", "molecule/shared/testing/")
    stems = {f"{folder}{module.replace('.', '/')}" for module in modules for folder in folders}
    paths = {f"{stem}{ending}" for stem in stems for ending in (".py", "/__init__.py")}
    paths |= {f"{path.parent}/{script}" for script in _FILE_NAME.findall(text)}
    if path.name.startswith("test_"):
        paths |= {f"{folder}/conftest.py" for folder in path.parents}
    return frozenset(path for path in paths if path.startswith(_TEST_CODE))


@cache
def _read_text(name):
    return (ROOT / name).read_text()
