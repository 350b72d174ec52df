"""Fills a site with items that have hours, and lists what applies in each coming hour. It also runs on 2.0.0."""

import json
import sys
from random import Random

import msgspec

from canopsis.api.backend.database import MongoDatabase
from canopsis.core.notifications import rule as notification_rule
from canopsis.runtime.context import StoreContext
from canopsis.store import fallback, migrations
from canopsis.store.live_rules import LiveRules
from canopsis.store.mongo import client
from canopsis.store.mongo.settings import StoreSettings
from tests.support.clocked import Clocked, at
from tests.support.rota_generator import RotaGenerator, enter_case

NOW, DAYS, COUNT = at("2038-02-20T10:00Z"), 90, 40
HOURS = (["Mon-Fri 09:00-18:00"], ["18:00-09:00"], ["Sat,Sun"], ["Mon-Fri 08:00-12:00", "Mon-Fri 14:00-18:00"])


def fill(site):
    """Every second rule and plain rota names no zone."""
    site.data("POST", "/mail-servers", {"id": "default", "host": "mail.invalid", "sender": "a@example.org"}, "admin")
    for seed in range(COUNT):
        random, people = Random(seed), [f"p{seed}-{number}" for number in range(5)]
        site.data("PUT", "/contacts", {"data": [{"id": name, "to": [f"{name}@x.org"]} for name in people]}, "admin")
        enter_case(site, RotaGenerator(seed, people, days=DAYS, now=NOW).make_layered(f"layered{seed}"))
        hours = {"hours": random.choice(HOURS)}
        hours |= {"timezone": random.choice(["Europe/Paris", "Asia/Tokyo"])} if seed % 2 else {}
        site.data("PUT", f"/rotas/plain{seed}", {"members": people, "start": "2038-01-04T09:00"} | hours, "admin")
        rule = {"pattern": {"component": f"host{seed}"}, "to": [f"rota:plain{seed}"]}
        site.data("PUT", f"/notification-rules/rule{seed}", rule | hours, "admin")


def list_coming_hours(db):
    """Return for each rota its first and second on call, and for each rule whether it is active, hour by hour."""
    moments = range(int(NOW), int(NOW) + DAYS * 86_400, 3600)
    directory, rules = fallback.read_directory(db), LiveRules(notification_rule.KIND).current(StoreContext(db, NOW))
    hours = {rule.id: [rule.is_active(moment) for moment in moments] for rule in rules.rules}
    for rota_id in directory.rotas:
        places = [f"rota:{rota_id}"], [f"rota:{rota_id}/2"]
        hours[rota_id] = [[directory.audience(place, (), moment).people for place in places] for moment in moments]
    return hours


if __name__ == "__main__":
    store_settings = msgspec.json.decode(sys.argv[1], type=StoreSettings)
    with client.opened(store_settings) as store:
        migrations.ensure(store)
        old_site = Clocked(MongoDatabase(store_settings), store, NOW)
        fill(old_site)
        exported = old_site.data("GET", "/config?format=json&kind=rota&kind=notification-rule", role="admin")
        json.dump([list_coming_hours(store), [item for kind in exported for item in kind["items"]]], sys.stdout)
