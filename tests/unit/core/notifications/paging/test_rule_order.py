"""A `final` rule takes an alert from later rules, and an `otherwise` rule gets the alerts that are left over."""

import pytest

from canopsis.core.notifications.rule import KIND
from canopsis.core.rules.rule_set import build_rule_set
from tests.unit.core.notifications.paging.site import ANN, ANY_STATE, DAY, HOUR, MINUTE, MONDAY, WEB, Site, rule

LAB = {"tags": "env:lab"}
IN_LAB = {"tags": ["env:lab"]}
DROP_LAB = {"id": "lab", "priority": 10, "final": True, "pattern": LAB, "nobody": True}
REST = {"id": "rest", "otherwise": True, "to": ["boss"], "repeat": "never"}


def final(name="first", **fields):
    return rule(name, **{"priority": 10, "final": True, "pattern": LAB, "to": ["room"]} | fields)


def paged(site, seconds=10):
    return sorted(entry.receiver for entry, _ in site.take_pages(seconds))


@pytest.mark.parametrize(
    ("rules", "receivers"),
    [
        pytest.param([final(), rule()], ["room"], id="the first match wins"),
        pytest.param([final(final=False), rule()], ["pager", "room"], id="without final, both apply"),
        pytest.param([final(pattern={"tags": "x"}), rule()], ["pager"], id="the final rule does not match"),
        pytest.param([final(enabled=False), rule()], ["pager"], id="the final rule is disabled"),
        pytest.param([final(priority=200), rule()], ["pager", "room"], id="an earlier rule applies"),
        pytest.param([final("a", priority=100), rule("z")], ["pager", "room"], id="equal priorities apply together"),
        pytest.param([final(), rule(on=["stateinc"])], ["room"], id="a later rule without opened"),
        pytest.param([DROP_LAB, rule(), REST], [], id="dropped on purpose"),
        pytest.param([DROP_LAB | {"final": False}, rule()], ["pager"], id="nobody alone stops no rule"),
        pytest.param([REST], ["boss"], id="otherwise alone"),
        pytest.param([REST | {"priority": 0}, rule()], ["pager"], id="otherwise comes last"),
        pytest.param([REST, DROP_LAB | {"final": False}], [], id="nobody replaces otherwise"),
        pytest.param([REST | {"pattern": {"state": 1}}], [], id="otherwise with conditions"),
        pytest.param([REST, final(otherwise=True)], ["room"], id="otherwise rules have an order"),
        pytest.param([REST, rule(on=["assign"])], ["boss"], id="a report of actions handles no problem"),
        pytest.param([REST, rule(on=["statedec"])], ["boss"], id="a rule that has not begun handles none"),
        pytest.param([REST, rule(stop="2020-01-01T00:00:00Z")], ["boss"], id="an expired rule handles none"),
        pytest.param([REST, rule(to=[], notifier="log")], ["boss"], id="a feed handles none"),
    ],
)
@pytest.mark.parametrize("key", [{}, {"alert_fingerprint": "k"}], ids=["check", "alert"])
def test_the_order_decides_who_is_paged(rules, receivers, key):
    site = Site(*rules)
    site.check(**IN_LAB, **key)
    assert paged(site) == receivers


def test_a_skipped_rule_sends_no_update_and_no_resolution():
    site = Site(final(pattern={"state": 2}), rule(pattern={"component": "a"}), REST)
    site.check()
    site.wait(MINUTE)
    site.end()
    site.wait(HOUR)
    assert {entry.receiver for entry, _ in site.messages} == {"room"}


def test_an_otherwise_rule_sends_its_resolution():
    site = Site(final(), REST)
    site.check(state=1)
    assert paged(site) == ["boss"]
    assert site.end() == ["a resolve > boss"]


def test_feeds_and_reports_of_actions_are_never_skipped():
    site = Site(DROP_LAB, rule("feed", to=[], notifier="log"), rule("comments", on=["comment"]))
    site.check(**IN_LAB)
    assert site.direct == ["feed"]
    assert site.act("comment", output="seen") == ["a comment > pager"]


def test_a_dropped_alert_does_not_take_the_other_alerts_of_its_alarm():
    site = Site(DROP_LAB, rule())
    site.fire("test", **IN_LAB)
    assert site.pages() == []
    site.fire("real")
    assert site.pages() == [("pager", "real")]


def test_a_dropped_alert_does_not_take_the_alerts_that_it_is_merged_with():
    site = Site(DROP_LAB, rule())
    with site.sender_down():
        for number in range(270):
            site.fire(f"k{number}", tags=["env:prod" if number == 260 else "env:lab"])
    assert paged(site) == ["pager"]


def test_an_alert_s_team_label_routes_it_if_its_host_has_no_team():
    site = Site(final(pattern={"team": "web"}), rule(), REST)
    site.fire("k", team="web")
    assert paged(site) == ["room"]


def test_the_rule_of_an_alert_s_team_does_not_take_the_page_of_its_host_s_team():
    site = Site(final(pattern={"team": "web"}, to=[WEB]), rule(to=["alarm:team"]))
    site.check(team="ann", alert_fingerprint="k", alert_team="web")
    assert paged(site) == [ANN, WEB]


