"""Passwords, sessions, cookies and CSRF protection."""

import base64
import subprocess
import sys
import threading
import time
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from ipaddress import ip_network
from typing import Any

import msgspec
import pytest
from argon2 import PasswordHasher
from werkzeug.wrappers import Request

from canopsis.api.auth import passwords
from canopsis.api.auth.proxies import client_address, scheme_of
from canopsis.api.auth.sessions import COOKIE
from canopsis.api.auth.throttle import Throttle
from canopsis.api.backend.cache import CACHE_TTL, STALE_TTL, LookupCache
from canopsis.api.login_settings import HeaderSettings
from canopsis.errors import InputError, RequestError, StoreError
from canopsis.store.access.users import User, note_key
from tests.unit.api.api_fakes import Api, FakeDatabase

PASSWORD = "correct horse"
HASH = PasswordHasher(time_cost=1, memory_cost=8, parallelism=1).hash(PASSWORD)
"""A cheap one: a hash says itself what it costs to verify."""

LOGIN = "/api/v1/login"
RIGHT = {"username": "ann", "password": PASSWORD}


@pytest.fixture(name="api")
def with_ann():
    """An application with the operator ann, who has a password. The login throttle's clock is frozen."""
    api = Api()
    api.database.users["ann"] = User(name="ann", roles=["operator"], password=HASH)
    return api


def login(api: Api, name: str = "ann", password: str = PASSWORD) -> Any:
    return api.post(LOGIN, {"username": name, "password": password}, None)


def cookie(answer: Any) -> str:
    return str(answer.headers["Set-Cookie"])


