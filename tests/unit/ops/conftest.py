"""Fixtures: the prefix of a full host."""

import pytest

from tests.support.ops_scratch import make_prefix


@pytest.fixture
def prefix(tmp_path):
    return make_prefix(tmp_path / "site")
