"""Requests under a key: who comes first does it, who comes later learns of it."""

from datetime import UTC, datetime, timedelta

from canopsis.store.coordination import idempotency_keys
from canopsis.store.coordination.idempotency_keys import LOST, Answer

NOW = datetime(2026, 1, 1, tzinfo=UTC)


def test_a_request_is_done_once_and_its_answer_is_kept(db):
    assert idempotency_keys.begin(db, "k", "sent", NOW) is None
    assert idempotency_keys.begin(db, "k", "other", NOW) == Answer("sent")
    answer = Answer("sent", 201, {"Location": "/a"}, b"made")
    idempotency_keys.keep(db, "k", answer)
    assert idempotency_keys.begin(db, "k", "sent", NOW + 2 * LOST) == answer


def test_a_request_that_failed_or_whose_server_died_is_done_again(db):
    assert idempotency_keys.begin(db, "k", "sent", NOW) is None
    later = NOW + LOST + timedelta(seconds=1)
    assert idempotency_keys.begin(db, "k", "sent", later) is None
    assert idempotency_keys.begin(db, "k", "sent", later) == Answer("sent")
    idempotency_keys.forget(db, "k")
    assert idempotency_keys.begin(db, "k", "sent", later) is None
