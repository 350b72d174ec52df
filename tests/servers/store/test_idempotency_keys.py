"""The first request with an idempotency key runs, and later ones get its stored result."""

from datetime import UTC, datetime, timedelta

from canopsis.store.coordination import idempotency_keys
from canopsis.store.coordination.idempotency_keys import ABANDONED_AFTER, StoredResponse

NOW = datetime(2026, 1, 1, tzinfo=UTC)


def test_a_request_runs_once_and_its_response_is_stored(db):
    assert idempotency_keys.begin(db, "k", "sent", NOW) is None
    assert idempotency_keys.begin(db, "k", "other", NOW) == StoredResponse("sent")
    answer = StoredResponse("sent", 201, {"Location": "/a"}, b"made")
    idempotency_keys.keep(db, "k", answer)
    assert idempotency_keys.begin(db, "k", "sent", NOW + 2 * ABANDONED_AFTER) == answer


def test_a_request_that_failed_or_whose_server_died_is_done_again(db):
    assert idempotency_keys.begin(db, "k", "sent", NOW) is None
    later = NOW + ABANDONED_AFTER + timedelta(seconds=1)
    assert idempotency_keys.begin(db, "k", "sent", later) is None
    assert idempotency_keys.begin(db, "k", "sent", later) == StoredResponse("sent")
    idempotency_keys.forget(db, "k")
    assert idempotency_keys.begin(db, "k", "sent", later) is None
