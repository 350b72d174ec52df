"""Describes each part of the public interface. This code also runs against every released commit."""

import argparse
import ast
import configparser
import contextlib
import dataclasses
import importlib.util
import inspect
import io
import json
import re
import warnings
from collections.abc import Callable, Iterator
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Any, ParamSpec, TypeVar
from unittest import mock

import yaml

from tests.unit.public_interface.interface_json_fields import printed_fields
from tests.unit.public_interface.interface_snapshot import RELEASES, REPOSITORY, REQUIRED, Interface

# The HTTP API


def describe_openapi() -> Interface:
    """Describe the operations by their ids, and the schemas by their names."""
    app = import_module("canopsis.api.app")
    endpoints = [endpoint for resource in app.RESOURCES for endpoint in resource.endpoints]
    takes_schemes = "schemes" in inspect.signature(app.openapi.document).parameters
    document = app.openapi.document(endpoints, {}) if takes_schemes else app.openapi.document(endpoints)

    schemas = document["components"]["schemas"]
    aliases = {name: _referenced(schema)[0] for name, schema in schemas.items() if "$ref" in schema}

    def schema_names(part: object) -> set[str]:
        names = set(_referenced(part)) - {"Envelope", "EnvelopeFields"}
        return names | {alias for alias, name in aliases.items() if name in names}

    interface = {f"schema {name}": _schema_fields(schemas[aliases.get(name, name)]) for name in schemas}
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            body = operation.get("requestBody", {})
            media_types = [*body.get("content", ()), *body.get("x-other-media-types", ())]
            successes = {status: response for status, response in operation["responses"].items() if status < "400"}
            interface[f"operation {operation['operationId']}"] = {
                f"{method.upper()}:{path.rstrip('/') or '/'}",
                *_operation_parameters(operation),
                *(f"takes:{name}" for name in [*media_types, *schema_names(body)]),
                *(f"returns:{name}" for name in [*successes, *schema_names(successes)]),
            }
    return interface


def _referenced(part: object) -> list[str]:
    return re.findall(r'"#/components/schemas/([^"]+)"', json.dumps(part))


def _operation_parameters(operation: dict[str, Any]) -> Iterator[str]:
    for parameter in operation["parameters"]:
        if parameter["in"] != "path":
            yield parameter["name"]
            if parameter.get("required"):
                yield REQUIRED + parameter["name"]


def _schema_fields(schema: dict[str, Any]) -> set[str]:
    return set(schema.get("properties", ()))


# Commands


class _ParserIsBuilt(BaseException):
    """Stops a command when it starts to parse its arguments."""


def command_mains(checkout: Path) -> dict[str, Callable[[list[str]], int]]:
    """Return the ``main`` of each console script and of each sub-command of ``canopsis``, by its full name."""
    setup = configparser.ConfigParser()
    setup.read(checkout / "setup.cfg")
    scripts = dict(re.findall(r"(\S+) = (\S+):main", setup["options.entry_points"]["console_scripts"]))
    dispatcher = import_module(scripts.pop("canopsis"))
    commands = {f"canopsis {name}": dispatcher.load(name) for name in dispatcher.COMMANDS}
    return commands | {name: import_module(module).main for name, module in scripts.items()}


def command_parsers(
    name: str, main: Callable[[list[str]], int], verbs: tuple[str, ...] = ()
) -> dict[str, argparse.ArgumentParser | str]:
    """Return the parser of a command by its full name. A command without one gives its help text, and its verbs."""

    def stop(parser: argparse.ArgumentParser, *_args: object, **_kwargs: object) -> None:
        raise _ParserIsBuilt(parser)

    with (
        mock.patch.multiple(argparse.ArgumentParser, parse_known_args=stop, parse_known_intermixed_args=stop),
        contextlib.redirect_stdout(io.StringIO()) as printed_help,
    ):
        try:
            main([*verbs, "--help"])
        except _ParserIsBuilt as built:
            return {name: built.args[0]}

    # canopsis-deploy selects its verb without argparse, and leaves the flags of a playbook to Ansible.
    parsers: dict[str, argparse.ArgumentParser | str] = {name: printed_help.getvalue()}
    if not verbs:
        for verb in re.findall(r"^  ([a-z-]+) ", printed_help.getvalue(), re.MULTILINE):
            parsers |= command_parsers(f"{name} {verb}", main, verbs=(verb,))
    return parsers


