"""Parents from Nagios and Icinga. Nagios 4.4.6 wrote objects.cache, and Icinga 2.13.6 the dependencies."""

import json
import re
from pathlib import Path

import pytest

from canopsis.core.entities.edits import Edit
from canopsis.errors import InputError
from canopsis.formats.entities import files, links

SAMPLES = Path(__file__).parent / "parents"
NAMES = {"child_host_name": "a", "child_service_name": "", "parent_host_name": "b", "parent_service_name": ""}


def read(text, encoding="utf-8"):
    """Return the facts of each entity, and the warnings. Raises the first error."""
    entries = list(files.read([text.encode(encoding)]))
    for error in (entry for entry in entries if isinstance(entry, InputError)):
        raise error
    edits = [entry for entry in entries if isinstance(entry, Edit)]
    assert all((edit.action, [*edit.facts]) == ("link", ["parents"]) for edit in edits)
    parents = {edit.id.partition(":")[2]: " ".join(edit.facts["parents"]) for edit in edits}
    return parents, [entry for entry in entries if isinstance(entry, str)]


def reasons(warnings):
    return sorted(warning.partition("because ")[2][:23] for warning in warnings)


def define(kind="host", **values):
    return "".join([f"define {kind} {{\n", *(f" {name} {value}\n" for name, value in values.items()), "}\n"])


def dependency(**values):
    usual = {"host_name": "b", "dependent_host_name": "a", "notification_failure_criteria": "d"}
    return define("hostdependency", **usual | values)


def results(**attributes):
    return json.dumps({"results": [{"type": "Dependency", "attrs": attributes}]})


def needs(parent, group="", **others):
    """Return the attributes of an Icinga dependency of the host a. Without a group, they are those of Icinga 2.13."""
    return NAMES | {"parent_host_name": parent} | ({} if group is None else {"redundancy_group": group}) | others


def icinga_api(dependencies):
    return json.dumps({"results": [{"type": "Dependency", "attrs": dependency} for dependency in dependencies]})


def icinga_listing(dependencies):
    lines = []
    for dependency in dependencies:
        lines.append("Object 'a!b' of type 'Dependency':")
        lines.extend(f"  * {name} = {json.dumps(value)}" for name, value in dependency.items())
    return "\n".join(lines)


@pytest.mark.parametrize("write", [icinga_api, icinga_listing])
@pytest.mark.parametrize(
    ("service", "dependencies", "parents", "warning"),
    [
        ("", [needs("b", "uplink"), needs("c", "uplink")], "b c", None),
        ("", [needs("b", None), needs("c", None)], "b c", None),
        ("", [needs("b"), needs("b")], "b", None),
        ("", [needs("b"), needs("c")], None, "any one of several hosts"),
        ("", [needs("b", "uplink"), needs("c", "dns")], None, "any one of several hosts"),
        ("", [needs("b", disable_notifications=False)], None, "does not suppress notifications"),
        ("", [needs("b"), needs("c", disable_notifications=False)], "b", "does not suppress notifications"),
        ("", [needs("b", "dns"), needs("c", "dns", period="nights")], None, "redundant with another"),
        ("http", [needs("b"), needs("c")], "b c", None),
        ("http", [needs("b", "dns"), needs("c", "dns"), needs("d")], "d", "only with all of several hosts"),
        ("http", [needs("b", None), needs("c", None)], None, "only with all of several hosts"),
        ("http", [needs("a", "dns"), needs("b", "dns")], None, "only with all of several hosts"),
    ],
)
def test_icinga_dependencies_keep_their_meaning_or_are_skipped(write, service, dependencies, parents, warning):
    parents_by_child, warnings = read(
        write([dependency | {"child_service_name": service} for dependency in dependencies])
    )
    assert parents_by_child.get("a/http" if service else "a") == parents
    assert warning in " ".join(warnings) if warning else warnings == []


@pytest.mark.parametrize(("end", "encoding"), [("\n", "utf-8"), ("\r\n", "utf-16")])
@pytest.mark.parametrize("name", ["hosts.cfg", "objects.cache"])
def test_nagios_definitions_yield_the_same_parents_as_in_nagios(name, end, encoding):
    parents, warnings = read((SAMPLES / name).read_text("utf-8").replace("\n", end), encoding)
    assert parents == {
        "sw3": "sw1",
        "inherits": "sw1",
        "copies a host": "sw1",
        "replaces": "sw2",
        "adds": "sw1 sw2",
        "first-wins": "sw2",
        "adds-twice": "sw1 sw2 sw3",
        "continué": "sw1 sw2",
        "vm1": "sw3",
    }
    assert reasons(warnings) == ["it does not fail when t", "the host has other pare", "the parent is a service"]


@pytest.mark.parametrize(("end", "encoding"), [("\n", "utf-8"), ("\r\n", "utf-16")])
@pytest.mark.parametrize("name", ["dependencies.json", "dependencies.txt"])
def test_icinga_dependencies_are_imported_as_parent_hosts(name, end, encoding):
    parents, warnings = read((SAMPLES / name).read_text("utf-8").replace("\n", end), encoding)
    assert parents == {"web1": "sw1 sw2", "web1/http": "db1", 'café "2"': "sw1"}
    assert reasons(warnings) == ["it does not fail when t", "it holds only in a time", "the parent is a service"]


