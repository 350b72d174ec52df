"""Grouping and notification of alarm storms, with the engines and a real database."""

from collections.abc import Iterable
from itertools import groupby

import msgspec
import pytest

from canopsis.core.business_services.checkpoints import checkpoint_events
from canopsis.core.decoding.normalise import decode, normalise
from canopsis.core.notifications.rule import MAX_WAIT
from canopsis.core.rules.notification import DEFAULT_RULE
from canopsis.engines.notification_sender.engine import NotificationSender
from canopsis.engines.notification_sender.options import SenderOptions
from canopsis.engines.notification_sender.records import StoredRecords
from canopsis.runtime.context import StoreContext
from canopsis.store import alarms, change_feed, notifications
from canopsis.store.coordination import leases
from canopsis.store.mongo import write
from tests.servers.store.clockwork import Clockwork
from tests.support.manual_send import send_by_hand

SWITCHES = [f"sw-par-{number:02}" for number in range(1, 7)]
HOSTS = {f"host{number:03}": SWITCHES[0] if number < 60 else SWITCHES[1 + number % 5] for number in range(300)}
SERVICES = [f"check{number}" for number in range(8)]
ALL = {"connector": "icinga"}


class Site(Clockwork):
    """A site with a pager, and one rule that pages for every problem."""

    def __init__(self, db):
        super().__init__(db)
        self._read = 0
        self.save("receiver", "pager", notifier="webhook", settings={"url": "http://127.0.0.1/"})
        self.save("notification-rule", "page", pattern=ALL | {"state": {"$gt": 0}}, to=["pager"])

    def checks(self, state: int, names: Iterable[str], **fields):
        self.send(*(self.event(name, state=state, **fields) for name in names))

    def know_the_network(self, switches: Iterable[str] = SWITCHES):
        self.checks(0, SWITCHES)
        for switch in switches:
            self.checks(0, (host for host in HOSTS if HOSTS[host] == switch), parents=[switch])

    def run(self, seconds: int):
        for _ in range(seconds):
            self.wait(1)

    def lines(self) -> dict[str, int]:
        """Return the active top-level alarms, each with the number of alarms grouped under it."""
        leaders = self.db[alarms.COLLECTION].find({"open": True, "state": {"$gt": 0}, "cause": None})
        names = (("/".join(filter(None, (alarm["component"], alarm["resource"]))), alarm) for alarm in leaders)
        return {name: (alarm["followers"] or {}).get("alarms", 0) for name, alarm in names}

    def messages(self) -> list[str]:
        """Deliver the messages since the last call, and return the receiver and the webhook's subject of each."""
        rows = list(self.db[notifications.COLLECTION].find(sort=[("order", 1)]))
        fresh, self._read = rows[self._read :], len(rows)
        self.last = [DEFAULT_RULE.message(row["_id"], msgspec.json.decode(row["alert"])) for row in fresh]
        delivered = {"$set": {"state": "sent"}, "$unset": {"wake_at": True}}
        self.db[notifications.COLLECTION].update_many({"state": "waiting"}, delivered)
        subjects = (message.webhook_subject for message in self.last)
        return sorted(f"{row['receiver']}: {subject}" for row, subject in zip(fresh, subjects, strict=True))


@pytest.fixture
def site(store):
    return Site(store)


def behind(switch: str, services: int = 8) -> list[str]:
    hosts = [host for host in HOSTS if HOSTS[host] == switch]
    return [*(f"{host}/{service}" for host in hosts for service in SERVICES[:services]), *hosts]


@pytest.mark.main_path
def test_a_dead_switch_gives_one_list_row_one_page_and_one_resolution(site):
    site.know_the_network()
    site.checks(1, ["host001/check7"])
    site.wait(3600)
    assert site.messages() == ["pager: [warning] host001/check7: opened"]
    storm = [name for name in behind("sw-par-01") if name != "host001/check7"]
    site.checks(2, storm[:300])
    site.run(2)
    site.checks(2, [*storm[300:], "sw-par-01", "host299/check0"])
    site.run(1)
    assert site.lines() == {"sw-par-01": 539, "host299/check0": 0, "host001/check7": 0}
    site.run(6)
    assert site.messages() == [
        "pager: [critical] host299/check0: opened",
        "pager: [critical] sw-par-01 is down; 60 hosts and 539 alarms behind it",
    ]
    assert any(message.text.endswith("and 519 more") for message in site.last)
    site.checks(0, ["sw-par-01"])
    site.run(10)
    site.checks(0, storm)
    site.run(1)
    site.wait(49)
    site.wait(60)
    assert site.messages() == ["pager: [resolved] sw-par-01 is over; none of 539 alarms behind it still burning"]
    assert site.lines() == {"host299/check0": 0, "host001/check7": 0}
    assert site.db[change_feed.COLLECTION].count_documents({}) == 0


