"""The reason that the safety check gives for a listed alarm."""

import pytest

from canopsis.core.alarms.alarm import SYSTEM, UnnotifiedMark
from canopsis.core.notifications.rule import KIND
from canopsis.core.notifications.why.diagnosis import diagnose, index_failing_problems
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.core.safety_check import Diagnosis, MissedAlarm
from tests.support.critical_alarms import BEGAN, critical_alarm, grouped_under, step
from tests.unit.core.notifications.paging.site import Site
from tests.unit.core.notifications.paging.site import rule as paging_rule

NOW = BEGAN + 900
PAGE = {"to": ["chat"]}
HOOK = {"notifier": "slack"}


def diagnosis(*rules, alarm=None, cause=None, **options):
    documents = [{"id": f"r{index}", "pattern": {"state": 2}} | rule for index, rule in enumerate(rules)]
    rule_set = build_rule_set(KIND, documents, {})
    assert not rule_set.refused
    missed = MissedAlarm(alarm or critical_alarm(), cause, BEGAN)
    return diagnose(missed, rules=rule_set, escalations=(), now=NOW, **options)


def diagnosis_on(site, name, *, critical_since):
    """Return the diagnosis of an alarm of a running site, as if no message about it had been delivered."""
    missed = MissedAlarm(site.alarms[name], None, critical_since)
    decision = site.decide()
    problems = index_failing_problems([decision]).get(missed.key, ())
    return diagnose(missed, rules=site.rules, escalations=problems, now=site.now)


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        ({"nobody": True}, Diagnosis("nobody", "r0")),
        ({"notifier": "webhook"}, Diagnosis("feed", "r0")),
        (PAGE | {"on": ["ack"]}, Diagnosis("no_rule")),
        (PAGE | {"after": "1h"}, Diagnosis("young", "r0", until=BEGAN + 3600)),
        (PAGE | {"start": "2040-01-02T09:00:00Z"}, Diagnosis("off_hours", "r0", until=BEGAN + 3600)),
        (PAGE | {"stop": "2040-01-01T09:00:00Z"}, Diagnosis("off_hours", "r0")),
    ],
)
def test_alarm_that_no_rule_should_page_is_listed_without_being_a_fault(rule, expected):
    assert diagnosis(rule) == expected
    assert expected.only_listed


@pytest.mark.parametrize(
    ("rule", "reason"),
    [
        (PAGE | {"pattern": {"component": "web"}}, "no_rule"),
        ({"nobody": True, "start": "2040-01-02T09:00:00Z"}, "no_rule"),
        ({"notifier": "webhook"}, "feed"),
        (PAGE | {"on": ["statedec"]}, "idle"),
        (HOOK | {"start": "2040-01-02T08:01:00Z"}, "idle"),
    ],
)
def test_an_alarm_that_no_rule_pages_for_is_reported_on_a_site_that_pages_for_others(rule, reason):
    explanation = diagnosis(rule, PAGE | {"pattern": {"component": "web"}})
    assert (explanation.reason, explanation.only_listed) == (reason, False)


def test_a_rule_that_pages_nobody_does_not_excuse_the_missing_page_of_another_rule():
    assert diagnosis({"nobody": True}, PAGE).reason == "unseen"


def test_alarm_or_cause_marked_unnotified_is_diagnosed_as_unnotified():
    marked = critical_alarm(unnotified=UnnotifiedMark(BEGAN, "r0", "gap", "db"))
    assert diagnosis(PAGE, alarm=marked) == diagnosis(PAGE, cause=marked) == Diagnosis("unnotified", "r0")


def test_a_delay_rule_on_the_cause_does_not_excuse_a_missing_page():
    assert not diagnosis(PAGE, cause=critical_alarm("sw", pending_until=NOW + 60)).only_listed


