"""The effect of a change, as ``canopsis config plan`` prints it."""

import pytest

from canopsis.core.notifications.messages.wording import format_time
from canopsis.core.paging_effect.result import (
    AlertRoutingChange,
    OnCallChange,
    PagedRecipient,
    PagingEffect,
    PagingGap,
    UncoveredHours,
)
from canopsis.core.paging_effect.text import describe_effect

# The text has the local time of the host.
FIRST_HOUR = f"from {format_time(0, None)} to {format_time(3600, None)}"


def alert_change(**fields):
    defaults = {"is_loss": False, "names": ["Down"], "has_more_names": False, "states": [2], "teams": [], "alarms": 0}
    return AlertRoutingChange(**defaults | {"before": [PagedRecipient("Ann")], "after": []} | fields)


def test_mistyped_tag_is_shown_as_in_the_manual():
    duty = OnCallChange(kind="notification-rule", id="web", name="web", before=["Ann"], after=["Ann"])
    recipients = [PagedRecipient("Ann"), PagedRecipient("Eve", delay=900)]
    loss = alert_change(is_loss=True, names=["Down", "Slow"], states=[1, 2], alarms=312, before=recipients)

    assert list(describe_effect(PagingEffect(on_call=[duty], alerts=[loss], alarms_checked=400))) == [
        "On call now:",
        "    rule web: Ann",
        "Alerts that lose their last person:",
        "  ! Down, Slow (warning, critical; 312 alarms)",
        "      Ann, Eve after 15m → nobody",
    ]


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        (None, ["Ann", "Bob"], "Ann, Bob"),
        (["Ann"], ["Bob"], "Ann → Bob"),
        (["Ann"], [], "Ann → nobody"),
        ([], ["Bob"], "nobody → Bob"),
    ],
)
def test_person_on_call_has_an_arrow_only_if_somebody_else_was_on_call(before, after, expected):
    duty = OnCallChange(kind="rota", id="web", name="Web", before=before, after=after)

    assert f"    rota Web: {expected}" in describe_effect(PagingEffect(on_call=[duty]))


def test_only_new_gaps_are_marked():
    twice_more, once = UncoveredHours(0, 3600, later=2), UncoveredHours(0, 3600)
    gaps = [
        PagingGap(kind="notification-rule", id="teams", name="teams", team="Databases", hours=twice_more, is_new=True),
        PagingGap(kind="rota", id="dba", name="DBA", hours=once, is_new=False),
    ]

    assert list(describe_effect(PagingEffect(gaps=gaps))) == [
        "Hours with nobody, in the next 14 days:",
        f"  ! rule teams for the team Databases: {FIRST_HOUR}, and 2 more times (new)",
        f"    rota DBA: {FIRST_HOUR}",
        "No alerts were tried, because there are no alarms from the last 30 days.",
    ]


def test_losses_come_before_the_alerts_that_change_hands():
    handover = alert_change(has_more_names=True, teams=["Shop"], after=[PagedRecipient("Bob")])
    loss = alert_change(is_loss=True, after=[PagedRecipient("Eve", is_fallback=True)], hours=UncoveredHours(0, 3600))

    assert list(describe_effect(PagingEffect(alerts=[handover, loss]))) == [
        "Alerts that lose their last person:",
        "  ! Down (critical)",
        "      Ann → Eve as the fallback",
        f"      {FIRST_HOUR}",
        "Alerts that change hands:",
        "    Down and more (critical; team Shop)",
        "      Ann → Bob",
    ]


@pytest.mark.parametrize(
    ("effect", "expected"),
    [
        (PagingEffect(), []),
        (PagingEffect(alarms_checked=4), ["No alert of the last 30 days changes hands (4 alarms)."]),
        (PagingEffect(is_complete=False), ["There was too much to check, so more alerts or hours may be affected."]),
    ],
)
def test_effect_without_findings_says_how_much_was_checked(effect, expected):
    assert list(describe_effect(effect)) == expected
