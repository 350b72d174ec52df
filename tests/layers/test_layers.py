"""Checks the import contracts between layers that pyproject.toml defines."""

from tests.support.checkout import run


def test_imports_respect_the_layer_contracts():
    run("lint-imports")