class TestLogin:
    """``/login``, ``/logout``, ``/me``."""

    def test_correct_password_starts_a_session(self, api):
        answer = login(api)
        assert answer.status_code == 200
        [identity] = answer.json["data"]
        assert (identity["name"], identity["roles"], identity["via"]) == ("ann", ["operator"], "session")
        assert api.get("/api/v1/me", None).json["data"] == answer.json["data"]

    def test_a_get_request_with_only_a_session_cookie_cannot_submit_a_check(self, api):
        login(api)
        response = api.get("/nrdp?cmd=submitcheck&XMLDATA=<checkresults/>", None)
        assert (response.status_code, "token=KEY" in response.json["detail"]) == (403, True)

    def test_a_get_request_with_only_a_session_cookie_cannot_ping_a_heartbeat(self, api):
        login(api)
        response = api.get("/api/v1/heartbeats/backup/ping", None)
        assert (response.status_code, api.broker.events) == (403, [])
        assert "only with an API key" in response.json["detail"]

    def test_session_cookie_is_httponly_and_samesite(self, api):
        session_cookie = cookie(login(api))
        assert "HttpOnly" in session_cookie
        assert "SameSite=Lax" in session_cookie
        assert "Secure" not in session_cookie

    def test_session_cookie_is_secure_over_https(self, api):
        answer = api.post(LOGIN, {"username": "ann", "password": PASSWORD}, None, base_url="https://site")
        assert "Secure" in cookie(answer)

    def test_session_token_is_not_stored_in_the_database(self, api):
        token = cookie(login(api)).split("=", 1)[1].split(".")[0]
        assert len(token) >= 40
        assert token not in "".join(api.database.sessions)

    @pytest.mark.parametrize(
        ("name", "password"), [("ann", "wrong"), ("bob", PASSWORD), ("ann", ""), ("some-admin", "")]
    )
    @pytest.mark.full
    def test_failed_login_does_not_reveal_whether_the_user_exists(self, api, name, password):
        answer = login(api, name, password)
        assert answer.status_code == 401
        assert answer.json["detail"] == login(api, "nobody", "x").json["detail"]
        assert "Set-Cookie" not in answer.headers

    def test_a_disabled_user_is_refused(self, api):
        api.database.users["ann"] = User(name="ann", roles=["operator"], password=HASH, enabled=False)
        assert login(api).status_code == 401

    def test_logging_out_ends_the_session(self, api):
        login(api)
        kept = api.client.get_cookie(COOKIE)
        assert kept is not None
        assert api.call("POST", "/api/v1/logout", None).status_code == 200
        api.client.set_cookie(COOKIE, kept.value)
        assert api.get("/api/v1/me", None).status_code == 401

    def test_logging_out_everywhere_ends_all_sessions_of_the_user(self, api):
        api.database.users["bob"] = User(name="bob", password=HASH)
        for client, name in ((api.app.test_client(), "ann"), (api.app.test_client(), "bob")):
            assert client.post(LOGIN, json=RIGHT | {"username": name}).status_code == 200
        login(api)
        assert len(api.database.sessions) == 3
        assert api.call("POST", "/api/v1/logout?everywhere=true", None).status_code == 200
        assert [session["user"] for session in api.database.sessions.values()] == ["bob"]
        assert api.call("POST", "/api/v1/logout?everywhere=true", None).status_code == 200

    def test_logging_out_without_a_session_is_no_error(self, api):
        assert api.call("POST", "/api/v1/logout", None).status_code == 200

    @pytest.mark.parametrize("value", ["", "junk", "a.b", "é", "x" * 4000])
    def test_malformed_session_cookie_is_ignored(self, api, value):
        api.client.set_cookie(COOKIE, value)
        assert api.get("/api/v1/me", None).status_code == 401
        assert api.get("/api/v1/me", "reader").status_code == 200

    def test_cookie_signed_with_another_secret_is_rejected(self, api):
        other = Api(secret="another secret")
        other.database.users["ann"] = api.database.users["ann"]
        login(other)
        stolen = other.client.get_cookie(COOKIE)
        assert stolen is not None
        api.database.sessions.update(other.database.sessions)
        api.client.set_cookie(COOKIE, stolen.value)
        assert api.get("/api/v1/me", None).status_code == 401

    @pytest.mark.parametrize(
        "change",
        [
            {"password": "another"},
            {"password": ""},
            {"roles": ["reader"], "password": "made anew", "authkeys": []},
        ],
    )
    def test_changing_a_users_credentials_ends_their_session(self, api, change):
        login(api)
        old = api.database.users["ann"]
        api.database.users["ann"] = msgspec.structs.replace(old, **change)
        assert api.get("/api/v1/me", None).status_code == 401
        api.database.users["ann"] = old
        assert api.get("/api/v1/me", None).status_code == 401

    def test_a_user_changed_while_logging_in_gets_no_session(self, api, monkeypatch):
        def verify(_stored: str, _password: str) -> bool:
            api.database.users["ann"] = msgspec.structs.replace(api.database.users["ann"], enabled=False)
            return True

        monkeypatch.setattr("canopsis.api.auth.providers.local.verify", verify)
        assert login(api).status_code == 401
        assert api.database.sessions == {}

    def test_session_of_a_deleted_user_is_rejected(self, api):
        login(api)
        del api.database.users["ann"]
        assert api.get("/api/v1/me", None).status_code == 401

    @pytest.mark.parametrize(
        ("body", "field"),
        [
            ({"username": "ann"}, "password"),
            ({"password": "x"}, "username"),
            ({"username": 1, "password": "x"}, "username"),
            ([], "body"),
        ],
    )
    def test_invalid_login_body_returns_400_naming_the_field(self, api, body, field):
        answer = api.post(LOGIN, body, None)
        assert (answer.status_code, answer.json["field"]) == (400, field)

    def test_a_form_of_another_site_cannot_log_in(self, api):
        assert api.call("POST", LOGIN, None, data={"username": "ann", "password": PASSWORD}).status_code == 415

    def test_login_returns_404_when_the_local_provider_is_disabled(self):
        api = Api(providers=("authkey",))
        answer = api.post(LOGIN, {"username": "ann", "password": PASSWORD}, None)
        assert answer.status_code == 404
        assert "turned off" in answer.json["detail"]
        assert api.call("POST", "/api/v1/logout", None).status_code == 404

    def test_repeated_wrong_passwords_are_rate_limited(self, api):
        answers = [login(api, password="wrong") for _ in range(7)]
        assert [answer.status_code for answer in answers[:5]] == [401] * 5
        assert answers[-1].status_code == 429
        assert int(answers[-1].headers["Retry-After"]) >= 1
        assert login(api).status_code == 429

    def test_username_may_have_a_windows_domain_prefix(self, api):
        assert login(api, r"EXAMPLE\ann").json["data"][0]["name"] == "ann"
        api.database.users[r"EXAMPLE\ann"] = User(name=r"EXAMPLE\ann", password=HASH)
        assert login(api, r"EXAMPLE\ann").json["data"][0]["name"] == r"EXAMPLE\ann"

    def test_varying_the_domain_prefix_does_not_avoid_the_rate_limit(self, api):
        statuses = [login(api, rf"D{number}\ann", "wrong").status_code for number in range(7)]
        assert (statuses[:5], statuses[-1]) == ([401] * 5, 429)

    def test_concurrent_valid_logins_are_not_rate_limited(self, api):
        for _ in range(2):
            with ThreadPoolExecutor(4) as pool:
                answers = list(pool.map(lambda _: api.app.test_client().post(LOGIN, json=RIGHT), range(4)))
            assert {answer.status_code for answer in answers} == {200}

    def test_concurrent_password_guesses_are_rate_limited(self, api, monkeypatch):
        monkeypatch.setattr("canopsis.api.auth.providers.local.verify", lambda _stored, password: password == PASSWORD)
        guesses = [{"username": "ann", "password": f"guess {number}"} for number in range(30)] + [RIGHT]
        with ThreadPoolExecutor(12) as pool:
            answers = list(pool.map(lambda guess: api.app.test_client().post(LOGIN, json=guess), guesses))
        statuses = [answer.status_code for answer in answers]
        assert statuses[-1] == 429
        assert statuses.count(401) < 5 + 12
        assert 200 not in statuses

    def test_login_returns_503_while_the_database_is_unavailable(self, api):
        api.database.away = "gone"
        assert login(api).status_code == 503


