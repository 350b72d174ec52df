"""What is in use is not deleted by accident."""

from tests.servers.references.company import CLUSTER, path_of_host


def test_what_is_in_use_is_not_deleted(company):
    uses = {
        "/roles/r-links": "user Chloé Petit, user Dan O'Neil",
        "/teams/t-db": "hosts db1",
        "/views/wall": "start page of the roles r-guest",
        "/contacts/p-gus": "rota DB nights",
        "/business-services/b-shop": "maintenance window later, status page Us",
        "/tables/x-sites": "event filter lab",
    }
    for path, use in uses.items():
        assert use in company.rejection("DELETE", path)


def test_a_status_page_uses_the_default_mail_server_only_while_it_has_subscriptions(company):
    [page] = company.require("GET", "/status-pages")
    assert "status page" not in company.rejection("DELETE", "/mail-servers/default")
    company.require("PATCH", f"/status-pages/{page['id']}", {"subscriptions": True})
    assert "status page Us" in company.rejection("DELETE", "/mail-servers/default")


def test_a_team_that_only_labels_name_is_in_use_and_its_replacement_gets_their_pages(company):
    company.require("POST", "/teams", {"id": "queues", "name": "Queues", "members": ["p-eve"]})
    company.labels["t-web"] = "Queues"
    company.raise_alerts()
    assert "alerts labelled Queues" in company.rejection("DELETE", "/teams/queues")

    company.require("PUT", "/teams/queues/references", {"replacement": "Équipe Web"})
    company.require("DELETE", "/teams/queues")
    assert company.raise_alerts()[f"{CLUSTER}/t-web"] == ["p-eve", "p-wei"]


def test_a_replacement_takes_over_hosts_and_rules_but_widens_no_scope(company):
    company.require("PUT", "/teams/t-web/references", {"replacement": "t-db"})
    company.require("DELETE", "/teams/t-web")
    assert company.get(path_of_host("web1"))["team"] == company.get("/business-services/b-shop")["team"] == "t-db"
    assert company.raise_alerts()["web1/disk"] == ["p-gus"]
    assert [right for right in company.find_rights() if right[0] == "guest"] == []


def test_a_replacement_role_goes_to_the_users_and_views_of_the_old_one(company):
    uses = company.require("PUT", "/roles/r-guest/references", {"replacement": "Reader"})
    company.require("DELETE", "/roles/r-guest")
    assert [(use["kind"], use["name"]) for use in uses] == [("user", "guest"), ("view", "Wall")]
    assert company.get("/users/guest")["roles"] == company.get("/views/wall")["start"] == ["reader"]
    [entry] = [entry for entry in company.require("GET", "/audit") if entry["path"].endswith("/references")]
    assert {"id": "guest", "roles": ["r-guest"]} in entry["before"]
    assert {"id": "guest", "roles": ["reader"]} in entry["after"]
