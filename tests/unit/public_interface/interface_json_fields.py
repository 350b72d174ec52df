"""Finds the fields that a command prints with ``--json`` by reading its source, because most commands need a site.

The search starts at each call of ``show_json``. It follows variables, parameters and calls to the dictionaries,
dataclasses and structs that make up the value. What a command passes on from the API is covered by the API's schemas.
"""

import ast
import dataclasses
import inspect
import sys
import textwrap
import typing
from collections.abc import Iterator
from functools import cache
from types import ModuleType

import msgspec

_CONVERTERS = ("asdict", "to_builtins")
_API_CLIENT_MODULES = ("apiclient", "pagination", "walk")


def printed_fields(command: ModuleType) -> set[str]:
    """Return the dotted paths of the fields that ``command`` prints, also through other modules of ``cli``."""
    fields = set()
    for module, function in _reachable_functions(command):
        for call in _calls(function, "show_json"):
            fields |= _FunctionReader(module, function).fields(call.args[0])
    return fields


def _reachable_functions(command: ModuleType) -> set[tuple[ModuleType, ast.FunctionDef]]:
    """Return the functions of a command, and those of other ``cli`` modules that they use."""
    reached = set()
    pending = [(command, function) for function in _functions(command)]
    while pending:
        module, function = pending.pop()
        if (module, function) in reached:
            continue
        reached.add((module, function))
        for node in ast.walk(function):
            used = _global_value(module, node)
            if inspect.isfunction(used) and used.__module__.startswith("canopsis.cli."):
                home = sys.modules[used.__module__]
                pending += [(home, function) for function in _functions(home) if function.name == used.__name__]
    return reached


def _global_value(module: ModuleType, node: ast.AST) -> object:
    """Return what ``name`` or ``imported_module.name`` stands for in ``module``, or None."""
    match node:
        case ast.Name(id=name):
            return vars(module).get(name)
        case ast.Attribute(value=ast.Name(id=base), attr=name) if inspect.ismodule(vars(module).get(base)):
            return getattr(vars(module)[base], name, None)
    return None


@cache
def _functions(module: ModuleType) -> list[ast.FunctionDef]:
    return [node for node in ast.walk(ast.parse(inspect.getsource(module))) if isinstance(node, ast.FunctionDef)]


def _calls(function: ast.FunctionDef, name: str) -> list[ast.Call]:
    calls = (node for node in ast.walk(function) if isinstance(node, ast.Call))
    return [call for call in calls if isinstance(call.func, ast.Name) and call.func.id == name]


def _is_ours(value: object) -> bool:
    return (getattr(value, "__module__", None) or "").startswith("canopsis")


def _classes_in(annotation: object) -> set[type]:
    """Return our classes in an annotation such as ``list[Problem] | None``."""
    if inspect.isclass(annotation) and _is_ours(annotation):
        return {annotation}
    return {cls for argument in typing.get_args(annotation) for cls in _classes_in(argument)}


def _class_fields(cls: type) -> set[str]:
    hints = typing.get_type_hints(cls)
    if dataclasses.is_dataclass(cls):
        printed_names = {field.name: field.name for field in dataclasses.fields(cls)}
    elif issubclass(cls, msgspec.Struct):
        printed_names = dict(zip(cls.__struct_fields__, cls.__struct_encode_fields__, strict=True))
    else:
        return set()
    fields = set(printed_names.values())
    for name, printed in printed_names.items():
        for inner in _classes_in(hints[name]) - {cls}:
            fields |= {f"{printed}.{field}" for field in _class_fields(inner)}
    return fields


