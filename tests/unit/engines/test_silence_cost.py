"""The work that silences cause does not grow with the product of silences and alerts, or hold up the timers."""

import pytest

from canopsis.api.compatibility.label_matchers import pattern_of, read
from canopsis.core.decoding.normalise import decode
from canopsis.core.lifecycle import circumstances
from canopsis.core.maintenance.maintenance_window import KIND
from canopsis.core.matching import preconditions
from canopsis.core.matching.index import Index
from canopsis.core.matching.regex import Regex
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.engines.alarm import window_sweep
from canopsis.engines.alarm.engine import AlarmEngine, AlarmOptions
from canopsis.store import alarms, rules
from tests.unit.engines.memory_chain import MemoryChain

SILENCES = {
    "regex": ['instance=~"db{}-.*"'],
    "regex without a prefix": ['instance=~".*b{}-a:9100"'],
    "regex and a common label": ['job="node"', 'instance=~"db{}-.*"'],
    "regex on another label": ['pod=~"pod{}-.*"', 'job!="sql"'],
    "all four kinds": ['job="node"', 'team!="web"', 'instance=~"db{}-.*"', 'alertname!~"Disk.*"'],
}


def subject(host: int) -> dict[str, object]:
    labels = {"alertname": "Down", "instance": f"db{host}-a:9100", "job": "node", "pod": f"pod{host}-a"}
    return {
        "component": f"db{host}-a",
        "resource": "Down",
        "alert_labels": [f"{name}={value}" for name, value in labels.items()],
        "tags": [f"{name}:{value}" for name, value in labels.items()],
    }


@pytest.mark.parametrize("matchers", SILENCES.values(), ids=SILENCES)
def test_matching_an_alert_skips_the_silences_for_other_alerts(matchers, monkeypatch):
    patterns = [pattern_of([read(text.format(host)) for text in matchers]) for host in range(100)]
    monkeypatch.setattr(Regex, "found_in", lambda *_search: pytest.fail("an expression was tried on its own"))
    index = Index(patterns)
    assert index.places(subject(7)) == [7]
    assert index.places(subject(1000)) == []


def test_a_new_silence_does_not_index_the_others_again(monkeypatch):
    windows = [
        {"id": f"s{host:03}", "type": "pause", "pattern": pattern_of([read(f'instance=~"db{host}-.*"')])}
        for host in range(100)
    ]
    before, indexed, keys_of = build_rule_set(KIND, windows[1:], {}), [], preconditions.keys_of
    monkeypatch.setattr(preconditions, "keys_of", lambda *arguments: indexed.append(1) or keys_of(*arguments))
    after = build_rule_set(KIND, windows, {}, before)
    assert len(indexed) == 1
    assert [[window.id for window in after.matching_ever(subject(host))] for host in (0, 7)] == [["s000"], ["s007"]]


def add_silence(store, matcher: str):
    window = {"id": "silence", "type": "pause", "pattern": pattern_of([read(matcher)])}
    store[rules.COLLECTION].put("silence", {"_id": "silence", "kind": KIND.name, "rule": window})
    store[rules.VERSIONS].put(KIND.name, {"_id": KIND.name, "version": 1})


class SweptSite:
    def __init__(self, hosts: int):
        chain = MemoryChain(crashes=False)
        for host in range(hosts):
            labels = {"instance": f"db{host}-a:9100"}
            chain.check(2, component=f"db{host}-a", alert_fingerprint="f", alert_labels=labels)
        self.store, self.engine = chain.store, AlarmEngine(AlarmOptions(), 1)
        self.alarms_read = 0
        self.now, self.new_id = self.store.now, self.store.new_id
        self.beat()

    def ask(self, function, *arguments):
        result = self.store.ask(function, *arguments)
        self.alarms_read += len(result) if function is alarms.open_with_fields else 0
        return result

    def beat(self) -> list[str]:
        """Return the hosts whose alarms the periodic task wakes."""
        self.alarms_read = 0
        effects = self.engine.beat(self.now, self)
        self.store.apply(effects.write)
        events = [event for message in effects.publish for event in decode(message.body)]
        return [event["component"] for event in events if event["event_type"] == "wake"]


def test_a_new_silence_reads_only_the_alarms_that_it_may_match():
    site = SweptSite(hosts=30)
    add_silence(site.store, 'instance=~"db7-.*"')
    assert (site.beat(), site.alarms_read) == (["db7-a"], 1)


def test_a_wide_silence_is_applied_in_several_short_beats(monkeypatch):
    monkeypatch.setattr(window_sweep, "MAX_ALARMS_PER_BEAT", 10)
    site = SweptSite(hosts=25)
    add_silence(site.store, 'instance=~".+"')
    woken = [site.beat()]
    while site.engine.next_beat_at() <= site.now:
        woken.append(site.beat())
    assert list(map(len, woken)) == [10, 10, 5]
    assert len(set().union(*woken)) == 25


def test_a_new_alert_does_not_compare_the_other_alerts_of_its_alarm_with_the_windows(monkeypatch):
    chain, compared = MemoryChain(crashes=False), []
    add_silence(chain.store, 'pod="p3"')
    find_alert_window = circumstances.find_alert_window

    def count_comparison(windows, alarm, alert, now):
        compared.append(alert.fingerprint)
        return find_alert_window(windows, alarm, alert, now)

    monkeypatch.setattr(circumstances, "find_alert_window", count_comparison)
    pods = [f"p{number}" for number in range(40)]
    for pod in pods:
        chain.check(2, alert_fingerprint=pod, alert_labels={"pod": pod}, tags=[f"pod:{pod}"], output=f"{pod} is down")
    assert compared == pods
    assert [alert["fingerprint"] for alert in chain.open_alarm()["alerts"] if "maintenance" in alert] == ["p3"]