@pytest.mark.parametrize("rule", [PAGE, PAGE | {"on": ["stateinc"]}, HOOK | {"on": ["opened"]}])
def test_an_alarm_that_its_matching_rule_never_processed_is_diagnosed_as_overdue(rule):
    explanation = diagnosis(rule, PAGE | {"after": "1h"})
    assert (explanation.reason, explanation.rule) == ("unseen", "r0")
    assert explanation.deadline < NOW


def test_a_page_that_the_log_shows_as_delivered_is_diagnosed_as_lost():
    site = Site(paging_rule())
    began = site.now
    site.check("db", 2)
    site.wait(900)
    explanation = diagnosis_on(site, "db", critical_since=began)
    assert (explanation.reason, explanation.deadline < site.now) == ("lost", True)


def test_a_rule_with_specific_triggers_owes_no_page_until_one_occurs():
    rule = PAGE | {"on": ["stateinc"]}
    assert diagnosis(rule, rules_saved_at={"r0": BEGAN + 1}).reason == "idle"
    assert diagnosis(rule, alarm=critical_alarm(steps=[step("stateinc", BEGAN, muted=True)])).reason == "idle"
    worsened = critical_alarm(steps=[step("stateinc", BEGAN - 60), step("stateinc", BEGAN)])
    assert diagnosis(HOOK | {"on": ["opened"]}, alarm=worsened).reason == "idle"


def test_the_delivery_deadline_starts_at_the_change_that_made_the_page_due():
    steps = [step("stateinc", BEGAN), step("pbhleave", NOW)]
    assert diagnosis(PAGE, alarm=critical_alarm(steps=steps)).deadline == NOW + 240
    assert diagnosis(PAGE | {"start": "2040-01-02T08:15:00Z"}).deadline == NOW + 240
    assert diagnosis(PAGE, rules_saved_at={"r0": NOW}).deadline == NOW + 240
    follower = critical_alarm(cause=grouped_under("sw"))
    assert diagnosis(PAGE, alarm=follower, cause=critical_alarm("sw", steps=steps)).deadline == NOW + 660


def test_a_follower_of_a_recovered_cause_is_not_overdue_before_its_time_to_report_has_passed():
    site = Site(paging_rule())
    began = site.now
    site.check("sw", 2)
    site.check("db", 2, parent="sw")
    site.wait(1800)
    site.check("sw", 0)
    assert diagnosis_on(site, "db", critical_since=began).deadline >= site.now + 360 + 240


def test_a_long_delay_counts_from_the_start_of_the_problem_if_its_check_was_held_up():
    site = Site(paging_rule(after="20m"))
    began = site.now
    site.check("db", 2)
    site.wait(900)
    explanation = diagnosis_on(site, "db", critical_since=began - 3600)
    assert (explanation.reason, explanation.until) == ("young", pytest.approx(began + 1200, abs=1))


def test_alarm_older_than_outbox_retention_is_diagnosed_as_expired():
    assert diagnosis(PAGE, messages_kept_since=BEGAN) == Diagnosis("expired", "r0")


def test_a_rule_that_a_final_one_skips_is_not_expected_to_page():
    final = {"priority": 10, "final": True}
    assert diagnosis(final | {"nobody": True}, PAGE) == Diagnosis("nobody", "r0")
    waiting = diagnosis(final | PAGE | {"after": "2h"}, PAGE)
    assert (waiting.reason, waiting.rule, waiting.only_listed) == ("young", "r0", True)


def test_an_otherwise_rule_is_expected_to_page_only_for_what_is_left_over():
    otherwise = PAGE | {"otherwise": True}
    assert diagnosis({"nobody": True}, otherwise) == Diagnosis("nobody", "r0")
    left_over = diagnosis(PAGE | {"pattern": {"state": 1}}, otherwise)
    assert (left_over.reason, left_over.rule) == ("unseen", "r1")


def test_an_alarm_about_canopsis_itself_is_reported_even_on_a_site_without_rules():
    full_disk = critical_alarm(connector=SYSTEM, connector_name="forecasts")
    assert diagnosis(alarm=full_disk) == Diagnosis("no_rule", deadline=BEGAN)
    assert diagnosis().only_listed
