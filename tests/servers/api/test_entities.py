"""Editing, importing and exporting entities through the API and the CLI, with a real database."""

import json
from urllib.parse import quote

import pytest

from canopsis.api.entities import imports
from canopsis.cli import entities as command
from canopsis.client import apiclient, entity_imports
from canopsis.errors import StoreError
from canopsis.store import entities
from canopsis.store.entities import edits
from tests.support.clocked import Clocked
from tests.support.web import key_of

WEB1, DISK = "component:web1", "resource:web1/disk %2F50%25"
HOSTS = "host,service,team,parents,site\nsw1,,network,,paris\nweb1,,web,sw1,paris\nweb1,disk /50%,,,\n"


@pytest.fixture
def api(database, db):
    return Clocked(database, db, 1000.0)


def path(entity_id, below=""):
    return f"/entities/{quote(entity_id, safe='')}{below}"


def send(api, text, query="", role="admin"):
    return api.call("POST", f"/entity-imports?{query}", text.encode() if isinstance(text, str) else text, role)


def imported(api, text, query=""):
    response = send(api, text, query)
    assert response.status == 200, response.data
    return response.json["data"][0]


def outcomes(report):
    return {entity["id"]: entity["outcome"] for entity in report["entities"]}


def shown(api, entity_id):
    return api.data("GET", path(entity_id))[0]


def listed(api, search="", role="reader"):
    return [entity["_id"] for entity in api.data("GET", "/entities" + (search and f"?q={quote(search)}"), role=role)]


def stored(api):
    return list(api.db[entities.COLLECTION].find().sort("_id"))


def from_events(api, host, service=None, **fields):
    """Store an entity as the engines of an earlier release did."""
    own = {"_id": f"component:{host}", "type": "component", "name": host, "parents": []}
    if service:
        own = {"_id": f"resource:{host}/{service}", "type": "resource", "name": service, "parents": [own["_id"]]}
    common = {"component": host, "connectors": ["connector:nagios/n1"], "created": 1.0}
    api.db[entities.COLLECTION].insert_one(own | common | fields)


def test_a_service_is_made_with_its_host_and_found_by_its_id(api):
    response = api.call("POST", "/entities", {"component": "web1", "resource": "disk /50%", "parents": ["sw/1"]})
    assert (response.status, response.headers["Location"]) == (201, "/api/v1" + path(DISK))
    assert shown(api, DISK)["parents"] == [WEB1, "component:sw%2F1"]
    assert shown(api, "component:sw%2F1")["name"] == "sw/1"
    assert listed(api) == ["component:sw%2F1", WEB1, DISK]
    assert api.call("POST", "/entities", {"component": "web1"}).status == 409


def test_an_edit_pins_the_changed_fields_notifies_the_engines_and_is_audited(api):
    from_events(api, "web1", team="web", infos={"a%2Eb": "x"}, habit={"since": 1}, heard=5.0, silent_since=9.0)
    [entity] = api.data("PATCH", path(WEB1), {"team": "web", "owner": "ann", "infos": {"a.b": "y"}})
    assert (entity["pinned"], entity["infos"], entity["rev"]) == (["infos.a.b", "owner"], {"a.b": "y"}, 1)
    assert (entity["heard"], entity["silent_since"]) == (5.0, 9.0)
    assert not {"habit", "changed", "wake_at"} & entity.keys()
    [document] = stored(api)
    assert document.items() >= (entities.CHANGED | {"infos": {"a%2Eb": "y"}, "habit": {"since": 1}}).items()
    [entry] = api.data("GET", "/audit", role="admin")
    assert (entry["right"], entry["before"]["infos"]) == ("entities:update", {"a.b": "x"})
    assert entry["after"] | {"id": WEB1} == entity
    assert api.data("PATCH", path(WEB1), {"infos": {"a.b": None}})[0]["pinned"] == ["owner"]


def test_an_import_without_changes_writes_nothing(api):
    imported(api, HOSTS, "origin=cmdb&whole=true")
    api.db[entities.COLLECTION].update_many({}, {"$unset": dict.fromkeys(entities.CHANGED)})
    before = stored(api)
    api.data("PATCH", path(DISK), {"parents": shown(api, DISK)["parents"], "enabled": True, "team": None})
    assert imported(api, HOSTS, "origin=cmdb&whole=true")["counts"]["unchanged"] == 3
    assert stored(api) == before


