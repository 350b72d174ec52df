"""The independent count on a site of real processes, while its broker, its worker and its database are stopped."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

import pytest

from canopsis.store.business_services import states
from tests.console.console_site import CHAIN_WITH_SENDER, check, serving
from tests.support.servers import eventually, start_engine
from tests.support.sla_seconds import counted_seconds
from tests.support.true_timeline import DATABASE, NEEDS, WEB, TrueTimeline, host_of
from tests.support.web import write_files

pytestmark = [
    pytest.mark.long,
    pytest.mark.timeout(1200),
    pytest.mark.own_server("rabbitmq"),
    pytest.mark.own_server("mongodb"),
]

DEFINITIONS = [
    {"id": "web", "members": [{"entity": entity_id} for entity_id in WEB], "needs": 2},
    {"id": "shop", "members": [{"business_service": "web"}, {"entity": DATABASE}]},
    {"id": "pay", "members": [{"entity": DATABASE}]},
]


class Engine:
    def __init__(self, prefix, name):
        self._arguments = prefix, name
        self.start()

    def start(self):
        self._process = start_engine(*self._arguments)

    def stop(self):
        self._process.kill()
        self._process.wait()


class Poller:
    """Checks everything once a second, and retries what the site rejects. The checks of the seconds ``lost`` vanish."""

    def __init__(self, site, truth):
        self.site, self.truth = site, truth
        self.second, self.lost = int(time.time()), range(0)
        self.stopped = threading.Event()

    def run(self):
        while not self.stopped.wait(0.5):
            seconds = range(self.second, int(time.time()) + 1)[:50]
            events = [event for second in seconds if second not in self.lost for event in self.checks(second)]
            if not events or self.site.web.post("/api/v1/events", events).status == 202:
                self.second += len(seconds)

    def checks(self, second):
        for service in (*WEB, DATABASE):
            host = host_of(service)
            for name in [host] if self.truth.is_down(host, second) else [host, service]:
                state = 2 if self.truth.is_down(name, second) else 0
                yield check(
                    host, state, name.partition("/")[2], timestamp=second, event_id=f"{name}-{second}".replace("/", "-")
                )


@contextmanager
def polling(site, truth):
    poller = Poller(site, truth)
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(poller.run)
        try:
            yield poller
        finally:
            poller.stopped.set()
            running.result()


def plan_outage(truth, *names):
    seconds = range(int(time.time()) + 3, int(time.time()) + 13)
    truth.outages += [(name, seconds) for name in names]
    return seconds


def await_processed(site, poller, moment):
    eventually(lambda: poller.second > moment, 180)
    delivered = time.time()
    eventually(lambda: states.final_until(site.db, time.time()) > delivered, 180)


def test_no_downtime_counts_as_up_while_parts_of_the_site_are_stopped(tmp_path, server_pool, rabbitmq, mongodb):
    truth = TrueTimeline()
    with serving(tmp_path, server_pool, broker=rabbitmq, database=mongodb) as site, ExitStack() as stack:
        write_files(site.web.prefix, rabbitmq, mongodb, {"amqp2engines.conf": CHAIN_WITH_SENDER})
        engines = {name: Engine(site.web.prefix, name) for name in ("cleaner", "worker", "sender")}
        for engine in engines.values():
            stack.callback(engine.stop)
        poller = stack.enter_context(polling(site, truth))
        eventually(lambda: site.db.entities.count_documents({"name": {"$in": ["http", "postgres"]}}) == 4, 180)
        # In this zone it is about noon, so no period closes during the test.
        sla = {"timezone": f"Etc/GMT{time.gmtime().tm_hour - 12:+}"}
        for definition in DEFINITIONS:
            assert site.web.post("/api/v1/business-services", definition | {"sla": sla}, "admin").status == 201
        eventually(lambda: len(states.read_states(site.db)) == len(DEFINITIONS) and states.progress(site.db))
        await_processed(site, poller, plan_outage(truth, "db1").stop)

        for part, seconds in ((rabbitmq, 30), (engines["worker"], 70), (mongodb, 30)):
            began = states.known_until(site.db)
            part.stop()
            if part is rabbitmq:
                poller.lost = plan_outage(truth, DATABASE)
            time.sleep(seconds / 2)  # noqa: TID251 - the length of the interruption
            plan_outage(truth, "web1/http", "web2")
            time.sleep(seconds / 2)  # noqa: TID251 - the length of the interruption
            part.start()
            await_processed(site, poller, time.time())
            truth.blind.append(range(began, int(time.time()) + 1))

        await_processed(site, poller, time.time() + 5)
        figures = site.web.get("/api/v1/sla").json["data"]
        counted = {figure["business_service"]: counted_seconds(site.db, figure) for figure in figures}
    print({figure["business_service"]: figure["seconds"] for figure in figures})  # noqa: T201 - shown with -s
    assert {name: truth.disagreements(name, counted[name]) for name in NEEDS} == {name: [] for name in NEEDS}
    reported = {second for _, seconds in truth.outages if seconds != poller.lost for second in seconds}
    assert {second for second, category in counted["shop"].items() if category == "down"} == reported
