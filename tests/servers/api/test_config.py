"""Configuration as code over a real web server: the API, the command and the Ansible module."""

import json
import os
import stat
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml

from canopsis.cli import config as command
from canopsis.cli import rules as rules_command
from canopsis.core.config_as_code.items import kind_names
from canopsis.core.config_as_code.plan import ConfigPlan
from canopsis.errors import SiteError
from canopsis.store import rules, views
from canopsis.store.access import audit
from tests.support.checkout import ROOT
from tests.support.config_site import (
    ANY,
    EVERY_KIND,
    SECRETS,
    assert_export_makes_the_same_site,
    empty_site,
    export,
    send,
    write_client_conf,
)
from tests.support.web import key_of

# The id "default" is that of the mail server here; each kind of settings has it too.
BY_ID = {document["id"]: document for document in EVERY_KIND if not document.get("kind", "").endswith("-settings")}
DROP = {"id": "drop", "type": "drop", "pattern": ANY}
WINDOW = {"kind": "maintenance-window", "hosts": ["db1"], "stop": "2199-01-01T00:00:00Z"}
ENDED = WINDOW | {"id": "ended", "start": "2020-01-01T00:00:00Z", "stop": "2020-01-02T00:00:00Z"}


@pytest.fixture(autouse=True)
def _no_configuration(web, site_db, monkeypatch):
    for name in (rules.COLLECTION, views.COLLECTION, audit.COLLECTION):
        site_db[name].delete_many({})
    write_client_conf(web)
    monkeypatch.setenv("CANOPSIS_PREFIX", str(web.prefix))


@pytest.fixture
def full(web):
    """The web server of a site that has every kind."""
    assert send(web, "apply", EVERY_KIND).refused == []
    return web


def deeds(plan: ConfigPlan) -> list[str]:
    return [f"{change.action} {change.id}" for change in plan.changes]


def reasons(plan: ConfigPlan) -> dict[str, str]:
    return {rejection.id: rejection.reason for rejection in plan.refused}


def trail(web) -> list[dict[str, Any]]:
    return web.get("/api/v1/audit?limit=100", "admin").json["data"]


@pytest.mark.long
def test_applying_an_export_of_every_kind_recreates_the_configuration(full, tmp_path, rabbitmq, mongodb):
    assert {document["kind"] for document in EVERY_KIND} == set(kind_names())
    assert full.post("/api/v1/maintenance-windows/paused/comments", {"message": "on: 12:30"}).status == 200
    assert send(full, "apply", [ENDED]).applied
    whole = assert_export_makes_the_same_site(full, tmp_path, rabbitmq, mongodb)
    assert [word for word in (*SECRETS, "on: 12:30", "id: ended", "2026-03-22T22:00") if word not in whole] == []


@pytest.fixture
def old_rules(site_db):
    """Rules with ambiguous values, as an earlier release stored them."""
    quoted = DROP | {"pattern": {"state": "2"}, "priority": 100, "enabled": True}
    rules.put(site_db, rules.RuleUpdate("event-filter", quoted))
    rules.put(site_db, rules.RuleUpdate("heartbeat", {"id": "job", "component": "shop", "every": "1M"}))


@pytest.mark.long
@pytest.mark.usefixtures("old_rules")
def test_an_export_with_ambiguous_values_loads_and_they_are_reported(web, tmp_path, rabbitmq, mongodb):
    whole = assert_export_makes_the_same_site(web, tmp_path, rabbitmq, mongodb)
    send(web, "apply", [], kinds=["event-filter"], prune=True)
    assert "2 without quotes" in reasons(send(web, "apply", whole, partial=True))["drop"]
    assert "    warning: check pattern.state: '2'; write 2 without" in "\n".join(send(web, "apply", whole).lines())
    assert web.get("/api/v1/event-filters/drop").json["data"][0]["ambiguous"].startswith("pattern.state")


@pytest.mark.usefixtures("old_rules")
def test_a_rule_with_an_ambiguous_value_can_be_disabled_but_not_given_another_such_value(web):
    def change(fields):
        return web.call("PATCH", "/api/v1/event-filters/drop", "admin", fields)

    [disabled] = change({"enabled": False}).json["data"]
    assert (disabled["enabled"], "ambiguous" in disabled) == (False, True)
    assert change({"pattern": {"component": 1234}}).status == 400


