"""Names become ids when a document is saved, and references that lead nowhere are rejected."""

from functools import partial

import pytest

from canopsis.core.business_services.business_service import BusinessService
from canopsis.core.notifications.rule import NotificationRule
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.team import Team
from canopsis.core.references.check import ReferenceCheck, check_distinct_team, check_no_cycle
from canopsis.core.references.documents import find_references
from canopsis.core.references.fields import CONTACT, MAIL_SERVER, RECEIVER, RIGHT, ROTA, TEAM
from canopsis.core.references.names import INACTIVE_CONTACTS, TEAMS_OF_ALERTS, TEAMS_OF_HOSTS, Names, index_rights
from canopsis.core.role import Role
from canopsis.errors import InputError

SITE = {
    CONTACT: {
        "alice": {"name": "Alice Martin"},
        "gone": {"name": "Gil Roy"},
        "sam1": {"name": "Sam"},
        "sam2": {"name": "Sam"},
    },
    INACTIVE_CONTACTS: {"gone": {}},
    ROTA: {"day": {"name": "Day shift"}, "night": {}},
    TEAM: {"dba": {"name": "Databases"}, "net": {"name": "Network"}},
    TEAMS_OF_HOSTS: {"storage": {}},
    TEAMS_OF_ALERTS: {"payments": {}},
    RECEIVER: {"chat": {}},
    RIGHT: index_rights(["alarms:act"]),
}


def checker(site=SITE, **options):
    return ReferenceCheck(Names(lambda kind: site.get(kind, {})), now=0, **options)


def error_of(function, *arguments):
    """Return the message of the InputError that a call raises, or None."""
    try:
        function(*arguments)
    except InputError as error:
        return str(error)
    return None


@pytest.mark.parametrize(
    ("written", "stored"),
    [
        ("alice martin", "contact:alice"),
        ("Day shift", "rota:day"),
        ("Team: Databases/Manager", "team:dba/manager"),
        ("CHAT", "chat"),
        ("Alarm:Team", "alarm:team"),
        ("ann@example.org", "ann@example.org"),
    ],
)
def test_a_recipient_is_stored_by_its_id(written, stored):
    assert checker().resolve(NotificationRule, {"to": [written]}) == {"to": [stored]}


@pytest.mark.parametrize(
    ("written", "stored"),
    [("Databases", "dba"), ("Storage", "storage"), ("Payments", "payments"), ("Not yet", "Not yet")],
)
def test_a_team_is_stored_as_it_is_declared_or_as_hosts_and_alerts_spell_it(written, stored):
    assert checker().resolve(NotificationRule, {"pattern": {"team": written}}) == {"pattern": {"team": stored}}


@pytest.mark.parametrize(
    ("condition", "saved"),
    [
        ("Databases", {"$in": ["dba", "Databases"]}),
        ({"$ne": "Databases"}, {"$nin": ["dba", "Databases"]}),
        ({"$ne": "Databases", "$nin": ["net"]}, {"$ne": "dba", "$nin": ["net"]}),
        ({"$regex": "Databases"}, {"$regex": "Databases"}),
    ],
)
def test_a_pattern_that_was_stored_with_a_name_goes_on_matching_it_after_an_edit(condition, saved):
    rule = {"pattern": {"team": condition}}
    assert checker().resolve(NotificationRule, rule, stored=rule) == {"pattern": {"team": saved}}


def test_a_scope_gets_the_id_of_a_team_only_when_the_name_is_new_in_it():
    role = {"facts": ["team:Databases"]}
    assert checker().resolve(Role, role) == {"facts": ["team:dba"]}
    assert checker().resolve(Role, role, stored=role) == role


@pytest.mark.parametrize(("lists_names", "choices"), [(True, "contact:sam1 or contact:sam2"), (False, "the id")])
def test_a_name_that_fits_two_people_is_rejected(lists_names, choices):
    error = error_of(checker(lists_names=lists_names).resolve, NotificationRule, {"to": ["Sam"]})
    assert error == f"to[0]: 'Sam' is ambiguous. Use {choices}."


@pytest.mark.parametrize("name", ["Alice Marten", "Alicé"])
def test_an_unknown_name_is_reported_as_missing_and_not_as_an_invalid_id(name):
    error = error_of(checker().resolve, Team, {"members": [name]})
    assert error == f"members[0]: there is no person {name}. Did you mean Alice Martin?"


@pytest.mark.parametrize(
    ("struct", "document", "error"),
    [
        (Team, {"rota": "nigth"}, "rota: there is no rota nigth. Did you mean night?"),
        (Team, {"rota": "xyz"}, "rota: there is no rota xyz. Choose Day shift or night, or create it first."),
        (Role, {"facts": ["team:storge"]}, "facts[0]: there is no team storge. Did you mean storage?"),
        (
            NotificationRule,
            {"escalate": [{"to": ["chat", "Netwrk"]}]},
            "escalate[0].to[1]: there is no person, rota, team or receiver Netwrk. Did you mean Network?",
        ),
        (
            NotificationRule,
            {"pattern": {"business_services": "shop"}},
            "pattern.business_services: there is no business service shop. Check the name, or create it first.",
        ),
    ],
)
def test_a_reference_to_nothing_is_rejected_with_the_names_that_may_be_meant(struct, document, error):
    assert error_of(checker().check, struct, document) == error


@pytest.mark.parametrize(
    ("struct", "document", "advice"),
    [
        (Team, {"rota": "nigth"}, "Check the name, or create it first."),
        (Role, {"rights": ["x:act"]}, "Check the name."),
    ],
)
def test_a_caller_with_a_scope_does_not_learn_the_names_of_other_items(struct, document, advice):
    assert error_of(checker(lists_names=False).check, struct, document).endswith(advice)


