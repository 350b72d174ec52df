"""Sharing an alarm costs an alert nothing: events go through the alarm's lifecycle, routing and the rounds."""

import msgspec
import pytest

from canopsis.core import lifecycle
from canopsis.core.alarms import delay_rule
from canopsis.core.decoding.normalise import normalise
from canopsis.core.facts import KnownEntity
from canopsis.core.lifecycle.alert import alert_body
from canopsis.core.lifecycle.circumstances import AlarmContext, TimingRules
from canopsis.core.lifecycle.timers import due_events
from canopsis.core.maintenance import maintenance_window
from canopsis.core.notifications.paging import alert_clock
from canopsis.core.notifications.paging.routing import is_relevant, route_change
from canopsis.core.notifications.why.problem_state import derive_problem_state
from canopsis.core.rules.rule_set import build_rule_set
from tests.support.core_samples import RULES
from tests.unit.core.notifications.paging.test_pipeline import HOUR, MINUTE, SOURCE, TO_BOSS, Desk, rule

ANN, WEB = "ann@example.org", "web@example.org"
BY_TEAM = [rule(to=["alarm:team"])]
BY_TAG = [rule(team, pattern={"tags": f"team:{team}"}, to=[f"contact:{team}"]) for team in ("ann", "web")]
ANY_STATE = {"state": {"$gt": 0}}
EITHER_ROUTING = pytest.mark.parametrize("rules", [BY_TEAM, BY_TAG], ids=["one rule", "two rules"])


