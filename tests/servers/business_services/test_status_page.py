"""A status page shows business services to the readers that it allows, and nothing about their members."""

import re
import threading
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urljoin

import pytest
from defusedxml import ElementTree

from canopsis.api.limits import Pool
from canopsis.errors import StoreError
from canopsis.store import status_pages
from tests.servers.business_services.shop import Shop, iso
from tests.support.servers import eventually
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


def test_a_new_service_shows_since_when_it_is_measured(shop):
    publish(shop, access="public")
    text = read(shop).text
    assert re.search(r"100 % since \d+ \w+ \d{4}", text)
    assert "over 90 days" not in text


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
    assert page.count("25 Oct 2037, 00:00 \N{EN DASH} 01:00") == 1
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
        (entry.findtext("title", namespaces=ATOM), entry.findtext("content", namespaces=ATOM)) for entry in entries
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
        ({"title": "t", "message": "m", "services": [{"business_service": "web"}]}, "services[0].business_service"),
    ],
)
def test_an_incomplete_update_is_rejected(shop, body, field):
    publish(shop)
    assert shop.call("POST", "/status-pages/acme/updates", body).json["field"] == field


def test_repeated_reads_are_served_from_cache_without_a_query_or_request_slot(shop, monkeypatch):
    publish(shop, access="public")
    first = read(shop).text
    monkeypatch.setattr(status_pages, "get_page", None)
    monkeypatch.setattr(Pool, "take", None)
    assert {shop.web.client.get("/status-page/acme").text for _ in range(20)} == {first}


def test_a_business_service_on_a_page_cannot_be_deleted(shop):
    publish(shop)
    assert "in use by status page Acme" in shop.call("DELETE", "/business-services/shop").json["detail"]


GREEN = "All services are operational."


def test_the_banner_is_not_green_above_an_open_incident(shop):
    publish(shop, access="public")
    assert GREEN in read(shop).text
    shop.call("POST", "/status-pages/acme/updates", {"title": "Cards are declined", "message": "We know."})
    page = read(shop).text
    assert GREEN not in page
    assert "We are working on an incident." in page


def test_an_incident_sets_the_state_of_a_service_until_it_is_resolved(shop):
    def post(**fields):
        shop.wait(1)
        response = shop.call("POST", "/status-pages/acme/updates", {"message": "News."} | fields)
        assert response.status == 201
        return response.json["data"][0]["incident"]

    publish(shop, access="public")
    incident = post(title="Cards are declined", services=[{"business_service": "shop", "state": "outage"}])
    post(incident=incident, phase="identified")
    assert "Some services are down." in read(shop).text
    post(incident=incident, phase="resolved")
    page = read(shop).text
    assert GREEN in page
    assert re.search(r'<i class="outage".*Cards are declined.*</i>', page)


def test_the_banner_is_not_green_while_no_events_are_processed(shop, monkeypatch):
    publish(shop, access="public")
    monkeypatch.setattr(shop, "send", lambda *_events: None)
    monkeypatch.setattr(shop, "beats", {"business_services": shop.beats["business_services"]})
    shop.run_for(184)
    page = read(shop).text
    assert GREEN not in page
    assert "Updated 23 Oct 2037, 22:00." in page


def test_an_old_copy_is_not_green_while_the_database_is_unavailable(shop, monkeypatch):
    def fail(*_arguments):
        raise StoreError("unavailable")

    publish(shop, access="public")
    assert GREEN in read(shop).text
    monkeypatch.setattr(status_pages, "link_key", fail)
    shop.web.now += 90
    page = shop.web.client.get("/status-page/acme").text
    assert "The state of some services is not known." in page
    assert "Newer incidents may be missing." in page


def test_the_page_has_its_logo_colour_and_groups(shop):
    logo = "data:image/png;base64,iVBORw0KGgo="
    publish(shop, access="public", logo=logo, color="#ffdd00", services=[PAGE["services"][0] | {"group": "Sales"}])
    page = read(shop).text
    assert f'<img src="{logo}"' in page
    assert "--brand: #ffdd00; --on-brand: #000000" in page
    assert "<h3>Sales</h3>" in page


def test_a_key_explains_every_colour_of_the_bars(shop):
    publish(shop, access="public")
    key = re.findall(r'<li class="\w+">([\w ]+)</li>', read(shop).text)
    assert key == ["Operational", "Degraded", "Outage", "Maintenance", "No data"]


def plan_work(shop, **covered):
    shop.save("maintenance-window", "work", start=iso(shop.now + 3600), stop=iso(shop.now + 7200), **covered)


def test_the_feed_has_planned_work(shop):
    publish(shop, access="public")
    plan_work(shop, business_services=["shop"])
    titles = ElementTree.fromstring(read(shop, "/status-page/acme/feed").data).findall("entry/title", ATOM)
    assert [title.text for title in titles] == ["[Planned maintenance] Online store"]


