"""Packages that were written for an earlier release find what they import."""

import sys
from importlib import import_module

import pytest

from canopsis.moved_modules import MOVED


def test_an_old_name_gives_the_module_and_warns_its_importer():
    for old, new in MOVED.items():
        module = import_module(new)
        sys.modules.pop(old, None)
        with pytest.warns(DeprecationWarning, match=f"import {new}$") as warned:
            __import__(old)
        assert (sys.modules[old], module.__spec__.name, warned[0].filename) == (module, new, __file__)
