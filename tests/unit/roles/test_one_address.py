"""What the site's name, the load balancers and the failover time change in the other roles and in preflight."""

import pytest
from ansible.module_utils import canopsis_inventory

from tests.unit.roles import tables
from tests.unit.roles.test_clusters_of_others import OWN, rendered, sections

NAME = {"canopsis_site_name": "canopsis.example.org"}
GROUPS = {group: ["n1"] for group in ("canopsis", "mongodb", "rabbitmq", "engines", "webserver", "loadbalancer")}


def find_errors(variables):
    options = canopsis_inventory.options_of(tables.load(role, "meta/argument_specs.yml") for role in tables.names())
    chain = tables.load("engines", "defaults/main.yml")["engines_chain"]
    inventory = canopsis_inventory.Inventory(GROUPS, {"n1": variables}, options, chain=chain)
    return [finding.variable for finding in canopsis_inventory.check(inventory) if finding.level == "error"]


def test_the_web_server_knows_the_name_and_trusts_the_load_balancers():
    resolved = {"preflight_seen": {"names": {"n1": ["127.0.1.1"], "n2": ["192.0.2.2"]}}}
    variables = OWN | NAME | {"webserver_session_secret": "s", "hostvars": {"n1": NAME | resolved, "n2": NAME}}
    variables["groups"] = {"canopsis": ["n1", "n2"], "loadbalancer": ["n1", "n2"]}
    config = sections("webserver", "webserver.conf.j2", variables)
    assert config["auth"]["url"] == "https://canopsis.example.org"
    assert config["server"]["trusted_proxies"] == "127.0.0.1,192.0.2.2"


def test_a_group_and_variables_of_other_roles_with_these_names_deploy_nothing():
    theirs = {"loadbalancer_port": 80, "firewall_allowed_networks": []}
    assert canopsis_inventory.load_balancers(GROUPS, {"n1": theirs}) == []
    assert find_errors(theirs) == []


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("webserver_providers", ["header"]),
        ("loadbalancer_certificate", ""),
        ("loadbalancer_amqp_port", 5672),
        ("loadbalancer_public_port", 443),
        ("loadbalancer_virtual_ip", "192.0.2.10/24"),
        ("canopsis_site_name", "https://canopsis.example.org"),
        ("canopsis_failover_seconds", 5),
    ],
)
def test_preflight_rejects_settings_that_cannot_work(name, value):
    assert find_errors(NAME | {"loadbalancer_certificate": "/site.pem", name: value}) == [name]


@pytest.mark.parametrize(("release", "ticktime"), [("4.2.5-a", "30"), ("3.10.8-a", "60")])
def test_one_variable_sets_the_timeouts_except_that_of_a_broker_that_could_stay_split(release, ticktime):
    variables = OWN | {"canopsis_failover_seconds": 30, "environment_releases": {"rabbitmq-server": release}}
    assert rendered("rabbitmq", "{{ rabbitmq_net_ticktime }}", variables) == ticktime
    assert sections("environment", "amqp.conf.j2", variables)["master"]["heartbeat"] == "10"
    assert sections("environment", "storage.conf.j2", variables)["master"]["lease_time"] == "20"
