"""The Prometheus metrics, and the alert rules and dashboard that use them."""

import json
import re
from typing import Any

import pytest
import yaml
from prometheus_client.parser import text_string_to_metric_families

from canopsis import __version__
from canopsis.api.backend import readiness
from canopsis.api.server import traffic
from canopsis.api.status.prometheus_routes import METRICS
from canopsis.core.health import Process, SilentSource, UnnotifiedAlarms
from canopsis.store import alarms, entities
from canopsis.store.alarms import OpenAlarmCount
from tests.support.checkout import ROOT
from tests.unit.api.api_fakes import Api
from tests.unit.api.status.test_routes import CHAIN, LIVING, working

DOCS = ROOT / "docs"
LABELS = {figure.metric: figure.labels for figure in METRICS}
SILENT = "canopsis_source_silent_timestamp_seconds"

Samples = dict[tuple[str, ...], float]


def samples(text: str) -> dict[str, Samples]:
    """Return the values of each metric by the values of its labels, in their order."""
    metrics: dict[str, Samples] = {}
    for family in text_string_to_metric_families(text):
        for sample in family.samples:
            metrics.setdefault(sample.name, {})[tuple(sample.labels[name] for name in LABELS[sample.name])] = (
                sample.value
            )
    return metrics


def scrape(api: Api) -> dict[str, Samples]:
    return samples(api.get("/metrics", "reader").text)


class TestMetrics:
    def test_healthy_site_exports_the_expected_metrics(self):
        api = working()
        counters = {"alarm": {"in": 9, "forwarded": 6, "dropped": 2, "dead": 1, "seconds": 0.5}}
        api.database.living[1] |= {"counters": counters, "sources": [{"source": "nagios/n1", "late": 3}]}
        api.database.standing = [
            OpenAlarmCount(2, acknowledged=True, snoozed=False, count=4, oldest=17.0, maintenance=True)
        ]
        api.database.unsent, api.database.letters, api.broker.waiting["Engine_alarm.00"] = 7, (5, "bad"), 12
        traffic.SHARED.count(404, 0.5)
        metrics = scrape(api)
        assert metrics.keys() == LABELS.keys() - {SILENT, "canopsis_forecast_seconds"}
        assert metrics["canopsis_build_info"] == {(__version__,): 1}
        assert metrics["canopsis_server_up"] == {("mongodb",): 1, ("rabbitmq-server",): 1}
        assert metrics["canopsis_problems"] == {("down",): 0, ("degraded",): 0, ("starting",): 0, ("warning",): 0}
        assert metrics["canopsis_instance_up"][("worker", LIVING["_id"])] == 1
        assert metrics["canopsis_partitions_unread"] == {("worker",): 0}
        assert metrics["canopsis_engine_events_in_total"] == {(LIVING["_id"], "alarm"): 9}
        outcomes = {labels[2]: value for labels, value in metrics["canopsis_engine_events_total"].items()}
        assert outcomes == {"forwarded": 6, "dropped": 2, "dead": 1}
        assert metrics["canopsis_engine_seconds_total"] == {(LIVING["_id"], "alarm"): 0.5}
        assert metrics["canopsis_source_events_total"] == {(LIVING["_id"], "nagios/n1", "late"): 3}
        assert metrics["canopsis_queue_messages"][("Engine_alarm.00",)] == 12
        assert metrics["canopsis_queue_consumers"][("Engine_alarm.00",)] == 1
        assert metrics["canopsis_alarms_open"][("critical", "true", "false", "true", "false")] == 4
        assert sum(metrics["canopsis_alarms_open"].values()) == 4
        assert metrics["canopsis_alarms_oldest_timestamp_seconds"] == {
            ("critical", "true", "false", "true", "false"): 17
        }
        assert metrics["canopsis_web_answers_total"][("404",)] >= 1
        assert metrics["canopsis_web_seconds_total"][()] >= 0.5
        assert (metrics["canopsis_dead_letters_recent"], metrics["canopsis_notifications_waiting"]) == (
            {(): 5},
            {(): 7},
        )

    def test_silent_source_is_exported_and_counted_as_a_warning(self):
        api = working()
        api.database.answers[entities.silent_sources] = lambda: [SilentSource("nagios", "n1", 17.0)]
        metrics = scrape(api)
        assert metrics[SILENT] == {("nagios", "n1"): 17}
        assert metrics["canopsis_problems"] == {("down",): 0, ("degraded",): 0, ("starting",): 0, ("warning",): 1}

    def test_unnotified_alarms_of_all_rules_are_summed(self):
        api = working()
        assert scrape(api)["canopsis_alarms_unnotified"] == {(): 0}
        groups = [UnnotifiedAlarms("night", "gap", 3), UnnotifiedAlarms("day", "failed", 1)]
        api.database.answers[alarms.count_unnotified] = lambda: groups
        assert scrape(api)["canopsis_alarms_unnotified"] == {(): 4}

    def test_partitions_without_a_worker_are_counted(self):
        api = working(chain=(*CHAIN[:1], Process("worker", ("Engine_alarm.00",), 4)))
        assert scrape(api)["canopsis_partitions_unread"] == {("worker",): 3}

    def test_metrics_from_an_unavailable_server_are_omitted(self):
        api = working()
        key = api.database.users
        api.database.away = "no primary"
        assert api.get("/metrics", "reader").status_code == 503, "nobody can be known by a key"
        api.database.away, api.database.users = "", key
        api.broker.away = "Connection refused"
        metrics = scrape(api)
        assert metrics["canopsis_server_up"] == {("mongodb",): 1, ("rabbitmq-server",): 0}
        assert "canopsis_queue_messages" not in metrics

    def test_open_alarms_are_counted_at_most_every_ten_seconds(self, monkeypatch):
        api = working()
        scrape(api)
        api.database.unsent = 3
        assert scrape(api)["canopsis_notifications_waiting"] == {(): 0}
        monkeypatch.setattr(readiness, "COUNTS_TTL", 0.0)
        assert scrape(api)["canopsis_notifications_waiting"] == {(): 3}

    def test_metrics_require_authentication_and_an_enabled_service(self):
        assert working().get("/metrics", None).status_code == 401
        off = working(services=frozenset())
        assert off.get("/metrics", "reader").status_code == 404


class TestShipped:
    """The files in ``docs/prometheus`` use only metrics that exist."""

    def test_manual_documents_every_metric(self):
        text = (DOCS / "health.md").read_text()
        for figure in METRICS:
            labels = ", ".join(f"`{label}`" for label in figure.labels)
            assert f"| `{figure.metric}` | {figure.kind} | {labels} | {figure.description} |" in text

    @pytest.mark.parametrize("name", ["rules.yml", "dashboard.json"])
    def test_shipped_promql_expressions_use_only_exported_metrics(self, name):
        text = (DOCS / "prometheus" / name).read_text()
        metric_names = set(re.findall(r"\bcanopsis_[a-z_]+", "\n".join(_expressions(yaml.safe_load(text)))))
        assert metric_names
        assert metric_names <= LABELS.keys()

    def test_dashboard_is_valid_json_with_unique_panel_ids(self):
        dashboard = json.loads((DOCS / "prometheus" / "dashboard.json").read_text())
        assert dashboard["uid"] == "canopsis"
        assert len({panel["id"] for panel in dashboard["panels"]}) == len(dashboard["panels"])


def _expressions(found: Any) -> list[str]:
    if isinstance(found, dict):
        own = [found["expr"]] if "expr" in found else []
        return own + [expression for value in found.values() for expression in _expressions(value)]
    return [expression for value in found for expression in _expressions(value)] if isinstance(found, list) else []
