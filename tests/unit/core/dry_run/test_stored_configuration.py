"""The stored configuration of a site is compiled for dry runs, as it is or with a draft."""

from dataclasses import replace
from math import inf

import pytest

from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.dry_run.scenario import TimedEvent
from canopsis.core.dry_run.timeline import DryRunInput, run_dry
from canopsis.core.on_call import rota
from canopsis.core.schedules.schedule import Period
from tests.support.replay import build_stored
from tests.unit.core.replay.past import DAY, HOUR, PEOPLE, RULE, START, build_check, build_draft, format_time

DROP = {"kind": "event-filter", "id": "web", "type": "drop", "pattern": {"component": "web"}}
DBA = {"kind": "team", "id": "dba", "name": "Databases", "members": ["ann"]}
OPS = {"kind": "team", "id": "ops", "name": "Operations", "members": ["bob"]}


def build_site(*items):
    stored = build_stored(*PEOPLE, *items, since=START)
    return replace(stored, read_names=lambda kind: stored.documents.get(kind, {}))


def list_paged(configuration):
    """Return the people who are paged if the host ``web`` fails."""
    check = build_check(0)
    result = run_dry(configuration, DryRunInput(start=START, duration=60, events=[TimedEvent(check.at, check.event)]))
    return [message.person for message in result.messages]


def test_a_changed_table_applies_to_the_stored_filter_that_reads_it():
    lookup = {"type": "lookup", "table": "hosts", "key": "{{ component }}", "fields": {"team": "team"}}
    table = {"kind": "table", "id": "hosts", "rows": {"web": {"team": "ann"}}}
    site = build_site(RULE | {"to": ["alarm:team"]}, table, DROP | {"type": "enrich", "actions": [lookup]})
    draft = build_draft(table | {"rows": {"web": {"team": "bob"}}})
    assert (list_paged(site.with_draft(draft)), list_paged(site.unchanged)) == (["Bob"], ["Ann"])


def test_stored_events_pass_only_the_filters_of_the_draft():
    site = build_site(RULE, DROP)
    assert list_paged(site.unchanged) == []
    assert list_paged(site.without_filters().unchanged) == ["Ann"]
    assert list_paged(site.without_filters().with_draft(build_draft(DROP))) == []


def test_a_draft_changes_the_recipients_only_of_its_own_configuration():
    site = build_site(RULE | {"to": ["team:dba"]}, DBA)
    draft = build_draft(DBA | {"members": ["bob"]})
    assert (list_paged(site.with_draft(draft)), list_paged(site.unchanged)) == (["Bob"], ["Ann"])


def test_an_invalid_stored_recipient_is_left_out():
    site = build_site({"kind": "contact", "id": "damaged", "to": 5})
    assert site.unchanged.directory.contacts.keys() == {"ann", "bob"}


def test_a_rota_keeps_only_the_overrides_of_the_simulated_time():
    overrides = [
        {"contact": "bob", "start": format_time(day * DAY - HOUR), "stop": format_time(day * DAY + HOUR)}
        for day in (-1, 0, 2)
    ]
    site = build_site(
        {"kind": "rota", "id": "ops", "members": ["ann"], "start": format_time(-7 * DAY)} | {"overrides": overrides}
    )
    rotas = replace(site, span=Period(START, START + DAY)).parse_items(rota.KIND, ConfigDraft())
    assert [override.start.timestamp() for override in rotas["ops"].overrides] == [START - HOUR]


@pytest.mark.parametrize(
    ("draft", "ids_by_name"),
    [
        pytest.param(
            build_draft(DBA | {"name": "Storage"}),
            {"Storage": ["dba"], "Databases": ["dba"], "Operations": ["ops"]},
            id="a renamed team keeps its former name",
        ),
        pytest.param(
            build_draft(DBA | {"id": "net", "name": "Network"}),
            {"Network": ["net"], "Databases": ["dba"]},
            id="a new team",
        ),
        pytest.param(
            ConfigDraft(items={("team", "dba"): None}),
            {"dba": [], "Databases": [], "Operations": ["ops"]},
            id="a deleted team",
        ),
        pytest.param(
            ConfigDraft(items={("team", "dba"): None}, successors={("team", "dba"): "ops"}),
            {"dba": ["ops"], "Databases": ["ops"], "Operations": ["ops"]},
            id="a successor takes over the names",
        ),
        pytest.param(
            ConfigDraft(successors={("contact", "dba"): "ops"}),
            {"Databases": ["dba"]},
            id="the successor of a contact changes no team",
        ),
    ],
)
def test_a_team_is_found_by_the_names_that_it_has_after_the_draft(draft, ids_by_name):
    teams = build_site(DBA, OPS).with_draft(draft).names.of("team")
    assert {name: teams.find(name) for name in ids_by_name} == ids_by_name


@pytest.mark.parametrize(
    ("existed", "now", "muted"),
    [
        pytest.param((-inf, inf), 0, (100, 900), id="always there"),
        pytest.param((300, inf), 0, (300, 900), id="created after its start"),
        pytest.param((0, 600), 0, (100, 600), id="deleted before its end"),
        pytest.param((0, 600), 600, None, id="already deleted"),
        pytest.param((0, 50), 0, None, id="deleted before its start"),
        pytest.param((1000, inf), 0, None, id="created after its end"),
    ],
)
def test_a_window_mutes_only_while_it_existed(existed, now, muted):
    window = {"id": "work", "hosts": ["web"], "start": format_time(100), "stop": format_time(900)}
    site = replace(build_site(), windows=[(window, Period(START + existed[0], START + existed[1]))])
    (compiled,) = site.unchanged.timing.windows.rules
    expected = None if muted is None else Period(START + muted[0], START + muted[1])
    assert compiled.schedule.next(START + now) == expected