class TestSameSite:
    """CSRF protection of writes that are authenticated by a cookie."""

    @pytest.mark.parametrize(
        "headers",
        [{"X-Requested-With": "XMLHttpRequest"}, {"Origin": "http://localhost"}],
    )
    def test_same_origin_write_with_a_session_is_allowed(self, api, headers):
        login(api)
        assert api.call("POST", "/api/v1/alarms/zz/ack", None, headers=headers).status_code == 404

    @pytest.mark.parametrize(
        "headers",
        [
            {},
            {"Origin": "http://evil.example"},
            {"Origin": "null"},
            {"Origin": "http://localhost.evil.example"},
            {"Origin": "https://localhost"},
        ],
    )
    def test_cross_origin_write_with_a_session_is_denied(self, api, headers):
        login(api)
        answer = api.call("POST", "/api/v1/alarms/zz/ack", None, headers=headers)
        assert (answer.status_code, answer.json["field"]) == (403, "X-Requested-With")

    def test_read_request_needs_no_csrf_header(self, api):
        login(api)
        assert api.get("/api/v1/alarms", None).status_code == 200

    def test_request_with_an_api_key_needs_no_csrf_header(self, api):
        assert api.call("POST", "/api/v1/alarms/zz/ack", "operator").status_code == 404


def basic(name: str, password: str = PASSWORD) -> dict[str, str]:
    """Return the header of HTTP Basic."""
    return {"Authorization": "Basic " + base64.b64encode(f"{name}:{password}".encode()).decode()}


