"""A new site keeps the groups of Alertmanager and Grafana. An upgraded site is offered the same rules."""

import pytest
import yaml

from canopsis.core.alarms.alarm import SYSTEM
from canopsis.store import migrations, rules, schema
from tests.servers.store.test_inbound_formats import database, site  # noqa: F401 - fixtures
from tests.unit.test_repository import blocks


def migrate_from(db, version):
    db[schema.META].update_one({"_id": "schema"}, {"$set": {"version": version}}, upsert=True)
    migrations.ensure(db)


def grouping_rules(db):
    return {name: rules.without_metadata(rule) for name, rule in rules.of_kind(db, "grouping-rule", 0).items()}


@pytest.fixture
def new_site(site):  # noqa: F811 - a fixture
    migrate_from(site.db, 0)
    return site


def alerts(namespace, count, **labels):
    labels |= {"alertname": "PodNotReady", "namespace": namespace}
    return [{"labels": labels | {"pod": f"{namespace}-{number}"}} for number in range(count)]


def line_sizes(running_site):
    running_site.wait(10)
    lines = running_site.db.alarms.find({"open": True, "cause": None})
    return sorted(1 + (line.get("followers") or {}).get("alarms", 0) for line in lines)


@pytest.mark.parametrize("kind", ["alertmanager", "grafana"])
@pytest.mark.parametrize("route", ["{}", "{}" + '/{team=~"web|shop"}' * 30], ids=["short key", "long key"])
def test_each_group_of_a_source_is_one_line(new_site, kind, route):
    for namespace, count in (("shop", 6), ("mail", 2)):
        body = {"groupKey": f'{route}:{{namespace="{namespace}"}}', "alerts": alerts(namespace, count)}
        assert new_site.request(f"/api/v1/sources/{kind}/one", json=body).status_code == 202
    assert line_sizes(new_site) == [2, 6]


def test_alerts_straight_from_prometheus_are_one_line_for_each_name_and_cluster(new_site):
    body = [*alerts("shop", 3, cluster="eu"), *alerts("mail", 2, cluster="eu"), *alerts("shop", 2, cluster="us")]
    assert new_site.request("/api/v1/sources/alertmanager/one/api/v2/alerts", json=body).status_code < 300
    assert line_sizes(new_site) == [2, 5]


def test_an_upgrade_adds_no_rule(site):  # noqa: F811 - a fixture
    migrate_from(site.db, 10)
    assert grouping_rules(site.db) == {}


@pytest.mark.parametrize(("author", "is_updated"), [(SYSTEM, True), ("ann", False)])
def test_an_upgrade_keeps_environments_apart_unless_somebody_has_edited_the_rule(new_site, author, is_updated):
    released = {"rule.same": ["tags.alertname", "tags.cluster"], "author": author}
    new_site.db[rules.COLLECTION].update_one({"id": "prometheus-alerts"}, {"$set": released})
    migrate_from(new_site.db, 11)
    assert ("tags.env" in grouping_rules(new_site.db)["prometheus-alerts"]["same"]) is is_updated


def test_a_deleted_default_rule_does_not_come_back(new_site):
    new_site.delete("grouping-rule", "source-groups")
    migrations.ensure(new_site.db)
    assert list(grouping_rules(new_site.db)) == ["prometheus-alerts"]


def test_the_manual_offers_the_rules_that_a_new_site_has(new_site):
    [offered] = (block for block in blocks("grouping.md", "yaml") if "id: source-groups" in block)
    stored = grouping_rules(new_site.db)
    for document in yaml.safe_load_all(offered):
        assert stored.pop(document["id"]) | {"kind": "grouping-rule"} == document | {"enabled": True}
    assert stored == {}
