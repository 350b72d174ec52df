"""A demo that fails or is interrupted does not stay half installed."""

from unittest.mock import Mock

import pytest

from canopsis.errors import StoreError
from canopsis.store import demo
from tests.console.console_site import WITH_SENDER, running


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    with running(tmp_path_factory.mktemp("demo_failure"), server_pool, WITH_SENDER) as started:
        yield started


@pytest.mark.long
def test_an_interrupted_demo_starts_again_and_a_failed_one_is_removed(site, canopsis, monkeypatch):
    monkeypatch.setattr(demo, "add_metrics", Mock(side_effect=[KeyboardInterrupt, StoreError("MongoDB timed out")]))
    assert canopsis("demo")[0] == 130
    assert site.alarms() > 0

    code, printed = canopsis("demo")
    assert (code, "MongoDB timed out" in printed) == (1, True), printed
    assert (site.db.rules.count_documents({}), site.alarms("&show=all")) == (0, 0)
    assert canopsis("demo", "--remove") == (0, "this site has no demo\n")