@pytest.mark.parametrize("method", ["PATCH", "DELETE"])
def test_a_stale_etag_changes_nothing(api, method):
    from_events(api, "web1")
    seen = {"If-Match": api.call("GET", path(WEB1)).headers["ETag"]}
    assert api.call("PATCH", path(WEB1), {"team": "web"}, headers=seen).status == 200
    assert api.call(method, path(WEB1), {"team": "db"}, "admin", seen).status == 412
    assert shown(api, WEB1)["team"] == "web"


@pytest.mark.parametrize(("headers", "status", "owner"), [({}, 200, "ann"), ({"If-Match": '"0"'}, 412, None)])
def test_a_patch_does_not_overwrite_a_concurrent_write(api, monkeypatch, headers, status, owner):
    from_events(api, "web1")
    write = edits._write_all

    def after_an_engine(db, writes):
        db[entities.COLLECTION].update_one({"rev": None}, {"$set": {"team": "web", "rev": 1}})
        return write(db, writes)

    monkeypatch.setattr(edits, "_write_all", after_an_engine)
    assert api.call("PATCH", path(WEB1), {"owner": "ann"}, headers=headers).status == status
    assert (shown(api, WEB1)["team"], shown(api, WEB1).get("owner")) == ("web", owner)


def test_infos_keep_integers_sort_lists_and_reject_objects(api):
    from_events(api, "web1")
    [entity] = api.data("PATCH", path(WEB1), {"infos": {"since": 1592215337, "list": ["b", "a"]}})
    assert entity["infos"] == {"since": 1592215337, "list": ["a", "b"]}
    refused = api.call("PATCH", path(WEB1), {"infos": {"deep": {"a": 1}}})
    assert (refused.status, refused.json["field"]) == (400, "infos.deep")


def test_a_host_is_disabled_with_its_services_and_enabled_again(api):
    imported(api, HOSTS)
    api.data("PATCH", path(WEB1), {"enabled": False})
    assert (listed(api, "enabled:no"), listed(api, "enabled:yes")) == ([WEB1, DISK], ["component:sw1"])
    assert not entities.facts_of(DISK, {entity["_id"]: entity for entity in stored(api)}).enabled
    api.data("PATCH", path(WEB1), {"enabled": True})
    assert listed(api, "enabled:no") == []


def test_import_action_update_needs_an_existing_entity_set_creates_it_and_delete_removes_links(api):
    def ci(action):
        return json.dumps({"cis": [{"action": action, "name": "core", "type": "component"}]})

    assert (send(api, ci("update")).status, stored(api)) == (400, [])
    assert outcomes(imported(api, ci("set"))) == {"component:core": "made"}
    imported(api, 'host,service,parents\nweb1,,"core,sw1"\ncore,ping,\n')
    done = outcomes(imported(api, ci("delete")))
    assert done == {"component:core": "deleted", "resource:core/ping": "deleted", WEB1: "changed"}
    assert api.call("GET", path("component:core")).status == 404
    assert shown(api, WEB1)["parents"] == ["component:sw1"]


def test_a_legacy_entity_path_resolves_to_the_current_entity_id(api):
    """Entity ids have no connector, so two pollers that check the same disk refer to one entity."""
    from_events(api, "web1", "disk")
    [old] = api.client.get("/context/resource", headers={"X-Canopsis-Authkey": key_of("reader")}).json["data"]
    assert old["_id"] == "/resource/nagios/n1/web1/disk"
    assert shown(api, old["entity_id"])["name"] == "disk"


def test_deleting_a_host_removes_its_services_and_comments_permanently(api):
    imported(api, HOSTS)
    api.data("POST", path(WEB1, "/comments"), {"message": "old"})
    assert api.call("DELETE", path(WEB1)).status == 403
    api.data("DELETE", path(WEB1), role="admin")
    assert (listed(api), listed(api, "web1")) == (["component:sw1"], [])
    assert [entity["_id"] for entity in stored(api) if entity.get("deleted") and entity["changed"]] == [WEB1, DISK]
    [again] = api.data("POST", "/entities", {"component": "web1"})
    assert (again.get("team"), again["parents"], api.data("GET", path(WEB1, "/comments"))) == (None, [], [])


