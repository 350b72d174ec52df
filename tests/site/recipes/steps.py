"""Divides a page of the manual into the steps that a reader takes: saving a file, or typing a command."""

import re
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass

from tests.support.checkout import files

PAGES = sorted(files("README.md", "docs/*.md", "roles/*.md"))

_BLOCK = re.compile(r"^ *```(?P<language>\w*)\n(?P<body>.*?)^ *```\n", re.DOTALL | re.MULTILINE)
_SHELL_LANGUAGES = ("sh", "bash", "shell", "console")
_NAME_IN_SENTENCE = re.compile(r"\b(?:as|This)\s`([\w/-]+\.(?:yml|json|csv))`")
_NAME_IN_FIRST_LINE = re.compile(r"# ([\w-]+\.yml)\n")
_QUOTED_OR_COMMENT = re.compile(r"""'[^']*'|"(?:\\.|[^"\\])*"|(?:^|\s)#.*""")
_HERE_DOCUMENT = re.compile(r"<<'?(\w+)")
_PRINTED_RESPONSE = re.compile(r"# (\d{3} )?\{")


@dataclass
class File:
    """A file that the page tells the reader to save."""

    name: str
    content: str


@dataclass
class Command:
    """A command of a shell block.

    Attributes:
        text: The command as printed, with its comment.
        block_line: The line of the page at which its block begins.
        output: The output that the page shows for it.
        response: The HTTP response that a comment below it shows.
    """

    text: str
    block_line: int
    output: str = ""
    response: str = ""


def read_steps(page: str) -> list[File | Command]:
    """Return the steps in the text of a page, in their order."""
    steps = []
    previous_end, follows_commands = 0, False
    for block in _BLOCK.finditer(page):
        prose, body = page[previous_end : block.start()].strip(), textwrap.dedent(block["body"])
        line = page.count("\n", 0, block.start()) + 1
        has_commands = block["language"] in _SHELL_LANGUAGES or body.startswith("$ ")
        if has_commands:
            steps += _split_commands(body, line)
        elif follows_commands and not prose and block["language"] == "text":
            steps[-1].output = body
        elif name := _NAME_IN_FIRST_LINE.match(body) or _NAME_IN_SENTENCE.search(prose.rpartition("\n\n")[2]):
            steps.append(File(name[1], body))
        previous_end, follows_commands = block.end(), has_commands
    return steps


def _split_commands(body: str, block_line: int) -> list[Command]:
    if body.startswith("#!"):
        return [Command(body.strip(), block_line)]
    if body.startswith("$ "):
        exchanges = (exchange.partition("\n") for exchange in re.split(r"(?m)^\$ ", body)[1:])
        return [Command(text, block_line, output=output) for text, _, output in exchanges]
    commands = []
    for text in _join_continued_lines(body):
        if _PRINTED_RESPONSE.match(text):
            commands[-1].response = text.removeprefix("# ")
        elif text and not text.startswith("#"):
            commands.append(Command(text, block_line))
    return commands


def _join_continued_lines(body: str) -> Iterator[str]:
    lines = []
    for line in body.splitlines():
        lines.append(line)
        if here_document := _HERE_DOCUMENT.search(lines[0]):
            is_complete = line == here_document[1]
        else:
            has_open_quote = re.search("['\"]", _QUOTED_OR_COMMENT.sub("", "\n".join(lines)))
            is_complete = not has_open_quote and not line.endswith(("\\", "|", "&&"))
        if is_complete:
            yield "\n".join(lines)
            lines = []
    assert not lines, f"this command does not end: {lines}"
