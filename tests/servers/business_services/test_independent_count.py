"""The SLA agrees, second by second, with a count that knows only the true timeline."""

import os
import random

import pytest

from tests.servers.business_services.shop import iso
from tests.support.sla_seconds import counted_seconds
from tests.support.true_timeline import DATABASE, NEEDS, WEB, TrueTimeline, host_of

pytestmark = pytest.mark.long

SEED = int(os.environ.get("CANOPSIS_TEST_SEED", "1"))
STEP, LENGTH, MAX_DELAY = 10, 700, 120
SERVICES = [*WEB, DATABASE]
HOSTS = [host_of(service) for service in SERVICES]


def generate(chance, start):
    """Return the true timeline, and when which part of Canopsis is stopped."""

    def some_seconds():
        first = start + chance.randrange(STEP, LENGTH - 100)
        return range(first, first + chance.randint(1, 100))

    truth = TrueTimeline(
        outages=[(name, some_seconds()) for name in [*SERVICES * 3, *HOSTS]],
        windows=[(name, some_seconds()) for name in ("db1", chance.choice(HOSTS), "shop", "pay")],
    )
    stops = {}
    for third, part in enumerate(chance.sample(["worker", "database", "sender"], 3)):
        first = start + 200 * third + STEP * chance.randint(2, 8)
        stops[part] = range(first, first + STEP * chance.randint(1, 9))
        truth.blind.append(range(first - STEP, stops[part].stop + STEP))
    return truth, stops


def checks_by_arrival(truth, chance, start):
    """Return (arrival, time, name, state) for each check. Each host has a spool that delays its checks, in order."""
    checks = []
    for host, service in zip(HOSTS, SERVICES, strict=True):
        arrival, reported = start, {host: 0, service: 0}
        for second in range(start, start + LENGTH):
            # The checks of a service stop while its host is dead.
            for name in [host] if truth.is_down(host, second) else [host, service]:
                state = 2 if truth.is_down(name, second) else 0
                if state != reported[name] or second % STEP == 0:
                    is_delayed = state != reported[name] and chance.random() < 0.4
                    arrival = max(arrival, second + (chance.randint(1, MAX_DELAY) if is_delayed else 0))
                    checks.append((arrival, second, name, state))
                    reported[name] = state
    return sorted(checks)


def play(shop, checks, stops):
    process, queue = shop.send, []
    for now in range(int(shop.now), int(shop.now) + LENGTH + MAX_DELAY + STEP, STEP):
        shop.now = now
        stopped = next((part for part, seconds in stops.items() if now in seconds), None)
        arrived = (check[1:] for check in checks if now - STEP < check[0] <= now)
        queue.extend(shop.event(name, state=state, timestamp=second) for second, name, state in arrived)
        if stopped in (None, "sender"):
            shop.send = process
            process(*queue)
            queue.clear()
        if stopped == "worker":
            shop.send = lambda *events: queue.extend(events)
            while shop.beat("business_services"):
                pass
        elif stopped:
            shop.restart()
        else:
            shop.wait(0)


@pytest.mark.parametrize("seed", range(SEED, SEED + 5))
def test_the_sla_agrees_with_the_true_timeline(shop, seed):
    shop.save("business-service", "pay", members=[{"entity": DATABASE}])
    chance, start = random.Random(seed), int(shop.now) + STEP
    truth, stops = generate(chance, start)
    for number, (name, seconds) in enumerate(truth.windows):
        covers = {"business_services" if name in NEEDS else "hosts": [name]}
        shop.save("maintenance-window", f"w{number}", start=iso(seconds.start), stop=iso(seconds.stop), **covers)
    shop.now = start

    play(shop, checks_by_arrival(truth, chance, start), stops)

    counted = {sla["business_service"]: counted_seconds(shop.db, sla) for sla in shop.get("/sla")}
    assert {name: truth.disagreements(name, counted[name]) for name in NEEDS} == {name: [] for name in NEEDS}
    assert set(counted["shop"].values()) == {"up", "down", "excused", "no_data"}
