"""Fixtures for the API application with fake backends."""

import pytest

from tests.unit.api.api_fakes import Api


@pytest.fixture
def api():
    """The API application with fake backends and every web service enabled."""
    return Api()
