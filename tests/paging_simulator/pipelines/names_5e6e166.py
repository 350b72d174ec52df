"""Runs the simulator with release 5e6e166 on the path. The driver uses today's names, so they are added to it first."""

import runpy
import sys
from importlib import import_module
from types import ModuleType

MODULES = {
    "alarms.delay_rule": "rules.timing.delay",
    "alarms.flapping_rule": "rules.timing.flapping",
    "event_types.regroup": "event_types.causes.regroup",
    "facts": "entities.facts",
    "lifecycle": "alarms.lifecycle",
    "lifecycle.alert": "alarms.alert",
    "lifecycle.circumstances": "alarms.circumstances",
    "lifecycle.timers": "alarms.timers",
    "maintenance.maintenance_window": "rules.timing.maintenance_window",
    "notifications.why.explanation": "why.explanation",
    "notifications.why.summary": "why.summary",
    "on_call.contact": "rules.notifying.contact",
    "on_call.rota": "rules.notifying.rota",
    "status": "alarms.status",
}
"""The release's name of each module of ``canopsis.core`` that has moved."""

NAMES = {
    "alarms.circumstances": {"AlarmContext": "Circumstances"},
    "alarms.lifecycle": {"UNPUBLISHED_FIELDS": "UNTOLD"},
    "alarms.timers": {"wake_events": "woken", "internal_event": "own_event"},
    "event_types.causes.regroup": {"GroupMembership": "Standing"},
    "grouping.causes": {"UNGROUPED": "ALONE", "CauseGraph": "Causes"},
    "grouping.links": {"RECOVERY_GRACE": "GRACE"},
    "grouping.node": {"BASE_FIELDS": "READ"},
    "rules.rule_set": {"build_rule_set": "make"},
    "rules.timing.maintenance_window": {"find_covering_window": "covering"},
    "why.summary": {"NotificationSummary": "Record"},
}
"""By module of the release, the names that have changed."""


def add_current_names() -> None:
    for package in ("canopsis.core.notifications", "canopsis.core.notifications.why"):
        sys.modules[package] = ModuleType(package)
    for current, former in MODULES.items():
        sys.modules[f"canopsis.core.{current}"] = import_module(f"canopsis.core.{former}")
    # The release has a module where there is a package now.
    sys.modules["canopsis.core.lifecycle"].timers = sys.modules["canopsis.core.lifecycle.timers"]
    for name, renamed in NAMES.items():
        module = import_module(f"canopsis.core.{name}")
        for current, former in renamed.items():
            setattr(module, current, getattr(module, former))


if __name__ == "__main__":
    add_current_names()
    runpy.run_module("tests.paging_simulator", run_name="__main__")
