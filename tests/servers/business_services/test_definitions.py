"""Business services are saved with valid references, and shown only within a scope."""

import json
from itertools import pairwise

from canopsis.store import rules
from tests.servers.business_services.shop import SHOP, WEB, Shop, iso


def contains(*names):
    return {"members": [{"business_service": name} for name in names]}


def apply(web, /, **items):
    sent = [{"kind": "business-service", "id": name} | fields for name, fields in items.items()]
    return web.call("POST", "/config/apply", {"items": sent}, "admin")


def test_a_business_service_is_returned_with_its_state_and_can_be_saved_back_as_is(shop):
    shop.report(2, "db1/postgres")
    [shown] = shop.get("/business-services?problems=true")
    assert (shown["id"], shown["state"], shown["since"]) == ("shop", 2, shop.now - 1)
    again = {name: shown[name] for name in ("state", "since", "health")} | SHOP
    assert shop.call("PUT", "/business-services/shop", again).status == 200


def test_a_cycle_is_rejected_with_its_path(shop):
    assert shop.call("PUT", "/business-services/all", contains("shop")).status == 201
    response = shop.call("PUT", "/business-services/web", contains("all"))
    assert response.status == 400
    assert "would create the cycle web > all > shop > web." in response.json["detail"]


def test_a_cycle_among_new_items_is_rejected_with_its_path(web):
    assert "would create the cycle a > b > a." in json.dumps(apply(web, a=contains("b"), b=contains("a")).json)
    together = {"data": [{"id": "a"} | contains("b"), {"id": "b"} | contains("a")]}
    assert (
        "would create the cycle b > a > b."
        in web.call("PUT", "/business-services", together, "admin").json["data"][1]["reason"]
    )


def test_a_file_may_list_business_services_in_any_order(web):
    assert apply(web, all=contains("shop"), shop=SHOP, web=WEB).status == 200
    assert [(service["id"], service["state"]) for service in web.data("GET", "/business-services")] == [
        ("all", None),
        ("shop", None),
        ("web", None),
    ]


def test_a_reference_must_exist_and_keeps_its_target_from_being_deleted(shop):
    assert shop.call("PUT", "/business-services/a", contains("wbe")).json["field"] == "members[0].business_service"
    window = {"business_services": ["wbe"], "stop": iso(shop.now + 60)}
    assert shop.call("POST", "/maintenance-windows", window).json["field"] == "business_services[0]"
    assert "in use by business service Shop" in shop.call("DELETE", "/business-services/web").json["detail"]


def test_a_scoped_user_has_read_only_access_to_the_business_services_in_their_scope(web):
    web.add_role("scoped", ["*:*"], ["business-services/web", "web1"])
    shop = Shop(web)
    shop.report(2, "web2/http", output="foreign output")

    assert [service["id"] for service in shop.get("/business-services", "scoped")] == ["web"]
    assert [sla["business_service"] for sla in shop.get("/sla", "scoped")] == ["web"]
    assert [impact["business_service"] for impact in shop.get("/what-if?host=web1", "scoped")] == ["web"]
    assert [member["name"] for member in shop.get("/business-services/web/tree", "scoped")[0]["members"]] == [
        "web1/http"
    ]
    correction = {"start": iso(shop.now - 2), "stop": iso(shop.now), "reason": "because"}
    assert shop.call("POST", "/business-services/shop/corrections", correction, "scoped").status == 404
    for path in (
        "/business-services/shop",
        "/business-services/shop/tree",
        "/business-services/shop/history",
        "/business-services/shop/sla",
        "/what-if?host=db1",
    ):
        assert shop.call("GET", path, role="scoped").status == 404
    window = {"business_services": ["web"], "stop": iso(shop.now + 60)}
    for method, path, body in (
        ("PUT", "/business-services/web", WEB),
        ("DELETE", "/business-services/web", None),
        ("POST", "/business-services/preview", WEB),
        ("POST", "/maintenance-windows", window),
    ):
        assert shop.call(method, path, body, "scoped").status == 403


def chain(length):
    """Return business services that each contain the one before, with the innermost last."""
    names = [f"level{number:03}" for number in range(length)]
    return {name: contains(inner) for inner, name in pairwise(names)} | {names[0]: WEB}


def test_more_than_50_levels_are_rejected_at_the_top_and_at_the_bottom(web):
    assert apply(web, other=WEB, **chain(50)).status == 200
    for name, member in (("top", "level049"), ("level000", "other")):
        response = web.call("PUT", f"/business-services/{name}", contains(member), "admin")
        assert (response.status, "nested more than 50 levels" in response.json["detail"]) == (400, True)


def test_existing_business_services_beyond_the_nesting_limit_can_be_edited_and_pruned(web):
    for name, fields in chain(80).items():
        rules.put(web.db, rules.RuleUpdate("business-service", {"id": name} | fields))
    assert web.call("PATCH", "/business-services/level070", {"name": "Deep"}, "admin").status == 200

    web.data("POST", "/config/apply", {"items": [], "kinds": ["business-service"], "prune": True}, "admin")
    assert web.data("GET", "/business-services") == []


def test_config_apply_accepts_business_services_nested_1200_levels_deep(web):
    assert apply(web, **chain(1200)).status == 200
    assert web.data("GET", "/business-services/level1199")[0]["members"] == contains("level1198")["members"]
    assert "would create the cycle" in apply(web, level000=contains("level1199")).json["detail"]
