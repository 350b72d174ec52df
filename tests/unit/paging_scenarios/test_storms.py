"""Scenarios in which the worker opens alarms as followers, as it does in a storm."""

import pytest

from tests.paging_simulator.oracle import check_day
from tests.paging_simulator.runner import run_days, simulate
from tests.paging_simulator.scenario import CRITICAL, UNKNOWN, Channel, GroupingLag, Host, Report, Rule
from tests.paging_simulator.storm_days import generate_storm_day
from tests.paging_simulator.timeline import format_timeline
from tests.unit.paging_scenarios.playing import at, build_day


@pytest.mark.parametrize("ladders", [{}, {"alice": (Channel("alice-push"),)}], ids=["address", "channels"])
def test_the_page_about_a_worse_follower_counts_it_although_grouping_is_behind(ladders):
    day = build_day(
        Report(at("17:54:59.9"), "db", UNKNOWN),
        GroupingLag(at("18:02:39"), at("18:03:28")),
        Report(at("18:02:42.2"), "db/sql", CRITICAL),
        rules=(Rule("rule0", to=("rota:ops",)),),
        hosts=(Host("db", parent="sw2", team="dba"),),
        ladders=ladders,
    )
    observations = simulate(day, "storm")
    violations = check_day(day, observations)
    assert violations == [], format_timeline(day, observations, violations)


@pytest.mark.full
def test_generated_storms_keep_the_guarantee_and_covered_followers_get_the_notices_of_the_stages():
    summary = run_days(range(200_000_000, 200_000_040), "storm", generate_storm_day)
    assert summary.violations == {}, "replay one with: python -m tests.paging_simulator --storm --days 1 --seed SEED"
    assert summary.covered_followers >= 20, "these days no longer test covered followers"