def test_an_export_has_no_secret_no_ended_window_and_no_private_view(full):
    send(full, "apply", [ENDED])
    assert full.post("/api/v1/views", {"id": "private", "title": "Mine", "screen": "alarms"}, "admin").status == 201
    text = export(full)
    assert [word for word in (*SECRETS, "ended", "private", "rev:", "priority") if word in text] == []
    listed = full.get("/api/v1/config?format=json&kind=table,view").json["data"]
    assert [section["items"] for section in listed] == [[BY_ID["hosts"]], [BY_ID["critical"] | {"shared": True}]]


def test_only_an_administrator_can_export_secrets_and_the_export_is_audited(full):
    role = {"kind": "role", "id": "auditor", "rights": ["*:read"]}
    send(full, "apply", [role])
    key = full.post("/api/v1/me/keys", {"id": "auditing", "role": "auditor"}, "admin").json["data"][0]["authkey"]
    refused = full.call("POST", "/api/v1/config/export-secrets", None, headers={"X-Canopsis-Authkey": key})
    assert (refused.status, refused.json["detail"]) == (
        403,
        "only an administrator may export secrets; export without them",
    )
    assert SECRETS[0] in export(full, secrets=True, kind="mail-server")
    entries = trail(full)
    assert (entries[0]["right"], entries[0]["after"]) == ("secrets:read", {"mail-server": 1})
    assert [secret for secret in SECRETS if secret in json.dumps(entries)] == []


def test_applying_equivalent_configuration_changes_nothing(full):
    before = full.get("/api/v1/maintenance-windows/paused").json["data"]
    chat = BY_ID["by-chat"]
    same = [
        BY_ID["sundays"] | {"start": "2026-03-22T21:00:00Z", "priority": 100, "type": "maintenance", "reason": None},
        BY_ID["paused"] | {"timezone": "UTC", "rev": 9},
        BY_ID["default"] | {"timeout": 20, "password": "********"},
        chat | {"settings": {"timeout": 10, "verify": True} | chat["settings"]},
    ]
    done = send(full, "apply", same)
    assert (done.changes, done.unchanged) == ([], 4)
    assert full.get("/api/v1/maintenance-windows/paused").json["data"] == before


def test_a_plan_shows_fields_but_no_secret_and_writes_nothing(full):
    before = export(full, secrets=True)
    settings = {"url": "https://chat.invalid/other-path", "headers": {"Authorization": "********", "X-Key": "new-key"}}
    changed = [
        BY_ID["by-chat"] | {"settings": settings, "priority": 5},
        BY_ID["default"] | {"password": "other-password"},
        BY_ID["sundays"] | {"stop": "2026-03-23T07:00"},
    ]
    assert list(send(full, "plan", changed).lines()) == [
        "~ mail-server default",
        "    password: (the secret changes)",
        "~ maintenance-window sundays",
        '    stop: "2026-03-23T06:00" → "2026-03-23T07:00"',
        "~ notification-rule by-chat",
        "    priority: 100 → 5",
        "    settings.url: (the secret changes)",
        '    settings.headers.X-Key: (not set) → "********"',
    ]
    assert export(full, secrets=True) == before
    send(full, "apply", changed)
    assert [
        word for word in ("other-path", "other-password", SECRETS[2]) if word not in export(full, secrets=True)
    ] == []


def test_one_rejected_item_blocks_the_apply_and_each_rejection_has_a_reason(web):
    assert web.post("/api/v1/views", {"id": "critical", "title": "Mine", "screen": "alarms"}, "reader").status == 201
    view = BY_ID["critical"]
    expected = [
        (BY_ID["default"] | {"password": "********"}, "no secret is stored. Enter the secret itself"),
        (
            BY_ID["default"] | {"id": "env", "password": {"$env": "HOME"}},
            "only the command and Ansible read references",
        ),
        (BY_ID["by-mail"], "Create it first (kind: mail-server)"),
        (DROP | {"id": "typo", "patern": {}}, "patern"),
        (DROP | {"id": "twice"}, "it is given 2 times"),
        (WINDOW | {"id": ""}, "a name of your choice"),
        (view, "an id that no other view has"),
        (view | {"id": "private", "shared": False}, "private views cannot be part"),
        (view | {"id": "large", "layout": {"a": "x" * 40_000}}, "at most 32768 bytes"),
    ]
    items = [DROP, DROP | {"id": "twice"}, *(item for item, _ in expected)]
    for verb in ("plan", "apply"):
        rejections = reasons(send(web, verb, items))
        assert len(rejections) == len(expected)
        assert [rejections[item["id"]] for item, words in expected if words not in rejections[item["id"]]] == []
    assert export(web) == ""


