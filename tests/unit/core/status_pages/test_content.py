"""What a status page shows: measured states combined with published incidents."""

from datetime import date

import pytest

from canopsis.core.availability import Totals
from canopsis.core.schedules.schedule import Period
from canopsis.core.status_pages.content import build_row, group_rows, overall_condition, recent_incidents
from canopsis.core.status_pages.days import Day
from canopsis.core.status_pages.status_page import AffectedService, IncidentUpdate, PublicService

DAY = 86_400
SPANS = {date(1970, 1, 1 + index): Period(index * DAY, (index + 1) * DAY) for index in range(4)}
DAYS = [Day(day, "operational", Totals(up=DAY)) for day in SPANS]


def update(day, phase="identified", incident="i", **states):
    services = [AffectedService(business_service=name, state=state) for name, state in states.items()]
    texts = {"id": "u", "page": "p", "title": "Orders fail", "message": "We are on it.", "author": "ann"}
    return IncidentUpdate(incident=incident, phase=phase, created=day * DAY, services=services, **texts)


def incidents(*oldest_first, today=4):
    return recent_incidents(oldest_first[::-1], today * DAY)


def shop_row(*updates, measured="operational", group="", days=DAYS):
    shop = PublicService(business_service="shop", name="Shop", group=group)
    return build_row(shop, measured=measured, days=days, spans=SPANS, incidents=incidents(*updates))


def test_an_incident_is_shown_until_90_days_after_it_is_resolved():
    updates = update(0, incident="open"), update(9, "resolved", "old"), update(11, "resolved", "recent")
    assert [incident.latest.incident for incident in incidents(*updates, today=100)] == ["recent", "open"]


def test_a_resolved_incident_keeps_its_start_its_services_and_its_worst_state():
    [incident] = incidents(update(1, shop="outage"), update(2, wiki="degraded"), update(3, "resolved"))
    assert (incident.started, incident.service_ids, incident.impact) == (DAY, {"shop", "wiki"}, "outage")


@pytest.mark.parametrize(("measured", "shown"), [("operational", "degraded"), ("outage", "outage")])
def test_a_service_shows_the_worse_of_its_measured_and_published_states(measured, shown):
    assert shop_row(update(1, shop="degraded", wiki="outage"), measured=measured).condition == shown


def test_a_resolved_incident_colours_its_days_but_leaves_the_percentage_as_measured():
    row = shop_row(update(1.2, shop="outage"), update(1.5, shop="degraded"), update(2.5, "resolved", shop="degraded"))
    assert [day.condition for day in row.days] == ["operational", "outage", "degraded", "operational"]
    assert row.days[1].incidents == ("Orders fail",)
    assert (row.condition, row.availability) == ("operational", 100)


def test_a_day_that_is_not_measured_yet_has_no_data():
    assert shop_row(days=DAYS[:-1]).days[-1].condition == "no_data"


def test_groups_keep_their_order_and_show_their_worst_state():
    groups = group_rows([shop_row(group="US"), shop_row(group="EU"), shop_row(group="US", measured="outage")])
    assert [(group.name, group.condition) for group in groups] == [("US", "outage"), ("EU", "operational")]


@pytest.mark.parametrize(
    ("measured", "phase", "banner"),
    [
        ("operational", "monitoring", "incident"),
        ("outage", "monitoring", "outage"),
        ("operational", "resolved", "operational"),
    ],
)
def test_the_banner_is_never_green_while_an_incident_is_open(measured, phase, banner):
    assert overall_condition([shop_row(measured=measured)], incidents(update(1, phase))) == banner


@pytest.mark.parametrize("published", [pytest.param(3, id="at midnight"), pytest.param(4, id="just now")])
def test_an_incident_published_today_colours_only_today(published):
    row = shop_row(update(published, shop="outage"))
    assert [day.condition for day in row.days[-2:]] == ["operational", "outage"]


@pytest.mark.parametrize(
    ("phases", "days"),
    [
        pytest.param("identified monitoring resolved", 2, id="resolved"),
        pytest.param("identified resolved resolved", 1, id="reviewed later"),
        pytest.param("identified resolved identified resolved", 3, id="reopened"),
    ],
)
def test_an_incident_lasts_until_it_is_resolved_for_good(phases, days):
    [incident] = incidents(*(update(day, phase) for day, phase in enumerate(phases.split(), start=1)))
    assert incident.duration == days * DAY


@pytest.mark.parametrize(("days", "since"), [(DAYS[2:], date(1970, 1, 3)), (DAYS, None), ([], None)])
def test_only_a_service_with_a_shorter_history_says_since_when_it_is_measured(days, since):
    assert shop_row(days=days).measured_since == since