class Site:
    """One entity. ``pages`` lets time pass, and returns the new pages as (destination, texts)."""

    def __init__(self, *rules, team="", windows=(), delays=(), **directory):
        self.desk = Desk(*rules, **directory)
        timing = TimingRules(
            windows=build_rule_set(maintenance_window.KIND, windows, {}),
            delays=build_rule_set(delay_rule.KIND, delays, {}),
        )
        self.around = AlarmContext(timing, KnownEntity(team=team))
        self.alarm, self.feed, self.direct = None, [], []

    def fire(self, key, state=2, *, team="", **fields):
        of_team = {"alert_team": team, "tags": [f"team:{team}"]} if team else {}
        self._send({"alert_fingerprint": key, "state": state, "output": key} | of_team | fields)

    def act(self, action, **fields):
        self._send({"event_type": action, "author": "ann", "alarm_id": self.alarm.id} | fields)

    def apply_timers(self):
        for timer in due_events(self.alarm, RULES, self.desk.now) if self.alarm.open else ():
            self._apply(timer)

    def pages(self, seconds=10):
        desk, pages = self.desk, []
        for _ in range(seconds // 5):
            self.apply_timers()
            changes, self.feed, desk.messages = self.feed, [], []
            desk.round(*changes)
            for message in (message for message in desk.messages if message.is_page):
                snapshot = message.alert(self.alarm, desk.now)
                pages.append((message.destination, *snapshot["context"].get("ended_alerts", [snapshot["output"]])))
            desk.now += 5
        return sorted(pages)

    def _send(self, fields):
        self._apply(normalise(SOURCE | fields, self.desk.now))

    def _apply(self, event):
        desk = self.desk
        desk.events += 1
        event.event_id = f"e{desk.events}"
        change = lifecycle.apply(event, self.alarm, RULES, desk.now, around=self.around)
        if change is None:
            return
        self.alarm = desk.alarms[change.alarm.id] = change.alarm
        body = msgspec.json.decode(msgspec.json.encode(alert_body(change, event)))
        if is_relevant(event, body, desk.rules):
            windows = self.around.rules.windows
            routing = route_change(event, body, desk.rules, notified_by=(), now=desk.now, windows=windows)
            self.feed.append(routing.change)
            self.direct += [sender.rule.id for sender in routing.send_now]


def paged_site(*rules, team="", **fields):
    site = Site(*rules or [rule()])
    site.fire("a", team=team, **fields)
    assert len(site.pages(3 * MINUTE)) == 1
    return site


@pytest.mark.parametrize("keys", [("a", "b"), ("a", "a"), ("", "")])
def test_a_warning_that_turns_critical_leaves_its_window_and_matches_the_rule_for_critical(keys):
    window = {"id": "w", "pattern": {"tags": "severity:warning"}, "type": "pause"}
    site = Site(rule(pattern={"tags": "severity:critical"}), windows=[window])
    site.fire(keys[0], 1, tags=["severity:warning"])
    assert (site.pages(), site.alarm.maintenance.window) == ([], "w")
    site.fire(keys[1], 2, tags=["severity:critical"])
    assert site.pages() == [("pager", keys[1])]


def test_a_rule_does_not_combine_the_fields_of_two_alerts():
    site = Site(rule(pattern={"tags": "team:web", "state": 2}))
    site.fire("a", 1, team="web")
    site.fire("b", 2, team="ann")
    assert site.pages() == []


@EITHER_ROUTING
@pytest.mark.parametrize("action", ["comment", "ack", "snooze", "cancel"])
def test_another_teams_alert_pages_only_that_team(rules, action):
    site = paged_site(*rules, team="ann")
    site.act(action, output="mine")
    site.pages()
    site.fire("b", team="web")
    assert site.pages(MINUTE) == [(WEB, "b")]


@pytest.mark.parametrize(("label", "paged"), [("web", [ANN, WEB]), ("no such team", [ANN])])
def test_a_team_label_takes_no_page_away_from_the_team_of_the_host(label, paged):
    site = Site(*BY_TEAM, team="ann", fallback=["boss"])
    site.fire("a", team=label)
    assert site.pages() == [(address, "a") for address in paged]


@EITHER_ROUTING
def test_a_team_that_was_not_paged_yet_gets_one_page_after_another_teams_acknowledgement(rules):
    site = paged_site(*(document | TO_BOSS for document in rules), team="ann")
    site.fire("b", team="web")
    site.act("ack")
    assert site.pages(HOUR) == [(WEB, "b")]


def test_an_acknowledgement_before_the_first_page_covers_all_alerts_of_the_same_recipients():
    site = Site(rule())
    site.fire("a")
    site.fire("b")
    site.act("ack")
    assert site.pages(MINUTE) == []


def test_a_source_acknowledges_only_its_own_alert():
    site = Site(rule(**TO_BOSS))
    site.fire("a")
    site.fire("b")
    site.act("ack", alert_fingerprint="b")
    assert (site.pages(), site.alarm.ack) == ([("pager", "a")], None)
    site.fire("a", 0)
    assert (site.pages(HOUR), site.alarm.ack.author) == ([], "ann")


def test_the_acknowledgement_of_one_alert_expires():
    site = paged_site(*BY_TEAM, team="ann")
    site.act("ack", duration="10m")
    site.fire("b", team="web")
    assert site.pages(9 * MINUTE) == [(WEB, "b")]
    assert site.pages(2 * MINUTE) == [(ANN, "a")]


def test_the_first_alert_that_joins_is_named_at_once_and_the_rest_share_a_summary():
    site, pages = Site(rule(), rule("second")), []
    for number in range(50):
        site.fire(f"k{number}")
        pages += site.pages(5)
    assert len(pages) == 2
    assert site.pages(HOUR) == [("pager", "k49")]


@pytest.mark.parametrize("ending", [["c"], ["a", "b", "c"]])
def test_an_alert_that_ends_before_its_summary_is_still_named(ending):
    site = paged_site()
    site.fire("b")
    assert site.pages() == [("pager", "b")]
    site.fire("c")
    assert site.pages(MINUTE) == []
    for key in ending:
        site.fire(key, 0)
    assert site.pages(HOUR) == [("pager", "c")]


@EITHER_ROUTING
def test_an_alert_that_came_and_went_while_the_sender_was_down_is_reported_to_its_team(rules):
    site = paged_site(*rules, team="ann")
    site.fire("b", team="web")
    site.desk.now += 2 * MINUTE
    site.fire("b", 0)
    assert site.pages(HOUR) == [(WEB, "b")]


def test_a_failed_page_for_one_alert_reaches_the_fallback_although_another_was_delivered():
    site = Site(rule(pattern={"output": "a"}), rule("b", pattern={"output": "b"}, to=["room"]), fallback=["boss"])
    site.desk.fail("room")
    site.fire("a")
    site.fire("b")
    assert site.pages() == [("boss", "b"), ("pager", "a"), ("room", "b")]


def test_a_crash_loop_adds_up_although_each_failure_has_a_new_key():
    site, pages = Site(rule(after="5m")), []
    for key in "abc":
        site.fire(key)
        pages += site.pages(2 * MINUTE)
        site.fire(key, 0)
        pages += site.pages()
    assert pages == [("pager", "c")]


def test_a_crash_loop_beside_an_acknowledged_alert_escalates():
    site, pages = paged_site(rule(**TO_BOSS)), []
    site.act("ack")
    for _ in range(8):
        pages += site.pages(20)
        site.fire("b")
        pages += site.pages(2 * MINUTE)
        site.fire("b", 0)
    assert pages == [("pager", "b"), ("boss", "b")]


def test_a_later_start_ends_an_acknowledgement_but_a_replica_does_not():
    site = Site(rule())
    start = site.desk.now
    site.fire("a", alert_starts=start)
    site.pages(MINUTE)
    site.act("ack")
    site.fire("a", alert_starts=start + MINUTE, connector_name="replica")
    assert site.pages(HOUR) == []
    site.fire("a", alert_starts=site.desk.now)
    assert site.pages() == [("pager", "a")]


def test_a_source_with_a_slow_clock_starts_again_after_a_lost_recovery():
    site, lag = Site(rule()), 5 * MINUTE
    site.fire("a", alert_starts=site.desk.now - lag)
    site.pages(MINUTE)
    site.act("ack")
    assert site.pages(2 * MINUTE) == []
    site.fire("a", alert_starts=site.desk.now - lag)
    assert site.pages() == [("pager", "a")]


@pytest.mark.parametrize(
    ("action", "news"), [("ack", {"alert_priority": "P1"}), ("ack", {"alert_new": True}), ("cancel", {})]
)
def test_new_evidence_about_the_same_key_pages_again(action, news):
    site = paged_site(alert_priority="P3")
    site.act(action)
    site.pages()
    site.fire("a", **news)
    assert site.pages() == [("pager", "a")]


def test_a_new_alert_ends_a_state_that_was_set_by_hand():
    site = paged_site()
    site.act("changestate", state=1)
    site.fire("a")
    assert (site.pages(), site.alarm.state) == ([], 1)
    site.fire("b")
    assert site.pages() == [("pager", "b")]


@pytest.mark.parametrize("key", ["", "a"])
def test_an_alert_that_a_person_resolved_is_new_when_it_is_reported_again(key):
    site = Site(rule())
    site.fire("a")
    site.fire("b")
    site.pages()
    site.act("resolve", alert_fingerprint=key)
    assert (site.pages(), site.alarm.open, len(site.alarm.alerts)) == ([], bool(key), len(key))
    site.fire("a")
    assert site.pages() == [("pager", "a")]


@pytest.mark.parametrize("action", ["comment", "ack"])
def test_a_warning_that_turns_critical_under_a_new_key_does_not_wait_again(action):
    site = paged_site(rule(after="2m", pattern=ANY_STATE), state=1)
    site.act(action, output="mine")
    site.fire("b")
    assert site.pages() == [("pager", "b")]


def test_no_update_announces_the_state_of_an_alert_whose_page_is_still_to_come():
    site = paged_site(rule(to=["alarm:team", ANN], after="2m", pattern=ANY_STATE), team="ann", state=1)
    site.fire("b", team="web")
    site.pages(5)
    assert site.desk.messages == []


def test_a_page_about_a_worse_state_does_not_delay_the_first_alert_that_joins():
    site = paged_site(rule(pattern=ANY_STATE), state=1)
    site.fire("a")
    site.pages()
    site.fire("b")
    assert site.pages() == [("pager", "b")]


def test_an_alert_that_makes_its_alarm_critical_again_does_not_wait_for_the_summary():
    site = paged_site(rule(pattern=ANY_STATE), state=1)
    for state in (2, 0):
        site.fire("b", state)
        site.pages()
    site.fire("a")
    assert site.pages() == [("pager", "a")]


def test_an_alert_that_returns_is_named_to_those_who_were_paged_during_its_break():
    site = Site(rule(escalate=[{"after": "2m", "to": ["boss"]}]))
    site.fire("a")
    site.fire("b")
    site.pages(MINUTE)
    site.fire("b", 0)
    assert site.pages(2 * MINUTE) == [("boss", "a")]
    site.fire("b")
    assert ("boss", "b") in site.pages()


def test_an_alert_that_returns_worse_leaves_the_snooze_of_the_others():
    site = paged_site(rule(to=["alarm:team"], pattern=ANY_STATE), team="ann", state=1)
    site.fire("b", 1, team="web")
    site.pages()
    site.act("snooze", duration=HOUR)
    site.fire("b", 0)
    site.pages()
    site.fire("b", team="web")
    assert site.pages() == [(WEB, "b")]


def test_a_new_start_is_paged_although_a_state_set_by_hand_had_paused_the_problem():
    site = paged_site(rule(pattern={"state": 2}))
    site.act("changestate", state=1)
    site.pages()
    site.fire("a", alert_new=True)
    assert site.pages() == [("pager", "a")]


def test_a_state_set_by_hand_outlasts_a_return_to_the_state_that_the_person_saw():
    site = paged_site()
    site.act("changestate", state=1)
    site.fire("a", 1)
    site.fire("a", 2)
    assert site.alarm.state == 1


def test_a_check_does_not_inherit_the_tags_of_an_alert_that_has_ended():
    site = paged_site(team="ann")
    site.fire("a", 0)
    site.fire("")
    assert site.alarm.tags == []


def test_a_rule_matches_the_priority():
    site = Site(rule(pattern={"priority": "P1"}))
    site.fire("a", alert_priority="P3")
    assert site.pages() == []
    site.fire("a", alert_priority="P1")
    assert site.pages() == [("pager", "a")]


@pytest.mark.parametrize(
    "hold",
    [
        {"windows": [{"id": "w", "pattern": {"tags": "team:web"}, "stop": "2030-01-07T09:10:00Z"}]},
        {"delays": [{"id": "d", "pattern": {"tags": "team:web"}, "problem_delay": "10m"}]},
    ],
)
def test_a_window_or_delay_holds_only_its_own_alert_and_only_until_its_end(hold):
    site = Site(*BY_TEAM, **hold)
    site.fire("a", team="web")
    site.fire("b", team="ann")
    assert site.pages(9 * MINUTE) == [(ANN, "b")]
    assert site.pages(2 * MINUTE) == [(WEB, "a")]


def test_a_rule_with_a_notifier_sends_the_first_alert_that_it_matches():
    site = Site({"id": "feed", "pattern": {"tags": "team:web"}, "notifier": "log"})
    for key, team in (("a", "ann"), ("b", "web"), ("c", "web")):
        site.fire(key, team=team)
    assert site.direct == ["feed"]


@pytest.mark.full
@EITHER_ROUTING
def test_an_alert_reaches_its_team_when_the_alarm_is_full(rules):
    site = Site(*rules)
    for number in range(270):
        site.fire(f"k{number}", team="web" if number == 260 else "ann")
    assert site.pages() == [(ANN, "k269"), (WEB, "k260")]


def test_a_warning_that_no_rule_pages_for_does_not_hide_the_page_of_a_critical_alert():
    site = paged_site()
    site.fire("b", 1)
    assert site.pages() == []
    assert derive_problem_state(site.alarm, None, list(site.desk.notices.values())).state == "paged"


def test_the_page_after_an_acknowledgement_does_not_announce_the_same_state_again():
    site = paged_site(rule(pattern=ANY_STATE), state=1, alert_priority="P3")
    site.act("ack", until_ok=True)
    site.fire("a", alert_priority="P3")
    site.pages()
    site.act("ack")
    site.pages()
    site.fire("a", alert_priority="P1")
    assert site.pages(5) == [("pager", "a")]
    assert [message.happened for message in site.desk.messages] == [("reminder",)]


def test_a_snooze_outlasts_the_return_to_a_state_that_a_person_had_overruled():
    site = paged_site(rule(pattern=ANY_STATE))
    site.act("changestate", state=1)
    site.act("snooze", duration=HOUR)
    site.fire("a", 1)
    site.fire("a", 2)
    assert site.pages(MINUTE) == []


def test_the_fallback_gets_a_summary_of_the_alerts_that_join():
    site, pages = Site(rule(), fallback=[ANN, "room"]), []
    site.desk.fail(ANN, "pager")
    for number in range(20):
        site.fire(f"k{number}")
        pages += site.pages()
    pages += site.pages(5 * MINUTE)
    assert [text for destination, text in pages if destination == "room"] == ["k0", "k1", "k19"]


FIRST_TEN_MINUTES = {"start": "2030-01-07T09:00", "stop": "2030-01-07T09:10", "rrule": "FREQ=DAILY", "timezone": "UTC"}


@pytest.mark.parametrize("keys", [("a", "b"), ("a", "a"), ("", "")], ids=["new alert", "worse alert", "worse check"])
@pytest.mark.parametrize(("minute", "count"), [(8, 1), (12, 0)])
def test_news_from_within_the_hours_is_paged_although_the_sender_was_down_as_they_ended(keys, minute, count):
    site = Site(rule(pattern=ANY_STATE, **FIRST_TEN_MINUTES))
    site.fire(keys[0], 1)
    assert len(site.pages(minute * MINUTE)) == 1
    site.fire(keys[1], 2)
    site.desk.now += 20 * MINUTE
    assert site.pages(HOUR) == [("pager", keys[1])] * count


def test_a_summary_of_alerts_is_not_lost_to_the_end_of_the_hours():
    site = paged_site(rule(**FIRST_TEN_MINUTES))
    site.pages(4 * MINUTE)
    site.fire("b")
    assert site.pages(MINUTE) == [("pager", "b")]
    site.fire("c")
    assert site.pages(HOUR) == [("pager", "c")]


@pytest.mark.parametrize("key", ["a", ""])
def test_a_snooze_covers_the_return_of_its_alert_although_another_has_fired_meanwhile(key):
    site = Site(rule())
    site.fire(key)
    site.pages()
    site.act("snooze", duration=30 * MINUTE)
    site.fire(key, 0)
    site.fire("b")
    assert site.pages(6 * MINUTE) == [("pager", "b")]
    site.fire(key)
    assert site.pages(20 * MINUTE) == []
    assert len(site.pages(5 * MINUTE)) == 1


def test_changes_that_arrive_after_the_sender_has_read_their_alarm_do_not_page_again():
    site = paged_site()
    site.fire("a", 0)
    site.desk.now += 10
    site.fire("b")
    late_changes, site.feed = site.feed, []
    site.desk.now += 10
    site.desk.round(woken=[site.alarm.id])
    assert site.pages() == [("pager", "b")]
    site.feed = late_changes
    assert site.pages(10 * MINUTE) == []


def test_ended_alerts_beyond_the_limit_are_still_counted_in_the_report_to_their_team(monkeypatch):
    monkeypatch.setattr(alert_clock, "MAX_ENDED_ALERTS", 2)
    site = paged_site(*BY_TEAM, team="ann")
    teams = {"b": "web", "c": "web", "d": "web", "e": "ann", "f": "ann"}
    for key, team in teams.items():
        site.fire(key, team=team)
    site.desk.now += MINUTE
    for key in teams:
        site.fire(key, 0)
    pages = {destination: texts for destination, *texts in site.pages(10 * MINUTE)}
    assert "b (+2)" in pages[WEB]
    assert {"e", "f"} <= set(pages[ANN])


def test_ended_alerts_beyond_the_limit_stay_counted_when_the_first_of_them_fires_again(monkeypatch):
    monkeypatch.setattr(alert_clock, "MAX_ENDED_ALERTS", 2)
    site = paged_site()
    site.fire("first to join")
    site.pages()
    for key in "bcdef":
        site.fire(key)
    site.pages(MINUTE)
    for key in "bcdef":
        site.fire(key, 0)
    site.pages()
    site.fire("b")
    assert site.pages(10 * MINUTE) == [("pager", "b (+2)", "e", "f")]


def test_the_one_page_after_another_teams_acknowledgement_waits_for_the_hours_of_its_rule():
    of_ann, of_web = BY_TAG
    site = paged_site(of_ann, of_web | {"start": "2030-01-07T09:10:00Z"}, team="ann")
    site.fire("b", team="web")
    site.act("ack")
    assert site.pages(7 * MINUTE) == []
    assert site.pages(MINUTE) == [(WEB, "b")]


def test_a_rule_for_worse_states_pages_for_its_first_alert_although_the_alarm_was_critical_already():
    site = Site(rule(pattern={"tags": "team:web"}, on=["stateinc"]))
    site.fire("a", team="ann")
    assert site.pages() == []
    site.fire("b", team="web")
    assert site.pages() == [("pager", "b")]


def test_a_rule_with_a_notifier_does_not_send_its_first_alert_outside_its_hours():
    site = Site({"id": "feed", "pattern": {"tags": "team:web"}, "notifier": "log", "start": "2030-01-08T09:00:00Z"})
    site.fire("a", team="ann")
    site.fire("b", team="web")
    assert site.direct == []


def test_the_report_of_a_past_problem_does_not_stand_in_for_the_page_of_another_rule():
    of_ann, of_web = BY_TAG
    of_c = rule("c", pattern={"output": "c"}, to=["contact:web"])
    site = paged_site(of_ann, of_web | {"start": "2030-01-07T09:15:00Z"}, of_c, team="ann")
    site.fire("b", team="web")
    site.act("ack")
    site.fire("c")
    site.desk.now += 2 * MINUTE
    site.fire("c", 0)
    assert site.pages(10 * MINUTE) == [(WEB, "c")]
    assert site.pages(MINUTE) == [(WEB, "b")]