def test_an_alarm_that_outlives_its_acknowledged_cause_is_listed_and_notified(site):
    site.checks(2, ["web", "web/http", "web/disk"])
    site.run(6)
    assert site.messages() == ["pager: [critical] web is down; 2 alarms behind it"]
    for name in ("web", "web/http", "web/disk"):
        site.act("ack", name, with_cause=name != "web")
    site.checks(0, ["web", "web/http"])
    site.run(1)
    site.wait(60)
    site.run(1)
    assert site.lines() == {"web/disk": 0}
    assert site.steps()[2:] == ["join 2", "ack 2", "leave 2", "ackremove 2"]
    assert site.messages() == []
    site.wait(MAX_WAIT)
    assert site.messages() == ["pager: [critical] web/disk: opened", "pager: [resolved] web: resolve"]


@pytest.mark.parametrize("by", ["parents", "rule"])
def test_forty_services_are_grouped_under_the_database_they_depend_on(site, by):
    shops = [f"app{number}/shop" for number in range(40)]
    cause, fields = ("db1", {"parents": ["db1"]}) if by == "parents" else ("db1/sql", {})
    site.save("grouping-rule", "db", by="cause", pattern={"resource": "shop"}, cause={"resource": "sql"})
    site.checks(2, shops, **fields)
    site.run(2)
    site.checks(2, [cause, "app3/disk"])
    site.run(6)
    assert site.lines() == {cause: 40, "app3/disk": 0}
    said = "db1 is down; 40 hosts and 40 alarms behind it"
    said = said if fields else "db1/sql is critical; 40 hosts and 40 alarms with it"
    assert site.messages() == ["pager: [critical] app3/disk: opened", f"pager: [critical] {said}"]


def test_alarms_from_a_disconnected_poller_are_grouped_into_one_notification(site):
    site.save("grouping-rule", "poller", by="field", pattern=ALL, same=["connector_name"], within="1m", at_least=20)
    site.checks(2, ["far/disk"], connector_name="poller2")
    for part in range(3):
        site.checks(2, (f"h{part}{number}{service}" for number in range(10) for service in ("", "/ping")))
        site.run(1)
    site.run(5)
    assert sorted(site.lines().values()) == [0, 59]
    assert len(site.messages()) == 2
    site.wait(120)
    site.checks(2, ["later/disk"])
    site.run(6)
    assert (sorted(site.lines().values()), site.messages()) == ([0, 60], [])
    site.wait(180)
    site.run(6)
    [summary] = site.messages()
    assert "60 alarms" in summary


def test_two_simultaneous_causes_give_two_rows_and_two_messages_despite_engine_restarts(site):
    site.know_the_network(SWITCHES[:2])
    one, two = ([*behind(switch, 1), switch] for switch in SWITCHES[:2])
    site.checks(2, sorted([*one, *two]))
    for _ in range(7):
        site.restart()
        site.run(1)
    assert site.lines() == {"sw-par-01": 120, "sw-par-02": 96}
    assert [message[:36] for message in site.messages()] == [
        f"pager: [critical] {name} is down;" for name in SWITCHES[:2]
    ]
    site.checks(0, one)
    site.run(1)
    site.wait(60)
    assert site.lines() == {"sw-par-02": 96}
    assert [message[:27] for message in site.messages()] == ["pager: [resolved] sw-par-01"]


def test_each_affected_team_is_notified_once_of_another_teams_root_cause(site):
    site.delete("notification-rule", "page")
    for team in ("dba", "web"):
        site.save("contact", team, to=[f"{team}@example.org"])
        site.checks(2, (f"{team}{number}/up" for number in range(5)), team=team, parents=["sw"])
        site.checks(0, (f"{team}{number}/up" for number in range(5)))
    site.wait(60)
    site.save("notification-rule", "teams", pattern={"resource": "up", "state": 2}, to=["alarm:team"])
    site.checks(2, ["sw", *(f"{team}{number}/up" for team in ("dba", "web") for number in range(5))])
    site.run(6)
    said = "[critical] sw is down; 10 hosts and 10 alarms behind it"
    assert site.messages() == [f"dba@example.org: {said}", f"web@example.org: {said}"]


