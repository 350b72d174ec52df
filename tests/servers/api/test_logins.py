"""External logins through LDAP, CAS and OpenID Connect, on three web servers."""

import base64
import itertools
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from urllib.parse import parse_qsl, urlencode, urlsplit

import msgspec
import pytest

from canopsis.api.auth.passwords import hash_password
from canopsis.store.access import audit, login_states, users
from canopsis.store.access.users import User
from tests.servers.api.login_client import Browser
from tests.servers.api.login_servers import CLIENT, SECRET, CasServer, Issuer, new_key
from tests.servers.api.slapd import GROUPS, PASSWORD, PEOPLE, SEARCHER, Slapd, group, person
from tests.support.servers import HOST, RabbitMQ, eventually, free_port
from tests.support.web import FILES, Web, WebResponse

pytestmark = pytest.mark.long

CONF = """
[server]
trusted_proxies = 127.0.0.1
[auth]
providers = local,ldap,cas,oidc,authkey,basic,header
url = http://{host}:{port}
[auth:ldap]
servers = ldaps://{host}:{directory.tls_port}
ca_file = {directory.folder}/ca.pem
base = {people}
group_base = {groups}
bind_dn = {searcher}
bind_password = {password}
roles = everybody:operator
[auth:cas]
url = {cas.url}
roles = ops:operator
[auth:oidc]
issuer = {issuer.url}
client_id = {client}
client_secret = {secret}
roles = ops:operator
[auth:header]
default_role = reader
[session]
secret = the secret of the test
lifetime = 600
"""

_ADDRESSES = (f"192.0.2.{number}" for number in itertools.cycle(range(1, 250)))


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    with Slapd(tmp_path_factory.mktemp("slapd")).running() as server:
        server.fill()
        yield server


@pytest.fixture(scope="module")
def cas():
    return CasServer()


@pytest.fixture(scope="module")
def issuer():
    return Issuer()


@pytest.fixture(scope="module")
def conf(directory, cas, issuer):
    """The webserver.conf of all hosts."""
    people = {"people": PEOPLE, "groups": GROUPS, "searcher": SEARCHER, "password": PASSWORD}
    facts = {"directory": directory, "cas": cas, "issuer": issuer, "client": CLIENT, "secret": SECRET}
    return CONF.format(host=HOST, port=free_port(), **facts, **people)


@pytest.fixture(scope="module")
def hosts(tmp_path_factory, mongodb, site_db, conf):
    """Three web hosts over one database; nothing here needs a broker."""
    assert site_db.name
    files = {**FILES, "webserver.conf": conf}
    web_servers = [Web(tmp_path_factory.mktemp(f"web{number}"), files=files) for number in range(3)]
    nobody = RabbitMQ(tmp_path_factory.mktemp("no-broker"))
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda web: web.start(nobody, mongodb), web_servers))
    with ExitStack() as stack:
        for web in web_servers:
            stack.callback(web.stop)
        yield web_servers


@pytest.fixture(autouse=True)
def servers(cas, issuer, site_db):
    """Running login servers with valid responses and no external accounts yet. Closing the stack stops them."""
    site_db.users.delete_many({"source": {"$ne": "local"}})
    issuer.lies, issuer.signs_with = {}, None
    issuer.person = Issuer().person
    with ExitStack() as stack:
        stack.enter_context(cas.running())
        stack.enter_context(issuer.running())
        yield stack


def login(web: Web, name: str, password: str = PASSWORD) -> WebResponse:
    """Log in with a password, each time from another address."""
    body = {"username": name, "password": password}
    return web.call("POST", "/api/v1/login", None, body, headers={"X-Forwarded-For": next(_ADDRESSES)})


