"""A replay counts the alarms that a rule would have silenced, and those that it would only have delayed."""

from dataclasses import replace

from canopsis.core.rules.rule import parse
from canopsis.core.suggestions.replay import KINDS, fields_needed
from tests.support.replay import build_stored
from tests.unit.core.suggestions.past import DAY, HOUR, MINUTE, alarm, at, replayer, step


def replay(rule, alarms, **options):
    return replayer().replay_rule(rule, alarms, **options)


CAUSE = {"alarm_id": "a", "name": "sw", "by": "parent", "detail": "sw", "via": "a"}


def outcome(kind, alarms, **fields):
    replay_outcome = replay(parse(KINDS[kind].struct, {"id": "r"} | fields), alarms)
    return sorted(x.name for x in replay_outcome.silenced_examples), sorted(
        x.name for x in replay_outcome.delayed_examples
    )


def test_delay_replay_counts_silenced_delayed_and_handled_alarms():
    alarms = [
        alarm("short", at(0), 100),
        alarm("acked", at(0), 100, acked=True),
        alarm("long", at(0), 400),
        alarm("cancelled", at(0), 100, state=2, resolved=at(0) + HOUR),
        alarm("grouped", at(0), 100, cause=CAUSE),
        alarm("other/disk", at(0), 100),
    ]
    rule = {"id": "r", "pattern": {"resource": None, "state": 2}, "problem_delay": "5m", "enabled": False}
    outcome = replay(parse(KINDS["delay-rule"].struct, rule), alarms)
    assert (outcome.silenced, outcome.pages_saved, outcome.silenced_but_handled, outcome.delayed) == (2, 2, 1, 2)


def test_delay_replay_adds_up_failures_until_five_minutes_of_ok():
    alarms = [
        alarm(name, at(0) + run * (80 + pause), 80)
        for name, pause in (("loop", 299), ("rare", 300))
        for run in range(2)
    ]
    assert outcome("delay-rule", alarms, pattern={"state": 2}, problem_delay="2m") == (
        ["loop", "rare", "rare"],
        ["loop"],
    )


def test_delay_replay_does_not_count_the_breaks_within_an_alarm():
    changes = [("stateinc", 2, 0), ("statedec", 0, 50), ("stateinc", 2, 100), ("statedec", 0, 150)]
    steps = [step(kind, state, at(0) + second) for kind, state, second in changes]
    alarms = [alarm("web", at(0), 150, steps=steps)]
    assert outcome("delay-rule", alarms, pattern={"state": 2}, problem_delay=101) == (["web"], [])
    assert outcome("delay-rule", alarms, pattern={"state": 2}, problem_delay=99) == ([], ["web"])


def test_a_future_weekly_window_is_simulated_on_past_alarms_at_the_same_local_time():
    alarms = [alarm("in", at(6, 4.1), MINUTE), alarm("outlasts", at(6, 4.5)), alarm("monday", at(7, 4.1), MINUTE)]
    times = {"start": "2026-06-07T04:00", "stop": "2026-06-07T05:00", "timezone": "Europe/Paris"}
    window = {"pattern": {"state": 2}, **times}
    assert outcome("maintenance-window", alarms, **window, rrule="FREQ=WEEKLY") == (["in"], ["outlasts"])
    assert outcome("maintenance-window", alarms, **window) == ([], [])


def test_a_simulated_grouping_silences_only_alarms_that_open_and_end_with_their_cause():
    alarms = [
        alarm("db1/postgres", at(0, 1)),
        alarm("ends-with-it/http", at(0, 1) + 10),
        alarm("outlives-it/http", at(0, 1) + 10, 2 * HOUR),
        alarm("came-first/http", at(0, 1) - 100),
        alarm("another-day/http", at(1)),
    ]
    rule = {"by": "cause", "cause": {"resource": "postgres"}, "pattern": {"resource": "http"}}
    assert outcome("grouping-rule", alarms, **rule) == (["ends-with-it/http"], ["outlives-it/http"])


def test_a_simulated_grouping_by_field_silences_all_alarms_but_the_first():
    alarms = [alarm(f"web{number}/http", at(0) + number, HOUR - number) for number in range(3)]
    silenced, delayed = outcome("grouping-rule", alarms, pattern={"state": 2}, by="field", same=["resource"])
    assert (silenced, delayed) == (["web1/http", "web2/http"], [])


def test_all_alarms_of_a_storm_but_the_first_are_silenced():
    alarms = [alarm(f"web{number}/http", at(0) + number, HOUR - number) for number in range(50)]
    rule = parse(
        KINDS["grouping-rule"].struct, {"id": "r", "pattern": {"state": 2}, "by": "field", "same": ["resource"]}
    )
    assert replay(rule, alarms).silenced == 49


def test_a_delay_saves_no_page_that_the_notification_rule_would_not_have_sent():
    alarms = [alarm("blip", at(0), 20), alarm("paged", at(1), 100)]
    rule = parse(KINDS["delay-rule"].struct, {"id": "r", "pattern": {"state": 2}, "problem_delay": "5m"})
    result = replay(rule, alarms)
    assert (result.silenced, result.pages_saved) == (2, 1)


def test_only_the_newest_alarms_are_replayed_and_the_result_says_so():
    alarms = [alarm(f"web{day}", at(day), 100) for day in range(5)]
    rule = parse(KINDS["delay-rule"].struct, {"id": "r", "pattern": {"state": 2}, "problem_delay": "5m"})
    result = replay(rule, alarms, limit=2)
    assert ([example.name for example in result.silenced_examples], result.replayed, result.concerned) == (
        ["web4", "web3"],
        2,
        5,
    )


def test_a_rule_simulation_requests_the_alarm_fields_that_the_rule_uses():
    rule = {"id": "r", "pattern": {"team": "net"}}
    assert fields_needed(parse(KINDS["delay-rule"].struct, rule | {"problem_delay": "5m"})) == {"team"}
    grouping = parse(KINDS["grouping-rule"].struct, rule | {"by": "field", "same": ["owner"]})
    assert fields_needed(grouping) >= {"team", "owner"}


def test_only_the_first_day_of_an_alarm_is_replayed_so_a_longer_one_never_counts_as_silenced():
    rule = {"kind": "notification-rule", "id": "all", "pattern": {"state": 2}, "repeat": "10h", "to": ["a@example.org"]}
    reminding = replace(replayer(), stored=build_stored(rule, since=at(0)))
    window = {"id": "r", "pattern": {"state": 2}, "start": "2026-03-02T00:00Z", "stop": "2026-03-09T00:00Z"}
    result = reminding.replay_rule(parse(KINDS["maintenance-window"].struct, window), [alarm("web", at(1), 3 * DAY)])
    # The first day has the page, and the reminders after 10 and 20 hours.
    assert (result.pages_saved, result.silenced, result.delayed) == (3, 0, 1)
