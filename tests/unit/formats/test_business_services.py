"""Business processes of Icinga and services of Zabbix become valid business services, with notes on what differs."""

import json
import re
from collections import Counter

import pytest

from canopsis.core.business_services.business_service import BusinessService
from canopsis.core.business_services.health import Status
from canopsis.core.entities.entity import id_of
from canopsis.core.matching import pattern
from canopsis.core.rules.rule import parse
from canopsis.core.status import STATES
from canopsis.errors import InputError
from canopsis.formats.business_services.files import SourceFile, convert

SHOP = r"""### Business Process Config File ###
# Title : Shop
# AllowedGroups : sales
# Statetype : soft

shop = web & db & @network:core
web = 2 of: w1;http + w2;http + w3;http
db = db1;Hoststatus | db2;Hoststatus | spare
spare =
Entrepôt nord = st1;disk /var\|/tmp % st2;a\;b
display 1;shop;Web_shop
info_url shop;https://wiki.example.org/shop?a=1;b
state_overrides web!w3;http|2-1,3-0
state_overrides db!db1;Hoststatus|1-0,99-0
"""


def converted(name, content):
    conversion = convert([SourceFile(name, content)])
    items = {service["id"]: {k: v for k, v in service.items() if k != "kind"} for service in conversion.items}
    for service in items.values():
        parse(BusinessService, service)
    return items, [f"{note.where}: {note.text}" for note in conversion.notes]


@pytest.mark.parametrize("content", [SHOP, "\ufeff" + SHOP.replace("\n", " \r\n")])
def test_each_node_of_icinga_becomes_a_business_service(content):
    items, _ = converted("shop.conf", content)
    assert items == {
        "shop": {
            "id": "shop",
            "name": "Web shop",
            "description": "https://wiki.example.org/shop?a=1;b",
            "members": [{"business_service": name} for name in ("shop.web", "shop.db", "network.core")],
        },
        "shop.web": {
            "id": "shop.web",
            "name": "web",
            "needs": 2,
            "members": [
                {"entity": "w1/http"},
                {"entity": "w2/http"},
                {"entity": "w3/http", "states": {"critical": "warning", "unknown": "ok"}},
            ],
        },
        "shop.db": {
            "id": "shop.db",
            "name": "db",
            "needs": "any",
            "members": [{"entity": "db1", "states": {"critical": "ok"}}, {"entity": "db2"}],
        },
        "shop.Entrepot-nord": {
            "id": "shop.Entrepot-nord",
            "name": "Entrepôt nord",
            "cap": "warning",
            "members": [{"entity": "st1/disk /var|/tmp"}, {"entity": "st2/a;b"}],
        },
    }


def test_import_notes_list_the_semantic_differences():
    notes = "\n".join(converted("shop.conf", SHOP)[1])
    for words in (
        "AllowedGroups",
        "soft states",
        "shop.web: With too few",
        "99-0",
        "shop.spare: It has no",
        "shop.db: It no",
    ):
        assert words in notes


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("a = x;1 & y;2 | z;3", "f.conf, line 1: a: 'x;1 & y;2 | z;3' is not valid. Use one kind of operator"),
        ("\na = x;1 + y;2", "f.conf, line 2"),
        ("a = b", "f.conf, line 1: member of a: 'b' was not found. Use a node that the file defines"),
        ("define host {", "NAME = MEMBERS"),
        ("# only a comment", "at least one node"),
        ('{"hosts": []}', "the result of Zabbix's service.get"),
        ('[{"serviceid": "1", "name": "a", "algorithm": "2"}]', "with selectChildren and selectProblemTags"),
    ],
)
def test_parse_error_names_the_file_and_line(content, message):
    with pytest.raises(InputError, match=re.escape(message)):
        convert([SourceFile("f.conf", content)])