def describe_commands(checkout: Path) -> Interface:
    """Describe the flags of each command and verb, and the fields that each command prints as JSON."""
    interface: Interface = {}
    for name, main in command_mains(checkout).items():
        for subject, parser in command_parsers(f"command {name}", main).items():
            interface |= {subject: set()} if isinstance(parser, str) else _describe_parser(subject, parser)
        if fields := printed_fields(import_module(main.__module__)):
            interface[f"json {name}"] = fields
    return interface


def _describe_parser(subject: str, parser: argparse.ArgumentParser) -> Interface:
    members: set[str] = set()
    interface = {subject: members}
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for verb, verb_parser in action.choices.items():
                interface |= _describe_parser(f"{subject} {verb}", verb_parser)
        elif not action.option_strings:
            members.update(map(str, action.choices or ()))
        elif not isinstance(action, argparse._HelpAction):
            flag = action.option_strings[-1]
            members.update(action.option_strings, (f"{flag}={choice}" for choice in action.choices or ()))
            if action.required:
                members.add(REQUIRED + flag)
    return interface


# Roles


def describe_roles(checkout: Path) -> Interface:
    """Describe the variables of each role, with the keys of those that are objects."""
    interface = {}
    for path in checkout.glob("roles/*/meta/argument_specs.yml"):
        role = path.parents[1]
        defaults = "".join(path.read_text() for path in role.glob("defaults/*.yml"))
        has_default = set(re.findall(r"^(\w+):", defaults, re.MULTILINE))
        for entry_point, spec in yaml.load(path.read_text(), yaml.CSafeLoader)["argument_specs"].items():
            required = {name for name, option in spec.get("options", {}).items() if option.get("required")}
            members = {*_variables(spec, prefix=""), *(REQUIRED + name for name in required - has_default)}
            interface[f"role {role.name} {entry_point}"] = members
    return interface


def _variables(spec: dict[str, Any], prefix: str) -> Iterator[str]:
    for name, option in (spec.get("options") or {}).items():
        yield prefix + name
        yield from _variables(option, prefix=f"{prefix}{name}.")


# Python

# The manual makes these two exceptions.
_BUILT_BY_KEYWORD = ("Settings", "Query")
_ONLY_RECEIVED = (".Call",)


def public_modules() -> dict[str, list[str]]:
    """Return the table of today's manual: the public names of each module, or no names if all are public."""
    manual = (REPOSITORY / "docs/extending.md").read_text()
    section = manual.partition("\n## Public modules\n")[2].partition("\n## ")[0]
    rows = re.findall(r"^\| `(canopsis[\w.]+)` \| ([^|]+) \|", section, re.MULTILINE)
    return {module: re.findall(r"`(\w+)`", names) for module, names in rows}


def describe_python(checkout: Path) -> Interface:
    """Describe the public modules, under each name that they have had."""
    supports_extensions = any(
        (checkout / folder / "extensions.py").exists() for folder in ("canopsis", "canopsis/base")
    )
    if not supports_extensions:
        return {}
    moves = _load_file(REPOSITORY / "canopsis/compat/moved_modules.py").MOVED
    is_current = checkout == REPOSITORY

    interface: Interface = {}
    for current_name, listed in public_modules().items():
        for name in (current_name, *(old for old, new in moves.items() if new == current_name)):
            is_a_file = (checkout / name.replace(".", "/")).with_suffix(".py").exists()
            if not is_current and not is_a_file:
                continue
            with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
                module = import_module(name)
            # A release promises what it defined. Today, a name that the module imports keeps that promise too.
            offered = listed or (dir(module) if is_current else _defined_names(module))
            names = {attribute for attribute in offered if hasattr(module, attribute) and not attribute.startswith("_")}
            interface[f"python {name}"] = names
            for attribute in names:
                interface |= _describe_object(f"python {name}.{attribute}", getattr(module, attribute))
    return interface


