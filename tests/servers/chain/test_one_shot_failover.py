"""Three brokers and three database members lose their leaders while a tool posts alerts that it never sends again."""

from contextlib import ExitStack, closing
from dataclasses import replace

import pytest

from canopsis.api.backend.readiness import INPUT_QUEUE
from canopsis.core.watchdog.findings import Inspector
from canopsis.engines.registry import registry
from canopsis.store import migrations
from canopsis.store.mongo import client
from canopsis.transport.connection import connect
from canopsis.transport.topology import declare
from tests.servers.chain.one_shot_tool import OneShotTool, pager_of
from tests.servers.deploy.broker_cluster import PASSWORD, Brokers, running
from tests.support.chain_processes import Chain
from tests.support.servers import HOST, eventually, replica_set, with_long_timeout
from tests.support.web import FILES, Web, add_server_user, add_users

pytestmark = pytest.mark.long


def web_files(brokers, members, database):
    def hosts(servers):
        return ",".join(f"{HOST}:{server.port}" for server in servers)

    amqp = (
        FILES["amqp.conf"]
        .replace("{host}:{amqp}", hosts(brokers))
        .replace("password = {user}", f"password = {PASSWORD}")
    )
    storage = FILES["storage.conf"].replace("{host}:{mongodb}", hosts(members)).replace("{database}", database)
    return FILES | {"amqp.conf": amqp, "storage.conf": storage}


def test_every_alert_pages_through_a_failover_and_the_crashed_members_are_reported(tmp_path, record_property):
    with ExitStack() as stack:
        (tmp_path / "brokers").mkdir()
        brokers = stack.enter_context(running(Brokers(tmp_path / "brokers")))
        brokers.have(brokers.all[0])
        members = stack.enter_context(replica_set(tmp_path, can_fail_over=True))
        store = replace(members[0].settings(), hosts=tuple((HOST, member.port) for member in members))
        db = stack.enter_context(client.opened(with_long_timeout(store)))
        migrations.ensure(db)
        add_users(db)
        add_server_user(db)
        pager = stack.enter_context(pager_of(db))

        chain = Chain(brokers.settings(), store, tmp_path)
        with closing(connect(brokers.settings())) as connection:
            declare(connection, chain.settings.topology(registry()))
        stack.callback(chain.kill)
        chain.start()
        web = Web(tmp_path / "web", user="admin", files=web_files(brokers.all, members, db.name))
        web.start(brokers.all[0], members[0])
        stack.callback(web.stop)

        def status():
            return web.get("/api/v1/status").json["data"][0]

        eventually(lambda: status()["healthy"], 120)
        leader, tool = brokers.leader(INPUT_QUEUE), OneShotTool(web)
        with tool.posting_every_second():
            tool.await_more(4)
            members[0].kill()
            # A silent leader is the harder case: it closes no connection, so the posts first wait for it.
            with leader.frozen():
                tool.await_more(12)
                eventually(lambda: web.get("/api/v1/alarms").status == 200)
            leader.kill()
            tool.await_more(8)
        tool.assert_every_alert_pages(pager)
        record_property("alerts", len(tool.statuses))

        crashed = {f"mongodb on {HOST}:{members[0].port}", f"rabbitmq-server on {HOST}:{leader.port}"}
        eventually(lambda: {problem["where"] for problem in status()["problems"]} == crashed)
        report, inspector = status(), Inspector("this host")
        for instance in report["engines"]:
            instance["waited"] = 0.0
        findings = {now: inspector.inspect(report, now).failures for now in range(0, 310, 10)}
        assert findings[290] == {}
        [details] = findings[300].values()
        assert sorted(line.split()[0] for line in details) == ["mongodb", "rabbitmq-server"]
