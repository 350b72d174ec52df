"""The checks of a batch that join or leave one entry of merged alerts are one change of their alarm."""

import cProfile
import pstats
import random

import pytest

from canopsis.core.alarms import alert_overflow
from canopsis.core.decoding.normalise import normalise
from tests.unit.engines.memory_chain import MemoryChain
from tests.unit.engines.test_silence_cost import add_silence


def build_event(chain, **fields):
    names = {"connector": "alertmanager", "connector_name": "am", "component": "web"}
    return normalise(names | {"event_id": chain.store.new_id()} | fields, chain.store.now)


def build_check(chain, pod: int, state: int = 2, **fields):
    labels = {"alert_labels": {"alertname": "CrashLoop", "pod": f"p{pod}"}, "tags": [f"pod:p{pod}"]}
    return build_event(chain, alert_fingerprint=f"p{pod}", state=state, output=f"p{pod} is down", **labels | fields)


def count_calls(alert_count: int) -> list[int]:
    """Return the function calls for a batch in which the alerts fire, and for one in which they recover."""
    chain, calls = MemoryChain(crashes=False), []
    for state in (2, 0):
        checks, profile = [build_check(chain, pod, state) for pod in range(alert_count)], cProfile.Profile()
        profile.runcall(chain.deliver, checks)
        calls.append(pstats.Stats(profile).total_calls)
        alerts = chain.open_alarm()["alerts"]
        assert sum(len(alert["overflow"]["keys"]) if "overflow" in alert else 1 for alert in alerts) == (
            alert_count if state else 0
        )
    return calls


@pytest.mark.full
def test_ten_times_the_alerts_on_one_alarm_take_about_ten_times_the_work():
    for few, many in zip(count_calls(100), count_calls(1000), strict=True):
        assert many <= 12 * few


@pytest.fixture
def small_alarms(monkeypatch):
    monkeypatch.setattr(alert_overflow, "MAX_ALERTS", 2)
    monkeypatch.setattr(alert_overflow, "MAX_CHARACTERS", 200)


def play(seed: int, *, is_batched: bool, crashes: bool) -> list[object]:
    """Return the alarm after each round of checks and acknowledgements. A window covers some of its alerts."""
    chance, chain, alarms = random.Random(seed), MemoryChain(crashes=False), []
    add_silence(chain.store, 'pod=~"p1?[0-5]"')
    for _ in range(12):
        chain.store.now += 10
        events = []
        for _ in range(3):
            state, first = chance.choice([0, 1, 2, 2]), chance.randrange(20)
            team = {"alert_team": chance.choice(["web", "web", "dba"])}
            events += [build_check(chain, first + number, state, **team) for number in range(chance.randrange(8))]
            if chance.random() < 0.3:
                events.append(build_event(chain, event_type="ack", author="ann"))
        for batch in [events] if is_batched else [[event] for event in events]:
            chain.deliver(batch)
        if crashes:
            chain.restart()
            chain.deliver(events)
        alarm = chain.open_alarm() or {}
        alarms.append({name: alarm.get(name) for name in ("state", "output", "ack", "alerts", "tags", "maintenance")})
    return alarms


@pytest.mark.usefixtures("small_alarms")
@pytest.mark.parametrize("crashes", [False, True])
@pytest.mark.parametrize("seed", range(4))
def test_a_batch_gives_the_same_alarm_as_its_single_events(seed, crashes):
    assert play(seed, is_batched=True, crashes=crashes) == play(seed, is_batched=False, crashes=False)
