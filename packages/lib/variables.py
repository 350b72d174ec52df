"""Keeps the variables that a local site was given: each later run has them too, unless it is given others.

Run by the controller's Python as ``variables.py FILE [ARGUMENTS OF ansible-playbook]``.
"""

from __future__ import annotations

import argparse
import json
import sys
from pathlib import Path

from ansible import context
from ansible.module_utils.common.collections import ImmutableDict
from ansible.parsing.dataloader import DataLoader
from ansible.template import is_trusted_as_template, trust_as_template
from ansible.utils.vars import load_extra_vars


def _marked(value: object) -> object:
    """Return ``value`` with Ansible's mark on texts that were ``!unsafe``, such as the template of a rule."""
    if isinstance(value, dict):
        return {name: _marked(inner) for name, inner in value.items()}
    if isinstance(value, list):
        return [_marked(inner) for inner in value]
    is_unsafe = isinstance(value, str) and "{" in value and not is_trusted_as_template(value)
    return {"__ansible_unsafe": value} if is_unsafe else value


def main() -> None:
    file, *arguments = sys.argv[1:]
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("-e", "--extra-vars", action="append", default=[])
    given, _ = parser.parse_known_args(arguments)
    path = Path(file)
    before = path.read_text() if path.is_file() else ""
    known = [f"@{path}"] if before else []
    context.CLIARGS = ImmutableDict(extra_vars=(*known, *map(trust_as_template, given.extra_vars)))
    found = json.dumps(_marked(load_extra_vars(DataLoader())), indent=2, ensure_ascii=False) + "\n"
    if given.extra_vars and found != before:
        new = path.with_name(f"{path.name}.new")
        new.write_text(found)
        # Passwords may be among them.
        new.chmod(0o600)
        new.replace(path)


main()
