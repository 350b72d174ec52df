"""A silence mutes only what it matches, and an alarm of another cluster or environment is no cause."""

import pytest

from tests.paging_simulator.scenario import CRITICAL, OK, GroupingLag, Host, Report, Rule, Window
from tests.unit.paging_scenarios.playing import assert_guarantee_holds, at, list_pages

SITE = {
    "rules": (Rule("page", to=("alarm:team",)),),
    "hosts": (Host("db1", parent="sw1", team="dba"), Host("web1", parent="sw2", team="web")),
}


def test_a_silence_on_a_host_check_does_not_mute_its_services():
    observations = assert_guarantee_holds(
        Window(at("09:55:00"), at("11:00:00"), matchers={"instance": "db1", "alertname": "db1"}),
        Report(at("10:00:00"), "db1", CRITICAL),
        Report(at("10:00:10"), "db1/sql", CRITICAL),
        Report(at("10:30:00"), "db1/sql", OK),
        Report(at("10:30:00"), "db1", OK),
        **SITE,
        paged=["10:00 dave-phone db1/sql"],
    )
    assert list_pages(observations) == [("dave-phone", "db1/sql")]


def test_a_silence_on_the_database_does_not_mute_what_needs_it():
    observations = assert_guarantee_holds(
        Window(at("09:55:00"), at("11:00:00"), matchers={"instance": "db1", "alertname": "sql"}),
        Report(at("10:00:00"), "db1/sql", CRITICAL),
        Report(at("10:00:10"), "web1/http", CRITICAL),
        Report(at("10:30:00"), "web1/http", OK),
        Report(at("10:30:00"), "db1/sql", OK),
        database="db1/sql",
        **SITE,
        paged=["10:00 web-chat web1/http"],
    )
    assert list_pages(observations) == [("web-chat", "web1/http")]


def test_a_silence_for_staging_does_not_mute_production():
    assert_guarantee_holds(
        Window(at("09:55:00"), at("11:00:00"), matchers={"env": "staging"}),
        Report(at("10:00:00"), "web1", CRITICAL, labels={"env": "staging"}),
        Report(at("10:00:10"), "web1/http", CRITICAL, labels={"env": "prod"}),
        Report(at("10:30:00"), "web1/http", OK, labels={"env": "prod"}),
        Report(at("10:30:00"), "web1", OK, labels={"env": "staging"}),
        **SITE,
        paged=["10:00 web-chat web1/http"],
    )


@pytest.mark.parametrize("label", ["cluster", "env"])
def test_a_window_on_a_host_of_staging_does_not_mute_a_service_of_production(label):
    assert_guarantee_holds(
        Window(at("09:55:00"), at("11:00:00"), "db1", host_only=True),
        Report(at("10:00:00"), "db1", CRITICAL, labels={label: "staging"}),
        Report(at("10:00:10"), "db1/sql", CRITICAL, labels={label: "prod"}),
        Report(at("10:30:00"), "db1/sql", OK, labels={label: "prod"}),
        Report(at("10:30:00"), "db1", OK, labels={label: "staging"}),
        **SITE,
    )


@pytest.mark.parametrize("returns_at", ["10:03:50", "10:04:30"])
def test_similar_alerts_that_end_during_a_silence_and_return_after_it_share_one_page(returns_at):
    hosts, returned = tuple(Host(f"web{number}", team="web") for number in range(3)), at(returns_at)

    def report_all(time, state):
        return [Report(time, f"{host.name}/pod", state) for host in hosts]

    observations = assert_guarantee_holds(
        *report_all(at("10:00:00"), CRITICAL),
        Window(at("10:02:45"), at("10:03:45"), matchers={"alertname": "pod"}),
        *report_all(at("10:03:20"), OK),
        GroupingLag(returned - 1, returned + 3),
        *report_all(returned, CRITICAL),
        *report_all(at("10:30:00"), OK),
        rules=(Rule("page", to=("rota:ops",), after=30),),
        hosts=hosts,
        groups_bursts=True,
    )
    assert len(list_pages(observations)) == 2
