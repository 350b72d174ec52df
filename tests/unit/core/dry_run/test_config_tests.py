"""The tests that users keep beside their configuration. ``tests/unit/cli`` runs them from files."""

from dataclasses import replace

import pytest

from canopsis.core.dry_run.config_tests import find_failures, parse_test
from canopsis.core.dry_run.scenario import TimedEvent
from canopsis.core.dry_run.timeline import DryRunInput, run_dry
from canopsis.errors import InputError
from tests.support.replay import build_stored
from tests.unit.core.replay.past import PEOPLE, RULE, START, build_check

TEST = {"name": "outage", "at": "2030-01-07 12:00", "alerts": [{"labels": {"instance": "web"}}], "paged": ["Ann"]}


@pytest.fixture
def configuration():
    stored = build_stored(*PEOPLE, RULE, since=START)
    return replace(stored, read_names=lambda kind: stored.documents.get(kind, {})).unchanged


def list_failures(document, configuration, *components):
    test = parse_test(document, configuration)
    events = [TimedEvent(START, build_check(0, component=component).event) for component in components]
    result = run_dry(configuration, DryRunInput(start=test.start, duration=test.seconds, events=events))
    return list(find_failures(test, result, configuration.directory))


@pytest.mark.parametrize(
    ("document", "field"),
    [
        pytest.param("outage", "test", id="not an object"),
        pytest.param(TEST | {"alerts": []}, "alerts", id="no alert"),
        pytest.param(TEST | {"not_paged": ["alarm:team"]}, "not_paged[0].to", id="recipient that depends on the alarm"),
        pytest.param(TEST | {"not_paged": [{"after": "10m", "within": "5m"}]}, "not_paged[0].within", id="no time"),
    ],
)
def test_a_configuration_test_that_could_check_nothing_is_rejected(configuration, document, field):
    with pytest.raises(InputError) as error:
        parse_test(document, configuration)
    assert error.value.field == field


def test_a_page_sent_by_a_rule_does_not_count_as_a_fallback_page(configuration):
    document = TEST | {"paged": [{"to": "Ann", "fallback": True}]}
    assert list_failures(document, configuration, "web") == ["Expected a fallback page to Ann, but there is none."]


def test_an_alert_that_a_filter_drops_does_not_fail_a_test():
    drop = {"kind": "event-filter", "id": "lab", "type": "drop", "pattern": {"component": "lab"}}
    stored = build_stored(*PEOPLE, RULE, drop, since=START)
    assert list_failures(TEST | {"paged": [], "nobody_else": True}, stored.unchanged, "lab") == []
