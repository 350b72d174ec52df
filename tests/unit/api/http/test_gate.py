"""Access control for every endpoint: API keys, roles and disabled services."""

import re

import pytest

from canopsis.api.app import RESOURCES
from canopsis.api.http.call import Endpoint
from canopsis.api.services import SERVICES
from canopsis.store import alarms
from canopsis.store.access import users
from canopsis.store.access.users import AuthKey, User
from tests.unit.api.api_fakes import NOW, ROLES, Api, alarm, event, sha256

ENDPOINTS = [endpoint for resource in RESOURCES for endpoint in resource.endpoints]
GUARDED = [endpoint for endpoint in ENDPOINTS if endpoint.role is not None]
OPEN = {
    "/",
    "/status-page/<page_id>",
    "/status-page/<page_id>/feed",
    "/status-page/<page_id>/subscribe",
    "/status-page/<page_id>/confirm/<token>",
    "/status-page/<page_id>/unsubscribe/<token>",
    "/ack/<token>",
    "/ack/<token>/voice/<language>",
    "/api/docs",
    "/api/docs/style.css",
    "/console",
    "/console/<release>/<path:name>",
    "/console/manual/<path:name>",
    "/console/manual-headings",
    "/api/v1",
    "/api/v1/healthz",
    "/api/v1/readyz",
    "/api/v1/login",
    "/api/v1/login/<provider>",
    "/api/v1/login/<provider>/callback",
    "/api/v1/logout",
    "/auth",
    "/autologin/<key>",
    "/logout",
}


def name_of(endpoint: Endpoint) -> str:
    return f"{endpoint.method} {endpoint.path}"


def path_of(endpoint: Endpoint) -> str:
    return (
        re.sub(r"<[^>]*>", "component:x/y", endpoint.path)
        if "path:" in endpoint.path
        else re.sub(r"<[^>]*>", "a1", endpoint.path)
    )


def test_only_the_expected_endpoints_are_public():
    assert {endpoint.path for endpoint in ENDPOINTS if endpoint.role is None} == OPEN


def test_write_endpoints_require_operator_or_admin():
    personal = [endpoint for endpoint in GUARDED if endpoint.own or endpoint.service == "views"]
    reading = [endpoint for endpoint in GUARDED if endpoint.method == "GET" or endpoint.verb == "read"]
    writing = [endpoint for endpoint in GUARDED if endpoint not in personal and endpoint not in reading]
    assert writing
    assert all(endpoint.role in ("operator", "admin") for endpoint in writing)


@pytest.mark.parametrize("endpoint", GUARDED, ids=name_of)
def test_anonymous_request_returns_401(api, endpoint):
    answer = api.call(endpoint.method, path_of(endpoint), None)
    assert answer.status_code == 401
    assert answer.headers["WWW-Authenticate"].startswith("Bearer")
    if endpoint.plain_errors:
        assert isinstance(answer.json, str)
        return
    assert answer.mimetype == "application/problem+json"
    assert answer.json["success"] is False


@pytest.mark.main_path
@pytest.mark.full
@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize("endpoint", GUARDED, ids=name_of)
def test_each_endpoint_enforces_its_declared_role(api, endpoint, role):
    assert endpoint.role is not None
    answer = api.call(endpoint.method, path_of(endpoint), role)
    allowed = ROLES.index(role) >= ROLES.index(endpoint.role)
    assert (answer.status_code != 403) is allowed
    if not allowed and not endpoint.plain_errors:
        assert answer.json["field"] == "role"
        assert answer.json["value"] == role
        assert endpoint.role in answer.json["allowed"]


@pytest.mark.parametrize("service", SERVICES)
@pytest.mark.long
def test_disabled_service_returns_404_with_an_explanation(service):
    api = Api(services=frozenset(SERVICES) - {service})
    of_service = [endpoint for endpoint in ENDPOINTS if endpoint.service == service]
    assert of_service
    for endpoint in of_service:
        answer = api.call(endpoint.method, path_of(endpoint))
        assert answer.status_code == 404
        assert f"{service} is turned off" in answer.text
        assert "webserver.conf" in answer.text


