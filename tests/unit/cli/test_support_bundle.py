"""``canopsis support-bundle`` collects diagnostics and leaks no secret, in any file or encoding."""

import json
import stat
import tarfile
from base64 import b64encode
from contextlib import nullcontext
from urllib.parse import quote

import pytest

from canopsis.cli import support_bundle
from canopsis.errors import SiteError, StoreError
from canopsis.ops.host import advisories, services
from canopsis.ops.support import bundle, checks, deliveries
from canopsis.store import rules
from canopsis.store.mongo import client, statistics
from tests.support.ops_scratch import SECRETS, change, write

PEM = "PRIVATE" + " KEY"
"""In parts, so that the search for committed secrets passes over this file."""

ODD = 'pä"ss/w+rd\\Zq81'
FILES = {
    "secrets.yml": ("anything: {}\n", "OnlyInTheYaml71"),
    "mongodb.key": ("firstLineOfTheKey\n{}\n", "secondLineOfKey+/"),
    "../var/lib/rabbitmq/.erlang.cookie": ("{}", "COOKIEOFTHEBROKERS123"),
    "ssl/host.key": (f"-----BEGIN {PEM}-----\n{{}}\n-----END {PEM}-----\n", "MIGHAgEAMBMGByqGSM49"),
    "collectd.conf": ('Interval 10\n  Password "{}"\n', "OfCollectd77"),
    "collectd.d/own.conf": ('Password "{}"\n', "OfADropIn77"),
    "rabbitmq/rabbitmq.conf": ("default_user = admin\ndefault_pass = {}\n", "5eed5eed5eed"),
    "storage.conf.old": ("#password={}\n", "AnEarlierOne9"),
    "../phrase": ("{}\n", "TheBackupsOwn7"),
    "../keys": ("[s3]\nsecret_access_key = {}\n", "OfTheBucket7"),
    "amqp.conf.new": ("password = {}\n", ODD),
}
TOKENS = ("T0kenInThePath", "T0kenInTheQuery", "T0kenInAHeader", "MailPassw0rd", "OfALostNotifier")
RULES = {
    "receiver": [
        {
            "notifier": "webhook",
            "settings": {
                "url": f"https://chat.example/hook/{TOKENS[0]}?sig={TOKENS[1]}",
                "headers": {"Authorization": f"Bearer {TOKENS[2]}"},
            },
        },
        {"notifier": "uninstalled", "settings": {"deep": {"down": [TOKENS[4]]}}},
    ],
    "mail-server": [{"host": "mail.example", "password": TOKENS[3]}],
}
ALL = (*SECRETS, *TOKENS, *(secret for _, secret in FILES.values()))


@pytest.fixture
def make(prefix, api, monkeypatch, tmp_path):
    """Return a function that builds a bundle with the given log and returns its files."""
    for name, (text, secret) in FILES.items():
        write(prefix, name, text.format(secret))
    write(prefix, "backup.conf", "[backup]\npassphrase_file = phrase\ncredentials_file = keys\n")
    monkeypatch.setattr(services, "status", lambda _prefix: [])
    monkeypatch.setattr(client, "opened", lambda _settings: nullcontext())
    monkeypatch.setattr(checks, "check_servers", lambda _prefix: checks.ServerProblems())
    monkeypatch.setattr(deliveries, "problems", lambda _prefix: [])
    monkeypatch.setattr(advisories, "problems", lambda _prefix, _service: [])
    monkeypatch.setattr(
        rules, "read_if_changed", lambda _db, kinds, _known: rules.Rules({}, {k: RULES.get(k, []) for k in kinds})
    )
    monkeypatch.setattr(statistics, "sizes", lambda _db: {"version": "6.0"})
    api.answer([{"problems": [{"severity": "down", "where": "x", "what": " ".join(ALL)}]}])

    def run(log=""):
        write(prefix, "../var/log/engines/worker.log", log)
        assert support_bundle.main([str(tmp_path / "b.tar.gz")]) == 0
        with tarfile.open(tmp_path / "b.tar.gz") as archive:
            return {member.name.partition("/")[2]: archive.extractfile(member).read().decode() for member in archive}

    return run


def test_bundle_contains_no_secret_in_any_encoding(make, tmp_path):
    forms = [f for s in ALL for f in (s, quote(s, safe=""), json.dumps(s)[1:-1], b64encode(s.encode()).decode())]
    contents = make("".join(f"before {form} after, at chat.example\n" for form in forms))
    assert [(name, form) for name, text in contents.items() for form in forms if form in text] == []
    assert contents["var/log/engines/worker.log"].count("before ******** after, at chat.example\n") == len(forms)
    assert json.loads(contents["doctor.json"])["state"] == "down"
    assert json.loads(contents["configuration.json"])["amqp.conf"]["engines"]["userid"]["value"] == "engines"
    assert {"status.json", "versions.json", "host.json", "database.json", "etc/collectd.conf"} <= contents.keys()
    assert "missing.txt" not in contents
    assert stat.S_IMODE((tmp_path / "b.tar.gz").stat().st_mode) == 0o600


UNKNOWN = (
    "POST https://chat.example/services/Unkn0wn failed",
    "amqp://engines:Unkn0wn@broker/",
    "GET /api/v1/alarms?authkey=Unkn0wn",
    "Authorization: Bearer Unkn0wnUnkn0wn",
    '{"client_secret": "Unkn0wn"}',
    'environment=CONFIGURATION="Unkn0wn"',
    "it ends with Unkn0wn…",
    '{"msg":"Slow query","attr":{"command":{"update":"rules","u":{"sid":"Unkn0wn"}},"planSummary":"IDHACK"}}',
)


def test_likely_secrets_are_masked_when_the_database_is_unavailable(make, monkeypatch, capsys):
    def away(*_given):
        raise StoreError("it is away")

    monkeypatch.setattr(rules, "read_if_changed", away)
    contents = make("\n".join((*UNKNOWN, "no API at http://web1:8082/api/v1/status", "")))
    log = contents["var/log/engines/worker.log"]
    assert "Unkn0wn" not in log
    assert all(kept in log for kept in ("chat.example", "IDHACK", "http://web1:8082/api/v1/status"))
    assert "it is away" in contents["missing.txt"]
    assert "missing: database.json" in capsys.readouterr().out


def test_content_of_an_unparsable_config_file_is_excluded(make, prefix):
    change(prefix, "amqp.conf", "password = engines-secret", "password engines-secret\nStrayLine99")
    assert not [name for name, text in make().items() if "StrayLine99" in text]


def test_bundle_has_complete_trailing_log_lines_and_skips_symlinks(make, prefix):
    prefix.log.mkdir(parents=True)
    (prefix.log / "link.log").symlink_to(prefix.etc("amqp.conf"))
    contents = make("x" * bundle.LOG_BYTES + "\nlast\nhalf a li")
    assert [(name, text) for name, text in contents.items() if name.endswith(".log")] == [
        ("var/log/engines/worker.log", "last\n")
    ]


@pytest.mark.usefixtures("make")
def test_bundle_never_overwrites_a_file_or_leaves_a_partial_archive(tmp_path, monkeypatch, capsys):
    (tmp_path / "mine").write_text("mine")
    assert support_bundle.main([str(tmp_path / "mine")]) == 2
    assert "Use a new file" in capsys.readouterr().err
    assert (tmp_path / "mine").read_text() == "mine"

    def fail(*_given):
        raise SiteError("no")

    monkeypatch.setattr(bundle, "pack_bundle", fail)
    monkeypatch.chdir(tmp_path)
    assert support_bundle.main([]) == 1
    assert list(tmp_path.glob("*.tar.gz")) == []
