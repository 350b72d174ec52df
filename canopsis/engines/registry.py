"""Discovers engines: the modules that define a ``MANIFEST``, in this package and in installed extensions."""

from __future__ import annotations

from functools import cache

from canopsis import extensions
from canopsis.extensions import LoadedExtensions
from canopsis.runtime.manifest import GROUP, Manifest, Registry

_PACKAGE = "canopsis.engines"


@cache
def discover_engines() -> LoadedExtensions[Manifest]:
    """Return all engines, along with the errors of extensions that failed to load."""
    return extensions.load_entry_points(GROUP, Manifest, builtin_engines(), "name")


@cache
def builtin_engines() -> dict[str, Manifest]:
    """Return the manifests of the built-in engines, by name."""
    return {each.name: each for each in extensions.in_package(_PACKAGE, "MANIFEST", Manifest)}


def registry() -> Registry:
    """Return the manifests of all engines, including extensions, by name."""
    return discover_engines().things