def test_a_plan_rejects_views_beyond_the_maximum_number(web):
    many = [BY_ID["critical"] | {"id": f"v{number}", "start": []} for number in range(views.MAX_VIEWS + 1)]
    assert list(reasons(send(web, "plan", many, "operator"))) == [f"v{views.MAX_VIEWS}"]


def test_importing_shared_views_does_not_use_up_the_administrators_view_limit(web, site_db):
    for number in range(views.MAX_VIEWS + 1):
        view = views.View(id=f"v{number}", title="Ours", screen="alarms", query={}, layout={}, shared=True, start=[])
        views.put(site_db, view, f"user{number % 2}", None)
    exported = export(web)
    site_db[views.COLLECTION].delete_many({})
    assert (send(web, "apply", exported).refused, export(web)) == ([], exported)
    assert web.post("/api/v1/views", {"title": "Mine", "screen": "alarms"}, "admin").status == 201


def test_an_earlier_export_with_an_unusable_rule_loads_without_it(web, tmp_path, capsys):
    unusable = DROP | {"kind": "event-filter", "id": "old", "pattern": {"component": {"$regex": "^web(?!test)"}}}
    ambiguous = DROP | {"kind": "event-filter", "pattern": {"state": "2"}}
    (tmp_path / "export.yml").write_text(yaml.safe_dump_all([unusable, ambiguous]))
    assert (command.main(["apply", str(tmp_path)]), export(web)) == (1, "")
    assert "--skip-rejected" in capsys.readouterr().err

    assert command.main(["apply", "--skip-rejected", str(tmp_path)]) == 1
    [error] = capsys.readouterr().err.splitlines()
    assert "export.yml: event-filter old: pattern.component" in error
    assert [document["id"] for document in yaml.safe_load_all(export(web))] == ["drop"]


def test_pruning_deletes_only_kinds_that_are_in_the_file_or_explicitly_requested(full):
    assert deeds(send(full, "plan", [DROP])) == ["create drop"]
    assert deeds(send(full, "plan", [DROP], prune=True)) == ["create drop", "delete owners"]
    done = send(full, "apply", [DROP], prune=True, kinds=["view", "mapper"])
    assert deeds(done) == ["delete critical", "delete door"]
    assert export(full, kind="view,mapper") == ""
    assert "id: owners" in export(full)


def test_a_mail_server_is_not_pruned_while_a_rule_or_report_schedule_uses_it(full):
    assert "rule by-mail" in reasons(send(full, "apply", [], prune=True, kinds=["mail-server"]))["default"]
    kinds = ["mail-server", "notification-rule"]
    assert "monday" in reasons(send(full, "apply", [BY_ID["by-chat"]], prune=True, kinds=kinds))["default"]
    done = send(full, "apply", [BY_ID["by-chat"]], prune=True, kinds=[*kinds, "report-schedule"])
    assert sorted(deeds(done)) == ["delete by-mail", "delete default", "delete monday"]


def test_pruning_spares_the_windows_of_others_and_those_that_have_ended(full):
    send(full, "apply", [ENDED])
    send(full, "apply", [WINDOW | {"id": "by-command"}], partial=True)
    assert full.post("/api/v1/maintenance-windows", {"id": "by-hand", "hosts": ["a"], "type": "pause"}).status == 201
    assert full.post("/api/v1/maintenance-windows/paused/comments", {"message": "still ours"}).status == 200
    kept = [BY_ID["sundays"]]
    usual = send(full, "plan", kept, prune=True)
    assert (deeds(usual), usual.spared) == (["delete paused"], 2)
    assert deeds(send(full, "plan", kept, prune=True, ended=True)) == ["delete ended", "delete paused"]
    all_of_them = ["delete by-command", "delete by-hand", "delete paused"]
    assert deeds(send(full, "apply", kept, prune=True, prune_windows=True)) == all_of_them
    assert send(full, "plan", [ENDED]).unchanged == 1


