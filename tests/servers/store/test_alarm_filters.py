"""Filters on entity fields and alarm status give the same results in the database and in a stream."""

import pytest

from canopsis.api.http.arguments import read_object
from canopsis.core.alarms.steps import MAX_INLINE_STEPS
from canopsis.core.entities.scope import Scope
from canopsis.core.references.names import LOGINS, Names
from canopsis.errors import InputError
from canopsis.store import alarms
from canopsis.store.alarms import counts as groups
from canopsis.store.references.names import read_items
from tests.servers.store.clockwork import Clockwork

MARK = {"author": "ann", "message": "", "t": 1.0}
WINDOW = {"window": "sunday", "type": "maintenance", "reason": "", "author": "ann", "until": None}
STORED = {
    "a": {"team": "network", "infos": {"site": "paris", "floor": 3, "k8s.io/app": "shop", "rack row": "b 2"}},
    "b": {"team": "db", "owner": "ann", "infos": {"site": "lyon", "floor": "3", "k8s.io/app": 7}, "ack": MARK},
    "c": {"parents": ["sw1", "sw2"], "infos": {"site": ["paris", "parma"], "k8s.io/app": ["$x", "shop"]}, "state": 1},
    "d": {"team": "network", "maintenance": WINDOW, "infos": {"backup": True}, "status": 3},
    "e": {"pending_until": 9.0, "status": 5, "infos": {}, "team": None, "assignee": MARK | {"name": "bob"}},
    "f": {"state": 0, "status": 2, "assignee": MARK | {"name": "db"}},
}


@pytest.fixture
def stored(store):
    usual = {"open": True, "state": 2, "status": 1, "created": 1.0}
    documents = [usual | {"_id": name, "entity_id": f"component:{name}"} | own for name, own in STORED.items()]
    store.alarms.insert_many(documents)
    return documents


FOUND = {
    "infos.site:paris": "ac",
    "infos.site:paris team:network": "a",
    "infos.site:lyon infos.site:parm*": "bc",
    "-infos.site:paris": "bdef",
    "-infos.site:*": "def",
    "infos.floor:3": "ab",
    "infos.backup:yes": "d",
    'infos."rack row":"b 2"': "a",
    "infos.k8s.io/app:shop": "ac",
    "infos.k8s.io/app:7 infos.k8s.io/app:$x": "bc",
    "infos.k8s.io/app:s*": "ac",
    "-infos.k8s.io/app:*": "def",
    "team:network team:db": "abd",
    "-team:*": "cef",
    "owner:ann": "b",
    "parent:sw2": "c",
    "maintenance:yes": "d",
    "window:sunday": "d",
    "assignee:bob": "e",
    "assignee:b* assignee:db": "ef",
    "-assignee:bob assigned:yes": "f",
    "assigned:no": "abcd",
    "pending:yes": "e",
    "unhandled:yes": "ac",
    "unhandled:no": "bdef",
    "unhandled:yes state:critical": "a",
    'status:"flapping,no events"': "de",
    "status:stealthy": "f",
}


def test_a_search_finds_the_same_in_the_database_and_in_a_stream(store, stored):
    for text, ids in FOUND.items():
        query = read_object(alarms.AlarmQuery, {"q": text}, 0.0)
        assert "".join(sorted(alarm["_id"] for alarm in alarms.listing(store, query).data)) == ids, text
        assert "".join(alarm["_id"] for alarm in stored if alarms.compile_matcher(query)(alarm)) == ids, text


NAMED_WITH_STARS_AND_COLONS = {
    "star": {"resource": "*", "output": "*** down ***", "tags": ["a*"], "ack": MARK | {"author": "a*"}},
    "disk": {"resource": "disk", "output": "down", "tags": ["ab"], "ack": MARK},
    "cron": {"resource": "* * * * * backup"},
    "team": {"team": "blue"},
    "tagged": {"tags": ["team:blue", "severity:page", "service:disk"], "state": 1},
    "red": {"team": "red"},
}


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({"resource": "*"}, "star disk cron"),
        ({"resource": "*", "literal": True}, "star"),
        ({"resource": "* * * * * backup", "literal": True}, "cron"),
        ({"tag": "a*", "literal": True}, "star"),
        ({"acked_by": "a*", "literal": True}, "star"),
        ({"search": "*** DOWN", "literal": True}, "star"),
        ({"q": "service:*", "literal": True}, "star"),
        ({"q": "team:blue"}, "team tagged"),
        ({"q": "team:blue state:warning"}, "tagged"),
        ({"q": "team:blue", "team": "red"}, "team tagged red"),
        ({"q": "severity:page"}, "tagged"),
        ({"q": "service:disk"}, "disk tagged"),
        ({"team": "blue"}, "team"),
        ({"tag": "team:blue"}, "tagged"),
    ],
)
def test_names_with_a_star_and_tags_that_look_like_filters_can_be_found(store, given, expected):
    usual = {"open": True, "state": 2, "status": 1, "created": 1.0}
    stored = [usual | {"_id": name, "entity_id": name} | own for name, own in NAMED_WITH_STARS_AND_COLONS.items()]
    store.alarms.insert_many(stored)
    query = read_object(alarms.AlarmQuery, given, 0.0)
    assert {alarm["_id"] for alarm in alarms.listing(store, query).data} == set(expected.split())
    assert [alarm["_id"] for alarm in stored if alarms.compile_matcher(query)(alarm)] == expected.split()


