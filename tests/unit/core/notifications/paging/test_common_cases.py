"""What happens on most nights: a second alert, a check that flaps, a crash loop, a wrong label."""

import msgspec
import pytest

from canopsis.core.grouping.default_rules import DEFAULT_RULES
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.rules.rule import parse
from tests.unit.core.notifications.paging.site import ANN, BOB, DIRECTORY, HOUR, MINUTE, TO_BOSS, Site, rule

DEFAULT_GROUPING = msgspec.to_builtins(DEFAULT_RULES)
THEN_SECOND = {"to": ["rota:ops"], "escalate": [{"after": "3m", "to": ["rota:ops/2"]}]}


def fire(site, place, state=2, name="DiskFull", priority="P3", **labels):
    """Report an alert as Prometheus does."""
    labels = {"alertname": name, "instance": place} | labels
    tags = [f"{label}:{value}" for label, value in labels.items()]
    fields = {"connector": "alertmanager", "alert_labels": labels, "tags": tags, "alert_priority": priority}
    return site.fire(place, state, name=f"{place}/{name}", **fields)


class TestSecondAlert:
    @pytest.fixture
    def site(self):
        site = Site(rule(**THEN_SECOND), grouping=DEFAULT_GROUPING)
        fire(site, "log1", env="staging")
        assert site.pages(30) == [(ANN, "log1")]
        return site

    @pytest.mark.parametrize("news", [{"env": "prod"}, {"env": "staging", "priority": "P1"}])
    def test_a_second_alert_does_not_wait_in_another_environment_or_with_a_higher_priority(self, site, news):
        fire(site, "orders1", **news)
        assert site.pages(30) == [(ANN, "orders1")]

    def test_a_second_alert_does_not_wait_behind_one_that_is_acknowledged(self, site):
        site.act("ack", "log1/DiskFull")
        fire(site, "log2", env="staging")
        assert site.pages(30) == [(ANN, "log2")]

    def test_the_first_on_call_gets_a_whole_step_for_a_second_alert(self, site):
        assert site.pages(10 * MINUTE) == [(BOB, "log1")]
        fire(site, "log2", env="staging")
        assert site.pages(3 * MINUTE) == [(ANN, "log2")]
        assert site.pages(MINUTE) == [(BOB, "log2")]


def test_the_escalation_of_a_group_names_its_worst_alert():
    site = Site(rule(pattern={"state": {"$gt": 0}}, **TO_BOSS), grouping=DEFAULT_GROUPING)
    fire(site, "log1", state=1)
    site.wait(MINUTE)
    fire(site, "orders1")
    assert [text for to, text in site.pages(20 * MINUTE) if to == "boss"] == ["orders1"]


def test_a_page_is_not_named_after_a_cause_that_pages_nobody():
    night = {"id": "night", "by": "cause", "cause": {"resource": "NightTime"}, "pattern": {"resource": "disk"}}
    site = Site(rule(), grouping=[night | {"page_followers": False}])
    site.check("office/NightTime", 1, output="The office is closed")
    site.check("db/disk", output="2% left")
    assert site.pages(MINUTE) == [("pager", "2% left")]


class TestFlappingCheck:
    @pytest.fixture
    def site(self):
        """Ann has acknowledged the first failure, and then the second."""
        site = Site(rule(**TO_BOSS))
        for _ in range(2):
            site.check(output="down")
            assert site.pages(30) == [("pager", "down")]
            site.act("ack")
            site.check(state=0)
            site.wait(90)
        return site

    @pytest.mark.parametrize("seconds_ok", [20, 4 * MINUTE])
    def test_the_second_acknowledgement_lasts_through_short_recoveries(self, site, seconds_ok):
        for _ in range(10):
            site.check()
            assert (site.pages(MINUTE), site.alarm.ack.author) == ([], "ann")
            site.check(state=0)
            site.wait(seconds_ok)

    def test_the_acknowledgement_ends_when_the_check_stays_down(self, site):
        site.check(output="down")
        assert (site.pages(4 * MINUTE), site.pages(2 * MINUTE)) == ([], [("pager", "down")])
        assert site.pages(15 * MINUTE) == [("boss", "down")]

    def test_the_acknowledgement_ends_after_five_minutes_of_ok(self, site):
        site.wait(5 * MINUTE)
        site.check(output="down")
        assert site.pages() == [("pager", "down")]

    def test_a_person_can_remove_the_kept_acknowledgement(self, site):
        site.check(output="down")
        site.act("ackremove")
        assert site.pages() == [("pager", "down")]


