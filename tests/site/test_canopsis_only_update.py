"""A site of the last release is updated to this checkout, and again to a changed copy. Only changed servers restart.

The tests are one story, in the order of this file.
"""

import shutil

import pytest

from canopsis.ops.prefix import Prefix
from canopsis.store.mongo.settings import DAY
from tests.site.building import change_comment
from tests.site.local_site import free_ports
from tests.site.test_update import AS_USER, USER, OldSite
from tests.support.checkout import copy_product, extract_release

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]

LAST_RELEASE = "5e6e166"
SERVERS = ("mongodb", "rabbitmq-server", "collectd")


@pytest.fixture(scope="module")
def single_host(scratch):
    """A site of the last release, beside the checkouts ``released``, ``new`` and ``changed``."""
    folder = scratch / "update"
    home = folder / "home"
    home.mkdir(parents=True)
    if AS_USER:
        shutil.chown(home, USER)
    extract_release(LAST_RELEASE, folder / "released")
    for name in ("new", "changed"):
        copy_product(folder / name)
    for package in ("canopsis", "mongodb", "erlang", "rabbitmq-server", "collectd"):
        change_comment(folder / "changed", package)

    site = OldSite(Prefix(home / "site"), free_ports())
    try:
        site.install("released")
        yield site
    finally:
        site.install("new", "remove", "--yes")
        shutil.rmtree(folder)


def event_retention_days(site):
    with site.database() as db:
        return db.event_log.index_information()["time_to_live"]["expireAfterSeconds"] / DAY


@pytest.mark.parametrize(
    ("checkout", "restarted", "not_restarted"),
    [
        # The last release does not reserve disk space for RabbitMQ's write-ahead log.
        ("new", ["rabbitmq-server"], "MongoDB"),
        ("changed", [], "MongoDB, RabbitMQ"),
    ],
    ids=["new", "changed"],
)
def test_an_upgrade_shows_its_plan_and_restarts_only_changed_servers(single_host, checkout, restarted, not_restarted):
    site = single_host
    (site.prefix.path.parent / "vars.yml").write_text("environment_retention: {events: 60d}\nengines_own: [tally]\n")
    servers, web_server = {name: site.pid(name) for name in SERVERS}, site.pid("webserver")

    consent = f"canopsis_confirm_upgrade={site.prefix.path}"
    screen = site.install(checkout, "upgrade", "--", "-e", "@vars.yml", "-e", consent)

    assert [name for name in SERVERS if site.pid(name) != servers[name]] == restarted
    assert site.pid("webserver") != web_server
    assert screen.count(f"Not restarted: {not_restarted}.\nExpected interruption: ") == 2
    assert screen.index("Preliminary plan:") < screen.index("In all, about") < screen.index("role engines")
    assert event_retention_days(site) == 60


def test_a_later_run_reuses_the_variables_given_to_the_upgrade(single_host):
    assert ", 0 changed)" in single_host.install("changed")
    assert "events=60d" in single_host.prefix.etc("storage.conf").read_text()


def test_a_shorter_retention_needs_consent(single_host):
    site = single_host
    screen = site.install("changed", "--", "-e", '{"environment_retention": {"events": "7d"}}')
    assert "NOT APPLIED: shortening the retention of events from 60d to 7d" in screen
    assert event_retention_days(site) == 60

    site.install("changed", "--", "-e", f"canopsis_confirm_retention={site.prefix.path}")
    assert event_retention_days(site) == 7
    assert "canopsis_confirm" not in site.prefix.etc("variables.json").read_text()
