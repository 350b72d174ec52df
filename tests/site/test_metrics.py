"""A new site collects this host's CPU and memory metrics, and the engines' own metrics."""

import socket
import time
from pathlib import Path
from urllib.parse import quote

import pytest

from tests.site.local_site import LocalSite, eventually

HOST = socket.gethostname()
FRESH = 120.0
"""The maximum age of a point, in seconds."""

ENGINES = ("cleaner_events", "event_filter", "context", "alarm", "perfdata", "eventstore", "collectdgw", "dead_letters")
OWN = {"cps_evt_per_sec", "cps_sec_per_evt", "cps_queue_depth", "cps_in", "cps_forwarded", "cps_dropped", "cps_dead"}


def points(site: LocalSite, entity: str, metric: str) -> list[list[float]]:
    """Return the points of a metric, by the command of the README."""
    path = f"/api/v1/metrics/{quote(entity, safe='')}/{quote(metric, safe='')}"
    done = site.command("canopsis", "api", "GET", path)
    return [] if done.code else site.good_json("canopsis", "api", "GET", path)["data"]


def newest(site: LocalSite, entity: str, metric: str) -> list[float] | None:
    """Return the latest point of a metric, or None if it is stale because an earlier test interrupted collection."""
    latest_points = points(site, entity, metric)[-1:]
    return latest_points[0] if latest_points and latest_points[0][0] > time.time() - FRESH else None


def series(site: LocalSite, search: str) -> list[tuple[str, str]]:
    """Return entity and name of the metrics whose entity or name has ``search`` in it."""
    metrics = site.listed("metrics", search=search, limit=200)
    return [(metric["entity_id"], metric["metric"]) for metric in metrics]


@pytest.mark.long
@pytest.mark.parametrize(("word", "low", "high"), [("cpu", 0.0, 1e6), ("memory", 0.0, 1e15), ("shortterm", 0.0, 1e4)])
def test_collectd_reports_plausible_metrics_for_this_host(steady, word, low, high):
    listed_series = eventually(lambda: series(steady, word), 120, f"collectd's {word} is listed")
    entity, metric = listed_series[0]
    assert HOST in entity, f"{entity} is not of this host"
    when, value = eventually(lambda: newest(steady, entity, metric), 120, f"a fresh point of {entity} {metric}")
    assert when <= time.time() + 5
    assert low <= value <= high


@pytest.mark.long
def test_reported_memory_matches_the_memory_of_this_host(steady):
    listed_series = eventually(lambda: series(steady, "memory"), 120, "collectd's memory is listed")
    total = sum(
        points(steady, entity, metric)[-1][1] for entity, metric in listed_series if points(steady, entity, metric)
    )
    real = 1024 * int(Path("/proc/meminfo").read_text().split()[1])
    assert 0.5 * real < total < 1.5 * real


@pytest.mark.long
@pytest.mark.parametrize("engine", ENGINES)
def test_engines_report_their_own_metrics(steady, engine):
    entity = f"resource:{HOST}/Engine_{engine}"

    def names() -> set[str]:
        return {metric["metric"] for metric in steady.listed("metrics", entity_id=entity)}

    eventually(lambda: names() >= OWN, 60, f"metrics of {entity}")
    when, _ = eventually(lambda: newest(steady, entity, "cps_in"), 120, f"a fresh point of {entity} cps_in")
    assert when <= time.time() + 5
