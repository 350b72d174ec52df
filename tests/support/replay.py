"""Builds the inputs of a replay without a database."""

from math import inf

from canopsis.core.dry_run.stored_configuration import StoredConfiguration
from canopsis.core.schedules.schedule import Period


def build_stored(*items, since):
    """Return the stored configuration of a site with these items, each of which has its ``kind``."""
    documents = {}
    for item in items:
        fields = {name: value for name, value in item.items() if name != "kind"}
        documents.setdefault(item["kind"], {})[item["id"]] = fields
    return StoredConfiguration(span=Period(since, inf), documents=documents)
