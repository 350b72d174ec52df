"""Which changes of planned work are announced, and who receives an update."""

from datetime import UTC, datetime

import pytest

from canopsis.core.schedules.schedule import Period
from canopsis.core.status_pages.announcements import WorkChange, announce_change, announce_update, compare_work
from canopsis.core.status_pages.planned_work import PlannedWork, next_work, upcoming_work
from canopsis.core.status_pages.status_page import AffectedService, IncidentUpdate, PublicService, StatusPage

DAY = 86_400


def work(day, **fields):
    return PlannedWork(window="w", period=Period(day * DAY, (day + 1) * DAY), services=["shop"], **fields)


@pytest.mark.parametrize(
    ("announced", "planned", "kinds"),
    [
        pytest.param([], [work(30)], [], id="too far ahead"),
        pytest.param([work(2)], [work(2, saved=1)], [], id="only internal fields were edited"),
        pytest.param([work(0)], [], [], id="ended early"),
        pytest.param([work(0)], [work(3)], ["work_changed"], id="postponed after its start"),
        pytest.param([work(-2)], [work(5, recurs=True)], ["work_planned"], id="next repeat"),
        pytest.param([work(2)], [work(9, recurs=True)], ["work_cancelled", "work_planned"], id="skipped repeat"),
    ],
)
def test_a_change_of_planned_work_is_announced_once(announced, planned, kinds):
    changes, known = compare_work(announced, planned, now=100)
    assert [change.kind for change in changes] == kinds
    assert compare_work(known, planned, now=200) == ([], known)


def test_the_same_work_on_several_hosts_is_shown_once_and_the_list_has_a_limit():
    page = StatusPage(id="p", title="P", services=[PublicService(business_service="shop", name="Shop")])
    start, stop = (datetime.fromtimestamp(timestamp, UTC) for timestamp in (0, 60))
    hourly = {"start": start, "stop": stop, "rrule": "FREQ=HOURLY", "business_services": ["shop"], "saved": 0}
    planned_work = upcoming_work(page, [hourly | {"id": "a"}, hourly | {"id": "b"}], now=0)
    assert [occurrence.period.start / 3600 for occurrence in planned_work] == list(range(20))


@pytest.mark.parametrize(("first", "recipients"), [(["web"], ["shop", "web"]), ([], [])])
def test_whoever_received_the_first_update_also_receives_the_last(first, recipients):
    texts = dict.fromkeys(("id", "page", "incident", "title", "message", "author"), "x")
    updates = [
        IncidentUpdate(
            phase="identified", created=at, services=[AffectedService(business_service=x) for x in ids], **texts
        )
        for at, ids in enumerate([first, ["shop"]])
    ]
    assert announce_update(updates[1], updates).services == recipients


def test_services_with_the_same_name_are_told_apart_by_their_group():
    services = [PublicService(business_service=region, name="API", group=region.upper()) for region in ("eu", "us")]
    assert StatusPage(id="p", title="P", services=services).names_of(["us"]) == "API (US)"


def test_postponed_work_is_announced_with_its_old_period():
    [change], _ = compare_work([work(2)], [work(3)], now=0)
    assert change.previous_period == work(2).period


def test_work_that_moves_to_another_service_is_queued_once_for_the_subscribers_of_both():
    on_wiki = PlannedWork(window="w", period=work(2).period, services=["wiki"])
    [change], _ = compare_work([work(2)], [on_wiki], now=0)
    first, after_crash = (announce_change(change, "p", now) for now in (0, 60))
    assert (first.services, change.previous_period) == (["shop", "wiki"], None)
    assert after_crash.id == first.id


def test_work_that_is_postponed_by_a_month_leaves_the_page_but_is_not_announced_as_cancelled():
    page = StatusPage(id="p", title="P", services=[PublicService(business_service="shop", name="Shop")])
    start, stop = (datetime.fromtimestamp(timestamp, UTC) for timestamp in work(32).period)
    windows = [{"id": "w", "start": start, "stop": stop, "business_services": ["shop", "internal"], "saved": 0}]
    assert upcoming_work(page, windows, now=0) == []
    [change], _ = compare_work([work(2)], next_work(page, windows, now=0), now=0)
    assert (change.kind, change.work) == ("work_changed", work(32))


def announcement_of_incident(incident):
    texts = dict.fromkeys(("id", "page", "title", "message", "author"), "x")
    update = IncidentUpdate(incident=incident, phase="identified", created=0, services=[], **texts)
    return announce_update(update, [update])


@pytest.mark.parametrize(("later_incident", "is_overtaken"), [("outage", True), ("other", False)])
def test_an_incident_update_is_obsolete_only_after_a_later_update_of_the_same_incident(later_incident, is_overtaken):
    queued = [announcement_of_incident(later_incident)]
    assert announcement_of_incident("outage").is_overtaken(queued, now=2 * DAY) is is_overtaken


def test_an_announcement_of_planned_work_is_obsolete_once_the_work_has_ended_or_is_cancelled():
    planned = announce_change(WorkChange("work_planned", work(2)), "p", now=0)
    cancelled = announce_change(WorkChange("work_cancelled", work(2)), "p", now=60)
    assert not planned.is_overtaken([announcement_of_incident("outage")], now=2.5 * DAY)
    assert planned.is_overtaken([], now=4 * DAY)
    assert planned.is_overtaken([cancelled], now=DAY)