class _FunctionReader:
    """Works out what the expressions in one function evaluate to. ``owner`` is the class of a method."""

    def __init__(self, module: ModuleType, function: ast.FunctionDef, owner: type | None = None, path: tuple = ()):
        self._module = module
        self._function = function
        self._owner = owner
        # The functions that led here, and the variables being resolved. Both end recursion.
        self._path = (*path, (module, function.name))
        self._resolving: set[tuple[str, str]] = set()

    def fields(self, node: ast.expr) -> set[str]:
        """Return the fields of the JSON value of ``node``."""
        match node:
            case ast.Dict(keys=keys, values=values):
                return {field for key, value in zip(keys, values, strict=True) for field in self._entry(key, value)}
            case ast.DictComp(generators=[loop]) if isinstance(keys := _global_value(self._module, loop.iter), tuple):
                return {key for key in keys if isinstance(key, str)}
            case ast.Name(id=name):
                return self._once("fields", name, self._variable_fields)
            case ast.Call():
                return self._call_fields(node)
        return {field for part in _parts(node) for field in self.fields(part)}

    def _entry(self, key: ast.expr | None, value: ast.expr) -> set[str]:
        if isinstance(key, ast.Constant):
            return {key.value, *(f"{key.value}.{field}" for field in self.fields(value))}
        return self.fields(value)

    def _once(self, question: str, name: str, resolve: typing.Callable[[str], set]) -> set:
        if (question, name) in self._resolving:
            return set()
        self._resolving.add((question, name))
        resolved = resolve(name)
        self._resolving.remove((question, name))
        return resolved

    def _variable_fields(self, name: str) -> set[str]:
        fields = {field for value in self._assigned(name) for field in self.fields(value)}
        for node in ast.walk(self._function):
            match node:
                case ast.Assign(targets=[ast.Subscript(value=ast.Name(id=target), slice=key)]) if target == name:
                    fields |= self._entry(key, node.value)
        for caller, argument in self._passed(name):
            fields |= caller.fields(argument)
        return fields

    def _call_fields(self, call: ast.Call) -> set[str]:
        if ast.unparse(call.func).rpartition(".")[2] in _CONVERTERS:
            return {field for cls in self._classes(call.args[0]) for field in _class_fields(cls)}
        fields = set()
        for callee, owner in self._callees(call.func):
            module = sys.modules[callee.__module__]
            is_recursion = (module, callee.__name__) in self._path
            returns_api_data = module.__name__.rpartition(".")[2] in _API_CLIENT_MODULES
            if inspect.isfunction(callee) and not is_recursion and not returns_api_data:
                definition = ast.parse(textwrap.dedent(inspect.getsource(callee))).body[0]
                reader = _FunctionReader(module, definition, owner, self._path)
                for node in ast.walk(definition):
                    if isinstance(node, ast.Return) and node.value:
                        fields |= reader.fields(node.value)
        return fields

    def _assigned(self, name: str) -> Iterator[ast.expr]:
        """Yield the values that a variable is given, or that it loops over."""
        for node in ast.walk(self._function):
            match node:
                case (
                    ast.Assign(targets=[ast.Name(id=target)], value=value)
                    | ast.AnnAssign(target=ast.Name(id=target), value=value)
                    | ast.AugAssign(target=ast.Name(id=target), value=value)
                    | ast.For(target=ast.Name(id=target), iter=value)
                    | ast.comprehension(target=ast.Name(id=target), iter=value)
                ) if target == name and value:
                    yield value
                case ast.Assign(targets=[ast.Tuple(elts=targets)], value=value) if name in map(ast.unparse, targets):
                    yield value

    def _passed(self, name: str) -> Iterator[tuple["_FunctionReader", ast.expr]]:
        """Yield what the other functions of the module pass for the parameter ``name``."""
        names = [parameter.arg for parameter in self._function.args.args]
        if name not in names:
            return
        for function in _functions(self._module):
            if (self._module, function.name) in self._path:
                continue
            for call in _calls(function, self._function.name):
                arguments = dict(zip(names, call.args, strict=False)) | {
                    keyword.arg: keyword.value for keyword in call.keywords
                }
                if name in arguments:
                    yield _FunctionReader(self._module, function, path=self._path), arguments[name]

    def _callees(self, node: ast.expr) -> list[tuple[typing.Any, type | None]]:
        """Return our functions, methods or classes that ``node`` may stand for, each with the class that has it."""
        candidates = [(_global_value(self._module, node), None)]
        if isinstance(node, ast.Attribute):
            candidates += [(getattr(cls, node.attr, None), cls) for cls in self._classes(node.value)]
        return [(inspect.unwrap(callee), owner) for callee, owner in candidates if _is_ours(callee)]

    def _classes(self, node: ast.expr) -> set[type]:
        """Return our classes that ``node`` may be an instance of, or a collection of."""
        match node:
            case ast.Name(id="self") if self._owner:
                return {self._owner}
            case ast.Name(id=name):
                return self._once("classes", name, self._variable_classes)
            case ast.Attribute(value=value, attr=name):
                return {cls for owner in self._classes(value) for cls in _classes_in(_attribute_type(owner, name))}
            case ast.Call(func=function) if callees := self._callees(function):
                return {cls for callee, _ in callees for cls in _classes_in(_result_type(callee))}
            case ast.Call(args=[first, *_]):
                return self._classes(first)  # such as sorted(problems)
        return {cls for part in _parts(node) for cls in self._classes(part)}

    def _variable_classes(self, name: str) -> set[type]:
        for node in ast.walk(self._function):
            match node:
                case ast.arg(arg=declared) | ast.AnnAssign(target=ast.Name(id=declared)) if declared == name:
                    names = (child.id for child in ast.walk(node.annotation or node) if isinstance(child, ast.Name))
                    return {cls for class_name in names for cls in _classes_in(getattr(self._module, class_name, None))}
        return {cls for value in self._assigned(name) for cls in self._classes(value)}


def _parts(node: ast.expr) -> list[ast.expr]:
    """Return the expressions whose values become the value of ``node``, or its elements."""
    match node:
        case ast.BinOp(left=first, right=second) | ast.IfExp(body=first, orelse=second):
            return [first, second]
        case ast.BoolOp(values=parts) | ast.List(elts=parts) | ast.Tuple(elts=parts):
            return parts
        case ast.ListComp(elt=part) | ast.GeneratorExp(elt=part) | ast.DictComp(value=part) | ast.Starred(value=part):
            return [part]
    return []


def _attribute_type(owner: type, name: str) -> object:
    attribute = getattr(owner, name, None)
    return _result_type(attribute.fget) if isinstance(attribute, property) else typing.get_type_hints(owner).get(name)


def _result_type(callee: typing.Any) -> object:
    return callee if inspect.isclass(callee) else typing.get_type_hints(callee).get("return")
