"""The part of a pattern that the database can check."""

import pytest

from canopsis.store.mongo.prefilter import build_prefilter

HOST = {"component": {"$in": ["web1"]}}


def stored(name):
    return None if name == "unknown" else name


@pytest.mark.parametrize(
    ("pattern", "condition"),
    [
        ({"component": "web1"}, HOST),
        ({"component": "web1", "unknown": 1, "$not": {"team": "a"}, "output": {"$regex": "x"}}, HOST),
        ({"$and": [{"component": {"$eq": "web1"}}, {"team": None}]}, HOST),
        ({"$or": [HOST, {"tags": {"$all": ["a"]}}]}, {"$or": [HOST, {"tags": {"$in": ["a"]}}]}),
        ({"$or": [HOST, {"team": {"$ne": "a"}}]}, {}),
        ({"team": {"$in": ["a", None]}}, {}),
        ({"team": {"$regex": "^(?:db[.]a|db[.]b)+$"}}, {"team": {"$regex": r"^db\."}}),
        ({"team": {"$regex": "^db", "$options": "i"}}, {}),
        ({"team": {"$like": "a*"}} | HOST, {"$and": [{"team": {"$regex": "^a(?s:.*)$"}}, HOST]}),
    ],
)
def test_the_database_prefilter_never_excludes_a_document_that_the_pattern_matches(pattern, condition):
    assert build_prefilter(pattern, stored) == condition