class TestBasic:
    """HTTP Basic authentication."""

    @pytest.fixture(name="api")
    def with_basic(self):
        api = Api(providers=("authkey", "basic"))
        api.database.users["ann"] = User(name="ann", roles=["operator"], password=HASH)
        return api

    def test_basic_auth_accepts_a_correct_password(self, api):
        [identity] = api.get("/api/v1/me", None, headers=basic("ann")).json["data"]
        assert (identity["name"], identity["roles"], identity["via"]) == ("ann", ["operator"], "basic")

    @pytest.mark.parametrize(
        "headers",
        [
            basic("ann", "wrong"),
            basic("nobody"),
            basic("", PASSWORD),
            {"Authorization": "Basic"},
            {"Authorization": "Basic ???"},
            {"Authorization": "Basic " + base64.b64encode(b"ann").decode()},
            {"Authorization": "Basic " + base64.b64encode(b"ann:\xff").decode()},
        ],
    )
    def test_basic_auth_rejects_invalid_credentials(self, api, headers):
        answer = api.get("/api/v1/me", None, headers=headers)
        assert answer.status_code == 401
        assert answer.headers["WWW-Authenticate"].startswith("Basic")

    def test_anonymous_request_gets_a_list_of_authentication_methods(self, api):
        answer = api.get("/api/v1/me", None)
        assert answer.headers["WWW-Authenticate"] == 'Bearer realm="canopsis", Basic realm="canopsis", charset="UTF-8"'
        assert "X-Canopsis-Authkey" in answer.json["detail"]
        assert "HTTP Basic" in answer.json["detail"]
        assert "basic" in api.get("/api/v1/openapi.json").json["components"]["securitySchemes"]

    def test_basic_auth_is_cached_for_a_username_with_a_domain_prefix(self, api, monkeypatch):
        verified: list[str] = []
        monkeypatch.setattr(
            "canopsis.api.auth.providers.local.verify", lambda _stored, password: verified.append(password) or True
        )
        for _ in range(3):
            [identity] = api.get("/api/v1/me", None, headers=basic(r"EXAMPLE\ann")).json["data"]
            assert identity["name"] == "ann"
        assert verified == [PASSWORD]

    def test_basic_auth_failures_are_rate_limited(self, api):
        statuses = [api.get("/api/v1/me", None, headers=basic("ann", "wrong")).status_code for _ in range(7)]
        assert (statuses[:5], statuses[-1]) == ([401] * 5, 429)

    def test_basic_auth_is_cached_until_the_user_changes(self, api, monkeypatch):
        verified: list[str] = []

        def verify(_stored: str, password: str) -> bool:
            verified.append(password)
            return password == PASSWORD

        monkeypatch.setattr("canopsis.api.auth.providers.local.verify", verify)
        monkeypatch.setattr(LookupCache, "get", lambda _self, name: api.database.users.get(name))
        for _ in range(3):
            assert api.get("/api/v1/me", None, headers=basic("ann")).status_code == 200
        assert verified == [PASSWORD]
        api.database.users["ann"] = User(name="ann", roles=["operator"], password="another")
        api.get("/api/v1/me", None, headers=basic("ann"))
        assert verified == [PASSWORD] * 2

    @pytest.mark.parametrize(
        ("headers", "status"),
        [
            ({}, 404),
            ({"Origin": "http://localhost"}, 404),
            ({"X-Requested-With": "x", "Origin": "http://evil.example"}, 404),
            ({"Origin": "http://evil.example"}, 403),
            ({"Sec-Fetch-Site": "cross-site"}, 403),
        ],
    )
    def test_cross_origin_write_with_basic_auth_is_denied(self, api, headers, status):
        answer = api.call("POST", "/api/v1/alarms/zz/ack", None, headers=basic("ann") | headers)
        assert answer.status_code == status


