"""Generates the roles' variable tables, the default chain, and the references of settings and commands.

``HOW_TO_WRITE`` is the command that updates them.
"""

import re
from typing import Any

import yaml

from canopsis.engines.chain import default_chain
from canopsis.ops.config_files import reference
from canopsis.runtime.settings import EngineSettings
from tests.support.checkout import ROOT
from tests.unit.cli import command_reference

ROLES = ROOT / "roles"
HOW_TO_WRITE = "run: PYTHONPATH=$PWD .venv/bin/python tests/unit/roles/tables.py"
BEGIN, END = "<!-- variables -->\n", "<!-- end of variables -->\n"


def names() -> list[str]:
    """Return the names of all roles."""
    return sorted(path.name for path in ROLES.iterdir() if path.is_dir())


def load(role: str, part: str) -> Any:
    """Return a YAML file of a role."""
    return yaml.safe_load((ROLES / role / part).read_text())


def options(role: str) -> dict[str, dict[str, Any]]:
    """Return the options of the role's main entry point."""
    option_specs: dict[str, dict[str, Any]] = load(role, "meta/argument_specs.yml")["argument_specs"]["main"]["options"]
    return option_specs


def table(role: str) -> str:
    """Return the table as Markdown."""
    defaults = load(role, "defaults/main.yml")
    lines = ["| Variable | Type | Default | Meaning |", "|---|---|---|---|"]
    for name, option in options(role).items():
        lines.append(f"| `{name}` | {option['type']} | {shown(name, defaults)} | {option['description']} |")
    return "\n".join(lines) + "\n"


def shown(name: str, defaults: dict[str, Any]) -> str:
    """Format a default for the table, without evaluating Jinja expressions."""
    if name not in defaults:
        return "required"
    value = defaults[name]
    if isinstance(value, str) and "{{" in value:
        match = re.fullmatch(r"\{\{ (\w+) \| default\(([^|{}]+)\) \}\}", value)
        return f"`{match[1]}`, else `{match[2]}`" if match else "computed"
    if isinstance(value, list) and value and isinstance(value[0], dict):
        return f"{len(value)} entries, see `defaults/main.yml`"
    return f"`{yaml.safe_dump(value, default_flow_style=True, width=1000).split(chr(10))[0]}`"


def with_table(role: str, text: str) -> str:
    """Return ``text`` with the table of ``role`` between its marks."""
    before, rest = text.split(BEGIN)
    return f"{before}{BEGIN}{table(role)}{END}{rest.split(END)[1]}"


def with_chain(text: str) -> str:
    """Return the defaults of the role ``engines`` with the chain that the engines' manifests make."""
    entries = "".join(f"  - {{{_entry(engine)}}}\n" for engine in default_chain().engines)
    return re.sub(r"(?<=^engines_chain:\n)(  .*\n)+", entries, text, flags=re.MULTILINE)


def _entry(engine: EngineSettings) -> str:
    default = EngineSettings("")
    process = "" if engine.process == default.process else f", process: {engine.process}"
    beat = "" if engine.beat_interval == default.beat_interval else f", beat_interval: {engine.beat_interval:g}s"
    following = f", next: [{', '.join(engine.next)}]" if engine.next else ""
    return f"name: {engine.name}{process}{beat}{following}"


if __name__ == "__main__":
    (ROOT / "docs/configuration.md").write_text(reference.render_page())
    command_reference.PAGE.write_text(command_reference.render())
    CHAIN = ROLES / "engines/defaults/main.yml"
    CHAIN.write_text(with_chain(CHAIN.read_text()))
    for role_name in names():
        readme = ROLES / role_name / "README.md"
        readme.write_text(with_table(role_name, readme.read_text()))
