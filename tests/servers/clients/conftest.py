"""A site with a web server, a stream and engines, as the programs of users see it."""

import os
import subprocess
from contextlib import ExitStack

import pytest

from canopsis.client.rest import Client
from tests.support.servers import HOST, SHORT_CHAIN, eventually, start_engine
from tests.support.web import DATABASE, FILES, Web, add_server_user, add_users, key_of, write_files


@pytest.fixture(scope="module")
def web(tmp_path_factory, server_pool, mongodb):
    rabbitmq, one_worker = server_pool.new_vhost(), ("--workers", "1")
    stream = Web(tmp_path_factory.mktemp("stream"), serves="stream", options=(*one_worker, "--threads", "30"))
    settings = FILES["webserver.conf"].replace("[server]", f"[server]\nstream_port = {stream.port}")
    web = Web(tmp_path_factory.mktemp("web"), files=FILES | {"webserver.conf": settings}, options=one_worker)
    with mongodb.migrated_database(DATABASE) as db, ExitStack() as running:
        add_users(db)
        add_server_user(db)
        for server in (web, stream):
            server.start(rabbitmq, mongodb)
            running.callback(server.stop)
        write_files(web.prefix, rabbitmq, mongodb, {"amqp2engines.conf": SHORT_CHAIN})
        for name in ("cleaner", "worker"):
            engine = running.enter_context(start_engine(web.prefix, name))
            running.callback(engine.terminate)
        eventually(lambda: len(web.get("/api/v1/status").json["data"][0]["partitions"]) == 2)
        web.call("PUT", "/api/v1/receivers/log", body={"notifier": "log"})
        web.call("PUT", "/api/v1/contacts/ann", body={"name": "Ann", "to": ["log"]})
        web.call("PUT", "/api/v1/rotas/ops", body={"members": ["ann"], "start": "2025-01-06T09:00:00Z"})
        web.stream, web.servers = stream, (rabbitmq, mongodb)
        yield web


@pytest.fixture
def url(web):
    return f"http://{HOST}:{web.port}"


@pytest.fixture
def client(url):
    return Client(url, key_of("operator"))


@pytest.fixture
def shell(url, tmp_path):
    """Run a command in an empty folder outside the checkout, whose ``venv`` comes first in PATH. Return its output."""
    environ = {name: value for name, value in os.environ.items() if not name.startswith(("ANSIBLE_", "PYTHONPATH"))}
    environ |= {
        "CANOPSIS_URL": url,
        "CANOPSIS_AUTHKEY": key_of("operator"),
        "ANSIBLE_HOME": str(tmp_path / "ansible"),
        "LC_ALL": "C.UTF-8",
        "PATH": f"{tmp_path}/venv/bin:{environ['PATH']}",
    }

    def run(command: str) -> str:
        argv = ["bash", "-ec", f"exec 2>&1 </dev/null\n{command}"]
        result = subprocess.run(argv, cwd=tmp_path, env=environ, capture_output=True, text=True, check=False)
        assert result.returncode == 0, result.stdout
        return result.stdout

    return run
