"""How the status describes the stored names that lead nowhere."""

import pytest

from canopsis.core.references.dangling import HOSTS, DanglingReference


def dangling(**fields):
    defaults = {"kind": HOSTS, "field": "team", "target": "team", "name": "DBA", "reason": "missing"}
    return DanglingReference(**defaults | fields)


@pytest.mark.parametrize(
    ("kind", "where"),
    [
        ("notification-rule", "notification rule Night"),
        ("user", "user"),
        ("role", "role"),
        ("report-schedule", "report schedule"),
    ],
)
def test_the_status_names_an_item_with_a_dangling_reference_unless_only_admins_may_see_it(kind, where):
    assert dangling(kind=kind, item_name="Night").where == where


@pytest.mark.parametrize(
    ("fields", "what", "todo"),
    [
        (
            {"field": "services[0]", "target": "business-service", "name": "shop"},
            "services[0] names the business service shop, which does not exist",
            "correct the name, or create it",
        ),
        (
            {"reason": "undeclared", "suggestions": ("DBAs", "DB")},
            "the team DBA is not declared",
            "did you mean DBAs?",
        ),
        (
            {"reason": "unreported", "name": "sw1"},
            "the parent sw1 has never reported",
            "correct the name, or create it",
        ),
        (
            {"reason": "spelling", "suggestions": ("dba",)},
            "the team is written DBA",
            "write dba on these hosts and in the scopes of roles",
        ),
        (
            {"reason": "condition", "field": "pattern.team", "name": "^Data"},
            "pattern.team has ^Data, which matches a team's name but not its id",
            "list the teams instead",
        ),
    ],
)
def test_each_reason_says_what_is_wrong_and_what_to_do(fields, what, todo):
    reference = dangling(**fields)
    assert reference.what.startswith(what)
    assert reference.todo == todo
