"""No command lets the text of an event control the operator's terminal."""

import ast
import json
import sys
from pathlib import Path

import pytest

from canopsis.cli import alarms, common

HOSTILE = "\x1b[2J\x1b]0;title\x07 \x9b31m \x08\x7f \u202e"
SPELLED_OUT = r"\u001b[2J\u001b]0;title\u0007 \u009b31m \u0008\u007f \u202e"
ALARM = {"state": 2, "status": 1, "created": 0.0, "component": "web1", "output": HOSTILE}


def test_a_table_shows_control_characters_and_stays_aligned(api, capsys):
    api.answer([ALARM])
    assert alarms.main(["--columns", "output,what"]) == 0
    header, row, _ = capsys.readouterr().out.splitlines()
    assert row.startswith(SPELLED_OUT)
    assert row.index("web1") == header.index("WHAT")


def test_json_has_no_control_characters_and_keeps_its_meaning(api, capsys):
    api.answer([ALARM])
    assert alarms.main(["--json"]) == 0
    printed = capsys.readouterr().out
    assert all(line.isprintable() for line in printed.split("\n"))
    assert json.loads(printed) == [ALARM]


@pytest.mark.parametrize("show", [common.print_line, common.print_progress, common.print_error])
def test_messages_keep_only_tabs_and_line_ends(show, capsys):
    show(f"{HOSTILE}\rover\té\r\n")
    assert "".join(capsys.readouterr()).endswith(f"{SPELLED_OUT}\\u000dover\té\r\n\n")


@pytest.mark.parametrize(("is_terminal", "expected"), [(True, SPELLED_OUT), (False, HOSTILE)])
def test_an_export_is_escaped_only_on_a_terminal(is_terminal, expected, capsys, monkeypatch):
    monkeypatch.setattr(sys.stdout, "isatty", lambda: is_terminal)
    common.write_export(HOSTILE.encode())
    assert capsys.readouterr().out == expected


def test_commands_never_write_directly_to_stdout_or_stderr():
    direct_output = ("print", "sys.stdout.write", "sys.stdout.buffer.write", "sys.stderr.write")
    shared = Path(common.__file__)
    violations = [
        f"{path.name}:{node.lineno}"
        for path in set(shared.parent.rglob("*.py")) - {shared}
        for node in ast.walk(ast.parse(path.read_text()))
        if isinstance(node, ast.Call) and ast.unparse(node.func) in direct_output
    ]
    assert violations == [], "use say, murmur or write_export of canopsis/cli/common.py"