def test_a_parent_cycle_is_rejected_in_an_edit_and_in_an_import(api):
    imported(api, HOSTS)
    before = stored(api)
    assert "cycle" in api.call("PATCH", path("component:sw1"), {"parents": ["web1"]}).json["detail"]
    assert "cycle" in send(api, "host,parents\nsw1,core\ncore,web1\n").json["detail"]
    assert stored(api) == before
    assert imported(api, "host,parents\nsw1,web1\nweb1,\n")["counts"]["changed"] == 2


@pytest.mark.parametrize("file_format", ["csv", "json"])
def test_an_export_with_parent_cycles_is_imported_without_the_links_that_close_them(api, db, file_format):
    imported(api, "host,team,parents\na,web,\nb,web,a\nc,web,a\nself,web,\n")
    for host, parents in {"a": ["b"], "self": ["c", "self"]}.items():
        learned = {"parents": [f"component:{parent}" for parent in parents]}
        db[entities.COLLECTION].update_one({"_id": f"component:{host}"}, {"$set": learned})
    exported = api.call("GET", f"/entity-exports/{file_format}").data
    assert outcomes(imported(api, exported)) == {}

    db[entities.COLLECTION].delete_many({})
    [warning] = imported(api, exported)["warnings"]
    assert warning.endswith("2 (a as the parent of b, self as the parent of self)")
    parents = [shown(api, f"component:{host}")["parents"] for host in ("a", "b", "c", "self")]
    assert parents == [["component:b"], [], ["component:a"], ["component:c"]]
    assert outcomes(imported(api, exported)) == {}


def test_a_service_shows_and_is_searchable_by_fields_inherited_from_its_host(api):
    imported(api, HOSTS + "web1,db,dba,,\n")
    from_events(api, "web2", silent_since=5.0, tags=["old"])
    assert shown(api, DISK)["inherited"] == {"team": "web", "parents": ["component:sw1"], "infos": {"site": "paris"}}
    assert "team" not in shown(api, "resource:web1/db")["inherited"]
    assert listed(api, "team:web infos.site:par*") == [WEB1, DISK]
    assert listed(api, "parent:sw1 type:resource") == ["resource:web1/db", DISK]
    assert listed(api, f"parent:{WEB1}") == ["resource:web1/db", DISK]
    assert listed(api, "silent:yes") == listed(api, "tag:old") == ["component:web2"]


def test_comments_are_listed_newest_first_and_deleted_by_their_author_or_an_admin(api):
    imported(api, HOSTS)
    below = path(DISK, "/comments")
    [first] = api.data("POST", below, {"message": "first"}, "admin")
    api.now += 1
    [second] = api.data("POST", below, {"message": "second"})
    assert api.data("GET", below, role="reader") == [second, first]
    assert api.call("POST", below, {"message": " "}).status == 400
    assert api.call("DELETE", f"{below}/{first['_id']}").status == 403
    api.data("DELETE", f"{below}/{second['_id']}", role="admin")
    assert api.data("GET", below) == [first]


def test_every_entity_endpoint_enforces_the_users_scope(api):
    api.add_role("web", ["entities:*", "entity_imports:create"], ["web*"])
    imported(api, HOSTS + "db1,,,web1,\n", "origin=cmdb")
    before, other = stored(api), path("component:sw1")
    for method, place, body, status in (
        ("GET", other, None, 404),
        ("PATCH", other, {"team": "x"}, 404),
        ("DELETE", other, None, 404),
        ("POST", f"{other}/comments", {"message": "x"}, 404),
        ("POST", "/entities", {"component": "sw1"}, 403),
        ("PATCH", path(WEB1), {"parents": ["sw2"]}, 403),
        ("DELETE", path(WEB1), None, 403),
        ("POST", "/entity-imports", b"host\nweb2\nsw1\n", 403),
    ):
        assert api.call(method, place, body, "web").status == status, (method, place)
    assert stored(api) == before
    assert b"db1" not in api.call("GET", "/entity-exports/csv", role="web").data
    [report] = send(api, "host,parents\nweb1,sw1\n", "origin=cmdb&whole=true", "web").json["data"]
    assert outcomes(report) == {WEB1: "changed", DISK: "deleted"}


def test_a_dry_run_shows_what_the_import_then_does(api):
    from_events(api, "web1", team="old")
    before = stored(api)
    dry = imported(api, "host,team,parents\nweb1,web,sw1\n", "dry_run=true")
    assert stored(api) == before
    changes = [{"fact": "parents", "before": None, "after": ["sw1"]}, {"fact": "team", "before": "old", "after": "web"}]
    made = {"id": "component:sw1", "outcome": "made"}
    assert dry["entities"] == [{"id": WEB1, "outcome": "changed", "changes": changes}, made]
    assert dry["warnings"] == ["line 2: the parent sw1 is unknown, so it is created"]
    assert imported(api, "host,team,parents\nweb1,web,sw1\n")["entities"] == dry["entities"]