def test_a_group_action_is_notified_once_and_an_action_on_one_member_separately(site):
    site.delete("notification-rule", "page")
    site.save("notification-rule", "acts", pattern=ALL, on=["assign", "snooze", "unsnooze"], to=["pager"])
    names = ["web", "web/disk", "web/http"]
    site.checks(2, names)
    site.run(3)
    for name in names:
        site.act("snooze", name, with_cause=name != "web", duration=10)
    site.run(1)
    site.wait(10)
    assert [message.rpartition(": ")[2] for message in site.messages()] == ["snooze", "unsnooze"]
    site.act("assign", "web/disk", assignee="bob")
    site.run(1)
    assert site.messages() == ["pager: [critical] web/disk: assign"]


def test_an_operator_can_reassign_the_root_cause(site):
    site.checks(2, ["web", "web/http", "ups/battery"])
    site.run(1)
    site.act("group", "web", cause=site.alarm("ups/battery")["_id"])
    site.act("ungroup", "web/http")
    site.run(1)
    assert site.lines() == {"ups/battery": 1, "web/http": 0}
    assert site.alarm("ups/battery")["followers"].items() >= {"by": "hand", "detail": "ann"}.items()


def test_notifications_are_held_while_grouping_lags(site):
    site.checks(2, ["web/http", "web/disk", "web"])
    site.now += 6
    site.beat("dispatcher")
    assert site.messages() == []
    site.run(1)
    assert site.messages() == ["pager: [critical] web is down; 2 alarms behind it"]


@pytest.mark.parametrize("written", [0, 1, 2])
def test_a_dispatcher_that_dies_between_its_writes_sends_each_message_once(site, written):
    site.checks(2, ["web/http", "web"])
    site.run(4)
    site.now += 1
    effects = site.beats["dispatcher"](site.now, StoreContext(site.db, site.now))
    assert list(effects.write) == [notifications.COLLECTION]
    for writes in (effects.write, effects.afterwards)[:written]:
        write.apply(site.db, writes)
    site.checks(0, ["web/http"])
    site.restart()
    site.run(2)
    assert site.messages() == ["pager: [critical] web is down; 1 alarm behind it"]
    site.checks(0, ["web"])
    site.wait(60)
    assert len(site.messages()) == 1


def test_the_recipient_of_a_manually_sent_alarm_gets_its_resolution_without_a_rule(site, mongodb):
    site.delete("notification-rule", "page")
    site.check(2)
    send_by_hand(mongodb, site.db, site.alarm()["_id"], receiver="pager", now=site.now)
    site.run(1)
    site.act("comment", output="looking")
    site.run(1)
    site.check(0)
    site.run(1)
    site.wait(60)
    site.messages()
    assert [message.happened for message in site.last] == [("opened",), ("comment",), ("resolve",)]


def test_a_lost_regroup_event_is_sent_again(site):
    site.checks(2, ["web", "web/http"])
    effects = site.beats["alarm"](site.now, StoreContext(site.db, site.now))
    write.apply(site.db, effects.write)
    site.run(4)
    assert site.lines() == {"web": 0, "web/http": 0}
    site.run(1)
    assert site.lines() == {"web": 1}


def test_during_a_backlog_a_regroup_event_is_repeated_later_but_before_the_first_page(site, monkeypatch):
    monkeypatch.setattr(leases, "is_behind", lambda _db: True)
    site.checks(2, ["web", "web/http"])
    effects = site.beats["alarm"](site.now, StoreContext(site.db, site.now))
    write.apply(site.db, effects.write)
    site.run(20)
    assert site.lines() == {"web": 0, "web/http": 0}
    site.run(10)
    assert site.db[notifications.COLLECTION].distinct("entity_id") == ["component:web"]