@pytest.mark.parametrize(
    ("line", "note"),
    [
        ("a = y;1", "f.conf, line 2: Left out: node: 'a' is already used"),
        ("display 1;b;B", "f.conf, line 2: Left out: display: 'b' was not found"),
        ("state_overrides a!gone;1|2-1", "f.conf, line 2: Left out: state_overrides: 'gone;1|2-1'"),
        ("b = x;1 & y;2 | z;3", "f.conf, line 2: Left out: b: "),
        ("b = ;http", "f.b: Left out: "),
    ],
)
def test_an_invalid_line_is_counted_and_named_and_the_others_are_imported(line, note):
    conversion = convert([SourceFile("f.conf", f"a = x;1\n{line}\nc = z;1"), SourceFile("broken.json", "{")])
    assert ([service["id"] for service in conversion.items], conversion.skipped) == (["f.a", "f.c"], 2)
    assert note in "\n".join(f"{conversion_note.where}: {conversion_note.text}" for conversion_note in conversion.notes)


def test_import_notes_name_the_invalid_member_dropped_from_a_business_service():
    items, notes = converted("f.conf", "a = 3 of: x;1 + y;1 + b\nb = ;http")
    assert (items["f.a"]["needs"], len(items["f.a"]["members"])) == (2, 2)
    assert "f.a: It no longer depends on what is left out: f.b." in notes


@pytest.mark.parametrize(
    ("states", "expected"),
    [
        (("ok", "ok"), "critical"),
        (("ok", "critical"), "ok"),
        (("critical", "critical"), "ok"),
        (("ok", "warning"), "warning"),
        (("warning", "unknown"), "ok"),
    ],
)
def test_not_operator_inverts_the_worst_state_as_icinga_does(states, expected):
    service = parse(BusinessService, converted("f.conf", "f = fw1;active ! fw2;active")[0]["f"])
    seen = (member.states.get(state, state) for member, state in zip(service.members, states, strict=True))
    status, _ = service.rule().evaluate(Counter(Status(state=STATES.index(state)) for state in seen))
    assert STATES[status.state] == expected


@pytest.mark.parametrize("written", ["R&D share", r"R\&D share"])
def test_an_icinga_state_override_matches_a_member_with_an_ampersand_in_its_name(written):
    text = f"R&D = nas1;R\\&D share & nas1;ping\nstate_overrides R&D!nas1;{written}|2-1\nall = R\\&D"
    items, notes = converted("f.conf", text)
    first, second = items.values()
    assert first["members"][0] == {"entity": "nas1/R&D share", "states": {"critical": "warning"}}
    assert (second["members"], notes) == ([{"business_service": first["id"]}], [])


def test_a_service_with_an_asterisk_in_its_name_is_a_member():
    [member] = converted("f.conf", "f = db1;disk *")[0]["f"]["members"]
    matches = pattern.compile(member["pattern"])
    assert [matches({"entity_id": id_of("db1", name)}) for name in ("disk *", "disk C")] == [True, False]


def test_similarly_named_nodes_get_distinct_ids_across_files():
    shop = SourceFile("shop.conf", "Web Shop = web1;http\nWeb-Shop = web2;http")
    top, spaced, plain = convert([SourceFile("top.conf", "top = @shop:Web Shop & @shop:Web-Shop"), shop]).items
    assert spaced["id"] != plain["id"] == "shop.Web-Shop"
    assert top["members"] == [{"business_service": spaced["id"]}, {"business_service": plain["id"]}]


def zabbix_service(number, name, children=(), **fields):
    tags = [] if children else [{"tag": "service", "operator": "0", "value": name}]
    linked = [{"serviceid": str(child)} for child in children]
    return {"serviceid": str(number), "name": name, "algorithm": "2", "children": linked, "problem_tags": tags} | fields


def from_zabbix(parent, slas=(), **first_child):
    leaves = [zabbix_service(number, f"web{number}", weight=str(number)) for number in (1, 2, 3, 4)]
    services = [zabbix_service(9, "Shop", range(1, 5), **parent), leaves[0] | first_child, *leaves[1:]]
    return converted("zabbix", json.dumps({"services": services, "slas": slas}))


