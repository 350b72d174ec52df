"""Keys, sessions and roles over the real database, through two processes of the web server."""

import hashlib
import http.client
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import msgspec
import pytest

from canopsis.api.app import RESOURCES
from canopsis.api.auth.passwords import hash_password
from canopsis.api.backend.cache import CACHE_TTL
from canopsis.api.http.call import Endpoint
from canopsis.store.access import sessions, users
from canopsis.store.access.users import AuthKey, User
from canopsis.store.mongo.client import Store
from tests.support.servers import eventually
from tests.support.web import PASSWORD, ROLES, WORKERS, Web, WebResponse, key_of

GUARDED = [endpoint for resource in RESOURCES for endpoint in resource.endpoints if endpoint.role is not None]
MANY = 12
"""Enough requests to reach both worker processes almost certainly."""


def name_of(endpoint: Endpoint) -> str:
    return f"{endpoint.method} {endpoint.path}"


def path_of(endpoint: Endpoint) -> str:
    return re.sub(r"<(path:)?[^>]*>", "component:x", endpoint.path)


def login(web: Web, name: str = "some-operator", password: str = PASSWORD, address: str = "127.0.0.1") -> WebResponse:
    """Log in, as seen from ``address`` by a proxy that the site trusts."""
    body = {"username": name, "password": password}
    return web.call("POST", "/api/v1/login", None, body, headers={"X-Forwarded-For": address})


def me(web: Web, headers: dict[str, str]) -> set[int]:
    """Return the statuses that a session gets, from both processes."""
    return {web.call("GET", "/api/v1/me", None, headers=headers).status for _ in range(MANY)}


def cookie_of(answer: WebResponse) -> dict[str, str]:
    assert answer.status == 200, answer.data
    return {"Cookie": answer.headers["Set-Cookie"].split(";")[0]}


def add_user(db: Store, name: str, **facts: Any) -> str:
    """Make a user with a key, and return the key."""
    key = f"key-of-{name}-{time.monotonic_ns()}"
    users.save(db, User(name=name, authkeys=[AuthKey("main", hashlib.sha256(key.encode()).hexdigest())], **facts))
    return key


def with_key(web: Web, key: str) -> int:
    return web.call("GET", "/api/v1/me", None, headers={"X-Canopsis-Authkey": key}).status


@pytest.mark.main_path
def test_protected_endpoints_return_401_without_valid_credentials(web, tap):
    for endpoint in GUARDED:
        response = web.call(endpoint.method, path_of(endpoint), None)
        assert response.status == 401, name_of(endpoint)
        assert response.headers["WWW-Authenticate"] == 'Bearer realm="canopsis"', name_of(endpoint)
        assert web.call(endpoint.method, path_of(endpoint), "stranger").status == 401, name_of(endpoint)
    assert tap.messages() == []


@pytest.mark.long
@pytest.mark.parametrize("role", ROLES)
def test_each_role_is_denied_exactly_the_endpoints_it_has_no_right_to(web, tap, role):
    for endpoint in GUARDED:
        response = web.call(endpoint.method, path_of(endpoint), role)
        allowed = ROLES.index(role) >= ROLES.index(endpoint.role)
        assert (response.status == 403) is not allowed, name_of(endpoint)
        assert response.status < 500, name_of(endpoint)
    assert tap.messages() == []


class TestKeys:
    """API keys are cached for a few seconds and can be revoked."""

    def test_a_new_key_works_at_once(self, web, site_db):
        key = add_user(site_db, "new", roles=["reader"])
        assert {with_key(web, key) for _ in range(MANY)} == {200}

    def test_changes_to_an_api_key_take_effect_once_the_cache_expires(self, web, site_db):
        """Both workers cache keys for some seconds, so the test makes all changes first and waits once."""
        gone = {
            name: add_user(site_db, name, roles=["reader"]) for name in ("disabled", "deleted", "without", "rotated")
        }
        rising = add_user(site_db, "rises", roles=["reader"])
        [stored_user] = [user for user in users.listing(site_db) if user.name == "rises"]

        def act():
            return web.call("POST", "/api/v1/alarms/none/ack", None, headers={"X-Canopsis-Authkey": rising}).status

        assert {with_key(web, key) for key in gone.values()} == {200}
        assert with_key(web, "key of tomorrow") == 401
        assert act() == 403
        add_user(site_db, "disabled", roles=["reader"], enabled=False)
        users.change(site_db, "deleted", lambda _user: None)
        users.save(site_db, User(name="without", roles=["reader"]))
        second = add_user(site_db, "rotated", roles=["admin"])
        digest = hashlib.sha256(b"key of tomorrow").hexdigest()
        users.save(site_db, User(name="late", authkeys=[AuthKey("main", digest)]))
        users.save(site_db, User(name="rises", roles=["operator"], authkeys=stored_user.authkeys))
        for key in gone.values():
            eventually(lambda key=key: {with_key(web, key) for _ in range(MANY)} == {401}, CACHE_TTL + 30)
        eventually(lambda: {with_key(web, "key of tomorrow") for _ in range(MANY)} == {200}, CACHE_TTL + 30)
        eventually(lambda: {act() for _ in range(MANY)} == {404}, CACHE_TTL + 30)
        assert with_key(web, second) == 200

    @pytest.mark.parametrize("place", ["X-Canopsis-Authkey", "Authorization", "query"])
    def test_an_api_key_is_accepted_in_either_header_or_in_the_query(self, web, place):
        key = key_of("reader")
        path = f"/api/v1/me?authkey={key}" if place == "query" else "/api/v1/me"
        values = {"X-Canopsis-Authkey": key, "Authorization": f"Bearer {key}"}
        headers = {place: values[place]} if place in values else {}
        assert web.call("GET", path, None, headers=headers).json["data"][0]["name"] == "some-reader"


