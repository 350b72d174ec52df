"""Imported MIBs and SNMPTT files apply to the traps that a gateway posts."""

from dataclasses import replace
from itertools import count

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.api.gateway.snmp_files import MAX_SNMPTT_EVENTS
from tests.servers.store.test_inbound_formats import Site
from tests.unit.formats.test_snmp import ACME, MIB, SMI, SNMPTT

_IDS = count(1)


@pytest.fixture
def site(mongodb, store):
    database = MongoDatabase(replace(mongodb.settings(), database=store.name))
    yield Site(database, store)
    database.close()


def converted(site, file_format, *contents):
    files = [{"name": f"file{number}", "content": content} for number, content in enumerate(contents)]
    return site.web.call("POST", "/snmp-files/convert", {"format": file_format, "files": files}, "admin")


def save(site, documents):
    for document in documents:
        body = {name: value for name, value in document.items() if name != "kind"}
        site.web.data("PUT", f"/{document['kind']}s/{document['id']}", body, "admin")


def send(site, oid, values):
    trap = {"kind": "snmp", "id": f"{next(_IDS):x}", "received": site.now, "host": "10.0.4.1", "oid": oid}
    trap["varbinds"] = [{"oid": name, "value": value} for name, value in values.items()]
    assert site.web.call("POST", "/sources/gateway/gw", [trap]).status == 202


def test_imported_names_apply_to_the_next_trap(site):
    send(site, f"{ACME}.0.1", {})
    save(site, converted(site, "mib", SMI, MIB).json["data"][0]["items"])
    send(site, f"{ACME}.0.1", {f"{ACME}.1.1.2.7": "rear"})
    patterns = {row["message"]: row["_id"] for row in site.web.data("GET", "/unmatched-messages")}
    assert patterns.keys() == {f"{ACME}.0.1", "fanFailed"}
    [details] = site.web.data("GET", f"/unmatched-messages/{patterns['fanFailed']}")
    assert (details["example"]["vars"], details["example"]["index"]) == ({"fanName": "rear"}, "7")


@pytest.mark.long
def test_an_oversized_mib_import_warns_and_still_yields_a_usable_oid_name_table(site):
    variables = (f"{'v' * 120}{number} OBJECT-TYPE ::= {{ products 7 {number} }}\n" for number in range(55_000))
    big = f"BIG-MIB DEFINITIONS ::= BEGIN\n{''.join(variables)}END"
    [conversion] = converted(site, "mib", big, SMI, MIB).json["data"]
    assert ["too large to be applied" in problem for problem in conversion["problems"]] == [True]
    site.web.data("POST", "/config/apply", {"items": conversion["items"]}, "admin")
    send(site, f"{ACME}.0.1", {})
    assert [row["message"] for row in site.web.data("GET", "/unmatched-messages")] == ["fanFailed"]


def test_imported_oid_names_do_not_change_the_alarms_of_standard_traps(site):
    names = {"1.3.6.1.6.3.1.1.5.3": "other", "1.3.6.1.2.1.1.5": "sysName", f"{ACME}.0.1": "coldStart"}
    save(site, [{"kind": "table", "id": "snmp-names", "rows": {oid: {"name": x} for oid, x in names.items()}}])
    send(site, "1.3.6.1.6.3.1.1.5.3", {"1.3.6.1.2.1.1.5.0": "sw1", "1.3.6.1.2.1.2.2.1.2.7": "eth7"})
    send(site, f"{ACME}.0.1", {})
    assert site.states() == {"10.0.4.1/interface 7": 2}


def test_imported_mappers_open_and_clear_alarms(site):
    save(site, converted(site, "snmptt", SNMPTT).json["data"][0]["items"])
    for number, fan in ((1, "A"), (1, "B"), (2, "A"), (3, "ignored"), (4, "logged")):
        send(site, f"{ACME}.0.{number}", {f"{ACME}.9": fan})
    send(site, f"{ACME}.0.5", {f"{ACME}.8": 90, f"{ACME}.9": "cpu0"})
    assert site.states() == {"10.0.4.1/fan A": 0, "10.0.4.1/fan B": 2, "10.0.4.1/hot": 2}
    assert site.web.data("GET", "/unmatched-messages") == []


@pytest.mark.parametrize("line", ["EVENT a .1.3 x Normal\n", " event\r"])
def test_an_oversized_snmptt_upload_is_rejected_with_a_hint_to_use_the_cli(site, line):
    response = converted(site, "snmptt", line * MAX_SNMPTT_EVENTS, line)
    assert (response.status, "canopsis gateway import-snmptt" in response.json["detail"]) == (400, True)


def test_two_files_of_one_name_are_rejected(site):
    body = {"format": "mib", "files": [{"name": "a.mib", "content": text} for text in (SMI, MIB)]}
    response = site.web.call("POST", "/snmp-files/convert", body, "admin")
    assert (response.status, "a.mib" in response.json["detail"]) == (400, True)
