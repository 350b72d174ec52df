"""A grouped list hides an alarm only if its root cause is listed, both in the database and in a stream."""

from typing import Any

import pytest

from canopsis.api.http.arguments import read_object
from canopsis.core.entities.scope import Scope
from canopsis.errors import InputError
from canopsis.store import alarms
from canopsis.store.alarms import counts as groups

MARK = {"author": "ann", "message": "", "t": 1.0}


def leading(count: int, state: int) -> dict[str, Any]:
    return {"followers": {"alarms": count, "state": state}}


def behind(cause: str) -> dict[str, Any]:
    return {"cause": {"alarm_id": cause}}


STORED = {
    "S": leading(3, 2) | {"state": 0, "team": "network"},
    "a": behind("S") | {"team": "db"},
    "b": behind("S") | {"state": 0},
    "c": behind("S") | {"team": "network", "state": 1},
    "d": behind("S") | {"open": False, "state": 0},
    "H": leading(1, 1) | {"ack": MARK},
    "e": behind("H") | {"state": 1},
    "R": leading(3, 2) | {"open": False, "state": 0},
    "f": behind("R"),
    "g": behind("R") | {"state": 0},
    "h": behind("R") | {"cancel": MARK, "status": 4},
    # The engine has given the follower its cause, and not yet the cause its followers.
    "N": {"cause": None, "followers": None},
    "i": behind("N"),
    "x": {"state": 0},
}


@pytest.fixture(autouse=True)
def stored(store):
    documents = [
        {"_id": name, "entity_id": f"component:{name}", "open": True, "state": 2, "status": 1, "created": float(at)}
        | own
        for at, (name, own) in enumerate(STORED.items())
    ]
    store.alarms.insert_many(documents)
    return documents


def query_of(scope: Scope | None = None, **asked: object) -> alarms.AlarmQuery:
    return read_object(alarms.AlarmQuery, {"fold": True, "sort": "created"} | asked, 0.0, within=scope)


def ids(found) -> str:
    return "".join(alarm["_id"] for alarm in found)


@pytest.mark.parametrize(
    ("search", "lines", "count"),
    [
        ("show:open", "SHfNix", 10),
        ("state:critical", "aHfhNi", 6),
        ("state:ok", "Sgx", 4),
        ("team:network", "S", 2),
        ("team:db", "a", 1),
        ("unhandled:yes", "acefNi", 6),
        ("status:cancelled", "h", 1),
        ("cause:S", "abc", 3),
        ("show:all", "SdHRfghNix", 14),
        ("show:resolved", "dR", 2),
    ],
)
def test_a_grouped_alarm_is_hidden_only_if_its_root_cause_is_listed(store, stored, search, lines, count):
    query = query_of(q=search)
    page = alarms.listing(store, query)
    assert (ids(page.data), page.total, page.counts) == (lines, len(lines), {"alarms": count})
    assert ids(filter(alarms.compile_matcher(query, alarms.causes(store, query, None)), stored)) == lines
    assert sorted(alarms.matching_ids(store, query, 100)) == sorted(lines)


def test_grouped_alarms_are_all_listed_unless_folding_is_requested(store):
    page = alarms.listing(store, query_of(fold=False))
    assert (ids(page.data), page.counts) == ("SabcHefghNix", {})


def test_a_root_cause_outside_the_scope_does_not_hide_its_grouped_alarms(store):
    scope = Scope((frozenset({"a", "c", "H", "e"}),))
    page = alarms.listing(store, query_of(scope))
    assert (ids(page.data), page.counts) == ("acH", {"alarms": 4})


def test_paging_by_group_size_lists_each_row_once(store):
    pages = [alarms.listing(store, query_of(sort="-followers", limit=1))]
    while pages[-1].next:
        pages.append(alarms.listing(store, query_of(sort="-followers", limit=1, after=pages[-1].next)))
    assert "".join(ids(page.data) for page in pages) == "SHxiNf"
    assert {(page.total, page.counts["alarms"]) for page in pages} == {(6, 10)}


def test_a_root_cause_counts_once_with_the_worst_state_of_its_grouped_alarms(store):
    query = read_object(groups.GroupQuery, {"fold": True, "by": "team", "sort": "value"}, 0.0)
    rows = [(group["value"], group["count"], group["state"]) for group in groups.listing(store, query).data]
    assert rows == [(None, 5, 2), ("network", 1, 2)]


def test_the_cause_filter_rejects_a_short_alarm_name():
    with pytest.raises(InputError, match=r"cause: .* not its short name"):
        query_of(cause="K7QX-27AB")
