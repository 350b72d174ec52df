"""The code keeps to its types: Python's under mypy --strict, the console's under tsc. Tests need none."""

from tests.support.checkout import run


def test_python_code_passes_mypy():
    run("mypy", "--explicit-package-bases", "canopsis", "plugins", "mkdocs_hooks.py")


def test_console_code_passes_tsc():
    run("tsc", "--noEmit", "--project", "canopsis/web/tsconfig.json")
