"""Packages that were written for an earlier release find what they import."""

import sys
from importlib import import_module

import pytest

from canopsis.moved_modules import MOVED

DOCUMENTED = {
    "api.endpoints": "Resource Call Thing",
    "core.alarm": "Alarm",
    "core.change": "Change Draft LifecycleRules speaker",
    "core.event": "Action",
    "core.event_types.declaration": "EventType never",
    "core.rules.kernel": "Kind",
    "core.rules.notification": "Message",
    "core.rules.rule": "Rule",
    "notifiers.notifier": "Notifier Receipt Settings secret setting",
    "notifiers.webhook": "WebhookSettings post",
    "runtime.contract": "Batch Context Drop Effects Engine",
    "runtime.manifest": "Manifest Options Place count",
    "sources.webhook": "Arrival Raw Source object_of",
    "store.entities": "Entity EntityQuery",
}


def test_an_old_name_gives_the_module_and_warns_its_importer():
    for old, new in MOVED.items():
        module = import_module(new)
        sys.modules.pop(old, None)
        with pytest.warns(DeprecationWarning, match=f"import {new}$") as warned:
            __import__(old)
        assert (sys.modules[old], module.__spec__.name, warned[0].filename) == (module, new, __file__)


@pytest.mark.filterwarnings("ignore:canopsis.* has moved")
@pytest.mark.parametrize("module", DOCUMENTED)
def test_what_the_manual_of_7970308_imports_is_there(module):
    assert set(DOCUMENTED[module].split()) <= set(dir(import_module(f"canopsis.{module}")))