def test_applying_each_kind_requires_the_same_rights_as_its_own_endpoints(full):
    rejections = reasons(send(full, "apply", [DROP, BY_ID["web-team"], BY_ID["owners"]], "operator"))
    assert rejections.keys() == {"drop", "web-team"}
    assert "event_filters:update" in rejections["drop"]
    assert send(full, "apply", [WINDOW | {"id": "mine"}], "operator").applied
    assert "mappers:delete" in reasons(send(full, "plan", [], "operator", prune=True, kinds=["mapper"]))["door"]
    assert reasons(send(full, "plan", [], "operator", prune=True, kinds=["role"])).keys() == {"*"}
    left_out = {section["kind"] for section in full.get("/api/v1/config").json["data"] if "left_out" in section}
    assert (left_out, full.get("/api/v1/config?kind=role").status) == ({"report-schedule", "role"}, 403)


def test_a_reader_can_detect_drift_but_cannot_guess_secrets_through_a_plan(full):
    assert send(full, "plan", export(full, kind="mail-server,notification-rule"), "reader").unchanged == 3
    right, wrong = (
        send(full, "plan", [BY_ID["default"] | {"password": password}], "reader") for password in (SECRETS[0], "x")
    )
    assert right.refused == wrong.refused != []


def test_a_scope_limits_the_windows_that_are_seen_and_written(full):
    send(full, "apply", [{"kind": "role", "id": "web3", "rights": ["*:*"], "perimeter": ["web3"]}])
    key = full.post("/api/v1/me/keys", {"id": "scoped", "role": "web3"}, "admin").json["data"][0]["authkey"]

    def ask(method: str, path: str, body: object = None) -> Any:
        return full.call(method, f"/api/v1/config{path}", None, body, headers={"X-Canopsis-Authkey": key}).json["data"]

    assert [window["id"] for window in ask("GET", "?kind=maintenance-window&format=json")[0]["items"]] == ["paused"]
    (plan,) = ask("POST", "/plan", {"items": [BY_ID["sundays"], WINDOW | {"id": "far"}]})
    assert [(change["action"], "scope" in change["reason"]) for change in plan["changes"]] == [("refuse", True)] * 2
    (plan,) = ask("POST", "/plan", {"items": [], "kinds": ["maintenance-window"], "prune": True})
    assert [change["id"] for change in plan["changes"]] == ["paused"]


@pytest.mark.long
def test_apply_rejects_items_of_a_disabled_web_service(tmp_path, rabbitmq, mongodb):
    with empty_site(tmp_path, rabbitmq, mongodb, off="mappers") as (site, _):
        assert "mappers is turned off" in reasons(send(site, "apply", [BY_ID["door"]]))["door"]
        assert [
            section["kind"] for section in site.get("/api/v1/config", "admin").json["data"] if "left_out" in section
        ] == ["mapper"]


def test_each_applied_change_is_audited_under_the_right_of_its_kind(full):
    send(full, "apply", [BY_ID["hosts"] | {"rows": {}}], prune=True, kinds=["table", "mapper"])
    deleted, changed, whole = trail(full)[:3]
    assert (whole["right"], whole["after"]) == ("config:update", "0 created, 1 changed, 1 deleted, 0 unchanged")
    assert (changed["right"], changed["before"][0]["rev"], changed["after"][0]["rows"]) == ("tables:update", 1, {})
    assert (deleted["right"], deleted["user"], deleted["before"][0]["id"]) == ("mappers:delete", "some-admin", "door")


def test_apply_requires_the_fingerprint_of_the_current_plan(web):
    items = [DROP, WINDOW | {"id": "from-now"}]
    seen = send(web, "plan", items)
    assert "start" not in "".join(seen.lines())
    assert send(web, "apply", items, expect=seen.fingerprint).applied
    seen = send(web, "plan", [DROP | {"priority": 1}])
    assert web.call("PUT", "/api/v1/event-filters/drop", "admin", DROP).status == 200
    with pytest.raises(SiteError, match=r"409.*plan again"):
        send(web, "apply", [DROP | {"priority": 1}], expect=seen.fingerprint)


