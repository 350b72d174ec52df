"""The bundle of a real site holds none of its secrets, though a log holds them all."""

import json
import tarfile

import pytest
import yaml

from canopsis.store import rules
from tests.site import log_secrets

pytestmark = pytest.mark.long

TOKEN = "T0kenOfTheBundleTest"


@pytest.fixture
def secrets(site):
    """Every secret of the site and a receiver's token, each written to a log."""
    secret_values = yaml.safe_load(site.prefix.etc("secrets.yml").read_text()) | {"receiver": TOKEN}
    secret_values["broker"] = (
        site.prefix.etc("rabbitmq/rabbitmq.conf").read_text().partition("default_pass = ")[2].split()[0]
    )
    receiver = {
        "id": "bundle-test",
        "notifier": "webhook",
        "settings": {"url": f"http://127.0.0.1:{site.port}/{TOKEN}"},
    }
    log = site.prefix.log / "bundle-test.log"
    log.write_text("".join(f"a program says {secret}\n" for secret in log_secrets.values(secret_values).values()))
    with site.database() as db:
        rules.put(db, rules.RuleUpdate("receiver", receiver))
        yield secret_values
        rules.delete(db, "receiver", "bundle-test")
    log.unlink()


def test_the_support_bundle_contains_no_secret(site, secrets, tmp_path):
    site.good("canopsis", "support-bundle", str(tmp_path / "b.tar.gz"))
    with tarfile.open(tmp_path / "b.tar.gz") as archive:
        contents = {member.name.partition("/")[2]: archive.extractfile(member).read().decode() for member in archive}
    assert {name: shown for name, text in contents.items() if (shown := log_secrets.shown(text, secrets))} == {}
    assert "a program says ********" in contents["var/log/bundle-test.log"]
    assert "missing.txt" not in contents
    assert json.loads(contents["database.json"])["collections"]["users"]["count"] > 0
    assert "Engine_cleaner_events" in contents["queues.json"]
    assert "mongodb" in json.loads(contents["host.json"])["packages"]
