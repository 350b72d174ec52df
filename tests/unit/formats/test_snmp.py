"""MIBs become names, and SNMPTT files become mappers."""

import time
from random import Random

import pytest
import yaml

from canopsis.cli import gateway
from canopsis.core.config_as_code.yaml_text import yaml_of
from canopsis.core.mappers.rule import KIND
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.formats.snmp.conversion import numbered_values
from canopsis.formats.snmp.mibs import convert_mibs
from canopsis.formats.snmp.snmptt import convert_snmptt
from canopsis.sources.gateway.mapping import map_message, with_names
from canopsis.sources.gateway.standard_traps import EXPIRES_SOON, NAMES

ACME = "1.3.6.1.4.1.32473"

SMI = """ACME-SMI DEFINITIONS ::= BEGIN
IMPORTS enterprises FROM SNMPv2-SMI;
products OBJECT IDENTIFIER ::= { enterprises 32473 }
END
"""

MIB = """ACME-MIB DEFINITIONS ::= BEGIN
IMPORTS OBJECT-TYPE, NOTIFICATION-TYPE FROM SNMPv2-SMI TRAP-TYPE FROM RFC-1215
    products FROM ACME-SMI;
-- old OBJECT-TYPE ::= { products 9 }
fanTable OBJECT-TYPE SYNTAX SEQUENCE OF FanEntry ::= { products 1 }
fanEntry OBJECT-TYPE SYNTAX FanEntry INDEX { fanName } ::= { fanTable 1 }
FanEntry ::= SEQUENCE { fanName OBJECT IDENTIFIER }
fanName OBJECT-TYPE
    SYNTAX OBJECT IDENTIFIER
    DESCRIPTION "Déjà vu -- as in: other OBJECT-TYPE ::= { products 8 }."
    ::= { fanEntry 2 }
fanFailed NOTIFICATION-TYPE
    DESCRIPTION "A fan has stopped."
    ::= { products traps(0) 1 }
fanOk TRAP-TYPE
    ENTERPRISE products
    DESCRIPTION "It runs."
    ::= 2
END
"""
MIB_NAMES = {f"{ACME}.1.1.2": "fanName", f"{ACME}.0.1": "fanFailed", f"{ACME}.0.2": "fanOk"}

SNMPTT = f"""# Fans
MIB: ACME-MIB converted on Monday
EVENT other .1.3.6.1.4.1.* "Status Events" Warning
FORMAT $N from $aA: $*
EVENT fanFailed .{ACME}.0.1 "Status Events" Normal
FORMAT Fan $1 is arrêté at $2 rpm
EXEC /usr/lib/nagios/submit_check_result $A "fan $1" 2 "$Fz"
SDESC
EVENT of a fan.
EDESC
EVENT fanOk .{ACME}.0.2 "Status Events" Normal
EXEC /usr/lib/nagios/submit_check_result $A "fan $1" 0 "It runs"
EVENT noise .{ACME}.0.3 "IGNORE" Critical
EVENT login .{ACME}.0.4 "LOGONLY" Critical
EXEC submit_check_result $A login 2
EVENT hot .{ACME}.0.5 "Status Events" Major
MATCH $1: > 70
MATCH $2: (^cpu\\d+)i
MATCH MODE=and
NODES 10.0.4.0/22 10.9.9.9
"""


def names_of(*texts):
    documents, problems = convert_mibs({f"f{number}": text for number, text in enumerate(texts)})
    return {oid: row["name"] for table in documents for oid, row in table["rows"].items()}, problems


def convert(text):
    return convert_snmptt({"f": text}, NAMES, EXPIRES_SOON)


def events_of(text, oid, *values, host="10.0.7.1"):
    """Return the mapper that takes a trap, and its events."""
    documents = [{k: v for k, v in document.items() if k != "kind"} for document in convert(text).documents]
    varbinds = [{"oid": f"{ACME}.9.{number}", "value": value} for number, value in enumerate(values)]
    trap = {"kind": "snmp", "id": "1", "received": 1.0, "host": host, "sender": host, "oid": oid, "varbinds": varbinds}
    trap = with_names(trap, NAMES) | numbered_values(values)
    return map_message(trap, build_rule_set(KIND, documents, {}), "gw", 1.0)


