"""Builds the inputs of a replay without a database."""

from canopsis.core.notifications.recipients import directory
from canopsis.core.replay.configuration import StoredConfiguration
from canopsis.core.rules.rule import parse


def build_stored(*items, since, windows=()):
    """Return the stored configuration of a site with these items, each of which has its ``kind``."""
    rules = {}
    for item in items:
        rules.setdefault(item["kind"], []).append({name: value for name, value in item.items() if name != "kind"})
    recipients = {
        kind.name: {item["id"]: parse(kind.struct, item) for item in rules.get(kind.name, [])}
        for kind in directory.KINDS
    }
    return StoredConfiguration(since=since, rules=rules, recipients=recipients, windows=windows)