def test_followers_are_regrouped_one_cause_at_a_time(site):
    site.checks(2, ["web", "db", *(f"{host}/{service}" for service in SERVICES for host in ("web", "db"))])
    effects = site.beats["alarm"](site.now, StoreContext(site.db, site.now))
    hosts = [raw["component"] for message in effects.publish for raw in decode(message.body) if raw.get("resource")]
    assert sorted(host for host, _ in groupby(hosts)) == ["db", "web"]


def test_a_new_rule_groups_open_alarms_and_deleting_it_ungroups_them(site):
    site.checks(2, ["a/x", "b/x"])
    site.save("grouping-rule", "all", by="field", pattern=ALL)
    assert list(site.lines().values()) == [1]
    site.delete("grouping-rule", "all")
    assert site.lines() == {"a/x": 0, "b/x": 0}


SWITCH = SWITCHES[0]
HOSTS_OF_SWITCH = [host for host in HOSTS if HOSTS[host] == SWITCH]


def on_each_host(service: str) -> list[str]:
    return [f"{host}/{service}" for host in HOSTS_OF_SWITCH]


@pytest.fixture
def outage(site):
    """A site where a switch with 60 hosts failed a second ago."""
    site.know_the_network([SWITCH])
    site.wait(60)
    site.checks(2, [SWITCH])
    site.wait(1)
    return site


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("down_hosts", [[], HOSTS_OF_SWITCH], ids=["services", "hosts too"])
def test_the_followers_in_a_storm_are_written_once(outage, down_hosts, restarts):
    for names in ([*down_hosts, *on_each_host("http")], on_each_host("disk")):
        if restarts:
            outage.restart()
        outage.checks(2, names)
    outage.run(6)
    assert outage.lines() == {SWITCH: 120 + len(down_hosts)}
    assert outage.db[alarms.COLLECTION].distinct("rev", {"cause": {"$ne": None}}) == [1]
    assert outage.steps("host007/disk") == ["stateinc 2", "statusinc 1", "join 2"]
    assert len(outage.messages()) == 1


def test_small_batches_are_part_of_a_storm_but_do_not_prolong_it(outage):
    outage.checks(2, on_each_host("http"))
    for name in ("host001/disk", "host002/disk"):
        outage.wait(20)
        outage.checks(2, [name])
    outage.run(1)
    assert [outage.alarm(name)["rev"] for name in ("host001/disk", "host002/disk")] == [1, 2]


@pytest.mark.parametrize("restarts", [False, True])
def test_unrelated_alarms_in_a_storm_never_join_the_group(outage, restarts):
    outage.save("grouping-rule", "power", by="never", pattern={"resource": "ups"})
    outage.checks(0, ["host001"])
    if restarts:
        outage.restart()
    outage.checks(0, ["host002/http"])
    outage.now += 1
    failing = [*on_each_host("http"), "host004/ups", "far/http"]
    outage.send(outage.event("host003", state=0), *(outage.event(name, state=2) for name in failing))
    outage.run(2)
    unrelated = ["host001/http", "host002/http", "host003/http", "host004/ups", "far/http"]
    assert outage.lines() == {SWITCH: 57} | dict.fromkeys(unrelated, 0)
    assert [name for name in unrelated if "join 2" in outage.steps(name)] == []


def test_a_storm_is_not_grouped_under_a_switch_that_recovers_in_the_same_batch(outage):
    outage.send(outage.event(SWITCH, state=0), *(outage.event(name, state=2) for name in on_each_host("http")))
    assert len(outage.lines()) == 60


def test_a_redelivered_storm_changes_nothing(outage):
    events = [outage.event(name, state=2, event_id=f"e{at}") for at, name in enumerate(on_each_host("http"))]
    for _ in range(2):
        outage.send(*events)
        outage.restart()
        outage.run(6)
    assert outage.steps("host007/http") == ["stateinc 2", "statusinc 1", "join 2"]
    assert len(outage.messages()) == 1


def test_an_acknowledgement_does_not_cover_followers_whose_events_were_still_queued(outage):
    failed_at = outage.now
    outage.run(6)
    outage.act("ack", SWITCH)
    outage.run(1)
    outage.messages()
    outage.checks(2, on_each_host("http"), timestamp=failed_at)
    outage.run(6)
    outage.messages()
    assert [message.context.occasion for message in outage.last] == ["new_followers"]


