"""Fake servers for the runtime tests."""

import pytest

from tests.unit.runtime.runtime_fakes import Servers


@pytest.fixture
def servers(monkeypatch):
    return Servers(monkeypatch)