def test_oid_names_resolve_regardless_of_the_order_of_mib_files():
    assert names_of(MIB, SMI) == names_of(SMI, MIB) == names_of(MIB + SMI) == (MIB_NAMES, [])


@pytest.mark.parametrize(
    ("correct", "broken"),
    [
        ('stopped."', "stopped."),
        ("has stopped", 'has a 5" rotor'),
        ('"A fan has stopped."', "“A fan has stopped.”"),
        ("products FROM ACME-SMI;", ""),
        ("ACME-SMI;", "ACME-SMI"),
        ("fanTable OBJECT-TYPE", "\x1b[1mfanTable\x1b[0m\xa0OBJECT-TYPE"),
        ("{ fanEntry 2 }", "{iso(1) 3 6 1 4 1 32473 1 1 2}"),
        ("ENTERPRISE products", "ENTERPRISE { enterprises 32473 }"),
    ],
)
def test_common_vendor_mib_mistakes_are_tolerated(correct, broken):
    assert names_of(MIB.replace(correct, broken), SMI) == (MIB_NAMES, [])


def test_a_missing_import_is_reported_and_not_taken_from_another_vendor():
    problem = "f0: products is not defined; add the file of ACME-SMI (names left out: 5, such as fanTable)"
    assert names_of(MIB, SMI.replace("ACME", "OTHER")) == ({}, [problem])


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("a OBJECT-TYPE ::= { b 1 } b OBJECT-TYPE ::= { a 1 }", "defined by itself"),
        ("a OBJECT-TYPE SYNTAX", "a is left out"),
        ("a TRAP-TYPE ::= 1", "a is left out"),
        ("a OBJECT-TYPE ::= { iso x }", "a is left out"),
        ("<html>", "check that it is a MIB"),
    ],
)
def test_unresolvable_mib_definition_is_reported(text, problem):
    names, [reported] = names_of(text)
    assert not names
    assert problem in reported


def test_a_generic_v1_trap_gets_its_v2_oid():
    assert names_of("egpLoss TRAP-TYPE ENTERPRISE snmp ::= 5")[0] == {"1.3.6.1.6.3.1.1.5.6": "egpLoss"}


def test_snmptt_import_takes_state_and_service_from_the_nagios_exec_command():
    [failed], [ok] = (events_of(SNMPTT, f"{ACME}.0.{number}", "A", 0).results for number in (1, 2))
    assert [(x["component"], x["resource"], x["state"], x["output"]) for x in (failed, ok)] == [
        ("10.0.7.1", "fan A", 2, "Fan A is arrêté at 0 rpm"),
        ("10.0.7.1", "fan A", 0, "It runs"),
    ]
    assert [problem for problem in convert(SNMPTT).problems if ": hot: " not in problem] == []


def test_snmptt_ignore_drops_the_trap_and_logonly_creates_a_log_event():
    assert events_of(SNMPTT, f"{ACME}.0.3", 1) == ("snmptt-noise", [])
    assert [x["event_type"] for x in events_of(SNMPTT, f"{ACME}.0.4").results] == ["log"]


@pytest.mark.parametrize(
    ("values", "host", "mapper"),
    [
        ((71, "CPU1"), "10.0.7.1", "snmptt-hot"),
        (("71", "cpu1"), "10.9.9.9", "snmptt-hot"),
        ((70, "CPU1"), "10.0.7.1", "snmptt-other"),
        (("CPU1", 71), "10.0.7.1", "snmptt-other"),
        ((71, "CPU1"), "10.0.8.1", "snmptt-other"),
    ],
)
def test_wildcard_applies_only_when_the_exact_conditions_fail(values, host, mapper):
    assert events_of(SNMPTT, f"{ACME}.0.5", *values, host=host).mapper == mapper


