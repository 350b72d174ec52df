"""Time counts as up only with evidence, at the events' own times, and a window excuses only what it was planned for."""

import pytest

from canopsis.engines.business_services import reviser, tracker
from canopsis.engines.registry import registry
from canopsis.runtime.context import StoreContext
from canopsis.store.business_services import states
from canopsis.store.coordination import leases
from canopsis.store.history import event_log
from canopsis.store.mongo import write
from tests.servers.business_services.shop import SHOP, WEB, iso

pytestmark = pytest.mark.long


def outages(shop, service_id="shop"):
    [report] = shop.get(f"/business-services/{service_id}/sla")
    return [(outage["start"], outage["stop"]) for outage in report["outages"]]


def send_late_outage(shop, start, stop, name="db1/postgres"):
    shop.send(shop.event(name, state=2, timestamp=start), shop.event(name, state=0, timestamp=stop))
    shop.wait(1)


def stop_worker(shop, monkeypatch):
    """Queue all events. The returned function starts the worker again."""
    queued = []
    monkeypatch.setattr(shop, "send", lambda *events: queued.extend(events))
    monkeypatch.setattr(shop, "beats", {"business_services": shop.beats["business_services"]})

    def start():
        monkeypatch.undo()
        shop.send(*queued)
        shop.wait(0)

    return start


@pytest.mark.parametrize("host_check", ["db1", "db1/ping"])
def test_a_member_on_a_dead_host_is_down(shop, host_check):
    shop.save("grouping-rule", "ping", by="host", pattern={"resource": "ping"})
    died = shop.now
    shop.report(2, host_check)
    shop.wait(29)
    for health in (shop.health(), shop.get("/business-services/shop/tree")[0]):
        assert health["state"] == 2
        assert health["members"][0]["alarm_id"] == shop.alarm(host_check)["_id"]
    shop.report(0, host_check)
    assert outages(shop) == [(died, died + 30)]


def test_a_member_is_up_despite_its_hosts_alarm_only_as_long_as_its_checks_arrive(shop):
    began = shop.now
    shop.report(2, "db1")
    for _ in range(2):
        shop.wait(19)
        shop.report(0, "db1/postgres")
    shop.wait(5)
    assert shop.health()["state"] == shop.get("/business-services/shop/tree")[0]["state"] == 0
    shop.run_for(610)
    assert outages(shop) == [(began, began + 20), (began + 40, shop.now)]


def availability(shop):
    return shop.get("/availability?entity_id=resource:db1/postgres")[0]["seconds"]


@pytest.mark.parametrize(("state", "state_type"), [(3, 1), (3, 0), (2, 0)])
def test_a_failing_check_does_not_end_the_outage_of_a_dead_host(shop, state, state_type):
    died = shop.now
    shop.report(2, "db1")
    shop.wait(9)
    shop.report(state, "db1/postgres", state_type=state_type)
    shop.wait(39)
    assert shop.health()["state"] == shop.get("/business-services/shop/tree")[0]["state"] == 2
    shop.report(0, "db1", "db1/postgres")
    assert (outages(shop), availability(shop)["critical"]) == ([(died, died + 50)], 50)


@pytest.mark.parametrize("host_check", ["db1", "db1/ping"])
def test_a_service_on_a_dead_host_is_unavailable_while_it_passes_no_checks(shop, host_check):
    shop.save("grouping-rule", "ping", by="host", pattern={"resource": "ping"})
    shop.check(2, host_check)
    shop.wait(30)
    assert availability(shop)["critical"] == 30
    for _ in range(3):
        shop.check(0, "db1/postgres")
        shop.wait(390)
    assert availability(shop)["critical"] == 30
    shop.wait(600)
    assert availability(shop)["critical"] == 630


@pytest.mark.parametrize("host_check", ["db1", "db1/ping"])
def test_the_availability_during_a_hosts_outage_stays_the_same_once_its_events_have_expired(shop, host_check):
    shop.save("grouping-rule", "ping", by="host", pattern={"resource": "ping"})
    shop.check(2, host_check)
    shop.run_for(1230)
    for _ in range(4):
        shop.check(0, "db1/postgres")
        shop.run_for(300)
    shop.check(0, host_check)
    shop.run_for(120)
    before = availability(shop)
    assert (before["critical"], before["no_data"]) == (1230, 0)

    reports = registry()["reports"].engine({}, 1)
    while (effects := reports.beat(shop.now, StoreContext(shop.db, shop.now))).write or effects.afterwards:
        write.apply(shop.db, effects.write)
        write.apply(shop.db, effects.afterwards)
    shop.db[event_log.COLLECTION].delete_many({})
    assert availability(shop) == before


