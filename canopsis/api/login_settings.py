"""What ``etc/webserver.conf`` says of the ways to log in from outside: a section ``[auth:NAME]`` each.

Each is declared here alone; how the file is read, explained and documented follows from it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Annotated, Any, Literal

import msgspec

NAME = "{name}"
"""Stands for what somebody typed as their name."""


def _setting(doc: str, kind: str = "", *, secret: bool = False, **bounds: Any) -> msgspec.Meta:  # noqa: ANN401 - Meta's
    """Return what a key means; ``kind`` names the function of ``ops.kinds`` that reads it, unless its type tells."""
    return msgspec.Meta(description=doc, extra={"kind": kind, "secret": secret}, **bounds)


class LoginSettings(msgspec.Struct, frozen=True, kw_only=True):
    """What all ways from outside have: which roles people get."""

    roles: Annotated[
        tuple[tuple[str, str], ...],
        _setting("Which role who is in a group gets; several groups may give several roles.", "grants"),
    ] = ()
    default_role: Annotated[
        str, _setting("The role of who is in none of these groups; empty: they are not let in.", "text")
    ] = ""

    def roles_of(self, groups: Iterable[str]) -> list[str]:
        """Return the roles of who is in ``groups``, none for who is not let in."""
        theirs = {group.casefold() for group in groups}
        found = dict.fromkeys(role for group, role in self.roles if group.casefold() in theirs)
        return list(found) or ([self.default_role] if self.default_role else [])


class ServerSettings(LoginSettings, frozen=True, kw_only=True):
    """What those have whose server we ask."""

    ca_file: Annotated[str, _setting("Certificates that are trusted; empty: those of the host.")] = ""
    timeout: Annotated[float, _setting("How long the server may take to answer.", "time", ge=0.5, le=30)] = 5.0


class LdapSettings(ServerSettings, frozen=True, kw_only=True):
    """Login by a directory (LDAP): with the name and the password that it knows."""

    servers: Annotated[
        tuple[str, ...], _setting("The servers; another is asked when one does not answer.", "directories")
    ]
    base: Annotated[str, _setting("Where people are searched, as in ou=people,dc=example,dc=org.")]
    bind_dn: Annotated[str, _setting("As whom people are searched; empty: as nobody.")] = ""
    bind_password: Annotated[str, _setting("The password of `bind_dn`.", secret=True)] = ""
    user_dn: Annotated[
        str,
        _setting(
            "The DN of a person, as in uid={name},ou=people,dc=example,dc=org: nobody is searched then.", "template"
        ),
    ] = ""
    name: Annotated[
        str, _setting("The attribute that people type as their name; Active Directory: sAMAccountName.")
    ] = "uid"
    filter: Annotated[str, _setting("What else is true of those who may log in.")] = "(objectClass=*)"
    full_name: Annotated[str, _setting("The attribute with the full name.")] = "cn"
    mail: Annotated[str, _setting("The attribute with the mail address.")] = "mail"
    group_base: Annotated[str, _setting("Where groups are searched; empty: below `base`.")] = ""
    group_depth: Annotated[
        int, _setting("How deep groups may be in one another: 1 counts only those that name the person.", ge=1, le=10)
    ] = 5


class CasSettings(ServerSettings, frozen=True, kw_only=True):
    """Login by a CAS server (Central Authentication Service)."""

    url: Annotated[str, _setting("The CAS server, as in https://cas.example.org/cas.", "server")]
    version: Annotated[Literal["3", "2"], _setting("Version of the protocol; 2 tells names alone, no groups.")] = "3"
    groups: Annotated[str, _setting("The attribute with the groups.")] = "memberOf"
    full_name: Annotated[str, _setting("The attribute with the full name.")] = "displayName"
    mail: Annotated[str, _setting("The attribute with the mail address.")] = "mail"


class OidcSettings(ServerSettings, frozen=True, kw_only=True):
    """Login by OpenID Connect (Keycloak, Entra ID, Okta, Google …)."""

    issuer: Annotated[
        str, _setting("The issuer; below it is .well-known/openid-configuration, which tells the rest.", "server")
    ]
    client_id: Annotated[str, _setting("The name under which the issuer knows this site.")]
    client_secret: Annotated[str, _setting("Its secret; empty for a public client.", secret=True)] = ""
    scopes: Annotated[tuple[str, ...], _setting("What is asked for, beside openid.")] = ("profile", "email")
    name: Annotated[str, _setting("The claim with the name of the user; without it their verified e-mail address.")] = (
        "preferred_username"
    )
    groups: Annotated[str, _setting("The claim with the groups; a dot leads into an object: realm_access.roles.")] = (
        "groups"
    )
    full_name: Annotated[str, _setting("The claim with the full name.")] = "name"
    mail: Annotated[str, _setting("The claim with the mail address.")] = "email"


class HeaderSettings(LoginSettings, frozen=True, kw_only=True):
    """Login by a reverse proxy that knows who asks: one of `trusted_proxies` says it in a header of each request."""

    name: Annotated[str, _setting("The header with the name of the user.", "name")] = "X-Remote-User"
    groups: Annotated[str, _setting("The header with their groups, separated by commas.", "name")] = "X-Remote-Groups"


LOGIN_SETTINGS: Mapping[str, type[LoginSettings]] = {
    "ldap": LdapSettings,
    "cas": CasSettings,
    "oidc": OidcSettings,
    "header": HeaderSettings,
}
"""The settings of each provider that has a section of its own."""

COMING_BACK = ("cas", "oidc")
"""The providers from whose server a browser comes back: they need the address of the site."""