def test_one_bad_row_blocks_the_import_and_every_bad_row_is_reported(api, monkeypatch):
    monkeypatch.setattr(imports, "BATCH", 1)
    response = send(api, "host,Enabled\na,yes\nb,no\nc,perhaps\na,no\n")
    assert [error.partition(":")[0] for error in response.json["errors"]] == [
        "line 4, column Enabled",
        "line 5, entity",
    ]
    assert (response.status, stored(api)) == (400, [])


def test_bad_rows_can_be_skipped_also_in_a_large_file(api, monkeypatch):
    monkeypatch.setattr(imports, "BATCH", 1)
    text = "Name,Active,Site\na,yes,lyon\n,yes,\nb,perhaps,\na,yes,nice\nshort\nc,yes,\n"
    assert send(api, text).json["can_skip"]
    [report] = send(api, text, "skip_bad_rows=true").json["data"]
    assert [reason[:6] for reason in report["skipped"]] == ["line 3", "line 4", "line 5", "line 6"]
    for number in range(1, report["batches"] + 1):
        api.data("POST", f"/entity-imports/{report['id']}/batches/{number}", role="admin")
    assert (listed(api), listed(api, "infos.site:lyon")) == (["component:a", "component:c"], ["component:a"])


def test_a_full_import_does_not_delete_the_host_of_a_skipped_row(api):
    query = "origin=cmdb&whole=true&skip_bad_rows=true"
    imported(api, "host,enabled\na,yes\nb,yes\n", query)
    report = imported(api, "host,enabled\na,yes\nb,perhaps\n", query)
    assert listed(api) == ["component:a", "component:b"]
    assert "are kept" in report["warnings"][0]
    assert outcomes(imported(api, "host\na\na\n", query)) == {"component:b": "deleted"}


@pytest.mark.parametrize("text", ["host,site\n,lyon\n", 'host,site\na,lyon\nb,"nice\nc,paris\n'])
def test_skipping_bad_rows_does_not_accept_an_entirely_invalid_file(api, text):
    assert not send(api, text).json.get("can_skip")
    assert (send(api, text, "skip_bad_rows=true").status, stored(api)) == (400, [])


def test_hosts_that_differ_only_in_case_get_a_warning(api):
    from_events(api, "DB1")
    from_events(api, "SW1")
    text = "host,parents\nweb1,\nWeb1,\ndb1,sw1\n"
    assert [
        warning.partition(" differ only in case")[0] for warning in imported(api, text, "dry_run=true")["warnings"]
    ] == [
        "line 4: the parent sw1 is unknown, so it is created",
        "line 3: Web1 and web1",
        "line 4: db1 and the existing host DB1",
        "sw1 and the existing host SW1",
    ]
    api.add_role("db", ["entity_imports:create"], ["db1"])
    assert send(api, "host\ndb1\n", role="db").json["data"][0]["warnings"] == []


def test_a_full_import_deletes_only_entities_known_from_no_other_origin(api):
    from_events(api, "seen")
    imported(api, "host,service,site\nkept,,a\ngone,,a\ngone,ping,\nshared,,a\nwatched,,a\nabove,,a\n", "origin=c.1")
    imported(api, "host\nshared\ntheirs\n", "origin=other")
    from_events(api, "watched", "disk")
    report = imported(api, "host,parents\nkept,above\n", "origin=c.1&whole=true")
    assert [name for name, outcome in outcomes(report).items() if outcome == "deleted"] == [
        "resource:gone/ping",
        "component:gone",
    ]
    assert report["warnings"] == ["watched is no longer in the file; it stays, because it has services from elsewhere"]
    assert (len(listed(api)), listed(api, "infos.site:*"), listed(api, "origin:c.1")) == (7, [], ["component:kept"])


