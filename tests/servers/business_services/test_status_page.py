"""A status page shows business services to the readers that it allows, and nothing about their members."""

import re

import pytest
from defusedxml import ElementTree

from canopsis.api.limits import Pool
from canopsis.store import rules
from tests.servers.business_services.shop import Shop, iso
from tests.support.web import key_of

PAGE = {"title": "Acme <status>", "services": [{"business_service": "shop", "name": "Online store"}]}
ATOM = {"": "http://www.w3.org/2005/Atom"}


def publish(shop, **fields):
    assert shop.call("PUT", "/status-pages/acme", PAGE | fields).status in (200, 201)


def read(shop, path="/status-page/acme", **headers):
    """Read a page after the web server's copy has expired."""
    shop.wait(6)
    shop.web.now = shop.now
    for _ in range(2):
        response = shop.web.client.get(path, headers=headers)
    return response


def test_a_status_page_is_unavailable_until_access_is_enabled(shop):
    publish(shop)
    assert [read(shop, path).status_code for path in ("/status-page/acme", "/status-page/acme/feed")] == [404, 404]
    publish(shop, access="public")
    response = read(shop)
    assert (response.status_code, response.headers["Cache-Control"]) == (200, "public, max-age=5")
    assert "<h1>Acme &lt;status&gt;</h1>" in response.text


def test_a_private_page_needs_a_login(shop):
    publish(shop, access="private")
    assert [read(shop, path).status_code for path in ("/status-page/acme", "/status-page/acme/feed")] == [401, 401]
    response = read(shop, **{"X-Canopsis-Authkey": key_of("reader")})
    assert (response.status_code, response.headers["Cache-Control"]) == (200, "private, max-age=5")


def test_a_private_page_needs_a_scope_with_all_its_business_services(web):
    for role in ("shop", "web"):
        web.add_role(role, ["*:read"], [f"business-services/{role}"])
    shop = Shop(web)
    publish(shop, access="private")
    assert [read(shop, **{"X-Canopsis-Authkey": key_of(role)}).status_code for role in ("shop", "web")] == [200, 404]


def test_a_link_works_until_it_is_renewed_or_the_page_is_deleted(shop):
    publish(shop, access="link")
    assert read(shop, "/status-page/acme?key=").status_code == 404
    first, second = (shop.call("POST", "/status-pages/acme/link").json["data"][0]["path"] for _ in range(2))
    assert [read(shop, path).status_code for path in (first, second, "/status-page/acme?key=é")] == [404, 200, 404]
    assert shop.get("/status-pages/acme/link") == [{"path": second}]
    assert shop.call("GET", "/status-pages/acme/link", role="operator").status == 403

    shop.call("DELETE", "/status-pages/acme")
    publish(shop, access="link")
    assert read(shop, second).status_code == 404


def test_an_outage_and_planned_work_are_shown_without_any_internal_name(shop):
    shop.report(2, "db1/postgres", output="secret output")
    planned = {"start": iso(shop.now + 86_400), "stop": iso(shop.now + 90_000), "reason": "secret reason"}
    shop.save("maintenance-window", "secret-window", business_services=["shop"], hosts=["db1"], **planned)
    shop.save("maintenance-window", "closed", business_services=["shop"], type="inactive", **planned)
    publish(shop, access="public", timezone="Europe/Paris")

    page, feed = read(shop).text, read(shop, "/status-page/acme/feed").text

    assert "Some services are down." in page
    assert re.findall(r'<i class="(\w+)"', page) == ["no_data"] * 89 + ["outage"]
    assert page.count("2037-10-25 00:00 to 2037-10-25 01:00") == 1
    assert not re.findall("db1|postgres|web1|secret|shop", page + feed, re.IGNORECASE)
    assert "Certains services sont en panne." in read(shop, **{"Accept-Language": "fr-FR"}).text


def test_incident_updates_appear_on_the_page_and_in_the_feed(shop):
    publish(shop, access="public")
    first = {"title": "Checkout fails", "message": "We <b>know</b>.\x08"}
    [opened] = shop.call("POST", "/status-pages/acme/updates", first, "operator").json["data"]
    shop.wait(1)
    last = {"incident": opened["incident"], "phase": "resolved", "message": "It works again."}
    [closed] = shop.call("POST", "/status-pages/acme/updates", last, "operator").json["data"]

    page = read(shop).text
    assert "We &lt;b&gt;know&lt;/b&gt;." in page
    assert "Past incidents" in page
    assert "some-operator" not in page
    entries = ElementTree.fromstring(read(shop, "/status-page/acme/feed").data).findall("entry", ATOM)
    assert [
        (each.findtext("title", namespaces=ATOM), each.findtext("content", namespaces=ATOM)) for each in entries
    ] == [
        ("[Resolved] Checkout fails", "It works again."),
        ("[Investigating] Checkout fails", "We <b>know</b>."),
    ]

    assert shop.call("DELETE", f"/status-pages/acme/updates/{closed['_id']}", role="operator").status == 200
    assert "Past incidents" not in read(shop).text


@pytest.mark.parametrize(
    ("body", "field"),
    [
        ({"message": "m"}, "title"),
        ({"title": "t", "message": " "}, "message"),
        ({"incident": "x", "message": "m"}, "incident"),
    ],
)
def test_an_incomplete_update_is_rejected(shop, body, field):
    publish(shop)
    assert shop.call("POST", "/status-pages/acme/updates", body).json["field"] == field


def test_repeated_reads_are_served_from_cache_without_a_query_or_request_slot(shop, monkeypatch):
    publish(shop, access="public")
    first = read(shop).text
    monkeypatch.setattr(rules, "get", None)
    monkeypatch.setattr(Pool, "take", None)
    assert {shop.web.client.get("/status-page/acme").text for _ in range(20)} == {first}


def test_a_business_service_on_a_page_cannot_be_deleted(shop):
    publish(shop)
    assert "First remove it from status page acme" in shop.call("DELETE", "/business-services/shop").json["detail"]
