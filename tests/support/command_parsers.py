"""Gets the argparse parser of every command, and parses command lines, without running the command."""

import argparse
import configparser
import contextlib
import io
import re
from importlib import import_module
from unittest import mock

from canopsis.cli import deploy, send_event
from canopsis.cli.main import COMMANDS, load
from canopsis.deploy.playbooks import playbooks
from tests.support.checkout import ROOT


class _ParserIsBuilt(BaseException):
    """Stops a command when it starts to parse its arguments."""


def _stop(parser, arguments=None, *_args, **_kwargs):
    raise _ParserIsBuilt(parser, arguments)


def _start(main, arguments):
    """Return a command's parser and the arguments that it would get, or what the command prints instead of parsing."""
    with (
        mock.patch.multiple(argparse.ArgumentParser, parse_known_args=_stop, parse_known_intermixed_args=_stop),
        contextlib.redirect_stdout(io.StringIO()) as printed,
    ):
        try:
            main(arguments)
        except _ParserIsBuilt as built:
            return built.args
    return printed.getvalue(), None


def _parser_of(main, *verbs):
    return _start(main, [*verbs, "--help"])[0]


def find_usage_error(words: list[str]) -> str:
    """Return why ``canopsis``, ``canopsis-deploy`` or ``send-event`` rejects a command line, or an empty string."""
    program, *arguments = words
    if program == "send-event":
        main = send_event.main
    elif arguments[0] in ("--help", "--version"):
        return ""
    elif program == "canopsis" and arguments[0] in COMMANDS:
        main = load(arguments.pop(0))
    elif program == "canopsis-deploy" and arguments[0] in ("init", "secrets", "collection"):
        main = deploy.main
    elif program == "canopsis-deploy" and arguments[0] in ("local", *playbooks(ROOT)):
        return ""  # Ansible parses their arguments.
    else:
        return f"{arguments[0]}: no such command"

    parser, arguments = _start(main, arguments)
    parse = parser.parse_intermixed_args if parser.prog == "canopsis backup" else parser.parse_args
    with (
        mock.patch.object(argparse.FileType, "__call__", lambda _self, name: name),  # The files are the reader's.
        contextlib.redirect_stdout(io.StringIO()),
        contextlib.redirect_stderr(io.StringIO()) as errors,
        contextlib.suppress(SystemExit),
    ):
        parse(arguments)
    return errors.getvalue().partition(": error: ")[2].strip()


def command_parsers() -> dict[str, argparse.ArgumentParser]:
    """Return the parsers by the command's full name, such as ``canopsis alarms``."""
    setup = configparser.ConfigParser()
    setup.read(ROOT / "setup.cfg")
    scripts = dict(re.findall(r"(\S+) = (\S+):main", setup["options.entry_points"]["console_scripts"]))
    del scripts["canopsis"]
    parsers = {f"canopsis {name}": _parser_of(load(name)) for name in COMMANDS}
    for name, module in scripts.items():
        main = import_module(module).main
        parsers[name] = _parser_of(main)
        # canopsis-deploy selects its verb without argparse, and leaves the flags of a playbook to Ansible.
        if isinstance(parsers[name], str):
            for verb in re.findall(r"^  ([a-z-]+) ", parsers[name], re.MULTILINE):
                parsers[f"{name} {verb}"] = _parser_of(main, verb)
    return {name: parser for name, parser in parsers.items() if isinstance(parser, argparse.ArgumentParser)}
