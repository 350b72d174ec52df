"""The commands for tool accounts and revoked keys, on a real database."""

import json
from contextlib import nullcontext

import pytest

from canopsis.api.auth.providers.authkey import digest
from canopsis.cli import accounts, key, tool, user
from canopsis.store.access import key_sources, tools, users
from canopsis.store.access.users import AuthKey, User


@pytest.fixture(autouse=True)
def _use_the_test_database(store, monkeypatch):
    monkeypatch.setattr(accounts, "operator", lambda: "root")
    monkeypatch.setattr(accounts, "own_prefix", lambda: None)
    monkeypatch.setattr(accounts.settings, "storage", lambda *_arguments: None)
    monkeypatch.setattr(accounts.client, "opened", lambda _settings: nullcontext(store))


def add_person(store, key_name):
    users.save(store, User(name="ann", roles=["operator"], authkeys=[AuthKey(key_name, digest("secret"), "operator")]))


def test_add_prints_the_key_of_an_account_that_can_only_send(store, capsys):
    assert tool.main(["add", "am1"]) == 0
    account = users.by_key(store, digest(capsys.readouterr().out.strip()))
    assert (account.name, account.roles, account.is_tool) == ("am1", ["send-only"], True)


@pytest.mark.parametrize("verb", ["add", "narrow", "delete"])
def test_the_command_leaves_a_person_alone(store, capsys, verb):
    add_person(store, "laptop")
    before = users.get(store, "ann")
    assert tool.main([verb, "ann"]) != 0
    assert ("ann" in capsys.readouterr().err, users.get(store, "ann")) == (True, before)


def test_narrow_all_narrows_only_the_accounts_that_the_list_warns_of(store, capsys):
    add_person(store, "tool-1750000000000")
    tools.move_setup_keys(store)
    tool.main(["add", "pipeline", "--role", "operator"])
    capsys.readouterr()
    tool.main(["list"])
    assert "canopsis tool narrow --all" in capsys.readouterr().err
    tool.main(["narrow", "--all", "--json"])
    assert json.loads(capsys.readouterr().out) == {"narrowed": ["tool-1750000000000"]}
    tool.main(["list"])
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("verb", ["disable", "delete"])
def test_ending_a_login_names_the_tools_that_it_cuts_off(store, capsys, verb):
    add_person(store, "laptop")
    key_sources.add(store, digest("secret"), "connector:alertmanager/am1")
    assert user.main([verb, "ann"]) == 0
    assert "these tools are cut off: alertmanager/am1" in capsys.readouterr().err


def test_only_a_revoked_key_can_be_ignored(store):
    add_person(store, "main")
    assert key.main(["ignore", "ann"]) != 0
    key.main(["revoke", "ann"])
    assert key_sources.find(store, digest("secret")).is_revoked
    assert key.main(["ignore", "ann"]) == 0
    assert key_sources.find(store, digest("secret")) is None


def test_sources_are_given_and_taken_by_the_names_that_the_list_shows(capsys):
    tool.main(["add", "am2"])
    tool.main(["sources", "am2", "--add", "alertmanager/prod", "--add", "grafana/a/b"])
    capsys.readouterr()
    assert tool.main(["sources", "am2", "--remove", "alertmanager/prod"]) == 0
    assert capsys.readouterr().out == "grafana/a/b\n"
    assert tool.main(["sources", "am2", "--add", "prod"]) != 0
    assert "KIND/NAME" in capsys.readouterr().err