class TestSessions:
    """Sessions are stored in the database, so every worker sees them start and end."""

    def test_a_session_is_valid_in_every_worker_process(self, web):
        headers = cookie_of(login(web))
        answers = [web.call("GET", "/api/v1/me", None, headers=headers) for _ in range(MANY)]
        assert {answer.json["data"][0]["name"] for answer in answers} == {"some-operator"}

    def test_logout_ends_the_session_in_every_worker_process(self, web):
        headers = cookie_of(login(web))
        assert web.call("POST", "/api/v1/logout", None, headers=headers).status == 200
        assert {web.call("GET", "/api/v1/me", None, headers=headers).status for _ in range(MANY)} == {401}

    def test_an_expired_session_is_rejected(self, web, site_db):
        headers = cookie_of(login(web))
        token = headers["Cookie"].split("=", 1)[1].rpartition(".")[0]
        digest = hashlib.sha256(token.encode()).hexdigest()
        assert sessions.find(site_db, digest) is not None
        site_db[sessions.COLLECTION].update_one({"_id": digest}, [{"$set": {"expires": "$created"}}])
        assert web.call("GET", "/api/v1/me", None, headers=headers).status == 401

    def test_a_session_has_the_configured_lifetime(self, web, site_db):
        headers = cookie_of(login(web, "some-admin"))
        token = headers["Cookie"].split("=", 1)[1].rpartition(".")[0]
        session = sessions.find(site_db, hashlib.sha256(token.encode()).hexdigest())
        assert session is not None
        assert (session["expires"] - session["created"]).total_seconds() == pytest.approx(3600.0)

    def test_session_tokens_are_not_stored_in_the_database(self, web, site_db):
        headers = cookie_of(login(web))
        token = headers["Cookie"].split("=", 1)[1].rpartition(".")[0]
        assert token not in str(list(site_db[sessions.COLLECTION].find()))

    def test_a_disabled_user_cannot_log_in(self, web, site_db):
        [reader] = [user for user in users.listing(site_db) if user.name == "some-reader"]
        users.save(site_db, User(name="leaver", roles=["reader"], password=reader.password))
        headers = cookie_of(login(web, "leaver"))
        users.save(site_db, User(name="leaver", roles=["reader"], password=reader.password, enabled=False))
        eventually(
            lambda: {web.call("GET", "/api/v1/me", None, headers=headers).status for _ in range(MANY)} == {401},
            CACHE_TTL + 30,
        )
        assert login(web, "leaver").status == 401

    @pytest.mark.long
    @pytest.mark.parametrize("change", ["password", "made anew", "deleted", "disabled and enabled"])
    def test_a_session_ends_when_its_password_changes_or_its_user_is_removed(self, web, site_db, change):
        name = f"over {change}"
        [some] = [user for user in users.listing(site_db) if user.name == "some-reader"]
        old = User(name=name, roles=["reader"], password=some.password)
        users.save(site_db, old)
        headers = cookie_of(login(web, name))
        assert me(web, headers) == {200}
        if change in ("made anew", "deleted"):
            users.change(site_db, name, lambda _user: None)
        if change == "disabled and enabled":
            users.save(site_db, msgspec.structs.replace(old, enabled=False))
            users.save(site_db, old)
        elif change != "deleted":
            users.save(site_db, User(name=name, roles=["admin"], password=hash_password("another horse")))
        eventually(lambda: me(web, headers) == {401}, CACHE_TTL + 30)
        assert site_db.sessions.find_one({"user": name}) is None

    def test_a_session_ends_when_its_user_is_changed_directly_in_the_database(self, web, site_db):
        [some] = [user for user in users.listing(site_db) if user.name == "some-reader"]
        users.save(site_db, User(name="behind", password=some.password))
        headers = cookie_of(login(web, "behind"))
        site_db.users.update_one({"_id": "behind"}, {"$set": {"password": hash_password("another horse")}})
        eventually(lambda: me(web, headers) == {401}, CACHE_TTL + 30)

    def test_a_new_password_works_immediately_in_every_worker_process(self, web, site_db):
        users.save(site_db, User(name="changes", password=hash_password(PASSWORD)))
        assert me(web, cookie_of(login(web, "changes"))) == {200}
        users.save(site_db, User(name="changes", password=hash_password("another horse")))
        assert me(web, cookie_of(login(web, "changes", "another horse"))) == {200}

    @pytest.mark.parametrize(
        ("headers", "status"),
        [
            ({}, 403),
            ({"Origin": "http://evil.example"}, 403),
            ({"X-Requested-With": "x"}, 404),
        ],
    )
    def test_a_write_with_a_session_cookie_must_pass_the_csrf_check(self, web, headers, status):
        cookie = cookie_of(login(web))
        assert web.call("POST", "/api/v1/alarms/none/ack", None, headers=cookie | headers).status == status

    def test_a_same_origin_write_passes_the_csrf_check(self, web):
        headers = cookie_of(login(web)) | {"Origin": f"http://127.0.0.1:{web.port}"}
        assert web.call("POST", "/api/v1/alarms/none/ack", None, headers=headers).status == 404


