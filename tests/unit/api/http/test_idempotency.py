"""A request with an ``Idempotency-Key`` runs once, and retries get the stored response."""

from datetime import datetime

import pytest

from canopsis.store.coordination import idempotency_keys
from canopsis.store.coordination.idempotency_keys import StoredResponse
from tests.unit.api.api_fakes import Api, event

EVENTS = "/api/v1/events"


@pytest.fixture(name="api")
def api_with_idempotency_store():
    """An application that stores responses by idempotency key."""
    api, kept = Api(), dict[str, StoredResponse]()

    def begin(key: str, digest: str, _now: datetime) -> StoredResponse | None:
        known = kept.get(key)
        kept.setdefault(key, StoredResponse(digest))
        return known

    api.database.answers[idempotency_keys.begin] = begin
    api.database.answers[idempotency_keys.keep] = kept.__setitem__
    api.database.answers[idempotency_keys.forget] = kept.pop
    return api


def test_repeated_request_is_executed_once_per_user(api):
    first, again, other = (
        api.post(EVENTS, event(), role, headers={"Idempotency-Key": "k"}) for role in ("operator", "operator", "admin")
    )
    assert (again.status_code, again.data, again.content_type) == (202, first.data, first.content_type)
    assert [response.headers.get("Idempotency-Replayed") for response in (first, again, other)] == [None, "true", None]
    assert len(api.broker.events) == 2


def test_reusing_a_key_for_a_different_request_is_rejected(api):
    headers = {"Idempotency-Key": "k"}
    api.post(EVENTS, event(), headers=headers)
    assert api.post(EVENTS, event(state=0), headers=headers).status_code == 422
    assert api.post(f"{EVENTS}?atomic=true", event(), headers=headers).status_code == 422
    assert api.post(EVENTS, event(), headers={"Idempotency-Key": "a key"}).json["field"] == "Idempotency-Key"
    assert len(api.broker.events) == 1


def test_the_stored_digest_cannot_confirm_a_guess_of_the_body(api):
    digests = []
    api.database.answers[idempotency_keys.begin] = lambda _key, digest, _now: digests.append(digest)
    body = event()
    for key in ("one", "another"):
        api.post(EVENTS, body, headers={"Idempotency-Key": key})
    assert len(set(digests)) == 2


def test_duplicate_of_a_request_in_progress_returns_409(api):
    api.database.answers[idempotency_keys.begin] = lambda _key, digest, _now: StoredResponse(digest)
    answer = api.post(EVENTS, event(), headers={"Idempotency-Key": "k"})
    assert (answer.status_code, answer.headers["Retry-After"]) == (409, "2")
    assert api.broker.events == []


def test_key_of_a_failed_request_can_be_reused(api):
    headers = {"Idempotency-Key": "k"}
    assert api.post(EVENTS, event(state=9), headers=headers).status_code == 400
    assert api.post(EVENTS, event(), headers=headers).status_code == 202


def test_request_without_a_key_skips_the_idempotency_store(api):
    api.post(EVENTS, event())
    assert api.database.calls_of(idempotency_keys.begin) == []


def test_api_key_creation_is_not_saved_in_the_idempotency_store(api):
    headers = {"Idempotency-Key": "k"}
    api.post("/api/v1/keys", {"id": "wall", "user": "nobody"}, headers=headers)
    assert api.post("/api/v1/tables", {"id": ""}, headers=headers).status_code == 400
    assert len(api.database.calls_of(idempotency_keys.begin)) == 1
