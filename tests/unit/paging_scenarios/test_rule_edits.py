"""Rules that are edited while an alert fires."""

from tests.paging_simulator.scenario import CRITICAL, UNKNOWN, Act, Host, Report, Rota, Rule, SaveRule
from tests.unit.paging_scenarios.playing import assert_guarantee_holds, at


def test_an_unknown_alarm_stops_paging_when_its_rule_is_limited_to_critical():
    assert_guarantee_holds(
        Report(at("02:58:09.8"), "sw1-h3/http", UNKNOWN),
        Act(at("03:05:52.607"), "sw1-h3/http", "ack", on_cause=True),
        SaveRule(at("03:34:29.5"), Rule("rule0", to=("contact:alice",), states=(CRITICAL,))),
        Act(at("04:17:57.806"), "sw1-h3/http", "ackremove"),
        rules=(Rule("rule0", to=("rota:ops",)),),
        hosts=(Host("sw1-h3", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave",), 28800, hours=(at("06:00:00"), at("22:00:00"))),
        ),
    )