class TestPasswords:
    """Wrong passwords, and many logins at once."""

    @pytest.mark.parametrize(
        ("name", "password"),
        [("some-reader", "wrong"), ("nobody", PASSWORD), ("some-reader\0", PASSWORD), ("$ne", "x")],
    )
    def test_wrong_credentials_are_rejected_without_setting_a_cookie(self, web, name, password):
        response = login(web, name, password)
        assert response.status in (400, 401)
        assert "Set-Cookie" not in response.headers

    @pytest.mark.parametrize("name", [{"$ne": None}, ["some-admin"], None, 5])
    def test_a_mongodb_query_as_the_user_name_is_rejected(self, web, name):
        response = web.post("/api/v1/login", {"username": name, "password": PASSWORD}, None)
        assert (response.status, response.json["field"]) == (400, "username")

    def test_repeated_failed_logins_are_throttled_with_429(self, web):
        answers = [login(web, "victim", "wrong", "192.0.2.1") for _ in range(10)]
        assert [answer.status for answer in answers[:5]] == [401] * 5
        assert 429 in {answer.status for answer in answers}
        assert all(int(answer.headers["Retry-After"]) >= 1 for answer in answers if answer.status == 429)

    @pytest.mark.long
    def test_the_allowance_of_five_failed_logins_is_shared_by_all_workers(self, web):
        with ThreadPoolExecutor(4) as pool:
            answers = list(pool.map(lambda _: login(web, "target", "wrong", "192.0.2.2").status, range(16)))
        # On a slow machine, the backoff allows one more attempt after one, two and four seconds.
        assert 5 <= answers.count(401) < 5 * WORKERS
        assert set(answers) <= {401, 429, 503}

    @pytest.mark.long
    def test_failed_logins_to_one_account_from_many_addresses_are_throttled(self, web):
        addresses = [f"198.51.100.{number}" for number in range(20)] * 2
        assert [login(web, "spread", "wrong", address).status for address in addresses].count(401) < 20

    @pytest.mark.long
    def test_failed_logins_from_other_addresses_do_not_lock_the_administrator_out(self, web):
        assert login(web, "some-admin", address="203.0.113.1").status == 200
        for number in range(30):
            login(web, "some-admin", "wrong", f"203.0.113.{100 + number % 10}")
        assert login(web, "some-admin", "wrong", "203.0.113.100").status == 429
        assert login(web, "some-admin", address="203.0.113.1").status == 200

    @pytest.mark.long
    def test_other_requests_stay_fast_during_a_login_flood(self, web):
        done = threading.Event()

        def flood(number: int):
            while not done.is_set():
                login(web, f"flood{number}", "wrong", f"10.1.{number}.1")

        with ThreadPoolExecutor(24) as pool:
            running = [pool.submit(flood, number) for number in range(24)]
            times = []
            for _ in range(20):
                begin = time.monotonic()
                assert web.get("/api/v1/alarms").status == 200
                times.append(time.monotonic() - begin)
            done.set()
        for future in running:
            future.result()
        assert sorted(times)[10] < 1.0, times

    @pytest.mark.long
    def test_concurrent_logins_do_not_block_other_requests(self, web):
        with ThreadPoolExecutor(8) as pool:
            logins = [pool.submit(login, web) for _ in range(8)]
            assert web.get("/api/v1/healthz", None).status == 200
            answers = [future.result() for future in logins]
        assert {answer.status for answer in answers} <= {200, 503}
        assert 200 in {answer.status for answer in answers}


def test_the_session_cookie_is_marked_secure_behind_an_https_proxy(web):
    headers = {"X-Forwarded-Proto": "https", "Content-Type": "application/json"}
    body = {"username": "some-admin", "password": PASSWORD}
    response = web.call("POST", "/api/v1/login", None, body, headers=headers)
    assert "Secure" in response.headers["Set-Cookie"]


def test_the_key_is_checked_on_every_request_of_a_keep_alive_connection(web):
    connection = http.client.HTTPConnection("127.0.0.1", web.port, timeout=20)
    statuses = []
    for key in (key_of("reader"), "another", key_of("reader")):
        connection.request("GET", "/api/v1/me", headers={"X-Canopsis-Authkey": key})
        response = connection.getresponse()
        response.read()
        statuses.append(response.status)
    connection.close()
    assert statuses == [200, 401, 200]
