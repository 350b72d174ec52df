"""Each playbook is a subcommand, which prints its Ansible command line and passes on the exit code."""

import re
import shlex
import subprocess
from pathlib import Path

import pytest

from canopsis.cli import deploy
from canopsis.deploy.home import Site, locale_for
from canopsis.deploy.playbooks import Playbook, call, playbooks, read_description
from tests.support.checkout import ROOT

FOUND = playbooks(ROOT)


def test_every_playbook_is_a_subcommand():
    assert set(FOUND) == {path.stem.replace("_", "-") for path in (ROOT / "playbooks").glob("*.yml")}
    assert {"site", "preflight", "health", "mongodb", "rabbitmq", "engines", "webserver", "collectd"} <= set(FOUND)
    assert not {"init", "secrets"} & set(FOUND)


@pytest.mark.parametrize("verb", FOUND)
def test_every_playbook_says_what_it_does(verb, capsys):
    assert re.match(r"[A-Z].{12,90}$", FOUND[verb].purpose)
    assert deploy.main([verb, "--help"]) == 0
    out = capsys.readouterr().out
    assert FOUND[verb].about in out
    assert str(FOUND[verb].path) in out


def test_the_help_lists_every_subcommand(capsys):
    assert deploy.main(["--help"]) == 0
    out = capsys.readouterr().out
    for verb in ("local", "init", "secrets", *FOUND):
        assert re.search(rf"(?m)^  {verb} +\S", out), verb
    assert max(map(len, out.splitlines())) <= 140


@pytest.mark.parametrize(
    ("typed", "says"), [("helth", "did you mean health?"), ("", "verbs: local, init"), ("x", "no such")]
)
def test_an_unknown_verb_is_refused(typed, says, capsys):
    assert deploy.main([typed] if typed else []) == 2
    assert says in capsys.readouterr().err


@pytest.mark.parametrize("verb", ["local", "init", "secrets"])
def test_built_in_subcommands_have_help_with_examples(verb, capsys):
    with pytest.raises(SystemExit) as ended:
        deploy.main([verb, "--help"])
    assert ended.value.code == 0
    assert "examples:" in capsys.readouterr().out


def test_one_command_makes_a_site_on_this_machine(tmp_path, monkeypatch):
    called = []
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(deploy, "exec_ansible", lambda made, _environ: called.append((Path.cwd(), made.arguments)))
    deploy.main(["local", "-e", "canopsis_prefix=/srv/canopsis"])
    ((folder, arguments),) = called
    assert folder == tmp_path / "canopsis-local"
    assert any(argument.endswith("playbooks/site.yml") for argument in arguments)
    assert arguments[-1] == "canopsis_prefix=/srv/canopsis"


@pytest.mark.parametrize("option", [["-e", "@{}"], ["-e@{}"], ["--extra-vars=@{}"]])
def test_local_finds_a_variables_file_relative_to_the_callers_folder(option, tmp_path, monkeypatch):
    called = []
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(deploy, "exec_ansible", lambda made, _environ: called.append(made.arguments))
    deploy.main(["local", *(word.format("vars.yml") for word in option)])
    assert called[0][-1] == option[-1].format(tmp_path / "vars.yml")


def test_a_playbook_description_comes_only_from_its_leading_comment(tmp_path):
    path = tmp_path / "x.yml"
    path.write_text(
        "---\n# Purpose    One thing, and\n#            another. Two.\n# Usage      x\n- name: X\n# three\n"
    )
    assert read_description(path) == "Purpose    One thing, and\n           another. Two.\nUsage      x"
    assert Playbook("x", path, read_description(path)).purpose == "One thing, and another"
    assert (
        Playbook("x", path, "Purpose    Looks at\n           every host.\nUsage      y").purpose
        == "Looks at every host"
    )


def test_the_printed_ansible_command_is_quoted_for_the_shell():
    made = call(Site(Path("/my site/ansible.cfg")), FOUND["site"], ["-e", "a=b c", "--limit", "n3"])
    words = shlex.split(str(made))
    assert words.pop(0) == "ANSIBLE_CONFIG=/my site/ansible.cfg"
    assert [word for word in words if not word.startswith("LC_ALL=")] == list(made.arguments)
    assert words[-4:] == ["-e", "a=b c", "--limit", "n3"]


@pytest.mark.parametrize("given", [{"LC_ALL": "xx_YY.UTF-8"}, {"LC_CTYPE": "en_US.ISO8859-1"}])
@pytest.mark.long
def test_ansible_starts_under_any_locale(folder, run, given, monkeypatch):
    for name in ("LC_ALL", "LC_CTYPE", "LANG", "LANGUAGE"):
        monkeypatch.delenv(name, raising=False)
    for name, value in given.items():
        monkeypatch.setenv(name, value)
    done = run("site", "--list-hosts", cwd=folder)
    assert done.returncode == 0, done.stderr
    assert "locale" not in done.stderr
    assert ("LC_ALL=C.UTF-8 " in done.stderr.splitlines()[0]) == ("LC_ALL" in given)
    assert run("secrets", "init", cwd=folder).returncode == 0


def test_a_locale_that_is_not_utf_8_is_replaced():
    for given in ({"LC_ALL": "C"}, {"LC_ALL": "POSIX"}, {"LC_ALL": "xx_YY.UTF-8"}):
        assert locale_for(given) == {"LC_ALL": "C.UTF-8"}
    assert locale_for({"LANG": "C.UTF-8"}) == {}
    assert locale_for({"LANG": "C", "LC_ALL": "C.utf8"}) == {}
    assert locale_for({"LANG": "C.UTF-8", "LC_ALL": "C"}) == {"LC_ALL": "C.UTF-8"}


@pytest.mark.long
def test_running_the_printed_ansible_command_gives_the_same_output(folder, run, tmp_path):
    done = run("site", "--list-hosts", cwd=folder)
    assert done.returncode == 0, done.stderr
    assert "canopsis3" in done.stdout
    shown = next(line for line in done.stderr.splitlines() if line.startswith("ANSIBLE_CONFIG="))
    again = subprocess.run(["sh", "-c", shown], cwd=tmp_path, capture_output=True, text=True, check=True)
    # The order of hosts is not that of the file.
    assert sorted(again.stdout) == sorted(done.stdout)


@pytest.mark.full
def test_the_exit_code_of_ansible_is_passed_through(folder, run):
    (folder / "hosts.yml").write_text("canopsis: [\n")
    done = run("site", "--syntax-check", cwd=folder)
    assert done.returncode == 1, "an inventory that cannot be read"
    assert run("site", "--no-such-option", cwd=folder).returncode == 2


def test_a_folder_that_is_no_site_is_refused(tmp_path, run):
    done = run("site", cwd=tmp_path)
    assert done.returncode == 2
    assert "canopsis-deploy init DIR" in done.stderr


def test_a_checkout_can_be_used_as_the_site_folder(run):
    done = run("preflight", "-i", "inventories/small", "--list-hosts", cwd=ROOT)
    assert done.returncode == 0, done.stderr
    assert "canopsis1" in done.stdout
