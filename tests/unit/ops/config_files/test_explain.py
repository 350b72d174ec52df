"""The configuration reference is complete, up to date, and masks secrets."""

import re

import pytest

from canopsis.errors import ConfigError
from canopsis.ops.config_files import explain, files, ini, reference
from canopsis.ops.config_files.model import FILES, Key, engine_options
from tests.support.checkout import ROOT
from tests.support.ops_scratch import SECRETS


def test_the_configuration_reference_is_up_to_date():
    page = ROOT / "docs" / "configuration.md"
    hint = "run: PYTHONPATH=$PWD .venv/bin/python tests/unit/roles/tables.py"
    assert page.read_text() == reference.render_page(), hint


def test_the_reference_page_has_exactly_the_keys_that_people_set_by_name():
    def is_set_by_name(entry):
        if entry.section in ("engine:collectdgw", "engine:job_runner"):
            return False
        in_open_section = entry.section.startswith(("engine:", "auth:", "retention"))
        return in_open_section or entry.file.name in ("gateway.conf", "client.conf")

    page = reference.render_page()
    listed = set(re.findall(r"^\| `(\w+)` \| (.*?) \|", page, re.MULTILINE))
    assert listed == {(entry.key.name, entry.key.doc) for entry in explain.entries() if is_set_by_name(entry)}
    web_services = page.split("## Web services")[1].split("\n## ")[0]
    assert [entry for entry in explain.find("webservices") if f"`{entry.key.name}`" not in web_services] == []


@pytest.mark.parametrize("file", FILES.values(), ids=list(FILES))
def test_a_sample_reads_without_a_problem_once_secrets_are_given(tmp_path, file):
    assert isinstance(file, type(FILES["amqp.conf"]))
    text = explain.sample(file).replace("hosts = CHANGE-ME", "hosts = a:1").replace("engine:NAME", "engine:alarm")
    text = text.replace("servers = CHANGE-ME", "servers = ldaps://a").replace("networks = CHANGE-ME", "networks = ::1")
    text = text.replace("url = CHANGE-ME", "url = https://a").replace("issuer = CHANGE-ME", "issuer = https://a")
    path = tmp_path / file.name
    path.write_text(text)
    values = ini.read(path, file, file.name)
    assert [str(problem) for problem in values.problems] == []


def test_the_sample_chain_has_the_beat_interval_of_each_engine():
    sections = explain.sample(FILES["amqp2engines.conf"]).split("[engine:")
    [sender] = [section for section in sections if section.startswith("notification_sender]")]
    assert "\nbeat_interval = 1s\n" in sender


@pytest.mark.parametrize("file", FILES.values(), ids=list(FILES))
def test_every_default_value_passes_validation(file):
    assert isinstance(file, type(FILES["amqp.conf"]))
    keys: list[Key] = [key for section in file.sections for key in section.keys]
    keys += [key for options in engine_options().values() for key in options]
    for key in keys:
        if key.default is not None:
            key.kind.read(key.default)


def test_every_key_is_explained():
    for entry in explain.entries():
        assert entry.key.doc.endswith("."), entry
        assert "|" not in entry.key.doc
        assert "|" not in entry.key.kind.allowed


def test_exactly_the_credential_settings_are_marked_as_secret():
    secret = {entry.key.name for entry in explain.entries() if entry.key.secret}
    of_gateway = {"communities", "auth_password", "privacy_password", "refresh_token", "token"}
    assert secret == {"password", "authkey", "secret", "bind_password", "client_secret"} | of_gateway
    for entry in explain.entries():
        assert entry.key.secret == (entry.key.name in secret)


@pytest.mark.parametrize("name", FILES)
def test_effective_values_mask_secrets(prefix, name):
    shown = str(explain.effective_values(files.load(prefix, FILES[name])))
    assert not [secret for secret in SECRETS if secret in shown]


def test_effective_values_say_where_they_come_from(prefix):
    shown = explain.effective_values(files.load(prefix, FILES["amqp2engines.conf"]))
    assert shown["chain"]["partitions"] == {"value": "4", "from": "file"}
    assert shown["engine:alarm"]["resolve_delay"] == {"value": "5m", "from": "file"}
    assert shown["engine:alarm"]["cancel_resolve_delay"] == {"value": "1h", "from": "default"}
    assert shown["engine:cleaner_events"]["beat_interval"] == {"value": "30s", "from": "file"}
    master = explain.effective_values(files.load(prefix, FILES["amqp.conf"]))["master"]
    assert master["hosts"]["value"] == "127.0.0.1:8083,broker2:8083"
    assert master["tls"] == {"value": "false", "from": "default"}


@pytest.mark.parametrize(
    ("wanted", "places"),
    [
        ("partitions", ["amqp2engines.conf [chain]"]),
        ("chain.partitions", ["amqp2engines.conf [chain]"]),
        ("resolve_delay", ["amqp2engines.conf [engine:alarm]"]),
        ("engine:alarm.resolve_delay", ["amqp2engines.conf [engine:alarm]"]),
        ("engine:alarm.next", ["amqp2engines.conf [engine:NAME]"]),
        ("authkey", ["client.conf [api]"]),
        ("hosts", ["amqp.conf [master]", "storage.conf [master]", "webserver.conf [webservices]"]),
        ("storage.conf:master.hosts", ["storage.conf [master]"]),
        ("services", ["hypcontrol.conf [backend]", "hypcontrol.conf [middleware]", "hypcontrol.conf [frontend]"]),
        ("session", ["webserver.conf [session]"] * 2),
    ],
)
def test_find_returns_the_file_and_section_of_a_key(wanted, places):
    assert [f"{entry.file.name} [{entry.section}]" for entry in explain.find(wanted)] == places


def test_find_by_file_name_returns_all_its_keys():
    assert {entry.file.name for entry in explain.find("client.conf")} == {"client.conf"}
    assert len(explain.find("client.conf")) == 4


def test_find_suggests_a_close_match_for_an_unknown_key():
    with pytest.raises(
        ConfigError, match=r"partition: no such key, section or file; keys: .*; did you mean partitions\?"
    ):
        explain.find("partition")


def test_explain_shows_the_location_description_and_default_of_a_key():
    (entry,) = explain.find("partitions")
    assert explain.explain(entry).splitlines() == [
        "partitions   etc/amqp2engines.conf [chain]",
        "  Number of queues that share the entities; fixed when the site is created.",
        "  allowed: a whole number from 1 to 256",
        "  default: 8",
    ]
    (secret,) = explain.find("authkey")
    assert "default: none (required)" in explain.explain(secret)
    assert explain.explain(secret).endswith("(a secret)")


def test_a_key_has_a_machine_readable_description():
    (entry,) = explain.find("authkey")
    facts = entry.facts()
    assert (facts["file"], facts["section"], facts["key"]) == ("client.conf", "api", "authkey")
    assert (facts["required"], facts["secret"], facts["default"]) == (True, True, None)
