"""``canopsis alarms`` with the facts of entities: as columns and as groups."""

import pytest

from canopsis.cli import alarms

ALARM = {"state": 2, "status": 1, "created": 0.0, "component": "sw1", "team": "network", "parents": ["a", "b"]}
INFOS = {"site": "paris", "rack row": 3, "backup": False}


def words(capsys) -> list[list[str]]:
    return [line.split() for line in capsys.readouterr().out.splitlines()]


def test_columns_option_selects_the_table_columns(api, capsys):
    api.answer([ALARM | {"infos": INFOS, "maintenance": {"window": "sunday"}}, ALARM | {"pending_until": 5.0}])
    assert alarms.main(["--columns", "status,team,parents,maintenance,infos.rack row,infos.backup,owner"]) == 0
    assert words(capsys)[1:3] == [
        ["ongoing,maintenance", "network", "a,b", "sunday", "3", "no"],
        ["ongoing,pending", "network", "a,b"],
    ]


def test_the_columns_option_can_reproduce_the_table_of_earlier_releases(api, capsys):
    api.answer([ALARM])
    assert alarms.main(["--columns", "state,status,age,ack,what,output", "--component", "*", "--literal"]) == 0
    assert words(capsys)[0] == ["STATE", "STATUS", "AGE", "ACK", "WHAT", "OUTPUT"]
    assert api.asked[0].query["literal"] == "true"


def test_the_assignee_and_the_ticket_are_columns(api, capsys):
    api.answer([ALARM | {"assignee": {"name": "ann"}, "ticket": {"number": "OPS-7"}}, ALARM | {"assignee": None}])
    assert alarms.main(["--columns", "what,assignee,ticket"]) == 0
    assert words(capsys)[1:3] == [["sw1", "ann", "OPS-7"], ["sw1"]]


def test_unnotified_alarms_are_filtered_and_marked_in_the_status_column(api, capsys):
    marked = ALARM | {"unnotified": {"since": 1.0, "rule": "night", "reason": "gap", "via": "a"}}
    api.answer([marked, marked | {"open": False}])
    assert alarms.main(["--unnotified"]) == 0
    assert api.asked[0].query["unnotified"] == "true"
    assert [line[1] for line in words(capsys)[:3]] == ["STATUS", "ongoing,UNNOTIFIED", "resolved"]


def test_group_counts_from_the_api_are_printed_as_a_table(api, capsys):
    groups = [{"value": value, "count": 5, "state": 2, "unhandled": 1} for value in ("paris", None)]
    api.answer(groups, total=3)
    assert alarms.main(["infos.rack row:b 2", "--group-by", "infos.site"]) == 0
    [asked] = api.asked
    assert (asked.path, asked.query["by"]) == ("/api/v1/alarm-groups", "infos.site")
    assert asked.query["q"] == 'infos."rack row":"b 2"'
    assert words(capsys) == [
        ["WORST", "ALARMS", "UNHANDLED", "INFOS.SITE"],
        ["CRITICAL", "5", "1", "paris"],
        ["CRITICAL", "5", "1", "(none)"],
        ["2", "of", "3", "groups"],
    ]


@pytest.mark.parametrize("name", ["site", "infos."])
def test_an_unknown_column_is_refused(api, capsys, name):
    assert alarms.main(["--columns", f"state,{name}"]) == 2
    assert "infos.NAME" in capsys.readouterr().err
    assert api.asked == []
