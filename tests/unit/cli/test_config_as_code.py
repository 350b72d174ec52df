"""Error handling of ``canopsis config export``, ``plan`` and ``apply``."""

import json
from pathlib import Path

import pytest

from canopsis.cli import config

SERVER = "kind: mail-server\nid: default\npassword: "


@pytest.mark.parametrize(
    "case",
    [
        (SERVER + "{$env: NO_SUCH_SECRET}", [], "site.yml: mail-server default: password: {'$env': 'NO_SUCH_SECRET'}"),
        (SERVER + "{$file: none}", [], "none: No such file"),
        (SERVER + "{$file: empty}", [], "a file that is not empty"),
        ("# nothing", ["--prune"], "files with at least one item"),
        (SERVER + "x", ["--kind", "table"], "files with at least one item"),
        (SERVER + "x", ["--prune-windows"], "--prune-windows needs --prune"),
    ],
)
def test_invalid_config_files_exit_with_2_before_any_api_request(api, capsys, tmp_path, case):
    text, options, why = case
    (tmp_path / "site.yml").write_text(text)
    (tmp_path / "empty").write_text("\n")
    (tmp_path / ".gitlab-ci.yml").write_text("stages: [plan]")
    assert config.main(["apply", str(tmp_path), *options]) == 2
    assert (why in capsys.readouterr().err, api.asked) == (True, [])


def test_export_reports_a_skipped_kind_and_keeps_its_file(api, capsys, tmp_path):
    (tmp_path / "roles.yml").write_text("mine")
    api.answer([{"kind": "role", "name": "roles.yml", "count": 0, "left_out": "no right"}])
    assert config.main(["export", str(tmp_path)]) == 0
    assert (capsys.readouterr().err, (tmp_path / "roles.yml").read_text()) == ("role is left out: no right\n", "mine")


def test_export_reports_an_unwritable_path(api, capsys, tmp_path):
    (tmp_path / "file").touch()
    api.answer([])
    assert config.main(["export", str(tmp_path / "file" / "site.yml")]) == 1
    assert "site.yml cannot be written" in capsys.readouterr().err
    assert config.main(["export", "--json", str(tmp_path)]) == 2


def test_plan_reads_the_folder_of_each_team_but_not_its_tests(api, tmp_path):
    for name in ("top.yml", "dba/rules.yml", "dba/tests/paging.yml", ".git/other.yml"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(f"kind: team\nid: {Path(name).stem}")
    (tmp_path / "dba/loop").symlink_to(tmp_path)
    api.answer([{"changes": [], "unchanged": 2, "spared": 0, "fingerprint": "f"}])
    assert config.main(["plan", str(tmp_path)]) == 0
    assert [item["id"] for item in json.loads(api.asked[0].body)["items"]] == ["rules", "top"]


@pytest.mark.parametrize("edit", ["# Ask the mail team first", "password: {$env: SMTP_PASSWORD}", "port: 25  # no TLS"])
def test_export_replaces_a_file_with_comments_or_references_only_by_force(api, capsys, tmp_path, edit):
    path, exported = tmp_path / "mail-servers.yml", "kind: mail-server\nid: default\n"
    path.write_text(exported + edit)
    for options, code, content in (([], 1, exported + edit), (["--force"], 0, exported)):
        api.answer([{"kind": "mail-server", "name": path.name, "count": 1, "content": exported}])
        assert (config.main(["export", str(tmp_path), *options]), path.read_text()) == (code, content)
    assert "mail-servers.yml; choose another path, or add --force" in capsys.readouterr().err