def test_a_full_import_of_parents_removes_only_the_parents_it_added_earlier(api):
    def hosts(**parents):
        return "".join(f"define host {{\nhost_name {name}\nparents {above}\n}}\n" for name, above in parents.items())

    imported(api, "host,team,parents\nmoved,web,\ngone,db,\nby-hand,,sw0\n")
    imported(api, hosts(moved="sw1", gone="sw1", **{"by-hand": "null"}), "origin=nagios&whole=true")
    assert listed(api, "parent:sw1") == ["component:gone", "component:moved"]
    report = imported(api, hosts(moved="sw2", **{"by-hand": "null"}), "origin=nagios&whole=true")
    assert outcomes(report) == {"component:moved": "changed", "component:gone": "changed", "component:sw2": "made"}
    left = [shown(api, f"component:{name}") for name in ("moved", "gone", "by-hand")]
    assert [(entity.get("team"), entity["parents"]) for entity in left] == [
        ("web", ["component:sw2"]),
        ("db", []),
        (None, ["component:sw0"]),
    ]


@pytest.mark.parametrize(
    ("text", "query", "field"),
    [
        (HOSTS, "whole=true", "origin"),
        ("host\n", "whole=true&origin=cmdb", "file"),
        ("", "", "body"),
        ('{"host": "a"}', "host_column=name", "host_column"),
        ("", "upload=none", "upload"),
        ('[{"host": "a", "action": "delete"}, {"host": "a", "service": "b"}]', "", "line 1, item 1, entity"),
    ],
)
def test_an_invalid_import_request_is_rejected_with_the_field_name(api, text, query, field):
    assert send(api, text, query).json["field"] == field


def test_a_row_that_conflicts_with_the_stored_entity_is_reported(api):
    from_events(api, "web1", infos={str(number): 1 for number in range(200)})
    report = imported(api, "host,site\nweb1,paris\nweb2,paris\n")
    assert outcomes(report) == {WEB1: "refused", "component:web2": "made"}
    assert report["entities"][0]["reason"].startswith("line 2, infos: 201 infos is over the limit")


def test_import_batches_are_accessible_only_to_the_uploader(api, monkeypatch):
    api.add_role("other", ["entity_imports:create"], [])
    monkeypatch.setattr(imports, "BATCH", 2)
    response = send(api, HOSTS)
    [begun] = response.json["data"]
    assert (response.status, begun["batches"], stored(api)) == (202, 2, [])
    batch = f"/entity-imports/{begun['id']}/batches/1"
    assert api.call("POST", batch, role="other").status == 404
    assert [api.data("POST", batch, role="admin")[0]["counts"]["made"] for _ in range(2)] == [2, 0]


@pytest.mark.parametrize("form", ["csv", "csv?separator=semicolon", "json"])
def test_an_export_reimports_without_changes_and_recreates_the_entities_on_another_site(api, form):
    imported(api, HOSTS)
    infos = {"n": 42, "text": "42", "yes": True, "list": ["a"], "team": "=1+1", "A.b": "", "id": "007"}
    api.data("POST", "/entities", {"component": "Total", "enabled": False, "tags": ["a,b"], "infos": infos})
    imported(api, '{"entity_id": "connector:nagios/n1", "owner": "ann", "parents": ["component:component:odd"]}')
    file = api.call("GET", f"/entity-exports/{form}", role="reader").data
    before = stored(api)
    assert (imported(api, file)["counts"]["unchanged"], stored(api)) == (6, before)
    api.db[entities.COLLECTION].delete_many({})
    imported(api, file)
    assert api.call("GET", f"/entity-exports/{form}").data == file
    assert shown(api, "component:Total")["infos"] == infos


def test_reimporting_an_export_preserves_unusual_parents_set_by_events(api):
    from_events(api, "web1", parents=[WEB1, "component:unknown"])
    assert imported(api, api.call("GET", "/entity-exports/csv").data)["entities"] == []


@pytest.fixture
def run(api, monkeypatch, capsys):
    """Run ``canopsis entities`` against the application; return its exit code and all that it printed."""

    def ask(_self, method, target, body, headers, **_options):
        got = api.client.open(target, method=method, data=body, headers=headers)
        return apiclient.ApiResponse(got.status_code, "", got.data, got.mimetype)

    monkeypatch.setattr(apiclient.Api, "_ask", ask)
    monkeypatch.setattr(command.Prefix, "find", lambda: None)
    monkeypatch.setattr(command.files, "client", lambda _prefix: apiclient.ClientSettings(authkey=key_of("admin")))
    return lambda *words: (command.main(list(map(str, words))), "".join(capsys.readouterr()))