@pytest.mark.parametrize(
    "covered",
    [
        {"hosts": ["db1"]},
        {"hosts": ["db1"], "business_services": ["web"]},
        {"entities": ["resource:web1/http"]},
        {"pattern": {"infos.pool": "web"}},
    ],
)
def test_a_window_on_a_member_is_shown_as_planned_work(shop, covered):
    publish(shop, access="public")
    shop.report(0, "printer")
    plan_work(shop, hosts=["printer"])
    assert "Planned maintenance" not in read(shop).text
    plan_work(shop, **covered)
    assert "Planned maintenance" in read(shop).text


def test_only_the_listed_sites_may_show_the_page_in_a_frame(shop):
    publish(shop, access="public")
    assert read(shop).headers["Content-Security-Policy"].endswith("frame-ancestors 'none'")
    publish(shop, access="public", embed_in=["https://example.org"])
    assert read(shop).headers["Content-Security-Policy"].endswith("frame-ancestors https://example.org")


def test_the_feed_link_works_with_and_without_a_final_slash(shop):
    publish(shop, access="public")
    for path in ("/status-page/acme", "/status-page/acme/"):
        links = re.findall(r'href="([^"]*feed)"', shop.web.client.get(path).text)
        assert {urljoin(f"/prefix{path}", link) for link in links} == {"/prefix/status-page/acme/feed"}


def test_the_first_readers_of_a_crowd_all_get_the_page(shop, monkeypatch):
    crowd, arrived, link_key = 80, [], status_pages.link_key
    everybody_is_waiting = threading.Event()

    def slow_link_key(*arguments):
        everybody_is_waiting.wait(60)
        return link_key(*arguments)

    def note_arrival(*_arguments):
        arrived.append(True)
        return "the reverse proxy"

    publish(shop, access="public")
    monkeypatch.setattr(status_pages, "link_key", slow_link_key)
    monkeypatch.setattr("canopsis.api.status_pages.public.client_address", note_arrival)
    with ThreadPoolExecutor(crowd) as pool:
        clients = [shop.web.client.application.test_client() for _ in range(crowd)]
        responses = [pool.submit(client.get, "/status-page/acme") for client in clients]
        eventually(lambda: len(arrived) == crowd)
        everybody_is_waiting.set()
    assert {response.result().status_code for response in responses} == {200}


def test_an_update_keeps_the_phase_and_the_states_that_it_does_not_name(shop):
    def post(states, **fields):
        shop.wait(60)
        if states is not None:
            fields["services"] = [{"business_service": name, "state": state} for name, state in states.items()]
        [update] = shop.call("POST", "/status-pages/acme/updates", {"message": "News"} | fields).json["data"]
        return update["phase"], {service["business_service"]: service["state"] for service in update["services"]}

    publish(shop, access="public", services=[{"business_service": name, "name": name} for name in ("shop", "web")])
    post({"shop": "outage", "web": "outage"}, title="Both fail", phase="identified")
    incident = shop.get("/status-pages/acme/updates")[0]["incident"]
    merge = {"incident": incident, "keep_other_services": True}
    assert post({"web": "operational"}, **merge) == ("identified", {"shop": "outage", "web": "operational"})
    post(None, incident=incident, phase="resolved")
    assert post(None, incident=incident)[0] == "resolved"
    assert re.search(r"after 2\s?m", read(shop).text)
    assert post({"web": "degraded"}, **merge, phase="monitoring") == ("monitoring", {"web": "degraded"})
    assert post({"shop": "degraded"}, incident=incident) == ("monitoring", {"shop": "degraded"})
    assert post({}, incident=incident) == ("monitoring", {})


def test_adding_a_subscriber_again_keeps_the_choices_that_are_not_named(shop):
    def add(**fields):
        [added] = shop.call("POST", "/status-pages/acme/subscribers", {"address": "a@example.org"} | fields).json[
            "data"
        ]
        return added["services"], added["language"]

    publish(shop, subscriptions=True, services=[{"business_service": name, "name": name} for name in ("shop", "web")])
    add(services=["shop"])
    assert add(language="fr") == (["shop"], "fr")
    assert add(services=[]) == ([], "fr")


@pytest.mark.parametrize("logo", ["data:image/png;base64,aGVsbG8=", "data:image/svg+xml;base64,aGVsb"])
def test_a_logo_that_is_no_image_is_rejected_unless_it_is_already_stored(shop, logo):
    assert shop.call("PUT", "/status-pages/acme", PAGE | {"logo": logo}).json["field"] == "logo"
    shop.save("status-page", "acme", **PAGE, logo=logo)
    assert shop.call("PATCH", "/status-pages/acme", {"access": "public"}).status == 200


def test_a_list_that_is_too_long_is_described_by_its_length(shop):
    response = shop.call("PUT", "/status-pages/acme", PAGE | {"services": PAGE["services"] * 101})
    assert response.json["detail"].endswith("services: 101 items is over the limit. Use at most 100.")
