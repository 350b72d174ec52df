"""Renders docs/commands.md, an overview of the commands and their verbs, from the parsers."""

import argparse
import re
from collections.abc import Iterator

from canopsis.cli.main import COMMANDS_BY_TASK
from canopsis.deploy.playbooks import playbooks
from tests.support.checkout import ROOT
from tests.support.command_parsers import command_parsers

PAGE = ROOT / "docs/commands.md"

INTRODUCTION = """\
# Commands

This page is generated from the commands. For options and examples, add `--help` to a command or a verb:

```sh
canopsis act --help
canopsis act snooze --help
```

A site installs `canopsis`, `service`, `hypcontrol` and `send-event` in its `bin` folder. `canopsis-deploy` comes with
the Python package, and runs on the machine that you deploy from.

Unless its help states otherwise, a command exits with 0 for success or healthy, 1 for failure or unhealthy, and 2 for
a usage or configuration error. On a terminal, lists show people and teams by their names. Pipes, files and `--json`
keep their ids.
"""

PLAYBOOKS = """\
## Playbooks of canopsis-deploy

`canopsis-deploy VERB` runs the playbook of that name for the site in the current folder, or in `--folder DIR`. It takes
the arguments of `ansible-playbook`, such as `--check --diff`, `--limit HOST` and `-e NAME=VALUE`.
`canopsis-deploy VERB --help` lists a playbook's variables.
"""

COMPLETION = """\
## Tab completion

`canopsis` completes its commands, verbs, options and their choices. Put the site's `bin` folder in your `PATH`, then
add one line to your shell's startup file:

| Shell | File | Line |
|---|---|---|
| bash | `~/.bashrc` | `eval "$(canopsis completion bash)"` |
| zsh | `~/.zshrc`, after `compinit` | `eval "$(canopsis completion zsh)"` |
| fish | `~/.config/fish/config.fish` | `canopsis completion fish \\| source` |
"""

HEADER = ("Command", "Verb", "Purpose")


def render() -> str:
    parsers = command_parsers()
    blocks = [INTRODUCTION]
    for task, commands in COMMANDS_BY_TASK.items():
        rows = []
        for name, command in commands.items():
            rows += _command_rows(f"canopsis {name}", command.help, parsers.pop(f"canopsis {name}"))
        blocks += [f"## {task}", _table(HEADER, rows)]

    other_programs = [(f"`{name}`", _sentence(parser.description)) for name, parser in parsers.items()]
    blocks += ["## Other programs", _table(("Command", "Purpose"), other_programs)]
    purposes = [(f"`{verb}`", _sentence(playbook.purpose)) for verb, playbook in playbooks(ROOT).items()]
    blocks += [PLAYBOOKS, _table(("Verb", "Purpose"), purposes), COMPLETION]
    return "\n\n".join(block.strip() for block in blocks) + "\n"


def _command_rows(name: str, summary: str, parser: argparse.ArgumentParser) -> Iterator[tuple[str, str, str]]:
    yield f"`{name}`", "", _sentence(summary)
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            # A verb without help is left out here, as it is in --help.
            for verb in action._choices_actions:
                yield "", f"`{verb.dest}`", _sentence(verb.help)


def _sentence(text: str) -> str:
    """Return a help text as a Markdown sentence."""
    text = " ".join(text.split()).replace("*", r"\*").replace("<", "&lt;")
    text = re.sub(r"(?<![\w-])--[a-z-]*", r"`\g<0>`", text)
    return text[0].upper() + text[1:].removesuffix(".") + "."


def _table(header: tuple[str, ...], rows: list[tuple[str, ...]]) -> str:
    lines = ["| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |" for row in (header, *rows)]
    return "\n".join([lines[0], "|---" * len(header) + "|", *lines[1:]])