def test_the_command_edits_shows_and_deletes_entities(api, run):
    assert run("set", "web1", "team=web", "rack=7", "tags=a,b", "parents=sw1") == (0, f"{WEB1}: created\n")
    run("set", "web1/disk /50%", "infos.team=x", "zip=007")
    run("set", DISK, "zip=")
    run("disable", "web1")
    run("comment", "web1/disk /50%", "slow")
    assert (shown(api, WEB1)["infos"], shown(api, DISK)["infos"]) == ({"rack": 7}, {"team": "x"})
    row = "web1/disk /50% resource disabled web sw1 a,b rack=7 team=x"
    assert run("list", "type:resource")[1].splitlines()[1].split() == row.split()
    words = " ".join(run("show", DISK)[1].split())
    assert all(phrase in words for phrase in ("infos.team x pinned", "team web from its host", "some-admin: slow"))
    assert run("set", "web1", "paris")[0] == 2
    assert run("enable", "web1") == (0, f"{WEB1}: enabled\n")
    assert (run("delete", "web1")[0], run("show", "web1")[0]) == (0, 1)


def test_the_command_repeats_a_batch_when_the_site_is_busy(api, run, monkeypatch, tmp_path):
    monkeypatch.setattr(imports, "BATCH", 2)
    write, failures = edits._write_all, [StoreError("too slow")]

    def slow_once(db, writes):
        if failures:
            raise failures.pop()
        return write(db, writes)

    monkeypatch.setattr(edits, "_write_all", slow_once)
    (tmp_path / "hosts.csv").write_text(HOSTS)
    assert (run("import", tmp_path / "hosts.csv")[0], failures, len(stored(api))) == (0, [], 3)


def test_the_command_names_a_file_that_it_cannot_read(run):
    code, output = run("import", "/nowhere.csv")
    assert code == 2
    assert "'/nowhere.csv' cannot be read (No such file or directory)" in output


def test_the_command_imports_a_large_file_in_parts_and_batches(api, run, monkeypatch, tmp_path):
    monkeypatch.setattr(imports, "BATCH", 2)
    monkeypatch.setattr(entity_imports, "PART_BYTES", 16)
    file = tmp_path / "hosts.csv"
    file.write_text(HOSTS, "utf-16")
    _, said = run("import", file, "--dry-run")
    assert f'+ {WEB1}\n    infos.site: (none) -> "paris"' in said
    assert (said.splitlines()[-1], stored(api)) == ("dry run, nothing is written: 3 new", [])
    assert run("import", file, "--origin", "cmdb") == (0, "3 new\n")
    assert run("export", "--output", tmp_path / "web.json", "team:web") == (0, "")
    assert run("import", tmp_path / "web.json", "--origin", "cmdb", "--whole") == (0, "1 changed, 2 unchanged\n")
    file.write_text("host,enabled\na,1\nb,2\nc,3\n")
    code, said = run("import", file)
    assert (code, said.count("column enabled")) == (1, 2)


def test_the_command_warns_of_windows_1252_and_takes_another_encoding(api, run, tmp_path):
    file = tmp_path / "hosts.csv"
    # The warning also explains why an import fails.
    for header, code in (("host", 0), ("Узел", 1)):
        file.write_text(f"{header};team\nweb1;Сеть\n", "cp1251")
        result = run("import", file, "--dry-run")
        assert (result[0], result[1].count("Windows-1252"), "--encoding" in result[1]) == (code, 1, True)
    options = ("--host-column", "Узел", "--encoding", "windows-1251")
    assert run("import", file, *options) == (0, "1 new\n")
    assert shown(api, WEB1)["team"] == "Сеть"
    file.write_text("Узел;team\nweb1;Сеть\n", "utf-8")
    assert run("import", file, *options) == (0, "1 unchanged\n")


def test_the_command_suggests_and_takes_a_host_column_and_skips_bad_rows(api, run, tmp_path):
    file = tmp_path / "assets.csv"
    file.write_text("Asset,Site\nweb1,lyon\n,nice\n")
    code, output = run("import", file)
    assert (code, "Asset, Site" in output, "--host-column" in output) == (1, True, True)
    assert "--skip-bad-rows" in run("import", file, "--host-column", "Asset")[1]
    code, output = run("import", file, "--host-column", "Asset", "--skip-bad-rows")
    assert (code, output.splitlines()[0], listed(api)) == (0, "1 new, 1 skipped", [WEB1])
    assert "skipped: line 3, column Asset" in output
