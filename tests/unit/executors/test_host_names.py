import pytest

from canopsis.executors.host_names import find_host

ADDRESSES = {
    "web1.example.org": "",
    "web2": "",
    "db": "192.0.2.7",
    "DB": "",
    "mail": "mail.prod.example.org",
    "app.prod.example.org": "192.0.2.8",
    "app.test.example.org": "192.0.2.8",
    "192": "",
    "localhost": "",
    "tunnel": "127.0.0.1",
}


@pytest.mark.parametrize(
    ("host", "name"),
    [
        ("DB", "DB"),
        ("WEB2", "web2"),
        ("WEB1", "web1.example.org"),
        ("web1.example.org.", "web1.example.org"),
        ("web2.example.org", "web2"),
        ("192.0.2.7", "db"),
        ("mail.prod.example.org", "mail"),
    ],
)
def test_a_host_is_found_by_another_spelling_or_by_its_address(host, name):
    assert find_host(host, ADDRESSES) == (name, "")


@pytest.mark.parametrize(
    "host", ["web", "web1.example.com", "mail.test.example.org", "192.0.2.9", "localhost.localdomain", "127.0.0.1"]
)
def test_a_similar_name_of_another_machine_finds_nothing(host):
    assert find_host(host, ADDRESSES) == ("", f"{host} is not in the inventory. Add it")


@pytest.mark.parametrize("host", ["app", "192.0.2.8"])
def test_a_name_that_fits_two_hosts_selects_neither(host):
    name, problem = find_host(host, ADDRESSES)
    assert name == ""
    assert "app.prod.example.org or app.test.example.org" in problem