def test_an_unreadable_stored_rule_is_exported_and_can_be_repaired(web, site_db):
    rules.put(site_db, rules.RuleUpdate("event-filter", DROP | {"gone": 1}))
    assert "gone: 1" in export(web)
    assert list(send(web, "apply", [DROP]).lines()) == ["~ event-filter drop", "    gone: 1 → (not set)"]


def test_an_unusable_rule_is_commented_out_so_that_the_export_can_be_applied(web, site_db, tmp_path, capsys):
    lookahead = DROP | {"id": "old", "pattern": {"component": {"$regex": "^web(?!test)"}}}
    rules.put(site_db, rules.RuleUpdate("event-filter", lookahead))
    rules.mark_unusable(site_db)
    send(web, "apply", [DROP])
    assert command.main(["export", str(tmp_path)]) == 0
    assert "cannot use it: event-filter old: pattern.component" in capsys.readouterr().err
    text = (tmp_path / "event-filters.yml").read_text()
    site_db[rules.COLLECTION].delete_many({})
    assert (deeds(send(web, "apply", text)), "# id: old" in text) == (["create drop"], True)


@pytest.mark.long
def test_apply_handles_ten_thousand_windows_and_five_thousand_rules(web):
    window = BY_ID["sundays"] | {"reason": "Weekly patching of the web servers"}
    items = [window | {"id": f"w{number}", "hosts": [f"a{number}", f"b{number}"]} for number in range(10_000)]
    items += [BY_ID[name] | {"id": f"{name}{number}"} for name in ("owners", "by-chat") for number in range(2500)]
    assert len(send(web, "apply", [BY_ID["hosts"], *items]).changes) == 15_001
    assert send(web, "plan", export(web)).unchanged == 15_001
    assert [entry for entry in trail(web) if str(entry["after"]).startswith("left out")] == []
    assert len(send(web, "apply", [], prune=True, kinds=kind_names()).changes) == 15_001
    assert export(web) == ""


def test_the_command_exports_a_folder_detects_drift_and_corrects_it(full, tmp_path, capsys):
    folder = str(tmp_path / "site")
    assert command.main(["export", folder]) == 0
    assert len(list(Path(folder).iterdir())) == len(kind_names())
    assert command.main(["plan", folder, "--exit-code"]) == 0
    assert full.call("PATCH", "/api/v1/event-filters/owners", "admin", {"enabled": False}).status == 200
    capsys.readouterr()
    assert (command.main(["plan", folder]), command.main(["plan", folder, "--exit-code"])) == (0, 3)
    *told, fingerprint = capsys.readouterr().out.splitlines()[:4]
    assert told == [
        "~ event-filter owners",
        "    enabled: false → true",
        f"0 to create, 1 to change, 0 to delete, {len(EVERY_KIND) - 1} unchanged",
    ]
    assert command.main(["apply", folder, "--json", "--expect", fingerprint.split()[1]]) == 0
    assert json.loads(capsys.readouterr().out)["applied"] is True
    assert command.main(["export"]) == 0
    assert capsys.readouterr().out == export(full)
    send(full, "apply", [], prune=True, kinds=["mapper"])
    assert command.main(["export", folder]) == 0
    assert (tmp_path / "site" / "mappers.yml").read_text() == ""


@pytest.mark.parametrize("name", ["whole.yml", "whole.json"])
@pytest.mark.usefixtures("full")
def test_a_file_with_secrets_is_private_and_can_be_applied(tmp_path, name):
    path = tmp_path / name
    path.touch(0o644)
    assert command.main(["export", "--secrets", str(path)]) == 0
    assert (stat.S_IMODE(path.stat().st_mode), SECRETS[0] in path.read_text()) == (0o600, True)
    assert path.read_text().startswith("[" if name.endswith("json") else "---")
    assert command.main(["plan", str(path), "--exit-code"]) == 0


def test_the_command_names_the_file_of_a_refused_item_and_rules_apply_saves_the_rest(tmp_path, capsys):
    path = tmp_path / "rules.yml"
    path.write_text(json.dumps([DROP, DROP | {"id": "bad", "type": "no"}]))
    assert command.main(["apply", str(path)]) == 1
    assert capsys.readouterr().err.startswith(f"error: {path}: event-filter bad: type: 'no' is not valid")
    for result in ("made", "unchanged"):
        assert rules_command.main(["apply", str(path)]) == 1
        assert capsys.readouterr().out == f"event-filter drop: {result}\n"