class TestThrottle:
    """Rate limiting of failed logins."""

    def let_in(self, throttle: Throttle, pairs: Iterable[tuple[str, str]]) -> int:
        """Return how many of the wrong attempts, each a name and an address, were let through."""
        let = 0
        for name, address in pairs:
            try:
                throttle.check(name, address)
                throttle.failed(name, address)
                let += 1
            except RequestError as refused:
                assert int(refused.headers["Retry-After"]) >= 1
        return let

    def test_throttle_allows_five_attempts_without_delay(self):
        assert self.let_in(Throttle(FakeDatabase()), [("ann", "a")] * 20) == 5

    def test_throttle_delay_doubles_after_each_failure(self):
        database = FakeDatabase()
        throttle = Throttle(database)
        self.let_in(throttle, [("ann", "a")] * 5)
        for wait in (1.0, 2.0, 4.0, 8.0):
            database.clock += wait - 0.1
            assert self.let_in(throttle, [("ann", "a")]) == 0
            database.clock += 0.2
            assert self.let_in(throttle, [("ann", "a")]) == 1

    def test_successful_login_resets_the_throttle(self):
        throttle = Throttle(FakeDatabase())
        self.let_in(throttle, [("ann", "a")] * 4)
        throttle.succeeded("ann", "a")
        assert self.let_in(throttle, [("ann", "a")] * 20) == 5

    def test_throttling_one_ip_address_does_not_block_another(self):
        throttle = Throttle(FakeDatabase())
        self.let_in(throttle, [("ann", "a")] * 20)
        throttle.check("ann", "b")

    def test_account_is_throttled_across_ip_addresses(self):
        attempts = [("ann", f"10.0.0.{number}") for number in range(20)] * 2
        assert self.let_in(Throttle(FakeDatabase()), attempts) == 10

    def test_ip_address_with_an_earlier_login_is_exempt_from_the_account_throttle(self):
        throttle = Throttle(FakeDatabase())
        throttle.succeeded("ann", "desk")
        self.let_in(throttle, [("ann", f"10.0.0.{number}") for number in range(20)] * 2)
        throttle.check("ann", "desk")
        with pytest.raises(RequestError):
            throttle.check("ann", "elsewhere")

    def test_ip_address_is_throttled_across_accounts(self):
        assert self.let_in(Throttle(FakeDatabase()), [(f"user{number}", "a") for number in range(60)]) == 20

    def test_attempt_in_flight_gets_429_once_concurrent_failures_reach_the_limit(self):
        database = FakeDatabase()
        throttle = Throttle(database)
        for _ in range(5):
            throttle.failed("ann", "a")
        with pytest.raises(RequestError) as refused:
            throttle.failed("ann", "a")
        assert refused.value.status == 429


class TestProxies:
    """The client address and scheme behind trusted proxies."""

    TRUSTED = (ip_network("10.0.0.0/24"), ip_network("::1"))

    @pytest.mark.parametrize(
        ("peer", "forwarded", "address"),
        [
            ("192.0.2.1", "198.51.100.7", "192.0.2.1"),
            ("10.0.0.1", "198.51.100.7", "198.51.100.7"),
            ("10.0.0.1", "1.1.1.1, 198.51.100.7", "198.51.100.7"),
            ("10.0.0.1", "1.1.1.1, 198.51.100.7, 10.0.0.2", "198.51.100.7"),
            ("10.0.0.1", "", "10.0.0.1"),
            ("10.0.0.1", "junk", "10.0.0.1"),
            ("10.0.0.1", "10.0.0.3", "10.0.0.3"),
            ("::1", "2001:db8:0::1", "2001:db8::1"),
            ("::ffff:10.0.0.1", "::ffff:198.51.100.7", "198.51.100.7"),
        ],
    )
    def test_forwarded_client_address_is_used_only_from_a_trusted_proxy(self, peer, forwarded, address):
        request = Request({"REMOTE_ADDR": peer, "HTTP_X_FORWARDED_FOR": forwarded})
        assert client_address(request, self.TRUSTED) == address

    @pytest.mark.parametrize(("peer", "scheme"), [("10.0.0.1", "https"), ("192.0.2.1", "http")])
    def test_forwarded_scheme_is_used_only_from_a_trusted_proxy(self, peer, scheme):
        environ = {"REMOTE_ADDR": peer, "HTTP_X_FORWARDED_PROTO": "https", "wsgi.url_scheme": "http"}
        assert scheme_of(Request(environ), self.TRUSTED) == scheme


