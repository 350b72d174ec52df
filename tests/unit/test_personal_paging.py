"""Ladders, expiring acknowledgements and pages by hand by example. Each test plays a short day past the oracle."""

from dataclasses import replace

import pytest

from tests.paging_simulator.oracle import check_day
from tests.paging_simulator.personal_paging import FIRST_SEED
from tests.paging_simulator.runner import run_days, simulate
from tests.paging_simulator.scenario import (
    CRITICAL,
    HOUR,
    MINUTE,
    OK,
    WARNING,
    Act,
    Channel,
    Day,
    Outage,
    PageByHand,
    Report,
    Restart,
    Step,
    Window,
)
from tests.unit.test_paging_guarantee import ALICE, BOSS, FALLBACK, ON_CALL, SITE, START, THEN_BOSS, pages, play

MAIL, SMS, CALL, DAVE = "alice@example.org", "alice-sms", "alice-call", "dave-phone"
WITH_LADDER = {
    "ladders": {"alice": (Channel(MAIL), Channel(SMS, 2 * MINUTE), Channel(CALL, 5 * MINUTE))},
    "receivers": (*SITE.receivers, SMS, CALL),
}
FAILURE = (Report(0, "db", CRITICAL), Report(HOUR, "db", OK))


def paged(*operations, **site) -> list[tuple[int, str]]:
    """Return the minute and the destination of each page about a failure that lasts an hour."""
    return [page[:2] for page in pages(*FAILURE, *operations, **site)]


def outage(channel, *, rejects=True):
    return Outage(-1, 30 * MINUTE, channel, rejects)


class TestLadder:
    def test_each_channel_follows_after_its_delay(self):
        assert paged(**WITH_LADDER) == [(0, MAIL), (2, SMS), (5, CALL)]

    def test_an_acknowledgement_prevents_the_call_and_updates_use_only_the_channels_that_were_paged(self):
        received = play(*FAILURE, Act(3 * MINUTE, "db", "ack"), **WITH_LADDER)
        assert [message[:2] for message in received] == [(0, MAIL), (2, SMS), (61, MAIL), (61, SMS)]

    @pytest.mark.parametrize(("rejects", "minute"), [(True, 0), (False, 1)])
    def test_a_failed_channel_brings_the_next_forward(self, rejects, minute):
        assert paged(outage(MAIL, rejects=rejects), **WITH_LADDER)[:2] == [(minute, SMS), (5, CALL)]

    def test_a_call_that_is_being_retried_does_not_ring_after_the_acknowledgement(self):
        ack = Act(7 * MINUTE, "db", "ack")
        assert paged(outage(CALL, rejects=False), ack, **WITH_LADDER) == [(0, MAIL), (2, SMS)]

    def test_the_default_address_and_then_the_fallback_follow_when_every_channel_fails(self):
        assert paged(*map(outage, (MAIL, SMS, CALL)), **WITH_LADDER) == [(0, ALICE)]
        assert paged(*map(outage, (MAIL, SMS, CALL, ALICE)), fallback=("contact:boss",), **WITH_LADDER) == [(0, BOSS)]

    def test_it_does_not_delay_the_next_step(self):
        rule = replace(ON_CALL, escalate=(Step(3 * MINUTE, ("contact:boss",)),))
        assert paged(rules=(rule,), **WITH_LADDER) == [(0, MAIL), (2, SMS), (3, BOSS), (5, CALL)]

    def test_reminders_do_not_postpone_the_later_channels(self):
        assert (5, CALL) in paged(rules=(replace(ON_CALL, repeat=3 * MINUTE),), **WITH_LADDER)

    def test_two_rules_share_one_ladder(self):
        rules = (ON_CALL, replace(ON_CALL, id="other", after=30))
        assert paged(rules=rules, **WITH_LADDER) == [(0, MAIL), (2, SMS), (5, CALL)]

    def test_a_sender_that_is_down_between_two_channels_loses_neither(self):
        assert paged(Restart(MINUTE, 8 * MINUTE), **WITH_LADDER) == [(0, MAIL), (8, SMS), (8, CALL)]


class TestExpiry:
    RULES = (replace(THEN_BOSS, ack_timeout=20 * MINUTE),)

    def test_the_escalation_starts_again(self):
        assert paged(Act(MINUTE, "db", "ack"), rules=self.RULES) == [(0, ALICE), (21, ALICE), (36, BOSS)]

    @pytest.mark.parametrize(("minutes", "paged_again"), [(10, 11), (40, 21)])
    def test_the_shortest_limit_counts(self, minutes, paged_again):
        ack = Act(MINUTE, "db", "ack", duration=minutes * MINUTE)
        assert paged(ack, rules=self.RULES)[1] == (paged_again, ALICE)

    def test_the_rule_spares_an_acknowledgement_until_ok(self):
        assert paged(Act(MINUTE, "db", "ack", until_ok=True), rules=self.RULES) == [(0, ALICE)]

    def test_a_rule_for_other_alarms_sets_no_limit(self):
        rules = (ON_CALL, replace(self.RULES[0], id="warnings", states=(WARNING,)))
        assert paged(Act(MINUTE, "db", "ack"), rules=rules) == [(0, ALICE)]