class TestDirectory:
    """LDAP: name and password of the directory."""

    def test_an_ldap_session_is_valid_on_all_web_servers(self, hosts, site_db):
        response = login(hosts[0], "ann")
        assert response.json["data"][0]["roles"] == ["operator"]
        cookie = {"Cookie": response.headers["Set-Cookie"].split(";")[0]}
        assert [web.call("GET", "/api/v1/me", None, headers=cookie).json["data"][0]["name"] for web in hosts] == [
            "ann"
        ] * 3
        user = users.get(site_db, "ann")
        assert user is not None
        assert (user.source, user.full_name, user.mail) == ("ldap", "Ann Example", "ann@example.org")

    @pytest.mark.parametrize(("name", "password"), [("ann", "wrong"), ("ann", ""), ("*", PASSWORD), ("a)(uid=*", "x")])
    def test_wrong_passwords_and_ldap_filter_injection_are_rejected(self, hosts, name, password):
        assert login(hosts[0], name, password).status == 401

    def test_an_ldap_user_without_a_mapped_group_is_denied(self, hosts, site_db):
        assert login(hosts[0], "bob").status == 403
        assert users.get(site_db, "bob") is None

    def test_roles_follow_the_current_ldap_groups_at_each_login(self, hosts, directory):
        directory.add_person("eve")
        directory.add_group("new", person("eve"))
        directory.add_group("newer", group("new"))
        assert login(hosts[0], "eve").status == 403
        directory.add_member("everybody", person("eve"))
        assert login(hosts[1], "eve").status == 200

    def test_a_locally_disabled_user_cannot_log_in_through_ldap(self, hosts, site_db):
        assert login(hosts[0], "ann").status == 200
        user = users.get(site_db, "ann")
        assert user is not None
        users.save(site_db, msgspec.structs.replace(user, enabled=False))
        assert login(hosts[1], "ann").status == 401

    def test_a_recreated_ldap_user_with_the_same_name_cannot_take_over_the_account(self, hosts, directory):
        directory.add_member("everybody", person("kim"))
        for expected in (200, 403):
            directory.add_person("kim")
            assert login(hosts[0], "kim").status == expected
            directory.delete(person("kim"))
            assert login(hosts[0], "kim").status == 401

    def test_an_ldap_user_cannot_take_over_a_local_account(self, hosts, directory, site_db):
        users.save(site_db, User(name="carl", roles=["admin"], password=hash_password("password of here")))
        directory.add_person("carl")
        directory.add_member("everybody", person("carl"))
        assert login(hosts[0], "carl").status == 401
        assert login(hosts[0], "carl", "password of here").json["data"][0]["roles"] == ["admin"]

    def test_http_basic_authentication_works_with_ldap(self, hosts):
        headers = {"Authorization": "Basic " + base64.b64encode(f"ann:{PASSWORD}".encode()).decode()}
        assert hosts[0].call("GET", "/api/v1/me", None, headers=headers).json["data"][0]["via"] == "basic"

    def test_local_login_works_while_ldap_is_unavailable(self, hosts, directory):
        directory.kill()
        try:
            response = login(hosts[0], "ann")
            assert (response.status, "ldap" in response.json["detail"]) == (503, True)
            assert login(hosts[0], "some-admin").status == 200
            eventually(lambda: "login by ldap" in problems(hosts[0]))
        finally:
            directory.start()
        assert login(hosts[0], "ann").status == 200
        eventually(lambda: "login by ldap" not in problems(hosts[0]))


def problems(web: Web) -> set[str]:
    """Return the locations of the problems in the site's status."""
    return {problem["where"] for problem in web.get("/api/v1/status").json["data"][0]["problems"]}


@pytest.mark.parametrize("provider", ["cas", "oidc"])
class TestRedirects:
    """CAS and OpenID Connect: a browser goes to their page and comes back."""

    def test_any_web_server_can_handle_the_sso_callback(self, hosts, provider):
        browser = Browser()
        back = browser.leave(hosts[0], provider, "/alarms?state=2")
        assert browser.get(hosts[1], back) == (303, "/alarms?state=2")
        user = browser.me(hosts[2])
        assert user is not None
        assert (user["name"], user["roles"], user["via"]) == ("ann", ["operator"], "session")

    def test_an_sso_login_is_recorded_in_the_audit_trail(self, hosts, provider, site_db):
        browser = Browser()
        back = browser.leave(hosts[0], provider)
        site_db[audit.COLLECTION].delete_many({})
        assert [browser.get(hosts[0], back)[0] for _ in range(2)] == [303, 401]
        [entry] = site_db[audit.COLLECTION].find()
        assert (entry["user"], entry["right"], entry["status"]) == ("ann", "sessions:create", 200)

    def test_an_sso_callback_works_only_once(self, hosts, provider):
        browser = Browser()
        back = browser.leave(hosts[0], provider)
        kept = dict(browser.cookies)
        assert browser.get(hosts[0], back)[0] == 303
        assert Browser(kept).get(hosts[1], back)[0] == 401

    def test_an_sso_callback_works_only_in_the_browser_that_started_the_login(self, hosts, provider):
        back = Browser().leave(hosts[0], provider)
        victim = Browser()
        victim.leave(hosts[0], provider)
        assert victim.get(hosts[0], back)[0] == 401

    def test_an_expired_sso_callback_is_rejected(self, hosts, provider, site_db):
        browser = Browser()
        back = browser.leave(hosts[0], provider)
        later = [{"$set": {"expires": {"$subtract": ["$expires", int(login_states.LIFETIME_SECONDS * 1000)]}}}]
        site_db[login_states.COLLECTION].update_many({}, later)
        assert browser.get(hosts[0], back)[0] == 401

    @pytest.mark.parametrize("place", ["//evil.example", "https://evil.example", "/%5Cevil.example", "/%0d%0aX:1", "x"])
    def test_login_cannot_redirect_to_another_site(self, hosts, provider, place):
        response = hosts[0].call("GET", f"/api/v1/login/{provider}?next={place}", None)
        assert (response.status, response.json["field"]) == (400, "next")

    def test_sso_login_replaces_an_existing_session(self, hosts, provider):
        planted = Browser()
        assert planted.login(hosts[0], provider) == 303
        victim = Browser(dict(planted.cookies))
        assert victim.login(hosts[0], provider) == 303
        assert victim.cookies["canopsis_session"] != planted.cookies["canopsis_session"]
        assert planted.me(hosts[1]) is None
        assert victim.me(hosts[1]) is not None

    def test_a_locally_disabled_user_cannot_log_in_through_sso(self, hosts, provider, site_db):
        assert Browser().login(hosts[0], provider) == 303
        site_db.users.update_one({"_id": "ann"}, {"$set": {"enabled": False}})
        assert Browser().login(hosts[0], provider) == 403

    def test_sso_returns_503_during_a_provider_outage_and_then_recovers(self, hosts, provider, cas, issuer, servers):
        browser = Browser()
        back = browser.leave(hosts[0], provider)
        servers.close()
        assert browser.get(hosts[0], back)[0] == 503
        assert login(hosts[0], "some-admin").status == 200
        with cas.running(), issuer.running():
            assert browser.login(hosts[0], provider) == 303