def test_an_alert_that_gets_worse_leaves_the_rule_that_dropped_it():
    site = Site(DROP_LAB | {"pattern": {"state": 1}}, rule(pattern=ANY_STATE))
    site.check(state=1)
    assert paged(site, HOUR) == []
    site.check(state=2)
    assert paged(site) == ["pager"]


def test_the_escalation_of_a_final_rule_goes_on_when_the_state_turns_unknown():
    site = Site(final(pattern={"state": 2}, escalate=[{"after": "15m", "to": ["boss"]}]))
    site.check()
    assert paged(site) == ["room"]
    site.check(state=3)
    assert "boss" in paged(site, 20 * MINUTE)


@pytest.mark.parametrize("pattern", [{"state": 2}, {"output": {"$regex": "full"}}], ids=["state", "text"])
def test_a_new_final_rule_ends_the_reminders_of_later_rules(pattern):
    reminding = rule(pattern=pattern, repeat="10m")
    site = Site(reminding)
    site.check(output="full", **IN_LAB)
    site.wait(MINUTE)
    site.check(state=3, output="full", **IN_LAB)
    assert paged(site) == ["pager"]
    site.use(DROP_LAB, reminding)
    assert paged(site, HOUR) == []


@pytest.mark.parametrize(
    "edit", [{"final": False}, {"priority": 200}, {"enabled": False}, {"pattern": {"tags": "x"}}], ids=str
)
def test_an_open_alarm_pages_once_an_edit_stops_dropping_it(edit):
    site = Site(DROP_LAB, rule())
    site.check(**IN_LAB)
    assert paged(site, HOUR) == []
    site.use(DROP_LAB | edit, rule())
    assert paged(site) == ["pager"]


def test_a_final_rule_keeps_an_alert_until_its_hours():
    site = Site(final(hours=["Mon-Fri 09:00-18:00"]), rule(), REST, now=MONDAY - DAY)
    site.check(**IN_LAB)
    assert paged(site, DAY - MINUTE) == []
    assert paged(site, 2 * MINUTE) == ["room"]


@pytest.mark.parametrize(("now", "receivers"), [(MONDAY + HOUR, ["room"]), (MONDAY + 12 * HOUR, ["boss"])])
def test_final_rules_of_one_priority_share_day_and_night(now, receivers):
    day, night = final("day", hours=["09:00-18:00"]), final("night", hours=["18:00-09:00"], to=["boss"])
    site = Site(day, night, rule(), now=now)
    site.check(**IN_LAB)
    assert paged(site) == receivers


def test_the_timeout_of_a_skipped_rule_does_not_end_an_acknowledgement():
    site = Site(final(), rule(ack_timeout="5m"))
    site.check(**IN_LAB)
    site.act("ack")
    site.wait(HOUR)
    assert site.alarm.ack is not None


@pytest.mark.parametrize(
    ("document", "field", "words"),
    [
        (final(to=[], notifier="log"), "final", "has a notifier"),
        (final(on=["stateinc"]), "final", "lacks opened"),
        (final(stop="2040-01-01T00:00:00Z"), "final", "turn the rule off"),
        (DROP_LAB | {"hours": ["18:00-09:00"]}, "final", "only during its hours"),
        (REST | {"on": ["assign"]}, "otherwise", "only actions"),
        (REST | {"otherwise": False}, "pattern", "otherwise: true"),
    ],
)
def test_a_rule_that_could_lose_the_alerts_that_it_takes_is_rejected(document, field, words):
    (error,) = build_rule_set(KIND, [document], {}).refused
    assert error.field == field
    assert words in str(error)


DROP_TWINS = DROP_LAB | {"pattern": {"has_critical_twin": True}}


def report_volume(site, severity, *, is_firing=True, volume="data"):
    labels = {"alertname": "VolumeFull", "volume": volume, "severity": severity}
    state = {"warning": 1, "critical": 2}[severity] if is_firing else 0
    site.fire(f"{volume} {severity}", state, alert_labels=labels, tags=[f"severity:{severity}"])


def build_twin_site(**options):
    return Site(DROP_TWINS, rule(), rule("warnings", pattern={"state": 1}, to=["room"]), **options)


@pytest.mark.parametrize("severities", [("warning", "critical"), ("critical", "warning")])
def test_a_rule_can_drop_a_warning_for_as_long_as_its_critical_twin_fires(severities):
    site = build_twin_site()
    for severity in severities:
        report_volume(site, severity)
    assert paged(site, HOUR) == ["pager"]
    report_volume(site, "critical", is_firing=False)
    assert paged(site) == ["room"]


def test_a_critical_alert_with_other_labels_is_no_twin():
    site = build_twin_site()
    report_volume(site, "critical", volume="logs")
    report_volume(site, "warning")
    assert paged(site) == ["pager", "room"]


def test_a_critical_alert_in_maintenance_is_no_twin():
    times = {"start": "2030-01-07T08:00:00Z", "stop": "2030-01-07T10:00:00Z"}
    site = build_twin_site(windows=[{"id": "work", "pattern": {"tags": "severity:critical"}} | times])
    report_volume(site, "critical")
    report_volume(site, "warning")
    assert paged(site) == ["room"]