class TestByHand:
    TO_DBA = PageByHand(10 * MINUTE, "db", "rota:dba")

    @pytest.mark.parametrize("mute", [Act(MINUTE, "db", "ack"), Window(MINUTE, 2 * HOUR, "db")])
    def test_no_mute_holds_it_back(self, mute):
        assert paged(mute, self.TO_DBA) == [(0, ALICE), (10, DAVE)]

    def test_a_restart_does_not_repeat_it(self):
        assert paged(self.TO_DBA, Restart(10 * MINUTE + 2.1, 11 * MINUTE)) == [(0, ALICE), (11, DAVE)]

    def test_a_failed_delivery_goes_to_the_fallback(self):
        assert paged(outage(DAVE), self.TO_DBA, fallback=("contact:boss",)) == [(0, ALICE), (10, BOSS)]

    def test_a_failed_delivery_is_tried_again_if_the_fallback_is_only_a_chat_room(self):
        assert paged(outage(DAVE), self.TO_DBA) == [(0, ALICE), (10, FALLBACK), (40, DAVE)]

    def test_it_climbs_the_ladder_until_a_new_acknowledgement(self):
        acks = (Act(MINUTE, "db", "ack"), Act(13 * MINUTE, "db", "ack"))
        page = PageByHand(10 * MINUTE, "db", "contact:alice")
        assert paged(*acks, page, **WITH_LADDER) == [(0, MAIL), (10, MAIL), (12, SMS)]

    @pytest.mark.parametrize("before", [(), (Act(MINUTE, "db", "ack"),)], ids=["unhandled", "acknowledged"])
    def test_escalating_takes_the_next_step_and_then_pages_the_fallback(self, before):
        twice = (PageByHand(2 * MINUTE, "db"), PageByHand(4 * MINUTE, "db"))
        assert paged(*before, *twice, rules=(THEN_BOSS,)) == [(0, ALICE), (2, BOSS), (4, FALLBACK)]

    @pytest.mark.parametrize(
        ("response", "later"),
        [((), [(7, DAVE)]), ((Act(4 * MINUTE, "db", "ack"),), []), ((PageByHand(4 * MINUTE, "db"),), [(4, DAVE)])],
    )
    def test_escalating_an_acknowledged_alarm_goes_on_until_somebody_responds(self, response, later):
        rule = replace(THEN_BOSS, escalate=(*THEN_BOSS.escalate, Step(5 * MINUTE, ("rota:dba",))))
        actions = (Act(MINUTE, "db", "ack"), PageByHand(2 * MINUTE, "db"), *response)
        assert paged(*actions, rules=(rule,)) == [(0, ALICE), (2, BOSS), *later]


@pytest.mark.parametrize(
    ("channel", "change", "violation"),
    [
        (SMS, None, "channel_missed"),
        (SMS, {"created": START + 6 * MINUTE}, "channel_missed"),
        (SMS, {"destination": ALICE}, "channel_missed"),
        (DAVE, None, "manual_page_missed"),
        (DAVE, {"destination": "bob@example.org"}, "manual_page_missed"),
    ],
)
def test_the_oracle_finds_a_page_that_was_lost_or_changed(channel, change, violation):
    operations = (
        Report(START, "db", CRITICAL),
        Act(START + 3 * MINUTE, "db", "ack"),
        PageByHand(START + 10 * MINUTE, "db", "rota:dba"),
    )
    day = Day(0, replace(SITE, **WITH_LADDER), operations)
    observations = simulate(day)
    index = [message.destination for message in observations.messages].index(channel)
    observations.messages[index : index + 1] = [replace(observations.messages[index], **change)] if change else []
    assert violation in {reported_violation.kind for reported_violation in check_day(day, observations)}


def test_the_oracle_finds_an_acknowledgement_that_did_not_expire():
    day = Day(0, SITE, (Report(START, "db", CRITICAL), Act(START + MINUTE, "db", "ack")))
    expiring = replace(day, site=replace(SITE, rules=TestExpiry.RULES))
    assert "page_late" in {reported_violation.kind for reported_violation in check_day(expiring, simulate(day))}


@pytest.mark.main_path
@pytest.mark.full
def test_generated_days_keep_the_guarantee():
    summary = run_days(range(FIRST_SEED, FIRST_SEED + 40))
    assert summary.violations == {}
    assert summary.operations["PageByHand"]


REGRESSIONS = {
    "escalating pages whom the operator was shown, although the rule was edited": 500158,
    "a page by hand does not mark a cause that has recovered": 500267,
    "the end of a window does not repeat a page by hand": 500728,
    "escalating pages somebody whom another rule has just paged": 500747,
    "a page by hand does not stand in for a rule that reached nobody": 505516,
    "an acknowledgement that expired while the sender was down ends a page by hand": 508820,
    "a page about a warning does not stand in for a rule for critical alarms": 509739,
    "an old acknowledgement that covers all alerts again does not end a page by hand": 100001130,
}


@pytest.mark.parametrize("seed", REGRESSIONS.values(), ids=list(REGRESSIONS))
def test_a_rare_coincidence_keeps_the_guarantee(seed):
    assert run_days([seed]).violations == {}
