"""Type-checks the Python source with mypy --strict and the console with tsc. Tests are not checked."""

import pytest

from tests.support.checkout import run


@pytest.mark.main_path
def test_python_code_passes_mypy():
    run("mypy", "--explicit-package-bases", "canopsis", "plugins", "mkdocs_hooks.py")


@pytest.mark.main_path
def test_console_code_passes_tsc():
    run("npx", "--yes", "--package=typescript@7.1.2", "tsc", "--noEmit", "--project", "canopsis/web/tsconfig.json")