def test_the_time_without_a_web_server_has_no_data(shop):
    shop.wait(10)
    up = shop.seconds()["up"]
    for silence in range(5, 45, 5):
        last_heartbeat = {"$subtract": ["$$NOW", silence * 1000]}
        shop.db[states.PROGRESS].update_one({}, [{"$set": {"web_seen": last_heartbeat}}])
        shop.wait(5)
    assert shop.seconds()["up"] == up + 1
    states.record_web_heartbeat(shop.db)
    shop.wait(5)
    shop.wait(5)
    assert (shop.seconds()["up"], shop.seconds()["no_data"]) == (up + 6, 44)
    assert availability(shop)["no_data"] == 44


def test_no_time_counts_as_up_while_the_worker_is_stopped(shop, monkeypatch):
    shop.wait(10)
    stopped, up = shop.now, shop.seconds()["up"]
    start_worker = stop_worker(shop, monkeypatch)
    shop.run_for(184)
    assert (shop.health()["no_data"], shop.seconds()["up"]) == ("not_evaluated", up + 1)
    assert availability(shop)["no_data"] == 183

    send_late_outage(shop, stopped + 20, stopped + 80)
    start_worker()
    assert (shop.health()["state"], shop.seconds()["up"]) == (0, up + 1)
    assert outages(shop) == [(stopped + 20, stopped + 80)]
    assert (availability(shop)["critical"], availability(shop)["no_data"]) == (60, shop.seconds()["no_data"])


@pytest.mark.parametrize("blocked", ["checkpoint", "check"])
def test_the_time_in_which_the_broker_confirms_nothing_has_no_data(shop, blocked):
    shop.wait(10)
    if blocked == "checkpoint":
        shop.now += 5
    else:
        shop.check(1, "db1/postgres")
    shop.beat("business_services")
    shop.wait(30)
    assert (shop.health()["no_data"], shop.seconds()["no_data"]) == ("", 34 if blocked == "checkpoint" else 29)


def test_checkpoints_leave_no_events_entities_or_alarms(shop):
    collections = [shop.db[name] for name in (event_log.COLLECTION, "entities", "alarms")]
    before = [collection.count_documents({}) for collection in collections]
    shop.wait(30)
    assert (states.known_until(shop.db), [collection.count_documents({}) for collection in collections]) == (
        shop.now,
        before,
    )


def test_late_events_count_at_their_own_times(shop):
    shop.wait(55)
    now = shop.now
    send_late_outage(shop, now - 40, now - 10)
    assert outages(shop) == [(now - 40, now - 10)]
    assert shop.get(f"/business-services/shop/tree?at={now - 20}")[0]["members"][0]["name"] == "db1/postgres"


@pytest.mark.parametrize("ends_with", ["the backlog", "a minute", "many changes"])
def test_during_a_backlog_late_events_are_collected_after_a_large_replay(shop, monkeypatch, ends_with):
    shop.wait(55)
    now = shop.now
    monkeypatch.setattr(leases, "is_behind", lambda _db: True)
    small_replays = [(now - 50, now - 48), (now - 46, now - 44)]
    for start, stop in small_replays:
        send_late_outage(shop, start, stop)
    monkeypatch.setattr(reviser, "LARGE_PASS", 1)
    send_late_outage(shop, now - 40, now - 10)
    assert outages(shop) == small_replays
    if ends_with == "the backlog":
        monkeypatch.setattr(leases, "is_behind", lambda _db: False)
    elif ends_with == "many changes":
        monkeypatch.setattr(reviser, "MAX_POSTPONED_CHANGES", 1)
    shop.run_for(60 if ends_with == "a minute" else 1)
    assert outages(shop) == [*small_replays, (now - 40, now - 10)]