def test_the_examples_of_the_manual_can_be_applied(web, tmp_path, monkeypatch):
    blocks = (ROOT / "docs" / "configuration-as-code.md").read_text().split("```yaml\n")
    (tmp_path / "site.yml").write_text(
        "---\n".join(block.split("```")[0] for block in blocks if block.startswith("kind:"))
    )
    (tmp_path / "secrets").mkdir()
    (tmp_path / "secrets" / "chat-url").write_text(f"https://chat.invalid/{SECRETS[1]}\n")
    monkeypatch.setenv("SMTP_PASSWORD", SECRETS[0])
    assert command.main(["apply", str(tmp_path)]) == 0
    whole = export(web, secrets=True)
    assert (whole.count("kind:"), f"password: {SECRETS[0]}\n" in whole, f"/{SECRETS[1]}\n" in whole) == (4, True, True)


def play(web, folder: Path, *options: str, **variables: object) -> str:
    """Run the role's task as site.yml does, using the test's Python, and return Ansible's output."""
    python = web.prefix / "opt/canopsis/current/bin/python"
    python.parent.mkdir(parents=True, exist_ok=True)
    python.write_text(f'#!/bin/sh\nPYTHONPATH={ROOT} exec {sys.executable} "$@"\n')
    python.chmod(0o755)
    tasks = [{"ansible.builtin.import_role": {"name": "webserver", "tasks_from": "apply"}}]
    known = {"webserver_prefix": str(web.prefix), "ansible_facts": {"canopsis_host": {"deployed": True}}}
    (folder / "play.yml").write_text(yaml.safe_dump([{"hosts": "all", "vars": known | variables, "tasks": tasks}]))
    playbook = [sys.executable, "-m", "ansible", "playbook", "-i", "one,two", "-c", "local", "--diff", "-vvv"]
    environment = os.environ | {"ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"), "ANSIBLE_HOME": str(folder / "home")}
    environment["ANSIBLE_INVENTORY_ENABLED"] = "host_list"
    arguments = [*playbook, "-e", "ansible_inject_invocation=true", *options, str(folder / "play.yml")]
    done = subprocess.run(
        arguments, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )
    said = done.stdout + done.stderr
    assert [secret for secret in (*SECRETS, key_of("admin")) if secret in said] == []
    return said


@pytest.mark.long
def test_the_ansible_role_supports_check_mode_and_is_idempotent(web, tmp_path):
    (tmp_path / "site").mkdir()
    (tmp_path / "site" / "rules.yml").write_text(yaml.safe_dump([BY_ID["by-mail"], BY_ID["owners"]]), "utf-16")
    (tmp_path / "site" / "hosts.csv").write_text("host;site\nweb1;Łódź\n", "cp1250")
    variables: dict[str, object] = {
        "webserver_config_files": [str(tmp_path / "site")],
        "webserver_config_items": [BY_ID["by-chat"], BY_ID["default"] | {"password": {"$env": "SMTP"}}],
        "webserver_config_secrets": {"SMTP": SECRETS[0]},
    }
    checked = play(web, tmp_path, "--check", **variables)
    assert '+ mail-server default\n    host: "smtp.invalid"' in checked
    assert (checked.count("changed=1"), export(web)) == (1, "")
    assert "hosts.csv is not UTF-8" in checked
    variables["webserver_config_encoding"] = "windows-1250"
    assert play(web, tmp_path, **variables).count("changed=1") == 1
    whole = export(web, secrets=True)
    assert [word for word in (*SECRETS, "{{ component }}", "Température", "Łódź") if word not in whole] == []
    again = play(web, tmp_path, **variables)
    assert ("0 deleted, 5 unchanged" in again, "changed=1" in again) == (True, False)


def test_the_role_fails_for_a_refused_item(web, tmp_path):
    said = play(web, tmp_path, webserver_config_items=[BY_ID["default"] | {"port": 0}])
    assert ("items: mail-server default: port: 0 is not valid" in said, "failed=1" in said) == (True, True)