def grow_group(site: Site, services: Iterable[str]) -> list[dict]:
    """Fail one more service on each host every second. Return the regroup events, which a busy worker has not read."""
    queued = []
    for service in services:
        site.checks(2, on_each_host(service))
        site.now += 1
        effects = site.beats["alarm"](site.now, StoreContext(site.db, site.now))
        write.apply(site.db, effects.write)
        queued += (raw for message in effects.publish for raw in decode(message.body))
        site.beat("dispatcher")
    return queued


def test_the_page_about_a_growing_group_waits_until_its_size_is_stored(outage):
    outage.send(*grow_group(outage, SERVICES[:7]))
    outage.run(1)
    assert outage.messages() == [f"pager: [critical] {SWITCH} is down; 60 hosts and 420 alarms behind it"]


def test_a_busy_worker_is_sent_the_size_of_a_group_only_after_it_has_stored_the_last_one(outage, monkeypatch):
    monkeypatch.setattr(leases, "is_behind", lambda _db: True)
    queued = grow_group(outage, SERVICES)
    assert len(queued) == 1
    outage.send(*queued)
    outage.run(1)
    assert outage.lines() == {SWITCH: 480}


def test_a_group_that_keeps_growing_is_paged_once_its_size_at_the_due_time_is_stored(outage, monkeypatch):
    monkeypatch.setattr(leases, "is_behind", lambda _db: True)
    outage.send(*grow_group(outage, SERVICES[:6]))
    outage.beat("dispatcher")
    queued = grow_group(outage, SERVICES[6:])
    assert outage.messages() == []
    outage.send(*queued)
    for _ in range(2):
        outage.now += 1
        write.apply(outage.db, outage.beats["alarm"](outage.now, StoreContext(outage.db, outage.now)).write)
        outage.beat("dispatcher")
    assert outage.messages() == [f"pager: [critical] {SWITCH} is down; 60 hosts and 420 alarms behind it"]


def test_only_events_that_need_nothing_from_a_storm_may_pass_it(outage):
    outage.checks(2, on_each_host("http"))
    find_urgent = outage.beats["alarm"].__self__.urgency_filter(StoreContext(outage.db, outage.now))
    expected = [
        ("far/disk", {"state": 2}, True),
        ("far/disk", {"event_type": "ack", "author": "ann"}, True),
        ("far/disk", {"event_type": "wake"}, True),
        ("far/disk", {"event_type": "log"}, True),
        ("far/disk", {"event_type": "noevents"}, False),
        ("far", {"state": 2}, True),
        (SWITCH, {"state": 0}, False),
        (SWITCH, {"event_type": "ack", "author": "ann"}, False),
        ("host001/disk", {"state": 2}, False),
        ("host001/http", {"event_type": "wake"}, False),
    ]
    events = [normalise(outage.event(name, **fields), outage.now) for name, fields, _ in expected]
    assert find_urgent(events) == [may_pass for _, _, may_pass in expected]
    assert find_urgent(checkpoint_events(2, outage.now)) == [False, False]


def test_an_unrelated_problem_is_paged_on_time_during_a_storm(outage):
    for service in SERVICES[:3]:
        outage.checks(2, on_each_host(service))
        outage.now += 0.1
    outage.checks(2, ["far/disk"])
    outage.now += 5
    for engine in ("alarm", "alarm", "dispatcher"):
        outage.beat(engine)
    assert "pager: [critical] far/disk: opened" in outage.messages()


def test_a_problem_is_paged_although_a_rule_is_saved_before_every_beat(site):
    site.checks(2, ["far/disk"])
    dispatch = site.beats.pop("dispatcher")
    for number in range(10):
        site.save("notification-rule", "other", pattern={"component": f"host{number}"}, to=["pager"])
        write.apply(site.db, dispatch(site.now, StoreContext(site.db, site.now)).write)
    assert site.messages() == ["pager: [critical] far/disk: opened"]


@pytest.mark.parametrize("seconds_per_beat", [1, 10])
def test_the_sender_reads_no_follower_of_a_growing_group_from_the_database(outage, monkeypatch, seconds_per_beat):
    read: set[str] = set()
    for name in ("read_alarms", "read_histories"):
        method = getattr(StoredRecords, name)
        monkeypatch.setattr(StoredRecords, name, lambda self, ids, method=method: read.update(ids) or method(self, ids))
    for service in SERVICES:
        outage.checks(2, on_each_host(service))
        outage.wait(seconds_per_beat)
    outage.run(6)
    assert read == {outage.alarm(SWITCH)["_id"]}