def test_logging_out_at_the_cas_server_ends_the_local_session(hosts):
    browser, other = Browser(), Browser()
    assert other.login(hosts[0], "cas") == 303
    back = browser.leave(hosts[0], "cas")
    assert browser.get(hosts[0], back)[0] == 303
    given = dict(parse_qsl(urlsplit(back).query))
    message = CasServer.FAREWELL.format(ticket=given.pop("ticket"))
    for _ in range(2):
        service = f"{urlsplit(back).path}?{urlencode(given)}"
        body = urlencode({"logoutRequest": message}).encode()
        response = hosts[1].call("POST", service, None, body, kind="application/x-www-form-urlencoded")
        assert response.status == 200
        assert (browser.me(hosts[2]), other.me(hosts[2]) is None) == (None, False)


class TestIssuer:
    """Validation of ID tokens."""

    @pytest.mark.parametrize(
        "lie",
        [
            {"aud": "another client"},
            {"iss": "https://evil.example"},
            {"exp": 1_700_000_000},
            {"nonce": "x"},
            {"sub": ""},
        ],
        ids=str,
    )
    def test_a_token_that_is_not_for_this_login_is_refused(self, hosts, issuer, lie):
        issuer.lies = lie
        assert Browser().login(hosts[0], "oidc") in (401, 403)

    def test_a_signature_of_another_key_is_refused(self, hosts, issuer):
        issuer.signs_with = new_key()
        assert Browser().login(hosts[0], "oidc") == 401

    def test_login_works_after_the_issuer_rotates_its_signing_key(self, hosts, issuer):
        assert Browser().login(hosts[0], "oidc") == 303
        issuer.key = new_key()
        assert Browser().login(hosts[0], "oidc") == 303

    def test_an_oidc_account_is_identified_by_subject_rather_than_name(self, hosts, issuer):
        assert Browser().login(hosts[0], "oidc") == 303
        issuer.person = issuer.person | {"preferred_username": "ann-married"}
        browser = Browser()
        assert browser.login(hosts[0], "oidc") == 303
        user = browser.me(hosts[0])
        assert user is not None
        assert user["name"] == "ann"
        issuer.person = issuer.person | {"sub": "2", "preferred_username": "ann"}
        assert Browser().login(hosts[0], "oidc") == 403


def test_a_proxy_header_authenticates_the_user(hosts):
    user = hosts[0].call("GET", "/api/v1/me", None, headers={"X-Remote-User": "pat"}).json["data"][0]
    assert (user["name"], user["roles"], user["via"]) == ("pat", ["reader"], "header")


def test_the_login_endpoint_lists_the_available_methods(hosts):
    urls = {provider["name"]: provider["url"] for provider in hosts[0].call("GET", "/api/v1/login", None).json["data"]}
    assert urls["ldap"] == urls["local"] == "/api/v1/login"
    assert urls["oidc"] == "/api/v1/login/oidc"
