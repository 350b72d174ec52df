"""An item that fails is set aside, named, and tried again later."""

import pytest

from canopsis.core import budget
from canopsis.errors import StoreError
from canopsis.runtime import failed_items
from canopsis.runtime.failed_items import FORGET_SECONDS, RETRY_SECONDS, FailedItems


def set_clock(monkeypatch, seconds):
    monkeypatch.setattr(failed_items, "monotonic", lambda: seconds)


def test_a_failed_item_is_skipped_until_its_retry_delay_has_passed(monkeypatch):
    failed = FailedItems()
    set_clock(monkeypatch, 0)
    assert (failed.attempt("a", int, "x"), failed.attempt("a", int, "1"), failed.names()) == (None, None, ["a"])
    set_clock(monkeypatch, RETRY_SECONDS)
    assert (failed.attempt("a", int, "1"), failed.names()) == (1, [])


def test_the_record_of_a_failed_item_expires_if_it_is_never_retried(monkeypatch):
    failed = FailedItems()
    set_clock(monkeypatch, 0)
    failed.attempt("a", int, "x")
    set_clock(monkeypatch, FORGET_SECONDS + 1)
    assert failed.names() == []


def test_a_database_outage_propagates_without_marking_the_item_as_failed():
    def read(*_ids):
        raise StoreError("no primary")

    failed = FailedItems()
    with pytest.raises(StoreError):
        failed.attempt("a", read)
    with pytest.raises(StoreError):
        failed.attempt_batch("row", ["a"], read)
    assert failed.names() == []


def test_an_item_that_exceeds_the_limit_on_work_is_set_aside_and_the_others_go_on():
    def work(ids):
        budget.spend(budget.MAX_STEPS + 1 if "endless" in ids else 1)
        return list(ids)

    failed = FailedItems()
    assert (failed.attempt_batch("rota", ["endless", "weekly"], work), failed.names()) == (
        [["weekly"]],
        ["rota endless"],
    )