def rule(kind, limit, new_status):
    return {"type": str(kind), "limit_value": str(limit), "limit_status": "2", "new_status": str(new_status)}


@pytest.mark.parametrize(
    ("parent", "expected", "note"),
    [
        ({}, {}, "Six severities"),
        ({"algorithm": "1"}, {"needs": "any"}, "as bad as the best"),
        ({"algorithm": "0", "status_rules": [rule(0, 2, 5)]}, {"needs": 3}, "count every problem"),
        (
            {"algorithm": "0", "status_rules": [rule(1, 51, 4), rule(0, 1, 2)]},
            {"needs": 2, "warn_below": 4},
            "count every",
        ),
        ({"algorithm": "0", "status_rules": [rule(2, 2, 3)]}, {"needs": 2, "cap": "warning"}, "count every"),
        ({"algorithm": "0", "status_rules": [rule(7, 60, 5)]}, {"needs": 6}, "count every"),
        ({"status_rules": [rule(0, 2, 5)]}, {}, "are left out"),
    ],
)
def test_zabbix_status_rules_are_converted_to_a_required_member_count(parent, expected, note):
    items, notes = from_zabbix(parent)
    assert {name: items["Shop"][name] for name in items["Shop"].keys() - {"id", "name", "members"}} == expected
    assert note in "\n".join(notes)


def test_invalid_zabbix_service_is_reported_and_the_others_are_imported():
    items, notes = from_zabbix({}, algorithm="worst")
    assert list(items) == ["Shop", "web2", "web3", "web4"]
    assert any(note.startswith("zabbix, item 'web1': Left out") for note in notes)


def test_zabbix_propagation_rule_becomes_a_member_state_mapping():
    assert from_zabbix({}, propagation_rule="3")[0]["Shop"]["members"][0] == {"business_service": "web2"}
    lowered = from_zabbix({}, propagation_rule="2", propagation_value="2")[0]["Shop"]["members"][0]
    assert lowered == {"business_service": "web1", "states": {"critical": "warning"}}


def test_problem_tags_match_what_the_zabbix_mapper_stores():
    tags = [{"tag": "a.b", "operator": "0", "value": "x"}, {"tag": "scope", "operator": "2", "value": "pac"}]
    [member] = from_zabbix({}, problem_tags=tags)[0]["web1"]["members"]
    matches = pattern.compile(member["pattern"])
    stored = ["a.b:x, scope:capacity", "scope:capacity, a.b:x", "a.b:xy, scope:capacity", "aab:x, scope:pac", "a.b:x"]
    assert [matches({"infos": {"zabbix_tags": tags}}) for tags in stored] == [True, True, False, False, False]


def test_a_zabbix_sla_is_applied_to_the_services_that_match_its_tags():
    sla = {
        "name": "Gold",
        "slo": "99.9000",
        "period": "1",
        "timezone": "Europe/Paris",
        "service_tags": [{"tag": "sla", "operator": "0", "value": "gold"}],
        "schedule": [{"period_from": "115200", "period_to": "194400"}],
    }
    items, notes = from_zabbix({"tags": [{"tag": "sla", "value": "gold"}]}, [sla])
    hours = ["Mon 08:00-24:00", "Tue 00:00-06:00"]
    assert items["Shop"]["sla"] == {"target": 99.9, "timezone": "Europe/Paris", "hours": hours, "down": "warning"}
    assert "sla" not in items["web1"]
    assert any("Gold is not monthly" in note for note in notes)


@pytest.mark.parametrize("wrapper", ["```json\n{}\n```\n", "~~~\r\n{}\r\n~~~", "// exported by Ann\n{}"])
def test_markdown_fences_and_comments_are_ignored(wrapper):
    for content in (json.dumps([zabbix_service(1, "web")]), "web = w1;http"):
        assert converted("shop", wrapper.format(content)) == converted("shop", content)