@pytest.mark.parametrize("edited", ["definition", "entity"])
def test_an_edit_during_a_backlog_does_not_lose_a_postponed_correction(shop, monkeypatch, edited):
    shop.wait(55)
    now = shop.now
    monkeypatch.setattr(leases, "is_behind", lambda _db: True)
    send_late_outage(shop, now - 50, now - 48)
    monkeypatch.setattr(reviser, "LARGE_PASS", 1)
    send_late_outage(shop, now - 40, now - 37)
    assert outages(shop) == [(now - 50, now - 48)]
    if edited == "definition":
        shop.save("business-service", "web", **WEB | {"needs": 4})
    else:
        shop.send(*(shop.event(name, state=0, infos={"pool": "spare"}) for name in ("web1/http", "web2/http")))
    for _ in range(2):
        shop.wait(1)
    assert shop.health("web")["state"] > 0
    shop.run_for(60)
    assert outages(shop)[:2] == [(now - 50, now - 48), (now - 40, now - 37)]


def test_an_edit_waits_for_postponed_corrections_that_take_several_runs(shop, monkeypatch):
    names = [f"copy{number}" for number in range(4)]
    for name in names:
        shop.save("business-service", name, members=[{"entity": "db1/postgres"}, {"business_service": "web"}])
    shop.wait(55)
    now = shop.now
    monkeypatch.setattr(leases, "is_behind", lambda _db: True)
    send_late_outage(shop, now - 50, now - 48)
    monkeypatch.setattr(reviser, "LARGE_PASS", 1)
    send_late_outage(shop, now - 40, now - 37)
    monkeypatch.setattr(reviser, "MIN_REPLAYS", 1)
    monkeypatch.setattr(reviser, "REPLAY_SECONDS", 0)
    shop.save("business-service", "web", **WEB | {"needs": 1})
    shop.run_for(70)
    for name in ("shop", *names):
        assert outages(shop, name) == [(now - 50, now - 48), (now - 40, now - 37)]


def test_a_late_failure_meets_the_past_states_of_other_members_after_a_restart(shop):
    began = shop.now
    shop.report(2, "web1/http")
    shop.wait(19)
    shop.report(0, "web1/http")
    shop.run_for(100)
    shop.restart()
    send_late_outage(shop, began + 10, began + 50, "web2/http")
    assert outages(shop) == [(began + 10, began + 20)]


def test_a_late_outage_counts_from_the_end_of_its_delay(shop):
    shop.save("delay-rule", "patient", pattern={"resource": "postgres"}, problem_delay="10s")
    began = shop.now
    shop.wait(55)
    send_late_outage(shop, began, began + 30)
    assert outages(shop) == [(began + 10, began + 30)]


def test_an_outage_counts_once_its_silent_source_delivers_it(shop):
    shop.save("silence-rule", "poller", pattern={"connector": "icinga"}, watch="source", after="1m")
    shop.run_for(400)
    now = shop.now
    assert shop.health()["no_data"]
    send_late_outage(shop, now - 40, now - 10)
    assert outages(shop) == [(now - 40, now - 10)]


def test_cancelling_an_alarm_does_not_interrupt_the_outage(shop):
    began = shop.now
    shop.report(2, "db1/postgres")
    shop.act("cancel", "db1/postgres")
    shop.run_for(3700)
    assert shop.health()["state"] == 0
    shop.report(2, "db1/postgres")
    assert outages(shop) == [(began, shop.now)]


def test_the_soft_part_of_a_failure_counts_on_request_and_only_if_it_became_hard(shop):
    shop.save("business-service", "strict", **SHOP, sla={"count_soft_states": True})
    began = shop.now
    for state, state_type in [(2, 0), (0, 0), (2, 0), (2, 0), (2, 1), (0, 1)]:
        shop.check(state, "db1/postgres", state_type=state_type)
        shop.wait(10)
    assert (outages(shop, "strict"), outages(shop)) == ([(began + 20, began + 50)], [(began + 40, began + 50)])


