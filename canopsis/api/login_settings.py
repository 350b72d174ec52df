"""The settings of external login methods: one ``[auth:NAME]`` section of ``etc/webserver.conf`` each."""

import re
from collections.abc import Iterable, Mapping
from typing import Annotated, Literal

import msgspec

from canopsis.base.settings import CaFile, setting

NAME_PLACEHOLDER = "{name}"
"""The placeholder in ``user_dn`` for the user name typed at login."""

_PUBLIC_ISSUER = re.compile(
    r"https://(accounts\.google\.com|gitlab\.com|appleid\.apple\.com"
    r"|login\.microsoftonline\.com/(common|organizations|consumers|9188040d-6c67-4c5b-b112-36a304b66dad))(/|$)",
    re.IGNORECASE,
)
"""The issuers at which anybody can open an account, so that ``default_role`` would admit the whole world."""


class LoginSettings(msgspec.Struct, frozen=True, kw_only=True):
    """The settings that all external login methods share, which determine the roles that users get."""

    roles: Annotated[
        tuple[tuple[str, str], ...],
        setting("Maps groups to roles; a user in several groups gets all their roles.", "grants"),
    ] = ()
    default_role: Annotated[str, setting("Role of users in none of these groups; empty: they cannot log in.")] = ""

    def roles_of(self, groups: Iterable[str]) -> list[str]:
        """Return the roles for a user who is a member of ``groups``. A user without roles cannot log in."""
        user_groups = {group.casefold() for group in groups}
        matched = dict.fromkeys(role for group, role in self.roles if group.casefold() in user_groups)
        return list(matched) or ([self.default_role] if self.default_role else [])


class ServerSettings(LoginSettings, frozen=True, kw_only=True):
    """Common to login methods that call a server."""

    ca_file: CaFile = ""
    timeout: Annotated[float, setting("How long to wait for the server.", "duration", 0.5, 30)] = 5.0


class LdapSettings(ServerSettings, frozen=True, kw_only=True):
    """Login with a user name and password from an LDAP directory."""

    servers: Annotated[tuple[str, ...], setting("The servers; if one is down, the next is tried.", "directories")]
    base: Annotated[str, setting("Search base for users, such as ou=people,dc=example,dc=org.")]
    bind_dn: Annotated[str, setting("The account that searches for users; empty: anonymous.")] = ""
    bind_password: Annotated[str, setting("The password of `bind_dn`.", secret=True)] = ""
    user_dn: Annotated[
        str,
        setting("DN template that replaces the search, such as uid={name},dc=example,dc=org.", "template"),
    ] = ""
    name: Annotated[str, setting("The attribute with the login name; Active Directory: sAMAccountName.")] = "uid"
    filter: Annotated[str, setting("An LDAP filter that users must also match.")] = "(objectClass=*)"
    full_name: Annotated[str, setting("The attribute with the full name.")] = "cn"
    mail: Annotated[str, setting("The attribute with the mail address.")] = "mail"
    group_base: Annotated[str, setting("Search base for groups; empty: `base`.")] = ""
    group_depth: Annotated[int, setting("Depth of nested groups; 1: direct membership only.", "integer", 1, 10)] = 5


class CasSettings(ServerSettings, frozen=True, kw_only=True):
    """Login by a CAS server (Central Authentication Service)."""

    url: Annotated[str, setting("The CAS server, as in https://cas.example.org/cas.", "server")]
    version: Annotated[Literal["3", "2"], setting("Protocol version; 2 returns only the name, no groups.")] = "3"
    groups: Annotated[str, setting("The attribute with the groups.")] = "memberOf"
    full_name: Annotated[str, setting("The attribute with the full name.")] = "displayName"
    mail: Annotated[str, setting("The attribute with the mail address.")] = "mail"


class OidcSettings(ServerSettings, frozen=True, kw_only=True):
    """Login by OpenID Connect (Keycloak, Entra ID, Okta, Google …)."""

    issuer: Annotated[str, setting("The issuer URL, without .well-known/openid-configuration.", "server")]
    client_id: Annotated[str, setting("This site's client ID at the issuer.")]
    client_secret: Annotated[str, setting("The client secret; empty for a public client.", secret=True)] = ""
    scopes: Annotated[tuple[str, ...], setting("Scopes to request in addition to openid.")] = ("profile", "email")
    name: Annotated[str, setting("The claim with the user name; if absent, the verified mail address is used.")] = (
        "preferred_username"
    )
    groups: Annotated[str, setting("The claim with the groups; may be nested, such as realm_access.roles.")] = "groups"
    full_name: Annotated[str, setting("The claim with the full name.")] = "name"
    mail: Annotated[str, setting("The claim with the mail address.")] = "email"

    def roles_of(self, groups: Iterable[str]) -> list[str]:
        settings = msgspec.structs.replace(self, default_role="") if self.is_open_to_everybody else self
        return LoginSettings.roles_of(settings, groups)

    @property
    def is_open_to_everybody(self) -> bool:
        return _PUBLIC_ISSUER.match(self.issuer) is not None


class HeaderSettings(LoginSettings, frozen=True, kw_only=True):
    """Login by a reverse proxy: one of `trusted_proxies` names the user in a header of each request."""

    name: Annotated[str, setting("The header with the name of the user.", "name")] = "X-Remote-User"
    groups: Annotated[str, setting("The header with their groups, separated by commas.", "name")] = "X-Remote-Groups"


LOGIN_SETTINGS: Mapping[str, type[LoginSettings]] = {
    "ldap": LdapSettings,
    "cas": CasSettings,
    "oidc": OidcSettings,
    "header": HeaderSettings,
}
"""The settings class of each login method that has its own configuration section."""

REDIRECT_PROVIDERS = ("cas", "oidc")
"""The login methods that redirect the browser back to Canopsis, and therefore need its public URL."""
