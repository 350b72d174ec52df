"""The mark "nobody notified", which is written directly to the database while a worker holds the alarm in memory."""

import pytest

from canopsis.api.http.arguments import read_object
from canopsis.core.entities.scope import Scope
from canopsis.core.health import UnnotifiedAlarms
from canopsis.store import alarms
from tests.servers.store.clockwork import Clockwork


@pytest.fixture
def site(store):
    return Clockwork(store)


def set_mark(site, name, reason):
    alarm_id = site.alarm(name)["_id"]
    mark = {"since": site.now, "rule": "night", "reason": reason, "via": alarm_id} if reason else None
    site.db.alarms.update_one({"_id": alarm_id, "open": True}, {"$set": {"unnotified": mark}, "$inc": {"rev": 1}})


@pytest.fixture
def marked(site):
    """Three marked alarms, one that was never marked, one whose mark was removed, and one resolved with its mark."""
    for name in ("gap1", "gap2", "failed", "plain", "cleared", "resolved"):
        site.check(2, name)
    for name, reason in {"gap1": "gap", "gap2": "gap", "failed": "failed", "cleared": "gap", "resolved": "gap"}.items():
        set_mark(site, name, reason)
    set_mark(site, "cleared", None)
    site.check(0, "resolved")
    site.wait(61)


@pytest.mark.usefixtures("marked")
@pytest.mark.parametrize(
    ("parameters", "expected"),
    [
        ({"unnotified": True}, {"gap1", "gap2", "failed"}),
        ({"q": "unnotified:yes", "show": "all"}, {"gap1", "gap2", "failed"}),
        ({"unnotified": False}, {"plain", "cleared"}),
        ({"q": "-unnotified:yes", "show": "all"}, {"plain", "cleared", "resolved"}),
    ],
)
def test_the_unnotified_filter_selects_the_same_alarms_in_lists_streams_and_bulk_actions(store, parameters, expected):
    query = read_object(alarms.AlarmQuery, parameters, 0.0)
    names = {document["_id"]: document["component"] for document in store.alarms.find()}
    assert {alarm["component"] for alarm in alarms.listing(store, query).data} == expected
    assert {alarm["component"] for alarm in filter(alarms.compile_matcher(query), store.alarms.find())} == expected
    assert {names[matching_id] for matching_id in alarms.matching_ids(store, query, 10)} == expected


@pytest.mark.usefixtures("marked")
def test_the_count_for_the_banner_respects_the_scope(store):
    scope = Scope((frozenset({"gap*"}),))
    query = read_object(alarms.AlarmQuery, {"unnotified": True, "limit": 0}, 0.0, within=scope)
    assert alarms.listing(store, query).total == 2


@pytest.mark.usefixtures("marked")
def test_unnotified_alarms_are_counted_by_rule_and_reason(store):
    assert alarms.count_unnotified(store) == [
        UnnotifiedAlarms("night", "gap", 2),
        UnnotifiedAlarms("night", "failed", 1),
    ]


@pytest.mark.usefixtures("marked")
def test_the_unnotified_filter_examines_only_matching_documents(store):
    plan = store.alarms.find(alarms.condition(alarms.AlarmQuery(unnotified=True))).explain()
    assert plan["executionStats"]["totalDocsExamined"] == 3
    assert store.command("validate", "alarms")["keysPerIndex"]["unnotified"] == 3


def test_a_stale_worker_neither_removes_nor_restores_the_unnotified_flag(site):
    site.check(1, "web")
    set_mark(site, "web", "gap")
    site.check(2, "web")
    alarm = site.alarm("web")
    assert (alarm["state"], alarm["unnotified"]["reason"], alarm["rev"]) == (2, "gap", 3)

    site.restart()
    site.check(2, "web")
    set_mark(site, "web", None)
    site.check(1, "web")
    alarm = site.alarm("web")
    assert (alarm["state"], alarm["unnotified"], alarm["rev"]) == (1, None, 5)
