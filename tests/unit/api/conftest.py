"""An application over fakes."""

import pytest

from tests.unit.api.api_fakes import Api


@pytest.fixture
def api():
    """An application over fakes, with every web service on."""
    return Api()