def test_an_alert_that_flaps_does_not_take_the_acknowledgement_of_another():
    site = Site(rule())
    site.fire("steady")
    for state in (2, 0, 2, 0):
        site.fire("flapping", state)
        site.pages(30)
    site.act("ack", alert_fingerprint="steady")
    site.fire("flapping")
    assert site.alarm.ack is None


class TestCrashLoop:
    @pytest.fixture
    def site(self):
        site = Site(rule(), grouping=DEFAULT_GROUPING)
        self.crash(site, "cart-7d9f8c6b5d-x2k4p")
        site.pages(30)
        site.act("ack", "cart-7d9f8c6b5d-x2k4p/CrashLooping")
        return site

    def crash(self, site, pod, state=2, namespace="shop"):
        return fire(site, pod, state, name="CrashLooping", pod=pod, namespace=namespace)

    def test_an_acknowledgement_covers_the_pod_that_replaces_its_own(self, site):
        site.wait(4 * MINUTE)
        sent = self.crash(site, "cart-7d9f8c6b5d-q7w9z") + self.crash(site, "cart-7d9f8c6b5d-x2k4p", 0)
        assert sent + site.wait(HOUR) == []

    def test_after_a_resolution_the_next_pod_pages_only_if_it_stays_down(self, site):
        self.crash(site, "cart-7d9f8c6b5d-x2k4p", 0)
        site.wait(2 * MINUTE)
        self.crash(site, "cart-7d9f8c6b5d-q7w9z")
        assert (site.pages(4 * MINUTE), site.pages(2 * MINUTE)) == ([], [("pager", "cart-7d9f8c6b5d-q7w9z")])

    @pytest.mark.parametrize(
        ("pod", "namespace"), [("mail-7d9f8c6b5d-q7w9z", "shop"), ("cart-7d9f8c6b5d-q7w9z", "lab")]
    )
    def test_an_acknowledgement_does_not_cover_the_pods_of_another_workload(self, site, pod, namespace):
        self.crash(site, pod, namespace=namespace)
        assert site.pages(30) == [("pager", pod)]


def test_a_wrong_team_label_wakes_one_person_and_says_why():
    rotas = {
        name: parse(Rota, {"id": name, "members": [name], "start": "2030-01-07T09:00:00Z"}) for name in ("ann", "bob")
    }
    site = Site(rule(to=["alarm:team"]), rotas=rotas)
    site.fire("lag", team="dbs")
    assert site.pages(10 * MINUTE) == [(ANN, "lag")]
    assert "There is no team dbs." in site.last.content.reason


def test_a_clock_that_is_set_back_delays_a_page_by_at_most_its_rules_wait():
    site = Site(rule(after="2m"))
    site.check(output="down")
    site.wait(MINUTE)
    site.now -= HOUR
    for _ in range(3):
        site.check(output="down")
        site.wait(MINUTE)
    assert site.pages(0) == [("pager", "down")]


def test_a_past_problem_is_reported_however_often_its_check_has_changed_since():
    site = Site(rule(after=0, pattern={"state": 2}))
    with site.sender_down():
        for state, seconds in [(2, 20 * MINUTE), (1, 400), *[(0, 10), (1, 30)] * 8]:
            site.check(state=state)
            site.wait(seconds)
    assert [entry.kind for entry, _ in site.take_pages(HOUR)] == ["past"]


def test_updates_do_not_ring_the_phone_of_somebody_who_was_only_escalated_to():
    contacts = DIRECTORY.contacts | {"mia": Contact(id="mia", to=["pager", "mia@example.org"])}
    steps = [{"after": "15m", "to": ["contact:mia"]}]
    paging = rule(to=["rota:ops"], escalate=steps, on=["opened", "ack", "resolve"])
    site = Site(paging, contacts=contacts, pagers={"pager"})
    assert (site.check() + site.wait(20 * MINUTE))[-1] == "a escalation > mia@example.org pager"
    updates = site.act("ack", author="eve") + site.end()
    assert updates == [f"a ack > {ANN} mia@example.org", f"a resolve > {ANN} mia@example.org"]
