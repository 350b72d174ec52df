"""The alarm of a business service follows the member that causes it."""

from tests.servers.business_services.shop import Shop


def lines(shop):
    shop.wait(1)
    shop.wait(1)
    return {alarm["entity_id"]: (alarm["followers"] or {}).get("affected") for alarm in shop.get("/alarms?fold=true")}


def test_every_level_follows_the_member_that_ended_the_redundancy(shop):
    shop.report(2, "web1/http")
    shop.report(2, "web2/http")
    assert lines(shop) == {"resource:web1/http": None, "resource:web2/http": ["Shop", "web"]}


def test_a_business_service_moves_on_when_its_cause_recovers_and_another_still_fails(shop):
    shop.report(2, "db1/postgres")
    assert lines(shop) == {"resource:db1/postgres": ["Shop"]}
    shop.report(2, "web1/http")
    shop.report(2, "web2/http")
    shop.wait(6)
    assert lines(shop)["resource:db1/postgres"] == ["Shop"]

    shop.report(0, "db1/postgres")
    shop.wait(6)
    assert lines(shop)["resource:web2/http"] == ["Shop", "web"]


def test_the_ok_that_a_business_service_repeats_does_not_rule_out_a_delayed_member(shop):
    shop.save("delay-rule", "slow", pattern={"resource": "postgres"}, problem_delay="6m")
    shop.wait(3)
    shop.report(2, "db1/postgres")
    shop.run_for(400)
    assert lines(shop) == {"resource:db1/postgres": ["Shop"]}


def test_a_rule_for_business_services_limits_the_acknowledgement_of_their_cause(shop):
    pattern = {"component": "business-services"}
    shop.save("notification-rule", "shops", pattern=pattern, to=["ann@example.org"], ack_timeout="5m")
    shop.report(2, "db1/postgres")
    assert len(lines(shop)) == 1
    shop.send(shop.event("db1/postgres", event_type="ack", author="ann"))
    assert shop.open_alarm("postgres", "db1")["ack_expires"] == shop.now + 300


def test_a_business_service_is_listed_by_its_name_and_never_as_a_host(shop):
    shop.save("business-service", "wiki", name="Company wiki", members=[{"entity": "unmonitored/http"}])
    shop.run_for(10)
    assert [problem["name"] for problem in shop.get("/problems")] == ["Company wiki"]
    assert "business-services" not in [host["name"] for host in shop.get("/hosts")]


def test_an_alarm_names_only_the_business_services_and_members_in_the_users_scope(web):
    web.add_role("scoped", ["*:*"], ["business-services/web", "web2"])
    shop = Shop(web)
    shop.report(2, "web1/http")
    shop.report(2, "web2/http")
    shop.wait(1)
    listed = sorted(shop.get("/alarms", "scoped"), key=lambda each: each["component"])
    for service, member in (listed, [shop.get(f"/alarms/{alarm['_id']}", "scoped")[0] for alarm in listed]):
        assert [cause["name"] for cause in service["business_service"]["causes"]] == ["web2/http"]
        assert (member["followers"]["affected"], member["followers"]["affected_count"]) == (["web"], 2)
    [definition] = shop.get("/business-services", "scoped")
    assert [entry["name"] for entry in definition["health"]["members"]] == ["web2/http"]
