"""The commands and the configuration items that the manual prints are valid."""

import re
import shlex

from canopsis.cli.config_tests.file_site import FileSite
from canopsis.core.references.check import ReferenceCheck
from tests.support.checkout import ROOT, files
from tests.support.command_parsers import find_usage_error
from tests.support.manual_examples import configuration_examples, shell_lines

PAGES = {name: (ROOT / name).read_text() for name in files("README.md", "docs/*.md", "roles/*.md")}
NOW = 1_795_600_000.0

PROGRAM = r"(?:canopsis|canopsis-deploy|send-event)"
START_OF_COMMAND = r"(?:^|&&|[|;(]|\bsudo(?: -\w+ \w+)?|\bpodman exec \w+) *(?:\w+=\S+ +)*(?:\S*/bin/)?"
ARGUMENTS = r"""(?:'[^']*'|"[^"]*"|\$\([^)]*\)|(?!\d>)[^|&;<>)'"])+"""
SHELL_COMMAND = re.compile(rf"{START_OF_COMMAND}({PROGRAM} {ARGUMENTS})")
MENTIONED_COMMAND = re.compile(rf"(?<!`)`({PROGRAM}\s[^`]+)`")

OMITTED_ARGUMENT = re.compile(r"are required|is required|expected .*argument")
"""A sentence may leave out arguments, as in "`canopsis act snooze` ends the pages"."""
PLACEHOLDER = re.compile(r"^[A-Z]+: no such command|invalid .*: '([A-Z]+|…)'|unrecognized arguments: …$")
UNKNOWN_NAME = re.compile(r"there is no person, rota, team or receiver")


def test_the_parsers_accept_every_command_of_the_examples():
    commands = [
        (page, command)
        for page, text in PAGES.items()
        for line in shell_lines(text)
        for command in SHELL_COMMAND.findall(line)
    ]
    assert len(commands) > 100
    errors = [(page, command, find_usage_error(shlex.split(command))) for page, command in commands]
    assert_none([f"{page}: {command}: {error}" for page, command, error in errors if error])


def test_the_commands_and_options_that_sentences_mention_exist():
    commands = [(page, command) for page, text in PAGES.items() for command in MENTIONED_COMMAND.findall(text)]
    assert len(commands) > 100
    rejected = []
    for page, command in commands:
        line = " ".join(command.replace(r"\|", "|").split())
        error = find_usage_error(shlex.split(SHELL_COMMAND.match(line)[1]))
        if error and not OMITTED_ARGUMENT.search(error) and not PLACEHOLDER.search(error):
            rejected.append(f"{page}: {command}: {error}")
    assert_none(rejected)


def test_a_site_accepts_every_configuration_item(monkeypatch):
    # An example may refer to a person, a team or a receiver that the reader already has.
    monkeypatch.setattr(ReferenceCheck, "find_error", lambda _self, _reference: None)
    examples = [(page, items) for page, text in PAGES.items() for items in configuration_examples(text)]
    assert len(examples) > 30
    errors = [f"{page}: {error}" for page, items in examples for error in FileSite(items, NOW).errors]
    assert_none([error for error in errors if not UNKNOWN_NAME.search(error)])


def assert_none(errors):
    assert not errors, "\n".join(errors)
