"""LDAP connections: TLS, certificate checks, failover and Active Directory."""

import time
from contextlib import suppress
from typing import Any

import pytest
from ldap3.core.exceptions import LDAPNoSuchObjectResult
from werkzeug.wrappers import Request

from canopsis.api.auth import LoginContext
from canopsis.api.auth.external_users import Accounts
from canopsis.api.auth.logins import PasswordLogin
from canopsis.api.auth.providers import authkey
from canopsis.api.auth.providers.authkey import digest
from canopsis.api.auth.providers.ldap import Ldap
from canopsis.api.auth.providers.ldap_connection import Directory
from canopsis.api.backend.database import MongoDatabase
from canopsis.api.login_settings import LdapSettings
from canopsis.api.settings import WebSettings
from canopsis.core.on_call.contact import Contact
from canopsis.errors import LoginServerError, RequestError
from canopsis.store import inactive_contacts, rules
from canopsis.store.access import sessions, users
from canopsis.store.access.users import AuthKey
from tests.servers.api.slapd import ALIAS, GROUPS, PASSWORD, PEOPLE, SEARCHER, SUFFIX, Slapd, group, person
from tests.support.servers import HOST


@pytest.fixture(scope="module")
def slapd(tmp_path_factory):
    with Slapd(tmp_path_factory.mktemp("slapd")).running() as server:
        server.fill()
        yield server


def settings(slapd: Slapd, *servers: str, **more: Any) -> LdapSettings:
    """Return LDAP settings for ``servers``, by default the TLS server."""
    facts = {"ca_file": str(slapd.folder / "ca.pem"), "bind_dn": SEARCHER, "bind_password": PASSWORD}
    places = {"base": PEOPLE, "group_base": GROUPS}
    return LdapSettings(servers=servers or (f"ldaps://{HOST}:{slapd.tls_port}",), **facts | places | more)


def knows(found: LdapSettings) -> bool:
    """Return whether the search account can bind."""
    with Directory(found).bound(found.bind_dn, found.bind_password) as reader:
        return reader is not None


def test_a_connection_to_a_remote_ldap_server_is_upgraded_to_verified_tls(slapd):
    assert knows(settings(slapd, f"ldap://{ALIAS}:{slapd.port}"))
    with pytest.raises(LoginServerError, match="CERTIFICATE_VERIFY_FAILED"):
        knows(settings(slapd, f"ldap://{ALIAS}:{slapd.port}", ca_file=""))


@pytest.mark.parametrize("name", ["127.0.0.1", "127.2"])
def test_an_ldap_certificate_must_match_the_host_and_have_a_trusted_issuer(slapd, name):
    ldap_settings = settings(slapd, f"ldaps://{name}:{slapd.tls_port}", **{"ca_file": ""} if name == HOST else {})
    with pytest.raises(LoginServerError):
        knows(ldap_settings)


def test_the_next_ldap_server_is_tried_when_one_is_unreachable(slapd):
    gone, there = f"ldaps://{HOST}:1", f"ldaps://{HOST}:{slapd.tls_port}"
    ldap_settings = settings(slapd, gone, there)
    assert knows(ldap_settings)
    assert Directory(ldap_settings).away().keys() == {gone}


def people(found: LdapSettings, database: MongoDatabase) -> Ldap:
    """Return an LDAP login provider with these settings."""
    return Ldap(found, Accounts(database, found))


@pytest.mark.parametrize(
    ("more", "told"),
    [({"bind_password": "wrong"}, "bind_dn"), ({"base": f"ou=persons,{SUFFIX}"}, "no base ou=persons")],
)
def test_the_health_check_reports_invalid_ldap_settings(slapd, database, more, told):
    said = people(settings(slapd, **more), database).server()
    assert said is not None
    assert told in said.error


def test_ldap_login_works_without_a_search_account(slapd, database):
    own = {"user_dn": f"uid={{name}},{PEOPLE}", "bind_dn": "", "bind_password": "", "roles": (("ops", "operator"),)}
    provider = people(settings(slapd, **own), database)
    ann = provider.check("ann", PASSWORD, None)
    assert ann is not None
    assert (ann.name, ann.roles) == ("ann", ["operator"])
    assert [provider.check(name, PASSWORD, None) for name in (f"ann,{PEOPLE}", "nobody", "#", " ")] == [None] * 4
    said = provider.server()
    assert said is not None
    assert not said.error


