"""The floors of the house: pyproject.toml says which room may import which."""

from tests.support.checkout import run


def test_imports_respect_the_layer_contracts():
    run("lint-imports")
