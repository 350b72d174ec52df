"""A cause rule may leave its followers to the cause's own team, but only while that team has been reached."""

from tests.paging_simulator.scenario import (
    CRITICAL,
    OK,
    UNKNOWN,
    WARNING,
    Absence,
    Act,
    Channel,
    DisableUser,
    Host,
    Outage,
    Report,
    Rota,
    Rule,
    Step,
)
from tests.unit.paging_scenarios.playing import assert_guarantee_holds, at, list_pages

SITE = {
    "rules": (Rule("page", to=("alarm:team",)),),
    "hosts": (Host("db1", team="dba"), Host("web1", team="web")),
    "database": "db1/sql",
    "page_followers": False,
    "fallback": ("noc",),
}
REPORTS = (
    Report(at("10:00:00"), "db1/sql", CRITICAL),
    Report(at("10:00:01"), "web1/http", CRITICAL),
    Report(at("10:30:00"), "web1/http", OK),
    Report(at("10:30:00"), "db1/sql", OK),
)


def test_only_the_team_of_the_cause_is_paged():
    observations = assert_guarantee_holds(*REPORTS, **SITE, paged=["10:00 dave-phone db1/sql"])
    assert list_pages(observations) == [("dave-phone", "db1/sql")]


def test_the_team_of_a_follower_is_paged_if_that_of_the_cause_cannot_be_reached():
    outage = Outage(at("09:00:00"), at("11:00:00"), "dave-phone", rejects=True)
    observations = assert_guarantee_holds(
        outage, *REPORTS, **SITE, paged=["10:00 noc db1/sql", "10:00 web-chat web1/http"]
    )
    assert ("web-chat", "db1/sql") in list_pages(observations)


def test_informed_person_gets_no_resolution_in_their_next_shift():
    assert_guarantee_holds(
        Report(at("11:41:23.6"), "sw2-h0/sql", CRITICAL),
        Report(at("11:41:44.3"), "sw1-h2/http", CRITICAL),
        DisableUser(at("11:42:46.8"), "bob"),
        Act(at("11:45:30.537"), "sw2-h0/sql", "ack", on_cause=True, with_followers=True),
        Outage(at("11:57:56"), at("14:31:37"), "noc", False),
        Outage(at("11:57:56"), at("14:31:37"), "web-chat", True),
        Report(at("12:10:27.5"), "sw2-h0/sql", OK),
        Report(at("12:12:17.3"), "sw1-h2/http", OK),
        Absence(at("16:37:22"), at("19:06:20"), "dave"),
        rules=(Rule("rule1", to=("alarm:team",), ack_timeout=1200),),
        hosts=(Host("sw1-h2", parent="sw1", team="net"), Host("sw2-h0", parent="sw2", team="web")),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 14400), Rota("dba", ("dave",), 43200)),
        fallback=("noc",),
        database="sw2-h0/sql",
        page_followers=False,
        ladders={
            "carol": (Channel("carol-phone", states=(WARNING,)), Channel("carol-call", states=(CRITICAL, UNKNOWN)))
        },
        paged=["11:41 web-chat sw2-h0/sql"],
    )


def test_cancelled_follower_that_opens_again_is_still_left_to_its_cause():
    assert_guarantee_holds(
        Report(at("05:40:28.9"), "sw2-h0/sql", CRITICAL),
        Report(at("05:40:31.5"), "sw1-h3/http", CRITICAL),
        Act(at("05:42:47.916"), "sw1-h3/http", "cancel"),
        rules=(Rule("rule1", to=("contact:alice",), escalate=(Step(600, ("contact:alice", "contact:bob")),)),),
        hosts=(Host("sw1-h3", parent="sw1", team="web"), Host("sw2-h0", parent="sw2", team="web")),
        database="sw2-h0/sql",
        page_followers=False,
        paged=["05:40 alice-phone sw2-h0/sql", "05:50 bob@example.org sw2-h0/sql"],
    )


def test_handover_in_the_team_of_the_cause_does_not_page_the_teams_of_its_followers():
    assert_guarantee_holds(
        Report(at("08:33:30.2"), "sw2-h0/sql", CRITICAL),
        Report(at("08:33:40.8"), "sw1-h3/http", CRITICAL),
        Report(at("08:33:43.3"), "sw1-h1/http", CRITICAL),
        Absence(at("08:45:04"), at("10:06:00"), "dave", replacement="alice"),
        rules=(Rule("rule2", to=("alarm:team",)),),
        hosts=(
            Host("sw1-h1", parent="sw1", team="net"),
            Host("sw1-h3", parent="sw1", team="web"),
            Host("sw2-h0", parent="sw2", team="dba"),
        ),
        database="sw2-h0/sql",
        page_followers=False,
        paged=[
            "08:33 dave-phone sw2-h0/sql",
            "08:45 alice-phone sw2-h0/sql",
            "09:45 alice-phone sw2-h0/sql",
            "10:06 dave-phone sw2-h0/sql",
        ],
    )
