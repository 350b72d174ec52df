"""Finding and rewriting the references in a document."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from canopsis.core.event_filter.actions import SetAction
from canopsis.core.notifications.recipients.receiver import Receiver
from canopsis.core.notifications.rule import NotificationRule
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.team import Team
from canopsis.core.references.documents import find_references, rewrite
from canopsis.core.role import Role
from canopsis.core.status_pages.status_page import StatusPage

NOW = datetime(2030, 1, 7, tzinfo=UTC).timestamp()


def targets(struct, document):
    return [(reference.target, reference.name) for reference in find_references(struct, document, NOW)]


def rename(old, new):
    return lambda reference: replace(reference, name=new) if reference.name == old else reference


@pytest.mark.parametrize(
    ("notifier", "settings", "needed"),
    [
        ("mail", None, [("mail-server", "default")]),
        ("mail", {"server": "relay"}, [("mail-server", "relay")]),
        ("mail", {"host": "smtp.example.org"}, []),
        ("slack_app", {}, [("slack-settings", "default")]),
        ("webhook", {}, []),
    ],
)
def test_a_receiver_refers_to_the_shared_settings_that_its_notifier_needs(notifier, settings, needed):
    assert targets(Receiver, {"notifier": notifier, "settings": settings}) == needed


@pytest.mark.parametrize(
    ("page", "needed"),
    [
        ({"mail_server": "default"}, []),
        ({"subscriptions": True}, [("mail-server", "default")]),
        ({"subscriptions": True, "mail_server": "relay"}, [("mail-server", "relay")]),
    ],
)
def test_a_status_page_needs_the_default_mail_server_only_for_subscriptions(page, needed):
    assert targets(StatusPage, page) == needed


@pytest.mark.parametrize(
    ("field", "value", "named"), [("team", "dba", [("team", "dba")]), ("output", "dba", []), ("team", 7, [])]
)
def test_a_rule_refers_to_a_team_only_if_it_sets_the_team_to_a_text(field, value, named):
    assert targets(SetAction, {"field": field, "value": value}) == named


@pytest.mark.parametrize(
    ("stop", "named"),
    [("2030-01-06T00:00Z", []), ("2030-01-08T00:00Z", [("contact", "ann")]), ("soon", [("contact", "ann")])],
)
def test_an_override_refers_to_its_contact_unless_it_has_ended(stop, named):
    assert targets(Rota, {"overrides": [{"contact": "ann", "stop": stop}]}) == named


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ({"team": "dba", "component": "dba"}, {"team": "ops", "component": "dba"}),
        ({"$or": [{"owner": "dba"}, {"team": "net"}]}, {"$or": [{"owner": "ops"}, {"team": "net"}]}),
        ({"team": {"$ne": "dba", "$exists": True}}, {"team": {"$ne": "ops", "$exists": True}}),
        ({"team": {"$not": {"$in": ["dba", None, ""]}}}, {"team": {"$not": {"$in": ["ops", None, ""]}}}),
        ({"team": {"$in": ["dba", "ops"]}}, {"team": {"$in": ["ops"]}}),
    ],
)
def test_a_name_is_replaced_wherever_a_pattern_compares_it(before, after):
    assert rewrite(NotificationRule, {"pattern": before}, rename("dba", "ops")) == {"pattern": after}


@pytest.mark.parametrize("pattern", [{"team": {"$regex": "dba"}}, {"team": None}, {"$or": ["dba"]}, "dba"])
def test_an_expression_or_an_invalid_pattern_is_not_rewritten(pattern):
    assert rewrite(NotificationRule, {"pattern": pattern}, rename("dba", "ops")) == {"pattern": pattern}


@pytest.mark.parametrize(("keeps_repeats", "members"), [(True, ["bob", "bob"]), (False, ["bob"])])
def test_a_replacement_who_is_already_listed_is_repeated_only_on_request(keeps_repeats, members):
    team = rewrite(Team, {"members": ["ann", "bob"]}, rename("ann", "bob"), keeps_repeats=keeps_repeats)
    assert team == {"members": members}


@pytest.mark.parametrize(
    ("search", "facts"),
    [
        ("team:net team:dba", ["team:net"]),
        ("team:dba", []),
        ("team:dba infos.site:paris", []),
        ("team:dba* infos.site:dba", ["team:dba* infos.site:dba"]),
    ],
)
def test_removing_a_team_from_a_scope_does_not_widen_it(search, facts):
    assert rewrite(Role, {"facts": [search]}, rename("dba", "")) == {"facts": facts}