class TestProxyHeader:
    """Authentication by a header from a trusted proxy."""

    def test_header_login_is_accepted_only_from_a_trusted_proxy(self):
        settings = {"logins": (HeaderSettings(default_role="admin"),), "trusted_proxies": (ip_network("10.0.0.1"),)}
        api = Api(providers=("authkey", "header"), **settings)
        headers = {"X-Remote-User": "ann"}
        for peer, status in (("192.0.2.1", 401), ("10.0.0.1", 200)):
            answer = api.get("/api/v1/me", None, headers=headers, environ_base={"REMOTE_ADDR": peer})
            assert answer.status_code == status


def test_disabled_login_provider_returns_404(api):
    for path in ("/api/v1/login/cas", "/api/v1/login/cas/callback"):
        answer = api.get(path, None)
        assert (answer.status_code, answer.json["field"]) == (404, "provider")


class TestLookups:
    """Lookups are cached for a few seconds, and longer while the database is unavailable."""

    def make(self) -> tuple[LookupCache[User], list[float], list[str], list[bool]]:
        clock, asked, away = [0.0], [], [False]
        names: list[str] = asked

        def lookup(key: str) -> User | None:
            if away[0]:
                raise StoreError("gone")
            names.append(key)
            return User(name=key) if key != "nobody" else None

        return LookupCache(lookup, lambda: clock[0]), clock, names, away

    def test_user_lookup_is_cached_until_its_ttl_expires(self):
        lookups, clock, asked, _ = self.make()
        lookups.get("ann")
        clock[0] = CACHE_TTL - 0.1
        lookups.get("ann")
        assert asked == ["ann"]
        clock[0] = CACHE_TTL + 0.1
        lookups.get("ann")
        assert asked == ["ann", "ann"]

    def test_user_removed_before_the_last_reload_stays_removed_during_an_outage(self):
        lookups, clock, _, away = self.make()
        lookups.get("ann")
        lookups.load_all(lambda: {"bob": User(name="bob")})
        away[0], clock[0] = True, 60
        assert lookups.get("bob").name == "bob"
        with pytest.raises(StoreError):
            lookups.get("ann")

    def test_lookup_of_an_unknown_user_is_cached(self):
        lookups, _, asked, _ = self.make()
        assert lookups.get("nobody") is None
        assert lookups.get("nobody") is None
        assert asked == ["nobody"]

    def test_stale_cached_user_is_served_while_the_database_is_unavailable(self):
        lookups, clock, _, away = self.make()
        lookups.get("ann")
        away[0] = True
        clock[0] = STALE_TTL - 1
        user = lookups.get("ann")
        assert user is not None
        assert user.name == "ann"
        clock[0] = STALE_TTL + 1
        with pytest.raises(StoreError):
            lookups.get("ann")

    def test_stale_cached_user_is_served_until_a_slow_lookup_completes(self, monkeypatch):
        monkeypatch.setattr("canopsis.api.backend.background_call.MAX_WAIT", 0.01)
        clock, asked, speaks = [0.0], [], threading.Event()

        def lookup(key):
            asked.append(key)
            return "in" if len(asked) == 1 else speaks.wait(30) and "out"

        lookups = LookupCache(lookup, lambda: clock[0])
        lookups.get("ann")
        clock[0] = CACHE_TTL + 1
        assert [lookups.get("ann") for _ in range(5)] == ["in"] * 5
        speaks.set()
        for thread in threading.enumerate():
            if thread.name.startswith("errand"):
                thread.join()
        assert (lookups.get("ann"), asked) == ("out", ["ann", "ann"])

    def test_slow_lookup_does_not_overwrite_a_newer_result(self):
        clock = [0.0]

        def lookup(key):
            if clock[0]:
                return "revoked"
            clock[0] = 1.0
            lookups.get(key, 0.0)
            return "valid"

        lookups = LookupCache(lookup, lambda: clock[0])
        lookups.get("ann")
        clock[0] = 1.5
        assert lookups.get("ann") == "revoked"

    def test_lookup_that_forbids_stale_results_waits_for_a_slow_database(self, monkeypatch):
        monkeypatch.setattr("canopsis.api.backend.background_call.MAX_WAIT", 0.0)
        answers = iter(("old", "new"))
        lookups = LookupCache(lambda _key: time.sleep(0.05) or next(answers))  # noqa: TID251 - a slow lookup
        assert [lookups.get("ann", 0.0), lookups.get("ann", 0.0)] == ["old", "new"]

    def test_expired_negative_lookup_raises_while_the_database_is_unavailable(self):
        lookups, clock, _, away = self.make()
        lookups.get("nobody")
        clock[0], away[0] = CACHE_TTL + 1, True
        with pytest.raises(StoreError):
            lookups.get("nobody")

    def test_lookup_cache_size_is_bounded(self, monkeypatch):
        monkeypatch.setattr("canopsis.api.backend.cache._MAX_ENTRIES", 3)
        lookups, _, _, _ = self.make()
        for number in range(10):
            lookups.get(str(number))
        assert len(lookups._known) <= 3


