"""Fixtures for a local site, which is built on first use and removed after the run."""

import os
import shutil
import signal
import sys
import tempfile
from pathlib import Path

import pytest

from canopsis.ops.prefix import Prefix
from tests.site.building import copy_checkout
from tests.site.local_site import LocalSite, free_ports

# A shell makes background jobs ignore SIGINT, and the commands under test would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)

GIVEN = "CANOPSIS_TEST_SITE"
"""The variable that names an existing site to test. That site is neither rebuilt nor removed."""


@pytest.fixture(scope="package")
def site(request):
    """A running site. A test that breaks it must repair it."""
    yield from provide_site(request)


def provide_site(request, choose_variables=lambda _port: {}):
    """Build, yield and remove a site. ``choose_variables`` returns further role variables for its base port."""
    if given := os.environ.get(GIVEN):
        local_site = LocalSite.at(Path(given))
        local_site.ready()
        yield local_site
        return
    # Keep the path short, because Unix socket paths are limited to 107 bytes.
    with tempfile.TemporaryDirectory(prefix="canopsis-site-") as folder:
        port = free_ports()
        local_site = LocalSite(Prefix(Path(folder)), port, choose_variables(port))
        try:
            local_site.build()
            local_site.ready()
            yield local_site
        finally:
            try:
                if request.session.testsfailed or sys.exc_info()[0]:
                    local_site.keep_logs()
            finally:
                local_site.remove()


@pytest.fixture
def steady(site):
    """The site, for tests during which no engine may exit."""
    before = site.engines()
    yield site
    assert site.engines() == before, "an engine was started again"


@pytest.fixture(scope="module")
def scratch():
    """A folder that every user can access, because some tests build as another user."""
    folder = Path(tempfile.mkdtemp(prefix="canopsis-packages-"))
    folder.chmod(0o755)
    yield folder
    shutil.rmtree(folder)


@pytest.fixture(scope="module")
def checkout(scratch):
    """A stable copy of the checkout that every user can read."""
    return copy_checkout(scratch / "checkout")