@pytest.mark.parametrize(
    ("enabled", "stored", "is_accepted"),
    [
        pytest.param(False, None, True, id="saved disabled"),
        pytest.param(True, {"enabled": True}, True, id="edited"),
        pytest.param(True, {"enabled": False}, False, id="enabled"),
    ],
)
def test_a_rule_with_a_missing_recipient_can_be_edited_or_saved_disabled_but_not_enabled(enabled, stored, is_accepted):
    rule = {"pattern": {}, "to": ["rota:deleted"]}
    error = error_of(checker().check, NotificationRule, rule | {"enabled": enabled}, stored and rule | stored)
    assert (error is None) == is_accepted


def test_an_assignee_need_not_be_known():
    assert error_of(checker().check, NotificationRule, {"pattern": {"assignee.name": "A contractor"}}) is None


@pytest.mark.parametrize(
    ("site", "can_give", "can_select"),
    [
        pytest.param({}, True, True, id="no team anywhere"),
        pytest.param({TEAMS_OF_HOSTS: {"storage": {}}}, True, False, id="teams only on hosts"),
        pytest.param({TEAM: {"dba": {}}}, False, False, id="a declared team"),
    ],
)
def test_teams_are_plain_labels_until_the_first_is_declared(site, can_give, can_select):
    check = checker(site).check
    assert (error_of(check, BusinessService, {"team": "web"}) is None) == can_give
    assert (error_of(check, NotificationRule, {"pattern": {"team": "web"}}) is None) == can_select


def test_a_mail_address_needs_a_mail_server_in_a_rule_but_not_in_a_contact():
    document = {"to": ["ann@example.org"]}
    error = error_of(checker().check, NotificationRule, document)
    assert error.startswith("to[0]: 'ann@example.org' needs a mail server, and none is configured. Add one")
    assert error_of(checker({MAIL_SERVER: {"default": {}}}).check, NotificationRule, document) is None
    assert error_of(checker().check, Contact, document) is None


def test_an_expression_that_matches_the_name_of_a_team_but_not_its_id_is_rejected():
    check = partial(checker().check, NotificationRule)
    error = error_of(check, {"pattern": {"team": {"$like": "Net*"}}})
    assert error.startswith("pattern.team: 'Net*' matches the name Network, but is compared with that team's id.")
    assert error_of(check, {"pattern": {"team": {"$regex": "^net", "$options": "i"}}}) is None


def test_a_person_whose_login_is_disabled_can_stay_in_a_team_but_cannot_be_added():
    team = {"members": ["alice", "gone"]}
    assert error_of(checker().check, Team, team, team) is None
    assert error_of(checker().check, Team, team).startswith("members[1]: Gil Roy cannot be paged")


def test_a_single_name_is_resolved_to_its_id():
    assert checker().resolve_id(CONTACT, "ALICE MARTIN", "replacement") == "alice"


@pytest.mark.parametrize(
    ("name", "problem"),
    [("Sam", "'Sam' is ambiguous"), ("Zed", "there is no person Zed"), ("Gil Roy", "Gil Roy cannot be paged")],
)
def test_a_single_name_must_fit_one_person_who_can_be_paged(name, problem):
    assert error_of(checker().resolve_id, CONTACT, name, "replacement").startswith(f"replacement: {problem}")


def test_the_error_for_a_missing_item_suggests_the_nearest_name():
    error = checker().build_not_found(ROTA, "nigth", "rota")
    assert str(error) == "rota: there is no rota nigth. Did you mean night?"


def cycle_error(addresses, rota):
    """Return the error for saving the contact desk with these addresses. The team net has the rota ops."""
    items = {(TEAM, "net"): (Team, {"rota": "ops"}), (ROTA, "ops"): (Rota, rota)}

    def references_of(key):
        return find_references(*items[key], now=0) if key in items else []

    return error_of(check_no_cycle, (CONTACT, "desk"), find_references(Contact, {"to": addresses}, 0), references_of)


def test_a_page_that_would_come_back_to_its_contact_is_rejected_with_its_path():
    assert cycle_error(["chat", "team:net"], {"members": ["desk", "alice"]}) == (
        "to[1]: 'team:net' would create the cycle contact:desk > team:net > rota:ops > contact:desk. "
        "Choose another recipient."
    )


@pytest.mark.parametrize(
    ("addresses", "rota"),
    [
        pytest.param(["team:net", "rota:ops"], {"members": ["alice"]}, id="two ways to one rota"),
        pytest.param(["push:desk", "slack:desk"], {}, id="own devices"),
        pytest.param(["rota:ops"], {"announce": ["contact:desk"]}, id="handover notices"),
    ],
)
def test_references_that_do_not_bring_a_page_back_are_no_cycle(addresses, rota):
    assert cycle_error(addresses, rota) is None


@pytest.mark.parametrize(
    ("team_id", "name", "error"),
    [
        ("web", "Web", None),
        ("dba", "DBA", None),
        ("web", "network", "name: 'network' already names the team Network. Choose another."),
        ("databases", "", "id: 'databases' already names the team Databases. Choose another."),
        ("dba", "NET", "name: 'NET' already names the team Network. Choose another."),
    ],
)
def test_a_team_cannot_take_the_id_or_the_name_of_another(team_id, name, error):
    assert error_of(check_distinct_team, team_id, name, checker().names) == error


def test_a_team_that_already_shares_its_name_can_still_be_edited():
    names = checker({TEAM: {"eu": {"name": "Support"}, "us": {"name": "Support"}}}).names
    assert error_of(check_distinct_team, "eu", "Support", names) is None
