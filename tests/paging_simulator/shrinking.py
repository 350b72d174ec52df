"""Cuts a failing day down to the operations and settings that it needs to fail."""

from collections.abc import Callable, Iterator
from dataclasses import fields, replace

from tests.paging_simulator.scenario import Day, Rule, SaveRule


def shrink(day: Day, fails: Callable[[Day], bool]) -> Day:
    size = len(day.operations)
    while size := size // 2:
        day = drop_operations(day, size, fails)
    for simplify in (simplify_site, simplify_rules):
        while simpler := next(filter(fails, simplify(day)), None):
            day = simpler
    return drop_operations(day, 1, fails)


def drop_operations(day: Day, size: int, fails: Callable[[Day], bool]) -> Day:
    """Remove each run of `size` operations without which the day still fails."""
    for start in reversed(range(0, len(day.operations), size)):
        shorter = replace(day, operations=day.operations[:start] + day.operations[start + size :])
        if shorter.operations and fails(shorter):
            day = shorter
    return day


def simplify_site(day: Day) -> Iterator[Day]:
    """Yield the day without one rule or one optional feature."""
    site = day.site
    unused = {"fallback": (), "flapping": None, "delays": {}, "database": "", "groups_bursts": False}
    unused |= {"business_services": {}, "ladders": {}, "resolve_delay": None, "per_minute": 10, "page_followers": True}
    changes = [{name: value} for name, value in unused.items() if getattr(site, name) != value]
    changes += [{"ladders": {name: site.ladders[name]}} for name in site.ladders if len(site.ladders) > 1]
    changes += [{"rules": tuple(other for other in site.rules if other is not rule)} for rule in site.rules]
    for change in changes:
        yield replace(day, site=replace(site, **change))


def simplify_rules(day: Day) -> Iterator[Day]:
    """Yield the day with one option of one rule at its default."""
    for rule in day.site.rules:
        for simpler in drop_options(rule):
            rules = tuple(simpler if other is rule else other for other in day.site.rules)
            yield replace(day, site=replace(day.site, rules=rules))
    for edit in day.operations_of(SaveRule):
        for simpler in drop_options(edit.rule):
            operations = tuple(replace(edit, rule=simpler) if other is edit else other for other in day.operations)
            yield replace(day, operations=operations)


def drop_options(rule: Rule) -> Iterator[Rule]:
    for option in fields(rule):
        if option.name not in ("id", "to", "direct") and getattr(rule, option.name) != option.default:
            yield replace(rule, **{option.name: option.default})