@pytest.mark.parametrize(
    ("given", "field"),
    [({"infos.": "a"}, "infos.NAME"), ({"infos.$ne": "a"}, "infos.NAME"), ({"infos.a": ""}, "infos.a")],
)
def test_an_invalid_infos_filter_is_rejected_with_the_field_name(given, field):
    with pytest.raises(InputError) as refused:
        read_object(alarms.AlarmQuery, given, 0.0)
    assert refused.value.field == field


def grouped(store, scope=None, **asked) -> list[tuple]:
    page = groups.listing(store, read_object(groups.GroupQuery, asked, 0.0, within=scope))
    return [tuple(group.values()) for group in page.data]


@pytest.mark.usefixtures("stored")
def test_groups_report_their_count_worst_state_and_unhandled_alarms(store):
    store.alarms.update_one({"_id": "d"}, {"$set": {"state": 3}})
    assert grouped(store, by="team") == [(None, 3, 2, 1), ("network", 2, 2, 1), ("db", 1, 2, 0)]
    by_site = [(None, 3, 2, 0), ("lyon", 1, 2, 0), ("paris", 2, 2, 2), ("parma", 1, 1, 1)]
    assert grouped(store, by="infos.site", sort="value") == by_site
    assert grouped(store, by="infos.floor", q="infos.floor:*") == [("3", 2, 2, 1)]
    assert grouped(store, by="infos.k8s.io/app", unhandled=True) == [("shop", 2, 2, 2), ("$x", 1, 1, 1)]
    assert grouped(store, by="assignee", assigned=True) == [("bob", 1, 2, 0), ("db", 1, 0, 0)]
    assert grouped(store, by="window", sort="state", q="-pending:no") == [(None, 1, 2, 0)]
    assert grouped(store, Scope((frozenset({"c"}),)), by="parent") == [("sw1", 1, 1, 1), ("sw2", 1, 1, 1)]


@pytest.mark.usefixtures("stored")
def test_the_group_list_is_paginated(store):
    asked = ({"limit": 2}, {"start": 2}, {"limit": 0}, {"team": "none"})
    pages = [
        groups.listing(store, read_object(groups.GroupQuery, parameters | {"by": "team"}, 0.0)) for parameters in asked
    ]
    assert [(page.total, len(page.data), page.next) for page in pages] == [
        (3, 2, 2),
        (3, 1, None),
        (3, 0, None),
        (0, 0, None),
    ]


@pytest.mark.parametrize("by", ["output", "infos", "infos.$a", "infos.a\0"])
def test_grouping_by_an_unsupported_field_is_rejected(by):
    with pytest.raises(InputError, match=r"by: .* team, owner"):
        read_object(groups.GroupQuery, {"by": by}, 0.0)


def test_reading_an_alarm_by_display_name_includes_its_archived_steps(store):
    site = Clockwork(store)
    site.check(2)
    for number in range(MAX_INLINE_STEPS + 1):
        site.act("comment", output=f"note {number}")
    alarm = site.alarm()

    by_name = alarms.get_with_steps(store, alarm["display_name"])
    assert len(by_name["steps"]) > len(alarms.get(store, alarm["_id"])["steps"])
    assert by_name == alarm