@pytest.mark.parametrize(
    ("text", "parents"),
    [
        (define(host_name="a", parent_hosts="b", _FOLDER="C:\\"), "b"),
        (define(host_name="a", parents="b\\;c ; d"), "b;c"),
        (define(host_name="a", parents="resource:b"), "resource:b"),
        (define(host_name="a", parents="b") + dependency(), "b"),
        (dependency(dependency_period="24x7"), "b"),
        (dependency() + dependency(notification_failure_criteria="n", execution_failure_criteria="d"), "b"),
        (results(**NAMES | {"parent_service_name": None}), "b"),
        ("define host\n host_name a\n parents b\n}\n", "b"),
        ("define host ; no brace\n{\n host_name a\n parents b\n}\n", "b"),
        ("\x1b[32m" + icinga_listing([NAMES]).replace(" = ", "\x1b[0m = "), "b"),
    ],
)
def test_alternative_nagios_syntax_is_accepted_without_warnings(text, parents):
    assert read(text) == ({"a": parents}, [])


@pytest.mark.parametrize("between", ["", "# Servers\n", "\ufeff", "\ufeff; Servers\n", "\n\ufeff"])
def test_joined_files_need_no_final_newline(between):
    assert read(define(host_name="b").strip() + between + define(host_name="a", parents="b")) == ({"a": "b"}, [])


@pytest.mark.parametrize(
    ("text", "expected_text"),
    [
        (define(host_name="a", use="far"), "line 1: skipped the template far, because it is not in the file"),
        ("include_dir=hosts\ninclude_file=a.cfg\n", "line 1 and 1 more: skipped an include"),
        (dependency(dependent_hostgroup_name="web"), "host groups or patterns; import objects.cache"),
        (dependency(dependent_host_name="a,!c"), "host groups or patterns"),
        (dependency(host_name="*"), "host groups or patterns"),
        (dependency(dependency_period="nights"), "only in a time period"),
        (dependency(notification_failure_criteria="n", execution_failure_criteria="d,u"), "does not suppress"),
        (dependency(notification_failure_criteria="null", execution_failure_criteria="d"), "does not suppress"),
        (dependency(host_name="b,c"), "fails with any one of several hosts"),
        (dependency() + dependency(host_name="c"), "line 1 and 1 more: .*any one of several hosts"),
        (define("service", host_name="a", parents="ping"), "grouping rule with by: cause"),
    ],
)
def test_skipped_definition_produces_a_warning(text, expected_text):
    parents, [warning] = read(text)
    assert parents == {}
    assert re.search(expected_text, warning)


@pytest.mark.parametrize(
    ("text", "expected_text"),
    [
        ("\ndefine host {\n host_name a\n", "line 2: .*is never closed"),
        ("define host {\n host_name a\n" + define(), "line 3: .*define of line 1"),
        ("define host {\n host_name a\n} parents b", "line 3: .*define of line 1"),
        ("/*\n  Hosts of the lab\n*/\nobject Host NodeName {\n}", "only Icinga can resolve"),
        ('const Zone = "lab"', "only Icinga can resolve"),
        ("apply Service for (disk in host.vars.disks) {", "only Icinga can resolve"),
        ("define host { host_name a }", "line 1: .*on a line of its own"),
        (define(host_name="a") + "_PASSWORD secret", "line 4: .?_PASSWORD.? is outside any object definition"),
        (define(parents="b"), "line 1, host_name: .*register 0"),
        (dependency(host_name="null"), "line 1, host_name"),
        (define(name="t", use="t", host_name="a"), "line 1, use: .*inherits from itself"),
        (define(name="t", parents="a") + define(name="t", parents="b"), "line 5, name: .*see line 1"),
        (define(host_name="a", parents=",".join(map(str, range(200)))), "line 1, parents: .*at most 100"),
        (define(host_name="a", parents=("b" * 99_999 + "\\\n") * 12), "line 3: .*continued line"),
        (
            "".join(
                define(name=at, use=f"{at + 1},{at + 1}", host_name="a", parents="+" + "b" * 99) for at in range(40)
            ),
            "use: .*exceed 100 MB",
        ),
        ('// hosts\nobject Host "a" {\n}', "icinga2 object list"),
        ("# main\nlog_file=/var/log/nagios.log", "objects.cache"),
        ("Object 'a' of type 'Host':\n", "line 1, type: .*--type Dependency"),
        ("Object 'a!b' of type 'Dependency':\n", "line 1, child_host_name"),
        ('{"results": [\n7]}', "line 2, item 1, type"),
        (results(child_host_name="a", child_service_name="", parent_host_name="b"), "item 1, parent_service_name"),
        (results(**NAMES | {"child_host_name": ""}), "line 1, item 1, component"),
    ],
    ids=lambda each: each[:20],
)
def test_a_bad_file_is_refused_with_the_line(text, expected_text):
    with pytest.raises(InputError, match=expected_text):
        read(text)


@pytest.mark.parametrize(
    "text",
    [
        define(host_name="a") * 3,
        dependency(host_name="b,c,d"),
        icinga_api([needs("b"), needs("c"), needs("d")]),
        dependency(dependency_period="nights") + "include_dir=a\n" * 2,
    ],
)
def test_number_of_links_per_file_is_limited(monkeypatch, text):
    monkeypatch.setattr(links, "MAX_LINKS", 2)
    with pytest.raises(InputError, match="more than 2 parents or definitions"):
        read(text)