def test_enabled_service_works_while_others_are_disabled(api):
    api = Api(services=frozenset({"alarms"}))
    assert api.get("/api/v1/alarms").status_code == 200
    assert api.get("/api/v1/healthz").status_code == 200


@pytest.mark.parametrize(
    "headers",
    [
        {"X-Canopsis-Authkey": "key of reader"},
        {"x-canopsis-authkey": " key of reader "},
        {"Authorization": "Bearer key of reader"},
        {"Authorization": "bearer key of reader"},
    ],
)
def test_api_key_is_accepted_in_a_header(api, headers):
    [identity] = api.get("/api/v1/me", None, headers=headers).json["data"]
    assert (identity["name"], identity["roles"], identity["via"]) == ("some-reader", ["reader"], "authkey")


def test_api_key_is_accepted_in_the_query(api):
    assert api.get("/api/v1/alarms?authkey=key%20of%20reader", None).status_code == 200


@pytest.mark.parametrize(
    "headers",
    [
        {"X-Canopsis-Authkey": "another"},
        {"X-Canopsis-Authkey": ""},
        {"X-Canopsis-Authkey": "é\xff"},
        {"Authorization": "Bearer another"},
        {"Authorization": "Bearer"},
        {"Authorization": "Basic a2V5IG9mIHJlYWRlcg=="},
    ],
)
def test_a_wrong_key_is_refused(api, headers):
    assert api.get("/api/v1/alarms", None, headers=headers).status_code == 401


def test_the_key_of_a_disabled_user_is_refused(api):
    key = AuthKey("main", sha256("a key"))
    api.database.users["gone"] = User(name="gone", roles=["admin"], authkeys=[key], enabled=False)
    assert api.get("/api/v1/alarms", None, headers={"X-Canopsis-Authkey": "a key"}).status_code == 401


def test_api_key_can_have_fewer_rights_than_its_user(api):
    keys = [AuthKey("wall", sha256("wall"), role="reader"), AuthKey("more", sha256("more"), role="admin")]
    api.database.users["ann"] = User(name="ann", roles=["operator"], authkeys=keys)
    for key, may_act in (("wall", False), ("more", True)):
        [identity] = api.get("/api/v1/me", None, headers={"X-Canopsis-Authkey": key}).json["data"]
        assert identity["name"] == "ann"
        assert "alarms:read" in identity["rights"]
        assert ("alarms:act" in identity["rights"]) is may_act
        assert "tables:delete" not in identity["rights"]
    assert api.post("/api/v1/events", event(), None, headers={"X-Canopsis-Authkey": "wall"}).status_code == 403


def test_expired_api_key_is_rejected(api):
    api.database.users["ann"] = User(name="ann", authkeys=[AuthKey("wall", sha256("wall"), until=NOW + 60)])
    asked = {"X-Canopsis-Authkey": "wall"}
    assert api.get("/api/v1/me", None, headers=asked).status_code == 200
    api.now = NOW + 60
    answer = api.get("/api/v1/me", None, headers=asked)
    assert answer.status_code == 401
    assert "the key wall of ann has expired" in answer.json["detail"]


def test_api_key_lookup_is_cached(api):
    for _ in range(5):
        assert api.get("/api/v1/alarms").status_code == 200
    assert len(api.database.calls_of(users.by_key)) == 1


def test_events_are_accepted_while_the_database_is_unavailable(api):
    assert api.post("/api/v1/events", event(), "operator").status_code == 202
    api.database.away = "gone"
    assert api.post("/api/v1/events", event(), "operator").status_code == 202
    assert api.get("/api/v1/alarms", "operator").status_code == 503


def test_uncached_key_returns_503_while_the_database_is_unavailable(api):
    api.database.away = "gone"
    answer = api.get("/api/v1/alarms", "reader")
    assert answer.status_code == 503
    assert int(answer.headers["Retry-After"]) > 0


def test_api_key_is_rejected_when_its_provider_is_disabled():
    api = Api(providers=("local",))
    assert api.get("/api/v1/alarms").status_code == 401