def test_a_resolved_alarm_is_found_and_counted_by_the_worst_state_that_its_row_shows(store):
    site = Clockwork(store)
    histories = {"critical": [1, 2, 1], "unknown": [3, 1], "warning": [1], "archived": [2, *[1, 3] * MAX_INLINE_STEPS]}
    for host, states in histories.items():
        for state in (*states, 0):
            site.check(state, f"{host}/disk", output=f"{host}{state}")
            site.wait(1)
    site.wait(3600)
    site.check(1, "open/disk")
    rows = alarms.listing(store, read_object(alarms.AlarmQuery, {"show": "all"}, 0.0)).data
    expected = {
        "show:resolved state:critical": {"critical", "archived"},
        "show:resolved state:ok": set(),
        "show:all state:warning": {"warning", "open"},
        "show:all severity:unknown": {"unknown"},
        "show:all -state:critical,warning": {"unknown"},
        "show:resolved unknown3": {"unknown"},
        "show:resolved critical2": {"critical"},
    }
    for text, hosts in expected.items():
        query = read_object(alarms.AlarmQuery, {"q": text}, 0.0)
        assert {alarm["component"] for alarm in alarms.listing(store, query).data} == hosts, text
        assert {alarm["component"] for alarm in rows if alarms.compile_matcher(query)(alarm)} == hosts, text
    counts = groups.listing(store, read_object(groups.GroupQuery, {"show": "all", "by": "state"}, 0.0)).data
    assert {row["value"]: row["count"] for row in counts} == {"1": 2, "2": 2, "3": 1}


def test_a_resolved_alarm_is_found_by_the_outputs_in_its_history(store):
    site = Clockwork(store)
    flapping = [(1 + 2 * (number % 2), f"attempt{number} {'.' * 200}") for number in range(30)]
    for state, output in (*flapping, (2, "disk is full"), (1, "better"), (0, "fine")):
        site.check(state, "db1/disk", output=output)
        site.wait(1)
    site.wait(3600)
    for state, output in flapping[:4]:
        site.check(state, "still-open/disk", output=output)
    expected = {
        "show:resolved attempt2": ["db1"],
        'show:all "Disk is full" db1': ["db1"],
        "show:all attempt2": ["db1"],
        "show:resolved -attempt2": [],
        "attempt2": [],
    }
    for text, hosts in expected.items():
        query = read_object(alarms.AlarmQuery, {"q": text}, 0.0)
        assert [alarm["component"] for alarm in alarms.listing(store, query).data] == hosts, text


SHOWN = {
    "slash": {
        "entity_id": "resource:web1/%2Fvar",
        "component": "web1",
        "resource": "/var",
        "display_name": "ABCD-EF23",
    },
    "crew": {"entity_id": "resource:web2/disk", "team": "t42", "output": 'unit="a b" is\n  not running'},
    "acked": {"ack": MARK | {"author": "alee"}, "output": "running is not allowed", "tags": ["env:my lab"]},
    "assigned": {"ack": MARK | {"author": "bchen"}, "assignee": MARK | {"name": "alee"}},
    "several": {"alerts": [{"output": "replica lags"}], "business_service": {"name": "Web shop"}},
}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("web1//var", "slash"),
        ("WEB2/disk", "crew"),
        ("web1/disk", ""),
        ("abcd-ef23", "slash"),
        ("abcd", ""),
        ("storage crew", "crew"),
        ('"Storage Crew" running', "crew"),
        ("storage", ""),
        ("Ann Lee", "acked assigned"),
        ('acked_by:"ann lee"', "acked"),
        ('acked_by:"Bo Chen" acked_by:alee', "acked assigned"),
        ('assignee:"Ann Lee"', "assigned"),
        ("Bo Chen", "assigned"),
        ('"is not running"', "crew"),
        ('unit="a b"', "crew"),
        ('env:"my lab"', "acked"),
        ("replica lags", "several"),
        ("Web shop", "several"),
        ("state:Critical acked:Yes", "acked assigned"),
    ],
)
def test_an_alarm_is_found_by_what_the_console_shows_of_it(store, text, expected):
    items = {"team": {"t42": {"name": "Storage Crew"}}, "contact": {"ann": {"name": "Ann Lee", "user": "alee"}}}
    store.users.insert_one({"_id": "bchen", "full_name": "Bo Chen"})
    items[LOGINS] = read_items(store, LOGINS)
    usual = {"open": True, "state": 2, "status": 1, "created": 1.0}
    stored = [
        usual | {"_id": name, "entity_id": f"component:{len(name)}{name[0]}"} | own for name, own in SHOWN.items()
    ]
    store.alarms.insert_many(stored)
    query = read_object(alarms.AlarmQuery, {"q": text}, 0.0, names=Names(items.__getitem__))
    assert sorted(alarm["_id"] for alarm in alarms.listing(store, query).data) == expected.split()
    assert [alarm["_id"] for alarm in stored if alarms.compile_matcher(query)(alarm)] == expected.split()