@pytest.fixture
def windows(slapd, database):
    """An Active Directory login provider. Kim is in Domain Users only through her primary group."""
    slapd.add_windows_person("kim", principal="kim.example@mail.example")
    own = {"name": "sAMAccountName", "roles": (("Domain Users", "operator"),)}
    yield people(settings(slapd, **own), database)
    slapd.delete(person("kim"))


def test_people_of_active_directory_have_one_account_however_they_type_their_name(windows, database, db):
    logins = PasswordLogin(database, [windows])
    typed = ["kim", r"EXAMPLE\kim", "Kim.Example@mail.example", "kim@example.org"]
    assert [logins.check(name, PASSWORD, "192.0.2.1").name for name in typed] == ["kim"] * 4
    assert [user.name for user in users.listing(db)] == ["kim"]


def test_a_user_name_from_another_domain_is_rejected(windows):
    assert windows.check("kim@another.example", PASSWORD, None) is None


def test_the_active_directory_primary_group_grants_roles(windows):
    kim = windows.check("kim", PASSWORD, None)
    assert kim is not None
    assert kim.roles == ["operator"]


class Leaver:
    """Lee, who has logged in through the directory and made a key."""

    def __init__(self, slapd, database, db):
        self.slapd, self.database, self.db = slapd, database, db
        self.provider = people(settings(slapd, roles=(("leavers", "operator"),)), database)
        self.provider.check("lee", PASSWORD, None)
        users.change(db, "lee", lambda user: user.with_key(AuthKey("main", digest("key of lee"))))
        sessions.create(db, "session of lee", "lee", 3600)

    def has_working_key(self, days_later=0):
        context = LoginContext(WebSettings(secret="s"), self.database, lambda: time.time() + days_later * 86_400)
        try:
            authkey.provider(context, None).holder("key of lee", Request.from_values())
        except RequestError:
            return False
        return True

    def has_session(self):
        return sessions.find(self.db, "session of lee") is not None


@pytest.fixture
def lee(slapd, database, db):
    slapd.add_person("lee")
    slapd.add_group("leavers", person("lee"), SEARCHER)
    yield Leaver(slapd, database, db)
    for dn in (person("lee"), person("lee.renamed"), group("leavers")):
        with suppress(LDAPNoSuchObjectResult):
            slapd.delete(dn)


@pytest.mark.parametrize("removed", [person("lee"), group("leavers")], ids=["person", "group"])
def test_somebody_who_left_the_directory_loses_their_keys_and_sessions(lee, removed):
    lee.provider.review_users()
    assert (lee.has_working_key(), lee.has_session()) == (True, True)
    lee.slapd.delete(removed)
    lee.provider.review_users()
    assert (lee.has_working_key(), lee.has_session()) == (False, False)


def test_a_namesake_does_not_keep_the_keys_of_somebody_who_left_working(lee):
    lee.slapd.delete(person("lee"))
    lee.slapd.add_person("lee")
    lee.provider.review_users()
    assert not lee.has_working_key()


def test_somebody_who_was_renamed_in_the_directory_keeps_their_keys(lee):
    with lee.slapd.as_root() as root:
        root.modify_dn(person("lee"), "uid=lee.renamed")
    lee.slapd.add_member("leavers", person("lee.renamed"))
    lee.provider.review_users()
    assert lee.has_working_key()


def test_keys_work_again_when_somebody_is_back_in_their_group(lee):
    lee.slapd.delete(group("leavers"))
    lee.provider.review_users()
    lee.slapd.add_group("leavers", person("lee"))
    lee.provider.review_users()
    assert lee.has_working_key()


def test_a_wrong_base_suspends_nobody(lee):
    with pytest.raises(LoginServerError):
        people(settings(lee.slapd, base=f"ou=persons,{SUFFIX}"), lee.database).review_users()
    assert lee.has_working_key()


def test_the_keys_of_an_external_user_stop_a_month_after_the_last_confirmation(lee):
    assert [lee.has_working_key(days_later) for days_later in (29, 32)] == [True, False]


def test_somebody_who_left_the_directory_is_not_paged_until_they_are_back(lee, db):
    rules.RuleStore("contact").put(db, Contact(id="lee", to=["lee@example.org"]), "admin", None)
    lee.slapd.delete(group("leavers"))
    lee.provider.review_users()
    assert list(inactive_contacts.find_ids(db)) == ["lee"]
    lee.slapd.add_group("leavers", person("lee"), SEARCHER)
    lee.provider.review_users()
    assert not inactive_contacts.find_ids(db)
