"""Business services follow their members, have alarms of their own, and record their past."""

import random

import pytest

from canopsis.core.business_services.business_service import BusinessService
from canopsis.core.business_services.history import interval_key
from canopsis.core.decoding.normalise import decode
from canopsis.core.rules.rule import parse
from canopsis.engines.business_services import tracker
from canopsis.runtime.context import StoreContext
from canopsis.store import change_feed, rules
from canopsis.store.business_services import history, members, states, sums
from canopsis.store.mongo import write
from tests.servers.business_services.shop import SHOP, WEB
from tests.servers.store.clockwork import Clockwork


def test_the_alarm_of_a_business_service_names_its_causes_and_notifies(shop):
    shop.notify_on("opened", pattern={"component": "business-services", "resource": "shop"})
    shop.report(2, "web1/http")
    assert (shop.health()["redundancy_lost"], shop.open_alarm()) == (True, None)

    shop.report(2, "web2/http")
    assert shop.open_alarm()["output"] == (
        "Shop is critical (1 of 2 members OK, needs all): web is critical because of web1/http, web2/http."
    )
    assert len(shop.notified_changes()) == 1

    shop.report(0, "web1/http")
    assert shop.open_alarm()["state"] == 0


def test_a_member_alarm_lists_the_affected_services_and_can_be_sorted_by_impact(shop):
    shop.report(2, "db1/postgres")
    shop.report(2, "web1/http")
    shop.report(2, "other/disk")
    listed = [
        (alarm["component"], alarm["business_services"], alarm["impact"]) for alarm in shop.get("/alarms?sort=-impact")
    ]
    assert (listed[0], listed[-1]) == (("web1", ["shop", "web"], 6), ("other", None, 0))
    assert [alarm["component"] for alarm in shop.get("/alarms?business_service=web")] == ["web1"]


def test_a_service_does_not_inherit_the_business_services_of_its_host(shop):
    shop.save("business-service", "hosts", members=[{"entity": "db1"}])
    shop.report(2, "db1/backup")
    assert shop.open_alarm("backup", "db1")["business_services"] is None


def test_a_pattern_follows_new_changed_and_deleted_entities(shop):
    shop.report(0, "web4/http", infos={"pool": "web"})
    shop.wait(5)
    assert shop.health("web")["total"] == 4
    shop.change("resource:web4/http", infos={"pool": "spare"})
    shop.change("resource:web3/http", enabled=False)
    shop.change("resource:web2/http", deleted=True)
    shop.wait(1)
    assert (shop.health("web")["total"], shop.health("web")["no_data"]) == (1, "too_few")
    assert shop.entity("resource:web4/http")["business_services"] == []


def test_a_deleted_entity_is_no_candidate_for_membership(shop):
    shop.db.entities.update_one({"_id": "resource:web2/http"}, {"$set": {"deleted": True}})
    assert members.by_ids(shop.db, ["resource:web2/http"]) == [members.Candidate("resource:web2/http")]


def test_maintenance_on_a_member_is_not_downtime_and_pages_nobody(shop):
    shop.window("patch", 100, hosts=["db1"])
    shop.report(2, "db1/postgres")
    shop.run_for(50)
    assert (shop.health()["maintenance"], shop.open_alarm()) == (True, None)
    assert (shop.seconds()["excused"], shop.seconds()["down"]) == (51, 0)

    shop.run_for(55)
    assert (shop.health()["maintenance"], shop.open_alarm()["state"]) == (False, 2)


def test_a_window_on_a_failed_member_does_not_end_the_alarm(shop):
    shop.report(2, "db1/postgres")
    shop.window("mute", 600, hosts=["db1"])
    assert (shop.health()["maintenance"], shop.open_alarm()["state"]) == (True, 2)


def test_a_window_that_is_not_excluded_from_the_sla_mutes_alarms_but_counts_as_downtime(shop):
    shop.window("mute", 600, business_services=["shop"], excuses_downtime=False)
    shop.report(2, "db1/postgres")
    shop.run_for(30)
    assert shop.open_alarm("postgres", "db1")["maintenance"]["window"] == "mute"
    assert (shop.seconds()["excused"], shop.seconds()["down"]) == (0, 31)


@pytest.mark.parametrize("with_members", [True, False])
def test_a_window_on_a_business_service_can_cover_its_members(shop, with_members):
    shop.window("release", 600, business_services=["shop"], with_members=with_members)
    shop.run_for(20)
    assert shop.seconds()["excused"] == 21, "the time is excused even while it works"
    shop.report(2, "web1/http", "web2/http")
    assert bool(shop.open_alarm("http", "web1")["maintenance"]) == with_members
    pages = [name for name in ("web", "shop") if (alarm := shop.open_alarm(name)) and not alarm["maintenance"]]
    assert pages == ([] if with_members else ["web"])


