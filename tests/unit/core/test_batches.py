"""Splitting items into batches of a limited size."""

import pytest

from canopsis.core.batches import chunks_by_size


@pytest.mark.parametrize(
    ("items", "batches"),
    [
        ([], []),
        (["aaa", "b", "cc", "ddd"], [["aaa", "b"], ["cc"], ["ddd"]]),
        (["a", "b", "c"], [["a", "b"], ["c"]]),
        (["too large", "a"], [["too large"], ["a"]]),
    ],
)
def test_batches_respect_both_limits_and_lose_no_item(items, batches):
    assert list(chunks_by_size(items, len, max_size=4, max_items=2)) == batches
