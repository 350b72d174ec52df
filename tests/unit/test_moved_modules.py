"""Packages that were written for an earlier release find what they import."""

import sys
from importlib import import_module

import pytest

from canopsis.compat.moved_modules import MOVED
from canopsis.compat.renamed_names import RENAMED


def test_old_module_path_imports_with_a_deprecation_warning():
    for old, new in MOVED.items():
        module = import_module(new)
        sys.modules.pop(old, None)
        with pytest.warns(DeprecationWarning, match=f"import {new}$") as warned:
            __import__(old)
        assert (module.__spec__.name, warned[0].filename) == (new, __file__)
        for name in (
            attribute for attribute in vars(module) if attribute[0] != "_" and attribute not in RENAMED.get(old, ())
        ):
            assert getattr(sys.modules[old], name) is getattr(module, name)


@pytest.mark.filterwarnings("ignore:.*has moved")
def test_renamed_attribute_resolves_with_a_deprecation_warning():
    for module, names in RENAMED.items():
        for name in names:
            with pytest.warns(DeprecationWarning, match=rf"{module}\.{name} ") as warned:
                getattr(import_module(module), name)
            assert warned[-1].filename == __file__
        assert not hasattr(import_module(module), "never_there")
