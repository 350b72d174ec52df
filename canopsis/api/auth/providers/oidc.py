"""Login by OpenID Connect: the code flow with PKCE, state and nonce."""

import secrets
from collections.abc import Mapping
from typing import Any, ClassVar

from authlib.oauth2.auth import ClientAuth
from authlib.oauth2.rfc6749.parameters import prepare_grant_uri, prepare_token_request
from authlib.oauth2.rfc7636 import create_s256_code_challenge

from canopsis.api.auth import LoginContext, RedirectLogin, unauthorized
from canopsis.api.auth.external_users import Accounts, LoginServerLimiter, Person, access_denied, string_values
from canopsis.api.auth.providers.fetch import fetch
from canopsis.api.auth.providers.oidc_issuer import Claims, Issuer, invalid_token
from canopsis.api.login_settings import OidcSettings
from canopsis.core.health import Server
from canopsis.errors import LoginServerError, shorten
from canopsis.outbound.http_client import host_of
from canopsis.store.access.users import User

_FORM = {"Content-Type": "application/x-www-form-urlencoded", "Accept": "application/json"}

_FEWER_GROUPS = (
    "have it send only those assigned to this application (Entra ID: Token configuration, groups claim), "
    "or use app roles and set groups in [auth:oidc] to roles"
)


class OpenIdConnect(RedirectLogin):
    """Login by OpenID Connect. The issuer's tokens are not stored."""

    source: ClassVar[str] = "oidc"

    def __init__(self, settings: OidcSettings, accounts: Accounts) -> None:
        self._settings = settings
        self._accounts = accounts
        self._issuer = Issuer(settings)
        self._limiter = LoginServerLimiter(self.source)

    def leave(self, callback: str, state: str) -> tuple[str, Mapping[str, str]]:
        """Return the issuer's authorization URL, and the PKCE verifier and nonce to keep for the callback."""
        kept = {"verifier": secrets.token_urlsafe(48), "nonce": secrets.token_urlsafe(24)}
        with self._limiter.slot():
            page = self._issuer.endpoint("authorization_endpoint")
        url: str = prepare_grant_uri(
            page,
            self._settings.client_id,
            "code",
            redirect_uri=callback,
            scope=["openid", *self._settings.scopes],
            state=state,
            nonce=kept["nonce"],
            code_challenge=create_s256_code_challenge(kept["verifier"]),
            code_challenge_method="S256",
        )
        return url, kept

    def arrive(self, callback: str, given: Mapping[str, str], kept: Mapping[str, str]) -> User:
        """Exchange the authorization code for tokens, validate the ID token and return the user."""
        if "code" not in given:
            raise unauthorized(f"the issuer refused the login: {shorten(given.get('error', 'it sent no code'))}")
        with self._limiter.slot():
            tokens = self._exchange_code(given["code"], callback, kept["verifier"])
            claims = self._issuer.read(
                str(tokens.get("id_token", "")), kept["nonce"], str(tokens.get("access_token", ""))
            )
            person = self._person(self._with_userinfo(claims, tokens))
        return self._accounts.of(person)

    def server(self) -> Server:
        """Check that the OpenID Connect issuer responds, and return its status."""
        hosts = (host_of(self._settings.issuer),)
        try:
            self._issuer.check()
        except LoginServerError as error:
            return Server(self.source, hosts, error=str(error))
        return Server(self.source, hosts)

    def _exchange_code(self, code: str, callback: str, verifier: str) -> Mapping[str, object]:
        """Exchange an authorization code for tokens. Raises RequestError (401), LoginServerError."""
        client = self._client()
        body = prepare_token_request("authorization_code", redirect_uri=callback, code=code, code_verifier=verifier)
        url, headers, body = client.prepare("POST", self._issuer.endpoint("token_endpoint"), dict(_FORM), body)
        response = fetch(url, self._settings, body.encode(), headers)
        tokens = response.json()
        if "error" in tokens:
            raise invalid_token(shorten(tokens["error"]))
        return response.require_ok().json()

    def _client(self) -> ClientAuth:
        """Return the client authentication for the token endpoint. Raises LoginServerError."""
        name, secret = self._settings.client_id, self._settings.client_secret
        auth_method = self._issuer.client_auth_method() if secret else "none"
        return ClientAuth(name, secret, auth_method)

    def _with_userinfo(self, claims: Claims, tokens: Mapping[str, object]) -> Claims:
        """Add the claims from the userinfo endpoint if the ID token lacks the user name or the groups.

        Raises RequestError (401), LoginServerError.
        """
        url = self._issuer.endpoint("userinfo_endpoint")
        wanted = (self._settings.name, *([self._settings.groups] if self._settings.roles else []))
        if not url or "access_token" not in tokens or all(_claim(claims, name) for name in wanted):
            return claims
        headers = {"Authorization": f"Bearer {tokens['access_token']}"}
        userinfo = fetch(url, self._settings, headers=headers).require_ok().json()
        if userinfo.get("sub") != claims["sub"]:
            raise invalid_token("userinfo describes a different user")
        return {**userinfo, **claims}

    def _person(self, claims: Claims) -> Person:
        """Build the user's profile from the claims. Raises RequestError (403) if the name or groups are withheld."""
        name, full_name, mail = (
            next(iter(string_values(_claim(claims, claim))), "")
            for claim in (self._settings.name, self._settings.full_name, self._settings.mail)
        )
        name = name or _verified_mail(claims)
        groups = _groups(claims, self._settings.groups)
        # A subject id is unique only within its issuer.
        subject = f"{claims['iss']} {claims['sub']}" if claims["sub"] else ""
        # Some issuers let users type any address, and do not send email_verified at all.
        is_mail_verified = claims.get("email_verified") in (True, "true") and mail == claims.get("email")
        person = Person(self.source, subject, name, groups, full_name, mail, is_mail_verified)
        if not name:
            missing = f"neither {self._settings.name} nor a verified e-mail address"
            raise access_denied(person, f"the issuer sends {missing}: set name in [auth:oidc] to a claim that it sends")
        if self._settings.is_open_to_everybody and not self._settings.roles_of(groups):
            why = "anybody can have an account at this issuer, so default_role does not apply"
            raise access_denied(person, f"{why}; name your domain or your people in roles of [auth:oidc]")
        if self._settings.roles and not groups and _groups_were_omitted(claims, self._settings.groups):
            # Without the groups, an administrator would silently get default_role.
            raise access_denied(person, f"it is in more groups than the issuer sends: {_FEWER_GROUPS}")
        return person