@pytest.mark.parametrize("order", [1, -1])
def test_an_exact_oid_beats_a_wildcard_in_any_order(order):
    text = "\n".join(['EVENT any .1.2.* "c" Minor', 'EVENT exact .1.2.3 "c" Minor'][::order])
    assert [events_of(text, oid).mapper for oid in ("1.2.3", "1.2.4")] == ["snmptt-exact", "snmptt-any"]


def test_snmptt_format_expands_the_trap_name_host_and_value_variables():
    [event] = events_of('EVENT fan .1.2 "c" Minor\nFORMAT $N on $A ($aA): $*', "1.2", "A", 7).results
    assert event["output"] == "fan on 10.0.7.1 (10.0.7.1): A 7"


def test_the_first_definition_of_an_oid_wins():
    text = 'EVENT z .1.2 "c" Minor\nMATCH $1: !(1|2)\nEVENT a .1.2 "c" Minor\nEVENT a .1.2 "c" Minor'
    assert [events_of(text, "1.2", value).mapper for value in (3, 2)] == ["snmptt-z", "snmptt-a"]
    assert convert(text).documents[-1]["id"] == "snmptt-a.2"


@pytest.mark.parametrize("first", ['"LOGONLY" Normal', '"IGNORE" Normal', '"c" Normal', '"c" Minor'])
@pytest.mark.parametrize(("condition", "warning"), [("", "Never applied: snmptt-a"), ("MATCH $1: 3", "b, snmptt-a")])
def test_unconditional_definition_does_not_hide_a_critical_definition(first, condition, warning):
    text = f'EVENT a .1.2 {first}\nEVENT b 1.2 "c" Critical\n{condition}'
    assert [result["state"] for result in events_of(text, "1.2", 3).results] == [2]
    [problem] = convert(text).problems
    assert problem.endswith(warning)


@pytest.mark.parametrize(
    ("second", "is_reported"), [("$1: 2", False), ("$1: 1", True), ("$2: 2", True), ("$1: <5", True)]
)
def test_definitions_that_may_match_the_same_trap_are_reported(second, is_reported):
    text = f'EVENT a .1.2 "IGNORE" Normal\nMATCH $1: 1\nEVENT b .1.2 "c" Critical\nMATCH {second}'
    assert events_of(text, "1.2", 1, 2).mapper == "snmptt-a"
    assert ["only the first match applies" in problem for problem in convert(text).problems] == [True] * is_reported


@pytest.mark.parametrize("test", ["(critical)", "!(^ok$)i", "([Cc]rit.*)", "(has failed|down)"])
def test_an_snmptt_match_on_a_possible_enum_label_warns_to_use_the_number(test):
    [problem] = convert(f'EVENT a .1.2 "c" Critical\nMATCH $1: {test}').problems
    assert "write the number" in problem


@pytest.mark.parametrize("test", ["3", "(^[34]$)", r"(\d+)", "(has failed)", "10.0.0.0/8"])
def test_an_snmptt_match_that_cannot_be_an_enum_label_gives_no_warning(test):
    assert convert(f'EVENT a .1.2 "c" Critical\nMATCH $1: {test}').problems == []


@pytest.mark.parametrize(("address", "host"), [("$aA", "10.0.7.1"), ("$2", "ups1")])
def test_zbxtrap_prefix_sets_the_host_and_is_removed_from_the_output(address, host):
    text = f'EVENT a .1.2 "c" Critical\nFORMAT ZBXTRAP {address} Supply $1 has failed'
    [event] = events_of(text, "1.2", 2, "ups1").results
    assert (event["component"], event["output"]) == (host, "Supply 2 has failed")


def test_a_zbxtrap_definition_with_normal_severity_warns_that_it_is_only_logged():
    [problem] = convert('EVENT a .1.2 "c" Normal\nFORMAT ZBXTRAP $aA $*').problems
    assert "only logged" in problem


