"""An OpenID Connect issuer: discovery, key rotation and token validation."""

from __future__ import annotations

import threading
import time
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from authlib.common.errors import AuthlibBaseError
from authlib.oidc.core import CodeIDToken
from cryptography.exceptions import UnsupportedAlgorithm
from joserfc import jwt
from joserfc.errors import BadSignatureError, InvalidKeyIdError, JoseError
from joserfc.jwk import JWKRegistry, Key, KeySet
from joserfc.jws import JWSRegistry

from canopsis.api.auth import unauthorized
from canopsis.api.auth.external_users import texts
from canopsis.api.auth.providers.fetch import fetch
from canopsis.api.login_settings import OidcSettings
from canopsis.errors import LoginServerError, RequestError

ALGORITHMS = ("RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA")
"""Signatures by a key that the issuer alone has."""

KEPT = 3600.0
"""Seconds for which it is not asked again what it says of itself."""

LEEWAY = 60
"""Seconds that its clock may differ from ours."""

Claims = Mapping[str, Any]


class Issuer:
    """The issuer of the settings, asked when first needed."""

    def __init__(self, settings: OidcSettings) -> None:
        self._settings = settings
        self._lock = threading.Lock()
        self._asked = float("-inf")
        self._facts: Mapping[str, object] = {}
        self._keys: KeySet | None = None

    def endpoint(self, name: str) -> str:
        """Return the address that the issuer gives for ``name``, empty for none. Raises LoginServerError."""
        return _address(self._known(), name)

    def takes_secrets_by(self) -> str:
        """Return how the secret of a client is sent: by HTTP Basic, unless the issuer has only the other way.

        Raises LoginServerError.
        """
        ways = texts(self._known().get("token_endpoint_auth_methods_supported"))
        is_other = "client_secret_post" in ways and "client_secret_basic" not in ways
        return "client_secret_post" if is_other else "client_secret_basic"

    def check(self) -> None:
        """Raise LoginServerError unless the issuer answers now, and so that somebody can log in."""
        self._signing_keys(self._ask())

    def _known(self) -> Mapping[str, object]:
        """Return what the issuer says of itself. Raises LoginServerError."""
        with self._lock:
            if time.monotonic() - self._asked > KEPT:
                self._facts = self._ask()
                self._asked = time.monotonic()
            return self._facts

    def _ask(self) -> Mapping[str, object]:
        found = fetch(f"{self._settings.issuer}/.well-known/openid-configuration", self._settings).demanded().json()
        named = str(found.get("issuer", ""))
        if named.rstrip("/") != self._settings.issuer:
            raise LoginServerError(f"{self._settings.issuer} calls itself {named or '(no name)'}: set issuer to that")
        return found

    def read(self, token: str, nonce: str, access_token: str) -> Claims:
        """Return what an ID token says of somebody who logged in for us, with ``nonce``.

        Raises RequestError (401), LoginServerError.
        """
        try:
            decoded = self._decoded(token)
            options: dict[str, Any] = {
                "iss": {"essential": True, "value": self.endpoint("issuer")},
                "aud": {"essential": True, "value": self._settings.client_id},
            }
            given = {"nonce": nonce, "client_id": self._settings.client_id, "access_token": access_token}
            claims = CodeIDToken(decoded.claims, decoded.header, options, given)
            claims.validate(leeway=LEEWAY)
        except (JoseError, AuthlibBaseError, ValueError) as error:
            raise no_proof(str(error)) from error
        return dict(claims)

    def _decoded(self, token: str) -> jwt.Token:
        """Return a token that is signed; keys are asked for again when none of the known ones fits."""
        registry = JWSRegistry(algorithms=list(ALGORITHMS), strict_check_header=False)
        keys = self._keys
        if keys is not None:
            with suppress(InvalidKeyIdError, BadSignatureError):
                return jwt.decode(token, keys, registry=registry)
        self._keys = keys = self._signing_keys(self._known())
        return jwt.decode(token, keys, registry=registry)

    def _signing_keys(self, facts: Mapping[str, object]) -> KeySet:
        """Return the keys that the issuer signs with, asking it now. Raises LoginServerError where there is none."""
        url = _address(facts, "jwks_uri")
        told = fetch(url, self._settings).demanded().json().get("keys") if url else None
        found = [key for each in (told if isinstance(told, list) else ()) if (key := _signing_key(each)) is not None]
        if not found:
            cure = "choose an RSA key (RS256) or an EC key (ES256) there to sign the tokens of this client"
            raise LoginServerError(f"{self._settings.issuer} publishes no supported signing key", cure)
        return KeySet(found)


def _address(facts: Mapping[str, object], name: str) -> str:
    return next(iter(texts(facts.get(name))), "")


def _signing_key(told: object) -> Key | None:
    """Return a key of a set; None for one of a kind or a curve that is not known here, or for another use."""
    if not isinstance(told, dict) or told.get("kty") == "oct" or told.get("use") not in (None, "sig"):
        return None
    try:
        return JWKRegistry.import_key(told)
    except (JoseError, UnsupportedAlgorithm, LookupError, TypeError, ValueError):
        return None


def no_proof(why: str) -> RequestError:
    """Return the error of a login that the issuer's answer does not prove."""
    return unauthorized(f"the issuer's token is invalid: {why}")
