"""Removes what one page has added to the site. Restoring a backup would restart every process for each page."""

import json
import socket
from urllib.parse import quote

import yaml

from canopsis.store.business_services import history, proposals
from tests.site.local_site import eventually

_PAST = ("notifications", "tickets", history.VERSIONS, history.INTERVALS, history.CORRECTIONS, proposals.COLLECTION)
"""Collections whose documents the API cannot delete."""


def export_configuration(site):
    """Return the request that makes the configuration what it is now."""
    exports = site.listed("config")
    items = [item for export in exports for item in yaml.safe_load_all(export["content"]) if item]
    kinds = [export["kind"] for export in exports]
    return {"items": items, "kinds": kinds, "prune": True, "prune_windows": True, "ended": True}


def clear_site(site, configuration):
    def call(method, path, body=None):
        return site.api.data(method, f"/api/v1/{path}", body and json.dumps(body).encode())

    def delete_all(kind, keep=()):
        for document in site.listed(kind):
            if document["id"] not in keep:
                call("DELETE", f"{kind}/{quote(document['id'], safe='')}")

    def delete_entities():
        for alarm in site.listed("alarms"):
            site.ask("POST", f"alarms/{alarm['id']}/resolve", b"{}")
        # The site's own processes keep reporting, so their entities stay.
        entities = [entity for entity in site.listed("entities", limit=1000) if not is_own(entity)]
        for entity in entities:
            site.ask("DELETE", f"entities/{quote(entity['id'], safe='')}")
        return not entities

    def is_own(entity):
        host = socket.gethostname()
        return entity["id"].startswith(
            (f"component:{host}", f"resource:{host}/", "connector:Engine/", "connector:collectd/")
        )

    delete_all("absences")
    delete_all("incidents")
    delete_all("tools")
    delete_all("users", keep=("admin",))
    # Heartbeats and business services would open their alarms again, and hosts keep their teams from being deleted.
    site.ask("POST", "config/apply", json.dumps(configuration).encode())
    eventually(delete_entities, 60, "the hosts are deleted")
    (plan,) = call("POST", "config/apply", configuration)
    assert not [change for change in plan["changes"] if change.get("reason")], plan
    with site.database() as db:
        db.alarms.delete_many({"open": False})
        for collection in _PAST:
            db[collection].delete_many({})
