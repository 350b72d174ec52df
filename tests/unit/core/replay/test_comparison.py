"""A replay compares the pages of today's configuration with those of a draft, by recipient and by problem."""

import pytest

from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.replay.comparison import compare
from canopsis.core.replay.playback import PlayedPage
from canopsis.core.replay.report import MAX_PAGES_OF_PROBLEM, ReplayLoad
from canopsis.core.reports.report_settings import default_settings
from canopsis.core.schedules.schedule import Period
from tests.support.replay import build_stored
from tests.unit.core.replay.past import DAY, HOUR, PEOPLE, RULE, START, build_alarm, build_draft, format_time, play

MIDNIGHT = 12 * HOUR
REMINDING_RULE = RULE | {"repeat": "25m"}
ESCALATION = {"escalate": [{"after": "10m", "to": ["contact:bob"]}]}
CHAT = {"kind": "receiver", "id": "chat", "notifier": "webhook"}


def replay(draft, *, rule=RULE, alarms=None, sent=(), span=(0, DAY)):
    """Replay a draft. By default, the past is one alarm that lasts an hour."""
    stored, alarms = build_stored(*PEOPLE, CHAT, rule, since=START), alarms or [build_alarm()]
    before, after = play(stored.unchanged, alarms), play(stored.with_draft(draft), alarms)
    return compare(before, after, sent=sent, span=Period(START + span[0], START + span[1]), settings=default_settings())


@pytest.mark.parametrize(
    ("before", "after", "differences"),
    [
        (RULE, RULE | {"description": "Reworded"}, {}),
        (RULE, RULE | {"enabled": False}, {"nobody_paged": 1}),
        (RULE | {"enabled": False}, RULE, {"newly_paged": 1}),
        (RULE, RULE | {"to": ["contact:bob"]}, {"other_people": 1}),
        (REMINDING_RULE, RULE, {"fewer_pages": 1}),
        (RULE, REMINDING_RULE, {"more_pages": 1}),
        (RULE, RULE | {"after": "5m"}, {"other_times": 1}),
        pytest.param(RULE, RULE | {"to": ["ann-phone"]}, {}, id="the same person through her receiver"),
    ],
)
def test_a_problem_is_classified_by_how_its_pages_differ(before, after, differences):
    assert replay(build_draft(after), rule=before).differences == differences


def test_a_problem_lists_its_pages_and_only_the_recipients_whose_pages_differ():
    comparison = replay(build_draft(RULE | ESCALATION), alarms=[build_alarm("web/disk", id="stored")])
    (problem,) = comparison.problems
    assert (problem.alarm_id, problem.name, problem.recipients) == ("stored", "web/disk", ["contact:bob"])
    assert [(page.t - START, page.name) for page in problem.before] == [(30, "Ann")]
    assert [(page.t - START, page.name) for page in problem.after] == [(30, "Ann"), (630, "Bob")]
    assert {row.name: row.problems for row in comparison.recipients} == {"Ann": 0, "Bob": 1}


def test_a_problem_counts_all_its_pages_but_lists_only_the_first():
    (problem,) = replay(build_draft(RULE | {"repeat": "2m"})).problems
    assert (problem.pages_after, len(problem.after), problem.after[0].t) == (30, MAX_PAGES_OF_PROBLEM, START + 30)


def test_lost_pages_come_first_with_what_holds_them_back_and_then_the_newest_problems():
    window = {"kind": "maintenance-window", "id": "work", "hosts": ["backup"], "reason": "Backup"}
    window |= {"start": format_time(0), "stop": format_time(2 * HOUR)}
    alarms = [build_alarm("backup"), build_alarm("older", opened=HOUR), build_alarm("newer", opened=2 * HOUR)]
    problems = replay(build_draft(window, RULE | ESCALATION), alarms=alarms).problems
    assert [(problem.name, problem.difference, problem.held_by, problem.held_detail) for problem in problems] == [
        ("backup", "nobody_paged", "maintenance", "Backup"),
        ("newer", "other_people", "", ""),
        ("older", "other_people", "", ""),
    ]


def test_an_alarm_that_only_the_draft_opens_has_no_id():
    rename = {"kind": "event-filter", "id": "www", "type": "change_entity", "pattern": {"component": "web"}}
    problems = replay(build_draft(rename | {"component": "www"})).problems
    assert [(problem.name, problem.alarm_id, problem.difference) for problem in problems] == [
        ("web", "web", "nobody_paged"),
        ("www", "", "newly_paged"),
    ]


def test_a_page_that_is_not_due_by_the_end_of_the_replay_is_neither_lost_nor_counted():
    comparison = replay(build_draft(RULE | {"after": "10m"}), span=(0, 60))
    (ann,) = comparison.recipients
    assert (comparison.differences, ann.before.pages, ann.after.pages) == ({"other_times": 1}, 1, 0)


def test_pages_from_before_the_replayed_days_are_not_compared():
    comparison = replay(build_draft(RULE | {"to": ["contact:bob"]}), span=(600, DAY))
    assert (comparison.recipients, comparison.problems) == ([], [])


def test_each_person_has_the_pages_and_nights_that_were_sent_and_those_of_both_configurations():
    alarms = [build_alarm("by-day"), build_alarm("short", MIDNIGHT, 300), build_alarm("long", MIDNIGHT + HOUR)]
    sent = [PlayedPage(START + 30, "ann-phone", "", "critical", "problem")]
    recipients = replay(build_draft(RULE | ESCALATION), alarms=alarms, sent=sent).recipients
    assert [(row.name, row.sent, row.before, row.after) for row in recipients] == [
        ("Bob", ReplayLoad(), ReplayLoad(), ReplayLoad(pages=2, nights=1)),
        ("Ann", ReplayLoad(pages=1), ReplayLoad(pages=3, nights=1), ReplayLoad(pages=3, nights=1)),
    ]


def test_people_are_listed_first_and_only_a_phone_disturbs_a_night():
    own_notifier = {"kind": "notification-rule", "id": "hook", "pattern": {"state": 2}, "notifier": "webhook"}
    pager = CHAT | {"id": "pager", "pager": True}
    draft = build_draft(RULE | {"to": ["chat", "contact:ann", "eve@example.org", "pager"]}, own_notifier, pager)
    recipients = replay(draft, alarms=[build_alarm(opened=MIDNIGHT)]).recipients
    assert [(row.id, row.name, row.is_person, row.after.nights) for row in recipients] == [
        ("eve@example.org", "eve@example.org", True, 0),
        ("pager", "pager", True, 1),
        ("contact:ann", "Ann", True, 1),
        ("chat", "chat", False, 0),
        ("rule:hook", "hook", False, 0),
    ]


def test_a_person_whom_the_draft_deletes_is_still_shown_by_name():
    deletion = ConfigDraft.of_item("contact", "ann", None)
    recipients = replay(ConfigDraft.combine([deletion, build_draft(RULE | {"to": ["contact:bob"]})])).recipients
    assert {row.name: (row.before.pages, row.after.pages) for row in recipients} == {"Ann": (1, 0), "Bob": (0, 1)}
