"""LDAP connections: TLS, certificate checks, failover and Active Directory."""

from __future__ import annotations

from typing import Any

import pytest

from canopsis.api.auth.external_users import Accounts
from canopsis.api.auth.logins import PasswordLogin
from canopsis.api.auth.providers.ldap import Ldap
from canopsis.api.auth.providers.ldap_connection import Directory
from canopsis.api.backend.database import MongoDatabase
from canopsis.api.login_settings import LdapSettings
from canopsis.errors import LoginServerError
from canopsis.store.access import users
from tests.servers.api.slapd import ALIAS, GROUPS, PASSWORD, PEOPLE, SEARCHER, SUFFIX, Slapd, person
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