def test_the_sender_asks_for_a_beat_when_a_first_page_is_due(site, monkeypatch):
    sender = NotificationSender(SenderOptions())
    monkeypatch.setattr(sender, "_start_turns", lambda *_, **__: None)
    site.beats["dispatcher"] = sender.beat
    site.checks(2, ["web"])
    failed_at = site.now
    site.run(2)
    assert sender.next_beat_at() == failed_at + 5
    site.run(4)
    assert sender.next_beat_at() > site.now + 10


def test_a_worker_that_regains_the_periodic_task_knows_the_causes_that_opened_meanwhile(site):
    site.run(1)
    first_worker = site.beats["alarm"].__self__
    site.restart()
    site.checks(2, ["web"])
    site.run(2)
    first_worker.forget_beat()
    site.beats["alarm"] = first_worker.beat
    site.checks(2, ["web/http"])
    site.run(2)
    assert site.lines() == {"web": 1}


@pytest.mark.parametrize("by_another_sender", [False, True])
def test_followers_that_have_recovered_are_not_escalated(outage, monkeypatch, by_another_sender):
    sender = NotificationSender(SenderOptions())
    monkeypatch.setattr(sender, "_start_turns", lambda *_, **__: None)
    outage.beats["dispatcher"] = sender.beat
    steps = [{"after": "30s", "to": ["boss@example.org"]}]
    outage.save("notification-rule", "web", pattern={"resource": "http", "state": 2}, to=["pager"], escalate=steps)
    outage.checks(2, on_each_host("http"))
    outage.run(6)
    outage.messages()
    outage.act("comment", SWITCH, output="looking")
    outage.run(2)
    if by_another_sender:
        outage.restart()
    outage.checks(0, on_each_host("http"))
    outage.run(10)
    if by_another_sender:
        sender.forget_beat()
        outage.beats["dispatcher"] = sender.beat
    outage.run(20)
    assert [message for message in outage.messages() if message.startswith("boss")] == []


@pytest.mark.parametrize("sender_is_down", [False, True])
def test_queued_followers_share_one_page_if_their_cause_recovers_and_they_do_not(outage, sender_is_down):
    outage.checks(2, on_each_host("http"))
    outage.now += 1
    outage.checks(0, [SWITCH])
    if not sender_is_down:
        outage.run(6)
    outage.wait(60)
    outage.run(6)
    assert outage.messages() == []
    outage.wait(MAX_WAIT)
    (page,) = outage.messages()
    assert "59 alarms" in page


def run_without_applying_regroups(site: Site, seconds: int) -> list[str]:
    """Return the entities that have been paged by then."""
    for _ in range(seconds // 5):
        site.now += 5
        write.apply(site.db, site.beats["alarm"](site.now, StoreContext(site.db, site.now)).write)
        site.beat("dispatcher")
    return site.db[notifications.COLLECTION].distinct("entity_id")


def test_an_alarm_without_a_cause_does_not_wait_for_other_alarms_to_be_grouped(site):
    site.checks(2, ["web/http", "web", "far/disk"])
    assert run_without_applying_regroups(site, 15) == ["resource:far/disk"]


def test_an_overdue_alarm_waits_for_a_cause_that_was_found_after_it_fell_due(site):
    site.checks(2, ["web/http"])
    site.beat("alarm")
    site.now += 10
    site.checks(2, ["web"])
    write.apply(site.db, site.beats["alarm"](site.now, StoreContext(site.db, site.now)).write)
    site.beat("dispatcher")
    assert "resource:web/http" not in run_without_applying_regroups(site, 20)
    assert "resource:web/http" in run_without_applying_regroups(site, 5)


@pytest.mark.parametrize(("worker_survives", "seconds_left"), [(True, 65), (False, 5)])
def test_only_known_followers_wait_two_minutes_for_a_busy_worker(site, monkeypatch, worker_survives, seconds_left):
    monkeypatch.setattr(leases, "is_behind", lambda _db: True)
    site.checks(2, ["web/http", "web", "far/disk"])
    assert run_without_applying_regroups(site, 60) == ["component:web", "resource:far/disk"]
    monkeypatch.setattr(leases, "is_behind", lambda _db: worker_survives)
    assert "resource:web/http" in run_without_applying_regroups(site, seconds_left)