def approach_midnight(shop):
    midnight = (shop.now // 86_400 + 1) * 86_400
    shop.wait(midnight - 1000 - shop.now)
    shop.run_for(950)
    return midnight


@pytest.mark.parametrize("is_accepted", [True, False])
def test_a_late_event_for_a_closed_period_proposes_a_correction(shop, is_accepted):
    midnight, path = approach_midnight(shop), "/business-services/shop"
    shop.run_for(150)
    [closed] = shop.get(f"{path}/sla?period=2037-10-23")
    shop.report(2, "db1/postgres", timestamp=midnight - 40)
    shop.report(0, "db1/postgres", timestamp=midnight - 10)

    [report] = shop.get(f"{path}/sla?period=2037-10-23")
    [proposal] = report["proposals"]
    assert (proposal["start"], proposal["stop"], proposal["counts_as"]) == (midnight - 40, midnight - 10, "down")
    assert (report["seconds"], outages(shop)) == (closed["seconds"], [])
    assert shop.get("/sla?period=2037-10-23&business_service=shop")[0]["proposal_count"] == 1

    correction = {"start": iso(midnight - 40), "stop": iso(midnight - 10), "counts_as": "down", "reason": "late"}
    accept, dismiss = ("POST", f"{path}/corrections", correction), ("DELETE", f"{path}/proposals/{proposal['start']}")
    assert shop.call(*dismiss, role="operator").status == 403
    shop.call(*(accept if is_accepted else dismiss))
    [report] = shop.get(f"{path}/sla?period=2037-10-23")
    assert (report["revision"], report["seconds"]["down"]) == ((2, 30) if is_accepted else (1, 0))
    assert (report["proposals"], shop.call(*dismiss).status) == ([], 404)


def test_a_period_closes_only_when_the_chain_has_processed_it(shop, monkeypatch):
    midnight = approach_midnight(shop)
    start_worker = stop_worker(shop, monkeypatch)
    shop.run_for(200)
    send_late_outage(shop, midnight - 40, midnight - 10)
    assert not shop.get("/sla?period=2037-10-23")[0]["closed"]
    start_worker()
    shop.run_for(120)
    [figures] = shop.get("/sla?period=2037-10-23&business_service=shop")
    assert (figures["closed"], figures["revision"], figures["seconds"]["down"]) == (True, 1, 30)


def test_a_late_outage_from_before_an_edit_is_only_proposed(shop):
    began = shop.now
    shop.wait(50)
    shop.save("business-service", "web", **WEB | {"needs": "all"})
    send_late_outage(shop, began + 10, began + 30, "web1/http")
    assert (outages(shop), shop.get("/business-services/shop/sla")[0]["proposal_count"]) == ([], 1)


@pytest.mark.parametrize("shared", [{"entity": "db1/postgres"}, {"business_service": "web"}])
def test_a_window_on_one_business_service_does_not_excuse_another(shop, shared):
    shop.save("business-service", "pay", name="Payments", members=[shared])
    shop.notify_on("opened")
    shop.window("upgrade", 600, business_services=["shop"])
    shop.report(2, "db1/postgres", "web1/http", "web2/http")
    shop.wait(29)
    assert (shop.seconds("pay")["down"], shop.seconds()["down"], shop.seconds("web")["down"]) == (30, 0, 0)
    assert not shop.get("/business-services/pay/tree")[0]["maintenance"]
    assert shop.db.notifications.distinct("entity_id") == ["resource:business-services/pay"]

    window = {"business_services": ["shop"], "stop": iso(shop.now + 60)}
    [preview] = shop.call("POST", "/maintenance-windows/preview", window).json["data"]
    assert preview["not_excused"]["names"] == ["Payments"]


def test_work_on_one_member_does_not_excuse_the_warning_of_another(shop):
    shop.save("business-service", "strict", members=[{"business_service": "shop"}], sla={"down": "warning"})
    shop.window("patch", 600, hosts=["db1"])
    shop.report(2, "db1/postgres")
    up = shop.seconds()["up"]
    shop.report(1, "web1/http", "web2/http")
    shop.wait(29)
    assert (shop.seconds("strict")["down"], shop.seconds()["down"], shop.seconds()["up"]) == (30, 0, up)
    assert shop.open_alarm()["state"] == 1
    shop.report(0, "web1/http")
    assert shop.open_alarm()["state"] == 0


def test_a_members_window_that_excuses_nothing_lets_the_alarm_open(shop):
    shop.window("mute", 600, hosts=["db1"], excuses_downtime=False)
    shop.report(2, "db1/postgres")
    assert shop.open_alarm()


def test_other_business_services_are_evaluated_while_an_edit_is_loading(shop, monkeypatch):
    monkeypatch.setattr(tracker, "ENTITIES_PER_RUN", 2)
    shop.call("PUT", "/business-services/web", {"members": [{"pattern": {"resource": {"$in": ["http", "postgres"]}}}]})
    shop.beat("business_services")
    shop.check(2, "db1/postgres")
    shop.beat("business_services")
    assert (shop.health()["state"], shop.health("web")["total"]) == (2, 3)
    shop.wait(1)
    assert (shop.health("web")["state"], shop.health("web")["total"]) == (2, 4)
    assert shop.entity("resource:db1/postgres")["business_services"] == ["shop", "web"]


def test_a_new_pattern_finds_services_by_their_own_infos_and_by_those_of_their_host(shop, monkeypatch):
    shop.report(0, *(f"other{number}/http" for number in range(9)))
    shop.change("component:db1", infos={"pool": "web"})
    monkeypatch.setattr(tracker, "ENTITIES_PER_RUN", 2)
    shop.save("business-service", "pool", members=[{"pattern": {"infos.pool": "web", "source_type": "resource"}}])
    assert shop.health("pool")["total"] == 4


def test_figures_show_a_target_at_risk_and_a_deletion(shop):
    shop.report(2, "db1/postgres")
    shop.save("business-service", "new", **SHOP, sla={"target": 99})
    shop.wait(30)
    [figures] = shop.get("/sla?business_service=new")
    assert (figures["availability"], figures["at_risk"], figures["deleted"]) == (0, True, None)
    shop.delete("business-service", "new")
    assert shop.get("/sla?business_service=new")[0]["deleted"] == shop.now


def test_a_weight_can_be_a_fraction(shop):
    members = [WEB["members"][0] | {"weight": 0.5}, {"entity": "db1/postgres"}]
    assert shop.call("PUT", "/business-services/web", {"members": members, "needs": 2}).status == 200
    shop.report(2, "web1/http")
    assert shop.health("web")["state"] == 0
    shop.report(2, "web2/http")
    assert (shop.health("web")["state"], shop.health("web")["members"][0]["weight"]) == (2, 0.5)


def test_a_late_event_after_a_restart_keeps_the_outage_of_a_host_check(shop):
    shop.save("grouping-rule", "ping", by="host", pattern={"resource": "ping"})
    shop.wait(10)
    died = shop.now
    shop.report(2, "db1/ping")
    shop.wait(29)
    shop.report(0, "db1/ping")
    shop.run_for(700)
    shop.restart()
    send_late_outage(shop, died - 5, died - 2, "web1/http")
    assert outages(shop) == [(died, died + 30)]


def test_a_late_event_does_not_count_a_members_second_disabled_period_as_up(shop):
    for enabled in (False, True, False, True):
        shop.change("resource:db1/postgres", enabled=enabled)
        shop.wait(20)
    no_data = shop.seconds()["no_data"]
    send_late_outage(shop, shop.now - 35, shop.now - 30, "web1/http")
    assert shop.seconds()["no_data"] == no_data >= 40


def test_a_deleted_source_is_no_evidence_until_it_sends_again(shop):
    shop.change("connector:icinga/poller1", deleted=True)
    shop.run_for(360)
    assert shop.health()["no_data"]
    assert shop.get("/business-services/shop/tree")[0]["no_data"]
    shop.report(2, "db1/postgres")
    assert shop.health()["state"] == 2


def test_a_member_whose_agent_died_with_its_host_is_down_while_a_poller_says_so(shop):
    shop.save("silence-rule", "agent", pattern={"connector": "icinga"}, watch="source", after="1m")
    shop.report(2, "db1", connector="nagios")
    shop.run_for(400)
    assert shop.health()["state"] == shop.get("/business-services/shop/tree")[0]["state"] == 2
    shop.save("silence-rule", "poller", pattern={"connector": "nagios"}, watch="source", after="1m")
    shop.run_for(400)
    assert shop.health()["no_data"]


def test_a_dead_pollers_time_before_an_edit_is_proposed_as_no_data(shop):
    shop.save("silence-rule", "poller", pattern={"connector": "icinga"}, watch="source", after="5m")
    shop.run_for(100)
    shop.save("business-service", "shop", **SHOP | {"name": "Store"})
    shop.run_for(400)
    [proposal] = shop.get("/business-services/shop/sla")[0]["proposals"]
    assert (proposal["counts_as"], proposal["stop"] - proposal["start"] >= 100) == ("no_data", True)