def test_standard_traps_keep_their_built_in_mappers():
    text = 'EVENT any .* "c" Normal\nEVENT linkDown .1.3.6.1.6.3.1.1.5.3 "c" Normal'
    assert [events_of(text, oid).mapper for oid in ("1.3.6.1.6.3.1.1.5.3", "1.2")] == ["standard-link", "snmptt-any"]


@pytest.mark.parametrize("text", ["{{ 7*7 }}", "{% if x %}", "{# a #}", "$.host", "@.host", "{{{ ' }}", "a\\{"])
def test_text_of_the_file_is_never_template_code(text):
    [event] = events_of(f'EVENT {text.replace(" ", "")} .1.2 "c" Minor\nFORMAT {text}$1', "1.2", "{{ 1 }}").results
    assert (event["resource"], event["output"]) == (text.replace(" ", ""), text + "{{ 1 }}")


def test_variables_that_the_trap_lacks_are_empty():
    [event] = events_of('EVENT a .1.2 "c" Minor\nFORMAT $+1 $v1 [$2$v2] $# $$1', "1.2", 5).results
    assert event["output"] == f"{ACME}.9.0:5 {ACME}.9.0 [] 1 $1"


@pytest.mark.parametrize(
    ("line", "problem", "is_kept"),
    [
        ("EXEC touch /tmp/x", "EXEC 'touch /tmp/x' is ignored", True),
        ("EXEC submit_check_result $A s $2", "is ignored", True),
        ("PREEXEC hostname", "'PREEXEC hostname' is ignored", True),
        ("REGEX (a)(b)", "'REGEX (a)(b)' is ignored", True),
        ("FORMAT $p1", "$p1 has no equivalent", True),
        ("MATCH $1: &8", "MATCH", False),
        ("MATCH $1: (a(?!b))", "RE2", False),
        ("NODES router1", "router1", False),
    ],
)
def test_unsupported_snmptt_line_is_reported(line, problem, is_kept):
    documents, [reported] = convert(f'\nEVENT a .1.2 "c" Minor\n{line}')
    assert reported.startswith("f:2: a")
    assert problem in reported
    assert bool(documents) == is_kept


@pytest.mark.parametrize(("encoding", "newline"), [("utf-16", "\r\n"), ("cp1252", "\r"), ("utf-8-sig", "\n")])
@pytest.mark.parametrize(("verb", "text"), [("import-mibs", SMI + MIB), ("import-snmptt", SNMPTT)], ids=["mib", "conf"])
def test_import_commands_accept_common_encodings_and_line_endings(tmp_path, capsys, verb, text, encoding, newline):
    (tmp_path / "f").write_text(text, encoding, newline=newline)
    assert gateway.main([verb, str(tmp_path / "f")]) == 0
    expected = convert(text) if verb == "import-snmptt" else convert_mibs({"f": text})
    assert list(yaml.safe_load_all(capsys.readouterr().out)) == expected.documents


def test_no_empty_table_is_printed_that_would_replace_the_stored_one(tmp_path, capsys):
    (tmp_path / "f").write_text(MIB)
    assert gateway.main(["import-mibs", str(tmp_path / "f")]) == 1
    out, err = capsys.readouterr()
    assert (out, "add the file of ACME-SMI" in err) == ("", True)


@pytest.mark.parametrize(("read", "text"), [(lambda x: convert_mibs({"f": x}), SMI + MIB), (convert, SNMPTT)], ids="ab")
@pytest.mark.full
def test_damaged_files_cause_no_crash_and_take_bounded_time(read, text):
    random = Random(1)
    pieces = [*text.split(), *"{}()\"'\\$*.-\n\0² ", "9" * 5000]
    for _ in range(300):
        damaged = text
        for _ in range(random.randint(1, 5)):
            at = random.randrange(len(damaged))
            piece = random.choice(pieces)
            inserted = (piece * random.choice((1, 1, 1, 5000)))[:10_000]
            damaged = damaged[:at] + inserted + damaged[at + random.randrange(9) :]
        began = time.process_time()
        yaml_of(read(damaged).documents).encode()
        assert time.process_time() - began < 2, damaged[:2000]