def _verified_mail(claims: Claims) -> str:
    """Return the ``email`` claim, or an empty string if the issuer marks it as unverified."""
    is_unverified = claims.get("email_verified") in (False, "false")
    return "" if is_unverified else next(iter(string_values(claims.get("email"))), "")


def _groups(claims: Claims, path: str) -> frozenset[str]:
    """Return the user's groups from the claim ``path``.

    With the claim ``email``, the address itself serves as the group, unless the issuer marks it as unverified.
    """
    claim = _verified_mail(claims) if path == "email" else _claim(claims, path)
    return frozenset(string_values(claim))


def _groups_were_omitted(claims: Claims, path: str) -> bool:
    """Return whether the issuer omitted the groups claim for its size, as Entra ID does above 200 groups."""
    elsewhere = claims.get("_claim_names")
    return (isinstance(elsewhere, dict) and path in elsewhere) or (path == "groups" and bool(claims.get("hasgroups")))


def _claim(claims: Claims, path: str) -> object:
    """Return the value of a claim, or None. A dotted ``path`` may refer to a nested claim."""
    if path in claims:
        return claims[path]
    value: Any = claims
    for name in path.split("."):
        value = value.get(name) if isinstance(value, dict) else None
    return value


def login(parts: LoginContext) -> OpenIdConnect:
    settings = parts.settings.login(OidcSettings)
    return OpenIdConnect(settings, Accounts(parts.database, settings))
