"""How an escalation goes on when the hours of its rule end."""

from tests.unit.core.notifications.paging.site import ANN, ANY_STATE, BOB, DAY, MINUTE, MONDAY, WEEK, Site, rule


def test_an_escalation_does_not_begin_again_where_two_periods_of_its_rule_touch():
    whole_days = {"start": "2030-01-01T00:00:00Z", "stop": "2030-01-02T00:00:00Z", "rrule": "FREQ=DAILY"}
    site = Site(rule(after=0, **whole_days))
    assert site.check() == ["a opened > pager"]
    assert site.wait(DAY) == []


def test_a_page_that_is_sent_after_the_hours_goes_to_the_person_on_call_and_the_last_shift_gets_an_update():
    until_handover = {"hours": ["Mon 08:00-09:00"], "timezone": "UTC"}
    site = Site(rule(after=0, pattern=ANY_STATE, to=["rota:ops"], **until_handover), now=MONDAY + WEEK - 10 * MINUTE)
    assert site.check(state=1) == [f"a opened > {ANN}"]
    with site.sender_down():
        site.check(state=2)
        site.wait(20 * MINUTE)
    assert site.wait(MINUTE) == [f"a stateinc > {ANN}", f"a opened > {BOB}"]
    assert site.last.subject.startswith("CRITICAL")