def test_request_does_not_wait_for_key_usage_to_be_recorded(monkeypatch):
    monkeypatch.setattr("canopsis.api.backend.background_call.MAX_WAIT", 0.01)
    api, speaks, noted = Api(), threading.Event(), threading.Event()
    api.database.answers[note_key] = lambda *_use: (speaks.wait(30), noted.set())
    assert api.get("/api/v1/me").status_code == 200
    assert not noted.is_set()
    speaks.set()
    assert noted.wait(30)


class TestPasswords:
    """Password hashing with Argon2."""

    @pytest.mark.parametrize("password", ["", "1234567", "x" * 1025])
    def test_too_short_or_too_long_password_is_rejected(self, password):
        with pytest.raises(InputError) as refused:
            passwords.hash_password(password)
        assert refused.value.field == "password"
        assert password not in str(refused.value) or not password

    @pytest.mark.parametrize("stored", ["", "junk", "$argon2id$junk", pytest.param(HASH[:-5], id="cut off")])
    def test_malformed_password_hash_never_verifies(self, stored):
        assert not passwords.verify(stored, "sixteen bytes!!!")

    def test_passwords_are_hashed_with_the_same_argon2id_cost_as_the_dummy_hash(self):
        stored = passwords.hash_password(PASSWORD)
        assert (
            stored.rpartition("$")[0].rpartition("$")[0] == passwords._DUMMY_HASH.rpartition("$")[0].rpartition("$")[0]
        )
        assert passwords.verify(stored, PASSWORD)
        assert not passwords.verify(stored, PASSWORD + " ")

    def test_dummy_hash_rejects_an_arbitrary_password(self):
        assert not passwords.verify(passwords._DUMMY_HASH, "anything")
        assert "verify" not in passwords._DUMMY_HASH

    def test_password_verification_returns_503_when_all_slots_are_busy(self, monkeypatch):
        slots = threading.BoundedSemaphore(1)
        monkeypatch.setattr(passwords, "_SLOTS", slots)
        slots.acquire()
        with pytest.raises(RequestError) as refused:
            passwords.verify(HASH, PASSWORD)
        assert refused.value.status == 503
        assert refused.value.headers["Retry-After"]
        slots.release()
        assert passwords.verify(HASH, PASSWORD)
        assert not passwords.verify(HASH, "wrong")


def test_password_verification_works_in_a_low_priority_process():
    code = """
import os
from canopsis.api.auth.passwords import verify
verify("", "a password")
print(min(os.getpriority(os.PRIO_PROCESS, int(thread)) for thread in os.listdir("/proc/self/task")))
"""
    done = subprocess.run(["nice", "-n", "15", sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert int(done.stdout) >= 15
