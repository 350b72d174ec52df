"""The floors of the house: pyproject.toml says which room may import which."""

from tests.support.checkout import run


def test_an_import_only_goes_down():
    run("lint-imports")