def test_an_acknowledged_member_is_handled_and_counts_as_down(shop):
    shop.report(2, "db1/postgres")
    shop.act("ack", "db1/postgres")
    shop.run_for(30)
    assert (shop.health()["state"], shop.health()["handled"], shop.seconds()["down"]) == (2, True, 31)


def test_time_with_a_silent_source_counts_as_no_data_for_business_services_and_hosts(shop):
    shop.save("silence-rule", "poller", pattern={"connector": "icinga"}, watch="source", after="1m")
    while not shop.health()["no_data"]:
        shop.wait(30)
    shop.run_for(100)
    shop.report(0, "db1/postgres")
    assert shop.health()["state"] == 0
    [host] = shop.get("/availability?entity_id=resource:db1/postgres")
    assert host["seconds"]["no_data"] == 101
    assert shop.seconds()["up"] == 0, "its last events came before the business service existed"


def test_the_time_in_which_the_engine_did_not_run_has_no_data(shop):
    shop.wait(5)
    shop.now += 600
    assert (shop.health()["no_data"], shop.seconds()["no_data"]) == ("not_evaluated", 599)
    shop.restart()
    shop.run_for(10)
    assert (shop.health()["state"], shop.seconds()["no_data"]) == (0, 609)


def test_the_tree_shows_the_failing_check_now_and_at_a_past_time(shop):
    shop.report(2, "web1/http", output="502")
    shop.wait(10)
    shop.report(1, "web2/http")
    shop.wait(10)
    shop.report(2, "web3/http")
    shop.wait(10)
    then = shop.now
    assert [
        (x["name"], x["state"], x["output"]) for x in shop.get("/business-services/web/tree?limit=1")[0]["members"]
    ] == [("web1/http", 2, "502")]
    shop.wait(10)
    shop.report(0, "web1/http", "web2/http", "web3/http")

    def members_at(service_id, moment):
        [level] = shop.get(f"/business-services/{service_id}/tree?at={moment}")
        return [(member["name"], member["state"]) for member in level["members"]]

    assert members_at("shop", then) == [("web", 2)]
    assert members_at("web", then) == [("web1/http", 2), ("web3/http", 2), ("web2/http", 1)]
    assert members_at("web", then - 25) == [("web1/http", 2)]
    assert shop.get("/business-services/web/tree?at=1000")[0]["no_data"] == "not_evaluated"


def test_the_preview_shows_the_members_and_the_state_and_saves_nothing(shop):
    shop.report(2, "web1/http")
    [preview] = shop.call("POST", "/business-services/preview", WEB | {"needs": "all"}, "reader").json["data"]
    assert (preview["state"], [member["name"] for member in preview["members"]]) == (
        2,
        [f"web{n}/http" for n in (1, 2, 3)],
    )
    assert [service["id"] for service in shop.get("/business-services")] == ["shop", "web"]


def test_a_what_if_analysis_includes_hosts_that_depend_on_the_failing_one(shop):
    for host, parents in {"sw1": [], "web1": ["sw1"], "web2": ["sw1"], "web3": ["sw1", "sw2"]}.items():
        shop.report(0, host, parents=parents)

    def consequences(host):
        return {
            x["business_service"]: (x["after"]["state"], x["after"]["failing"])
            for x in shop.get(f"/what-if?host={host}")
        }

    assert consequences("web1") == {"shop": (0, 0), "web": (0, 1)}
    assert consequences("sw1") == {"shop": (2, 1), "web": (2, 2)}
    assert shop.call("GET", "/what-if?host=nowhere").status == 404


def test_a_high_error_budget_burn_rate_opens_an_alarm(shop):
    # 99.99 % of the 8 days that are left of October are 69 seconds.
    shop.save("business-service", "shop", **SHOP, sla={"target": 99.99})
    shop.report(2, "db1/postgres")
    shop.run_for(10)
    shop.report(0, "db1/postgres")
    shop.run_for(120)
    assert shop.open_alarm("shop error budget") is None

    shop.report(2, "db1/postgres")
    shop.run_for(10)
    shop.report(0, "db1/postgres")
    shop.run_for(120)
    assert shop.open_alarm("shop error budget")["output"] == (
        "Shop was down for 22s in the last 24 hours. Its error budget of 1m9s for this month has 47s left."
    )
    report = shop.open_alarm("shop error budget")["business_service"]
    assert (report["down"], report["budget_left"]) == (22, 47)
    shop.report(2, "db1/postgres")
    shop.run_for(120)
    assert shop.open_alarm("shop error budget")["state"] == 1
    assert "is exceeded" in shop.open_alarm("shop error budget")["output"]

    shop.report(0, "db1/postgres")
    shop.now += 86_400
    shop.run_for(60)
    assert "Shop misses its SLA" in shop.open_alarm("shop error budget")["output"]
    shop.now += 8 * 86_400
    shop.run_for(60)
    assert shop.open_alarm("shop error budget")["state"] == 0


