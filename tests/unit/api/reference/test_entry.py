"""The gunicorn entry point builds the application from the config files, or exits with the reason."""

import os
from unittest import mock

import pytest

from canopsis.api.auth.providers.authkey import AuthKeys
from canopsis.cli import webserver
from canopsis.core.health import Process
from canopsis.errors import ConfigError
from canopsis.ops.prefix import Prefix
from canopsis.outbound.proxy import NO_PROXY, set_site_proxy, site_proxy

FILES = {
    "amqp.conf": "[master]\nhosts=127.0.0.1:1\n[engines]\nuserid=e\npassword=p\n[webserver]\nuserid=w\npassword=p\n",
    "storage.conf": "[master]\nhosts=127.0.0.1:2\n"
    "[engines]\nusername=e\npassword=p\n[webserver]\nusername=w\npassword=p\n",
    "webserver.conf": "[session]\nsecret=a secret\n[webservices]\nmetrics=0\n",
    "amqp2engines.conf": "[chain]\npartitions=3\n"
    "[engine:cleaner_events]\nprocess=cleaner\nnext=alarm\n[engine:alarm]\n[engine:dead_letters]\nprocess=cleaner\n",
}


@pytest.fixture(name="prefix")
def a_prefix(tmp_path):
    """A prefix with the four files that the web server reads."""
    (tmp_path / "etc").mkdir()
    for name, content in FILES.items():
        (tmp_path / "etc" / name).write_text(content)
    return Prefix(tmp_path)


def write(prefix: Prefix, name: str, content: str):
    prefix.etc(name).write_text(content)


@pytest.mark.long
def test_application_starts_without_broker_and_database(prefix):
    client = webserver.make(prefix).test_client()
    assert client.get("/api/v1/healthz").status_code == 200
    assert client.get("/api/v1/alarms").status_code == 401


def test_application_uses_the_settings_in_webserver_conf(prefix):
    write(
        prefix,
        "webserver.conf",
        FILES["webserver.conf"] + "status=no\n[server]\ndebug=yes\n[auth]\nproviders=authkey\n",
    )
    site = webserver.make(prefix).extensions["canopsis"]
    assert site.settings.debug is True
    assert site.settings.providers == ("authkey",)
    assert "metrics" not in site.settings.services
    assert "status" not in site.settings.services
    assert "alarms" in site.settings.services
    assert [type(provider) for provider in site.providers] == [AuthKeys]


@pytest.mark.full
def test_application_uses_the_outbound_proxy_of_the_host(prefix, request):
    request.addfinalizer(lambda: set_site_proxy(NO_PROXY))
    write(prefix, "proxy.conf", "[proxy]\nurl=http://127.0.0.1:3\n")
    with mock.patch.dict(os.environ):
        webserver.make(prefix)
    assert site_proxy().url == "http://127.0.0.1:3"


def test_expected_processes_are_read_from_the_engine_chain(prefix):
    assert webserver.chain(prefix) == (
        Process("cleaner", ("Engine_cleaner_events", "Engine_dead_letters")),
        Process("worker", ("Engine_alarm.00", "Engine_alarm.01", "Engine_alarm.02"), 3),
    )


@pytest.mark.parametrize("content", [None, "[engine:party]\n", "nonsense"])
def test_application_serves_without_a_usable_engine_chain_file(prefix, content):
    if content is None:
        prefix.etc("amqp2engines.conf").unlink()
    else:
        write(prefix, "amqp2engines.conf", content)
    assert webserver.chain(prefix) == ()
    assert webserver.make(prefix).test_client().get("/api/v1/healthz").status_code == 200


@pytest.mark.parametrize("name", ["amqp.conf", "storage.conf", "webserver.conf"])
def test_missing_config_file_is_named_in_the_error(prefix, name):
    prefix.etc(name).unlink()
    with pytest.raises(ConfigError, match=name):
        webserver.make(prefix)


def test_invalid_config_exits_with_the_reason(prefix, monkeypatch):
    monkeypatch.setenv("CANOPSIS_PREFIX", str(prefix.path))
    assert webserver.application().test_client().get("/api/v1/healthz").status_code == 200
    write(prefix, "webserver.conf", "[session]\nsecret=s\nlifetime=for ever\n")
    with pytest.raises(SystemExit, match="lifetime"):
        webserver.application()


def test_missing_prefix_exits_with_the_reason(monkeypatch):
    monkeypatch.delenv("CANOPSIS_PREFIX", raising=False)
    with pytest.raises(SystemExit, match="CANOPSIS_PREFIX"):
        webserver.application()