@pytest.mark.parametrize("path", ["/api/v1/nothing", "/api/v2/alarms", "/admin", "/api/v1/", "/api"])
def test_unknown_path_returns_a_problem_document(api, path):
    answer = api.get(path)
    assert answer.status_code == (200 if path == "/api/v1/" else 404)
    assert answer.mimetype == ("application/json" if path == "/api/v1/" else "application/problem+json")


@pytest.mark.parametrize("path", ["/", "/api/v1"])
def test_index_lists_every_endpoint(api, path):
    answer = api.get(path, None)
    assert answer.status_code == 200
    routes = {(route["method"], route["path"]) for route in answer.json["data"]}
    assert routes == {(endpoint.method, endpoint.shown_path) for endpoint in ENDPOINTS}


@pytest.mark.parametrize(
    ("method", "path", "right"),
    [
        ("POST", "/api/v2/event", "/api/v1/events"),
        ("GET", "/api/v4/alarms", "/api/v1/alarms"),
        ("PUT", "/api/v4/alarms/a1/ack", "/api/v1/alarms/a1/ack"),
        ("GET", "/api/v4/entity/basics", "/api/v1/entities"),
        ("GET", "/api/v1/alarm/a1", "/api/v1/alarms/a1"),
        ("GET", "/api/healthcheck", "/api/v1/healthz"),
        ("GET", "/alarms", "/api/v1/alarms"),
        ("GET", "/api/v1/dead_letters", "/api/v1/dead-letters"),
    ],
)
def test_path_with_a_wrong_api_version_suggests_the_correct_path(api, method, path, right):
    answer = api.call(method, path)
    assert (answer.status_code, answer.json["allowed"]) == (404, right)
    assert f"did you mean {right}?" in answer.json["detail"]


@pytest.mark.parametrize("path", ["/admin", "/api/v1/nothing", "/favicon.ico", "/" + "a" * 5000])
def test_path_without_a_close_match_points_to_the_index(api, path):
    answer = api.get(path)
    assert (answer.status_code, answer.json["allowed"]) == (404, "GET /api/v1 lists all paths")


@pytest.mark.parametrize("method", ["PUT", "DELETE", "PATCH", "OPTIONS"])
def test_unsupported_method_returns_405_with_the_allowed_methods(api, method):
    answer = api.call(method, "/api/v1/events")
    assert answer.status_code == 405
    assert answer.json["allowed"] == "GET, POST"
    assert answer.headers["Allow"] == "GET, POST"


def test_a_slash_at_the_end_does_not_matter(api):
    assert api.get("/api/v1/alarms/").status_code == 200


@pytest.mark.parametrize("path", ["/api/v1/healthz", "/api/v1/alarms", "/api/v1/alarms/none", "/nothing"])
def test_every_response_has_the_security_headers(api, path):
    headers = api.get(path).headers
    assert headers["X-Content-Type-Options"] == "nosniff"
    assert headers["X-Frame-Options"] == "DENY"
    assert headers["Cache-Control"] == "no-store"
    assert "default-src 'none'" in headers["Content-Security-Policy"]


def test_unhandled_exception_returns_a_problem_document_without_a_traceback(api):
    def broken(_alarm_id: str):
        raise ZeroDivisionError("inner workings")

    api.database.answers[alarms.get_with_steps] = broken
    answer = api.get("/api/v1/alarms/a1")
    assert answer.status_code == 500
    assert answer.mimetype == "application/problem+json"
    assert "inner workings" not in answer.text
    assert "Traceback" not in answer.text


def test_a_request_is_logged_without_its_key(caplog):
    api = Api(debug=True)
    with caplog.at_level("INFO", "canopsis.api.app"):
        api.get("/api/v1/alarms?authkey=key%20of%20reader", None)
    assert "GET /api/v1/alarms 200" in caplog.text
    assert "key" not in caplog.text


def test_action_records_the_user_as_its_author(api):
    api.database.documents["a1"] = alarm()
    api.post("/api/v1/alarms/a1/ack", role="operator")
    assert api.broker.events[0]["author"] == "some-operator"