def test_a_running_total_is_stored_after_each_midnight(shop):
    shop.now += 2 * 3600 - 60
    shop.report(2, "db1/postgres")
    shop.run_for(180)
    [stored] = shop.db[sums.COLLECTION].find({"service": "shop"})
    assert (stored["start"] % 86_400, sum(stored["seconds"])) == (0, 7200 - 3)
    assert shop.seconds()["down"] == 180


def test_deleting_all_business_services_leaves_only_their_history(shop):
    shop.report(2, "db1/postgres")
    shop.wait(5)
    for name in ("shop", "web"):
        shop.delete("business-service", name)
    shop.wait(5)
    assert (shop.open_alarm(), shop.entity("resource:business-services/shop")) == (None, None)
    assert shop.open_alarm("postgres", "db1")["impact"] == 0
    assert (states.read_states(shop.db), states.progress(shop.db)) == ({}, None)
    assert shop.seconds()["down"] == 7


@pytest.mark.parametrize(
    ("kind", "fields"),
    [
        ("business-service", {"members": [{"entity": "nowhere"}]}),
        ("computed-metric", {"inputs": [{"name": "a", "metric": "a", "entity": "a"}], "formula": "a", "critical": 1}),
    ],
)
def test_deleting_a_definition_whose_first_check_is_still_queued_leaves_no_open_alarm(shop, monkeypatch, kind, fields):
    queued = []
    with monkeypatch.context() as backlog:
        backlog.setattr(shop, "send", lambda *events: queued.append(events))
        shop.save(kind, "brief", **fields)
        shop.delete(kind, "brief")
    for events in queued:
        shop.send(*events)
    assert [alarm["open"] for alarm in shop.alarms(f"{kind}s/brief")] == [False]


def test_no_business_service_changes_are_recorded_while_none_is_defined(store):
    site = Clockwork(store)
    site.beats = {"context": site.beats["context"]}
    site.check(2)
    site.wait(1)
    assert store[change_feed.COLLECTION].distinct("topic") == [change_feed.GROUPING]


def kill_during_a_run(shop, chance):
    """Run the engine once, store only the first steps of what it returned, and restart all engines."""
    effects = shop.beats["business_services"](shop.now, StoreContext(shop.db, shop.now))
    steps = [(write.apply, shop.db, {name: [operation]}) for name, own in effects.write.items() for operation in own]
    steps += [(shop.send, *decode(message.body)) for message in effects.publish]
    steps += [
        (write.apply, shop.db, {name: [operation]}) for name, own in effects.afterwards.items() for operation in own
    ]
    for function, *arguments in steps[: chance.randint(0, len(steps))]:
        function(*arguments)
    shop.restart()


def random_change(shop, chance):
    name = chance.choice(["web1/http", "web2/http", "web3/http", "web4/http", "db1/postgres"])
    kind = chance.random()
    if kind < 0.7:
        shop.check(chance.choice([0, 0, 1, 2, 2, 3]), name, infos={"pool": chance.choice(["web", "web", "spare"])})
    elif kind < 0.8:
        shop.act("ack", name)
    elif kind < 0.9:
        shop.window("work", chance.randint(2, 20), hosts=[name.partition("/")[0]])
    else:
        shop.save("business-service", "web", **WEB | {"needs": chance.choice(["any", 2, "all"])})


@pytest.mark.long
def test_after_many_kills_the_states_equal_an_evaluation_from_scratch(shop, monkeypatch):
    kills, min_states = 50, 8
    monkeypatch.setattr(tracker, "ENTITIES_PER_RUN", 6)
    chance, seen = random.Random(49), set()
    for _ in range(kills):
        for is_killed in (False, True):
            for _ in range(chance.randint(1, 3)):
                random_change(shop, chance)
            shop.now += chance.choice([0.25, 1, 30])
            if is_killed:
                kill_during_a_run(shop, chance)
                random_change(shop, chance)
            shop.wait(1)
            shop.wait(5)

            stored = rules.of_kind(shop.db, "business-service", 0).values()
            definitions = [parse(BusinessService, rules.without_metadata(document)) for document in stored]
            for name, node in members.evaluate(shop.db, definitions, shop.now, 60).graph.nodes.items():
                health, alarm = states.read_states(shop.db)[name].health, shop.open_alarm(name)
                assert (health.status, health.total, health.failing) == (node.status, node.total, len(node.failing))
                assert interval_key(history.last_transitions(shop.db)[name].status) == interval_key(node.status)
                assert health.maintenance or (alarm["state"] if alarm else 0) == health.state
                seen.add(health.status)
    assert len(seen) >= min_states, "the generated history must reach many different states"
