"""Ansible needs static YAML, so role variables repeat settings. They must agree with the declaration."""

import pytest
from jinja2.nativetypes import NativeEnvironment

from canopsis.ops.config_files import explain, value_types
from tests.unit.roles import tables

SETTINGS = {
    "collectd_amqp_vhost": "master.virtual_host",
    "engines_partitions": "chain.partitions",
    "environment_amqp_vhost": "master.virtual_host",
    "environment_storage_database": "master.database",
    "environment_storage_replica_set": "master.replica_set",
    "mongodb_database": "master.database",
    "mongodb_replica_set": "master.replica_set",
    "rabbitmq_ha_mode": "master.queue_type",
    "rabbitmq_vhost": "master.virtual_host",
    "webserver_allowed_origins": "server.allowed_origins",
    "webserver_debug": "server.debug",
    "webserver_providers": "auth.providers",
    "webserver_session_lifetime": "session.lifetime",
    "webserver_session_secret": "session.secret",
    "webserver_stream_port": "server.stream_port",
    "webserver_trusted_proxies": "server.trusted_proxies",
    "webserver_url": "auth.url",
}
TYPES = {str: "str", bool: "bool", int: "int", float: "int", tuple: "list"}


def default_of(name, **variables):
    """Return the default of a role variable for an inventory that sets nothing."""
    value = tables.load(name.partition("_")[0], "defaults/main.yml")[name]
    if "{{" not in str(value):
        return tuple(value) if isinstance(value, list) else value
    no_urls = {"collectd_amqp": {}, "environment_amqp": {}, "environment_storage": {}}
    return NativeEnvironment().from_string(value).render(no_urls | variables)


@pytest.mark.parametrize("name", SETTINGS)
def test_role_variables_match_the_type_default_and_description_of_their_config_keys(name):
    (entry,) = explain.find(SETTINGS[name])
    key, option = entry.key, tables.options(name.partition("_")[0])[name]
    assert option["description"].startswith(key.doc)
    assert (option.get("required", False), option.get("no_log", False)) == (key.default is None, key.secret)
    if key.default is not None:
        default = key.kind.read(key.default)
        assert default_of(name, webserver_port=default_of("webserver_port")) == default
        assert option["type"] == TYPES[type(default)]
    if "choices" in option:
        kind = value_types.choices if option["type"] == "list" else value_types.choice
        assert kind(*option["choices"]).allowed == key.kind.allowed


def test_the_role_documents_the_same_engine_settings_as_the_config_file():
    options = tables.options("engines")["engines_chain"]["options"]
    described = {name: option["description"] for name, option in options.items() if name not in ("name", "options")}
    assert described == {entry.key.name: entry.key.doc for entry in explain.find("engine:NAME")}
