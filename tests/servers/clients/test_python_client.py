"""The public Python client against a real site."""

import http.client
import sys
import threading
from contextlib import closing
from datetime import timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from canopsis.client.rest import Client
from canopsis.errors import ApiError, KeyRejectedError, SiteAwayError
from tests.servers.deploy.test_wheel import copy
from tests.support.checkout import ROOT
from tests.support.servers import HOST, eventually, free_port
from tests.support.web import key_of
from tests.unit.test_repository import blocks


@pytest.fixture
def lossy_client(web, url):
    """Return new clients whose first server carries out each write, and then closes the connection in silence."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            with closing(http.client.HTTPConnection(HOST, web.port)) as connection:
                connection.request(self.command, self.path, body, dict(self.headers))
                connection.getresponse().read()

        def do_PUT(self):
            self.do_POST()

    with HTTPServer((HOST, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield lambda: Client([f"http://{HOST}:{server.server_port}", url], key_of("operator"))
        server.shutdown()


def wait_for_alarms(client, search, count=1, **filters):
    eventually(lambda: len(list(client.list_alarms(search, **filters))) == count)
    return list(client.list_alarms(search, **filters))


def test_a_batch_reports_its_rejected_event_and_lists_are_read_to_their_end(client):
    source = {"connector": "test", "connector_name": "batch", "state": 1}
    results = client.send_events([source | {"component": host} for host in ("many1", "many2", "many3", "")])
    assert [result.field for result in results] == ["", "", "", "component"]
    wait_for_alarms(client, "host:many*", 3, limit=2, from_="-1h")
    hosts = client.list_items("/entities", search="many", limit=1)
    assert [host["id"] for host in hosts] == ["component:many1", "component:many2", "component:many3"]


def test_writes_count_once_if_their_response_is_lost(client, lossy_client):
    lossy_client().send("lossy", state="critical")
    [alarm] = wait_for_alarms(client, "host:lossy")
    lossy_client().acknowledge(alarm.id, "Mine")
    lossy_client().resolve(alarm.id)
    [resolved] = wait_for_alarms(client, "host:lossy", show="resolved")
    window = lossy_client().plan_maintenance("lossy", timedelta(minutes=5))

    assert resolved.id == alarm.id
    events = client.list_items("/events", component="lossy")
    assert sorted(event["event_type"] for event in events) == ["ack", "check", "resolve"]
    assert [item["id"] for item in client.list_items("/maintenance-windows", search="lossy")] == [window.id]


def test_a_generic_post_is_not_repeated(client, lossy_client):
    with pytest.raises(SiteAwayError):
        lossy_client().request("POST", "/incidents", {"title": "Once"})
    assert [incident["title"] for incident in client.list_items("/incidents")] == ["Once"]


def test_the_next_server_is_used_if_one_is_down(url):
    dead = f"http://{HOST}:{free_port()}"
    [duty] = Client([dead, url], key_of("reader"), retry_for=0).list_on_call()
    assert duty.first.name == "Ann"
    assert next(Client([dead, url], key_of("reader")).follow_alarms("host:none")).changed == []
    with pytest.raises(SiteAwayError, match=dead):
        next(Client(dead, key_of("reader"), retry_for=0).follow_alarms())


@pytest.mark.long
def test_following_resumes_after_a_restart_of_the_stream(web, url):
    client = Client(url, key_of("operator"), timeout=60, retry_for=120)
    client.send("followed", state="critical")
    [alarm] = wait_for_alarms(client, "host:followed")
    with closing(client.follow_alarms("host:followed state:critical")) as updates:
        assert next(updates).changed == [alarm]
        web.stream.stop()
        client.send("followed", state="ok")
        web.stream.start(*web.servers)
        assert next(update.gone for update in updates if update.gone) == [alarm.id]


@pytest.mark.parametrize("method", [Client.list_alarms, Client.follow_alarms])
def test_errors_have_the_explanation_of_the_server(client, url, method):
    with pytest.raises(ApiError, match="'7' is not valid") as raised:
        next(method(client, state=7))
    assert (raised.value.status, raised.value.field) == (400, "state")
    with pytest.raises(KeyRejectedError):
        next(method(Client(url, "wrong")))


def test_importing_the_client_loads_no_server_code(shell):
    modules = shell(f"cd {ROOT}; {sys.executable} -c 'import sys, canopsis.client.rest; print(*sys.modules)'").split()
    layers = [f"canopsis.{layer}" for layer in ("api", "engines", "runtime", "store", "transport", "ops")]
    assert set(modules) & {*layers, "flask", "pymongo", "kombu"} == set()


@pytest.mark.long
def test_the_examples_of_the_manual_run_from_the_wheel(client, shell, tmp_path):
    copy(tmp_path / "source")
    shell(f"{sys.executable} -m venv venv; pip wheel --no-deps ./source; rm -r source; pip install canopsis-*.whl")
    (tmp_path / "example.py").write_text("\n".join(blocks("api.md", "python")))

    assert shell("python example.py").startswith("web1 disk / is at 95 %\nops Ann\n400 state state: '7' is not valid")
    shell("mypy --strict --python-executable venv/bin/python example.py")
    wait_for_alarms(client, "host:web1", show="resolved")
    assert [window["active"] for window in client.list_items("/maintenance-windows", search="Kernel")] == [False]
    assert client.request("GET", "/entities/component:web1")[0]["team"] == "web"
