"""Import hooks that serve the module paths and the names of earlier releases."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Sequence
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType

from canopsis.compat.moved_modules import MOVED
from canopsis.compat.renamed_names import ALIASES, RENAMED


def _get_former_name(module: str, name: str) -> object:
    """Resolve a renamed attribute with a warning, as the module's ``__getattr__``. Raises AttributeError."""
    current = MOVED.get(module, module)
    successor = RENAMED[module].get(name)
    if successor is None:
        raise AttributeError(f"module {module!r} has no attribute {name!r}")
    if successor.startswith("+"):
        warnings.warn(f"{module}.{name} is kept only for existing extensions", DeprecationWarning, stacklevel=2)
        return getattr(import_module("canopsis.compat.store_functions"), successor[1:])
    warnings.warn(f"{module}.{name} has been renamed: use {current}.{successor}", DeprecationWarning, stacklevel=2)
    return getattr(import_module(current), successor)


class _LoaderWithFormerNames(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        for old, new in ALIASES.get(module.__name__, {}).items():
            setattr(module, old, getattr(module, new))
        if module.__name__ in RENAMED:
            vars(module)["__getattr__"] = partial(_get_former_name, module.__name__)


class RenamedNameFinder:
    """An import hook that adds the former names to a module that has not moved. It must precede Python's own finder.

    This keeps the names out of those modules, so that type checks reject them in Canopsis's own code.
    """

    def find_spec(self, name: str, path: Sequence[str] | None, _target: object = None, /) -> ModuleSpec | None:
        has_former_names = name in ALIASES or (name in RENAMED and name not in MOVED)
        spec = PathFinder.find_spec(name, path) if has_former_names else None
        if spec is not None and spec.origin is not None:
            spec.loader = _LoaderWithFormerNames(name, spec.origin)
        return spec


class MovedModuleFinder:
    """An import hook for the old names. Python asks it only for modules that do not exist."""

    def find_spec(self, name: str, _path: object, _target: object = None, /) -> ModuleSpec | None:
        if name in MOVED:
            # This class is not an importlib.abc.Loader, because importing that would slow down every command.
            return ModuleSpec(name, self)  # type: ignore[arg-type]
        # A package that is gone must still import, so that its former modules can.
        is_former_package = name.startswith("canopsis.") and any(old.startswith(f"{name}.") for old in MOVED)
        return ModuleSpec(name, None, is_package=True) if is_former_package else None

    def create_module(self, _spec: ModuleSpec) -> None:
        """Use Python's default module creation."""

    def exec_module(self, module: ModuleType) -> None:
        old = module.__name__
        warnings.warn(f"{old} has moved: import {MOVED[old]}", DeprecationWarning, stacklevel=2)
        current = import_module(MOVED[old])
        if old in RENAMED:
            # The old path keeps a module of its own, because a name can have other parameters under the new path.
            kept = {name: value for name, value in vars(current).items() if name[0] != "_" and name not in RENAMED[old]}
            vars(module).update(kept, __getattr__=partial(_get_former_name, old))
        else:
            sys.modules[old] = current