RELEASE_WITH_PUBLIC_STORE = "schema-10"
"""Its manual offered engines every function of canopsis/store, and TrialRoute."""


def describe_store(checkout: Path) -> Interface:
    """Describe the functions that RELEASE_WITH_PUBLIC_STORE offered, in that release or today."""
    if checkout == REPOSITORY:
        released = (RELEASES / f"{RELEASE_WITH_PUBLIC_STORE}.txt").read_text()
        offered = re.findall(r"^store ([\w.]+)\.(\w+)\(\):", released, re.MULTILINE)
    else:
        offered = [("canopsis.api.handlers.rule_trials", name) for name in ("TrialRoute", "TrialBody")]
        for path in checkout.glob("canopsis/store/**/*.py"):
            module = ".".join(path.relative_to(checkout).with_suffix("").parts).removesuffix(".__init__")
            offered += [(module, name) for name in re.findall(r"^def ([a-z]\w*)", path.read_text(), re.MULTILINE)]
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        functions = {f"store {module}.{name}()": getattr(import_module(module), name, None) for module, name in offered}
    return {subject: _parameters(function) for subject, function in functions.items() if function is not None}


def _load_file(path: Path) -> ModuleType:
    spec = importlib.util.spec_from_file_location(path.stem, path)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def _defined_names(module: ModuleType) -> set[str]:
    names = set(getattr(module, "__all__", ()))
    for statement in ast.parse(inspect.getsource(module)).body:
        match statement:
            case ast.FunctionDef(name=name) | ast.ClassDef(name=name):
                names.add(name)
            case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)):
                names.add(name)
    return {name for name in names if not isinstance(getattr(module, name), TypeVar | ParamSpec)}


def _describe_object(subject: str, value: object) -> Interface:
    if not getattr(value, "__module__", "").startswith("canopsis"):
        return {}
    if inspect.isfunction(inspect.unwrap(value)):
        return {f"{subject}()": _parameters(value)}
    if not inspect.isclass(value):
        return {}

    own_classes = [base for base in value.__mro__ if base.__module__.startswith("canopsis")]
    attributes = {name for base in own_classes for name in _attributes(base) if not name.startswith("_")}
    interface = {subject: attributes}
    is_protocol = getattr(value, "_is_protocol", False)
    has_fields = dataclasses.is_dataclass(value) or hasattr(value, "__struct_fields__")
    has_constructor = not is_protocol and (has_fields or inspect.isfunction(value.__init__))
    if has_constructor and not subject.endswith(_ONLY_RECEIVED):
        by_keyword_only = any(base.__name__ in _BUILT_BY_KEYWORD for base in own_classes)
        interface[f"{subject}()"] = _parameters(value, by_keyword_only=by_keyword_only)
    for name in attributes:
        method = getattr(value, name, None)
        if inspect.isfunction(method) or inspect.ismethod(method):
            interface[f"{subject}.{name}()"] = _parameters(method)
    return interface


def _attributes(cls: type) -> set[str]:
    names = {*vars(cls), *inspect.get_annotations(cls)}
    initializer = vars(cls).get("__init__")
    if inspect.isfunction(initializer) and not dataclasses.is_dataclass(cls):
        names.update(re.findall(r"\bself\.(\w+)(?:: [^=\n]+)? = ", inspect.getsource(initializer)))
    return names


def _parameters(function: Callable[..., object], *, by_keyword_only: bool = False) -> set[str]:
    """Return ``2:name`` for a parameter that can be passed by position, and ``name`` for a keyword."""
    members = set()
    parameters = (
        parameter for parameter in inspect.signature(function).parameters.values() if parameter.name != "self"
    )
    for position, parameter in enumerate(parameters):
        if parameter.kind is parameter.VAR_POSITIONAL:
            members.add("*")
        elif parameter.kind is parameter.VAR_KEYWORD:
            members.add("**")
        else:
            # A leading underscore only marks a parameter as unused.
            name = parameter.name.lstrip("_")
            is_keyword = by_keyword_only or parameter.kind is parameter.KEYWORD_ONLY
            members.add(name if is_keyword else f"{position}:{name}")
            if parameter.default is parameter.empty:
                members.add(REQUIRED + name)
    return members
