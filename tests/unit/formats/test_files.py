"""Files as people save them: code pages, YAML as they mean it, sheets of spreadsheets."""

import pytest
import yaml

from canopsis.errors import InputError
from canopsis.formats import spreadsheets, yaml12
from canopsis.formats.encodings import read_lines
from canopsis.formats.event_files import UnreadableLine, read_csv


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
def test_a_text_is_read_however_it_was_saved(tmp_path, encoding):
    file = tmp_path / "events"
    file.write_bytes("wüb1\r\n€\n".encode(encoding))
    assert list(read_lines(str(file))) == ["wüb1\r\n", "€\n"]


TABLE = """
kind: table
id: sites
description:
rows:
  007: {country: NO, opens: 08:30, version: 1.10, phone: 0473311, size: 12, share: 0.5, open: true, none: ~}
  NO: &no {team: nord}
  on: *no
"""


def test_keys_and_values_are_as_typed():
    [found] = yaml12.documents(TABLE)
    typed = {"country": "NO", "opens": "08:30", "version": "1.10", "phone": "0473311"}
    assert found["rows"]["007"] == typed | {"size": 12, "share": 0.5, "open": True, "none": None}
    assert found["rows"]["on"] == found["rows"]["NO"] == {"team": "nord"}


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("on: [opened]\n---\nmap: {true: 2}", [{"on": ["opened"]}, {"map": {"true": 2}}]),
        ("{$gte: 1.50, at: 2026-05-01, text: !!str 5, quoted: '5'}", {"$gte": 1.5, "at": "2026-05-01", "text": "5"}),
        ("base: &b {a: 1}\nmore: {<<: *b, c: 2}", {"base": {"a": 1}, "more": {"a": 1, "c": 2}}),
        ('{\n\t"a": "\\ud83d\\udd25"\n}', {"a": "🔥"}),
        ("{a: 1}", {"a": 1}),
    ],
)
def test_yaml_is_read_as_it_is_meant(text, found):
    documents = list(yaml12.documents(text))
    wanted = found if isinstance(found, list) else [found | ({"quoted": "5"} if "quoted" in text else {})]
    assert documents == wanted


def test_an_alias_costs_nothing_and_a_wrong_key_is_told():
    levels = [f"a{number}: &a{number} [{', '.join([f'*a{number - 1}'] * 10)}]" for number in range(1, 30)]
    [found] = yaml12.documents("\n".join(["a0: &a0 [x]", *levels]))
    assert len(found["a29"]) == 10
    for text in ("a: 1\na: 2", "? [a]\n: 1", "<<: 1", "a: &x {b: *x}", "a: &x [*x]"):
        with pytest.raises(yaml.YAMLError):
            list(yaml12.documents(text))


SHEETS = {
    "semicolons": "component;resource;state\r\nweb1;disk;2\r\n",
    "tabs": "component\tresource\tstate\nweb1\tdisk\t2\n",
    "told by Excel": "sep=;\ncomponent;resource;state\nweb1;disk;2\n",
    "a title and empty rows": ";;\nChecks of May;;\n;;\nComponent; Resource ;STATE;\nweb1;disk;2;\n;;;\n",
    "commas": 'component,resource,state\n"web1",disk,2\n\n',
}


@pytest.mark.parametrize("text", SHEETS.values(), ids=SHEETS)
def test_a_sheet_is_read_however_it_was_saved(text):
    assert list(read_csv(text.splitlines(keepends=True))) == [{"component": "web1", "resource": "disk", "state": "2"}]


def test_the_sum_of_a_column_is_no_host():
    [event, total] = read_csv(["component;state\n", "web1;2\n", "Total;2\n"])
    assert event["component"] == "web1"
    assert total == UnreadableLine(3, "Total looks like the sum of a column, not like a component")


def test_a_sheet_is_a_table_by_its_first_column():
    assert spreadsheets.table(["host;team;phone\n", "web1; ops ;0471\n", "db1;;\n"]) == {
        "web1": {"team": "ops", "phone": "0471"},
        "db1": {},
    }
    for lines in (["host\n", "web1\n"], ["host,team\n", "a,b\n", "a,c\n"], ["host,team\n", ",b\n"]):
        with pytest.raises(InputError, match="CSV"):
            spreadsheets.table(lines)


def test_the_sum_of_a_column_is_no_key_of_a_table():
    with pytest.raises(InputError, match="CSV line 3: 'Total' is not valid"):
        spreadsheets.table(["host,disks\n", "web1,2\n", "Total,2\n"])


def test_what_json_has_no_number_for_stays_a_text():
    assert list(yaml12.documents('{"priority": NaN}')) == [{"priority": "NaN"}]
