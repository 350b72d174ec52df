"""Authentication by API key: ``X-Canopsis-Authkey``, ``Authorization: Bearer``, or the parameter ``authkey``."""

import hashlib
import secrets
from collections.abc import Callable
from typing import ClassVar

from werkzeug.wrappers import Request

from canopsis.api.auth import BEARER, THIRD_PARTY_KEY, Identity, LoginContext, Schemes, unauthorized
from canopsis.api.auth.key_usage import KeyUsageRecorder
from canopsis.api.auth.logins import PasswordLogin
from canopsis.api.backend.cache import OUTAGE_TTL, LookupCache
from canopsis.api.backend.interfaces import Database
from canopsis.core import masking
from canopsis.core.events.fields import SCALES, is_scale
from canopsis.errors import InputError
from canopsis.store.access import users
from canopsis.store.access.users import AuthKey, User

HEADER = "X-Canopsis-Authkey"
PARAMETER = masking.KEY

MAX_KEY_LIFETIME = 3650 * 86_400
"""Maximum lifetime of an API key that has an expiry date, in seconds."""

_UNKNOWN = "this key is not known, or its user is disabled; check the key, or create one: canopsis key make"


def digest(key: str) -> str:
    """Return the hash to store for an API key. Keys are long and random, so a single SHA-256 is enough."""
    return hashlib.sha256(key.encode("utf-8", "surrogateescape")).hexdigest()


def new_key(
    name: str, role: str | None, until: float | None, now: float, state_scale: str | None = None
) -> tuple[AuthKey, str]:
    """Generate an API key. Return the record to store and the secret, which is never stored.

    Times are in seconds since the epoch. Raises InputError for an unknown ``state_scale``.
    """
    if state_scale is not None and not is_scale(state_scale):
        raise InputError("state_scale", state_scale, SCALES)
    secret = secrets.token_urlsafe(32)
    return AuthKey(name, digest(secret), role, until, now, state_scale), secret


def given_key(request: Request) -> str | None:
    """Return the API key from a request's headers, query string or body, or None. GenieKey is Opsgenie's scheme."""
    if HEADER in request.headers:
        return request.headers[HEADER].strip()
    scheme, _, token = request.headers.get("Authorization", "").partition(" ")
    if scheme.lower() in ("bearer", "geniekey"):
        return token.strip()
    return request.args.get(PARAMETER, request.environ.get(THIRD_PARTY_KEY))


class AuthKeys:
    challenge: ClassVar[str] = BEARER
    login_hint: ClassVar[str] = f"the header {HEADER} with a key"
    schemes: ClassVar[Schemes] = {
        "authkey": {"type": "apiKey", "in": "header", "name": HEADER},
        "authkey_parameter": {"type": "apiKey", "in": "query", "name": PARAMETER},
        "bearer": {"type": "http", "scheme": "bearer"},
    }

    def __init__(self, database: Database, now: Callable[[], float], uses: KeyUsageRecorder) -> None:
        self._users = LookupCache(lambda key: database.ask(users.by_key, key), outage_ttl=OUTAGE_TTL)
        self._now = now
        self._uses = uses
        self._database = database

    def load_all(self) -> None:
        """Cache every API key, so that it can be verified during a database outage. Raises StoreError."""
        self._users.load_all(lambda: self._database.ask(users.all_by_key))

    def identify(self, request: Request) -> Identity | None:
        given = given_key(request)
        if given is None:
            return None
        user, key = self.holder(given, request)
        return Identity(
            user.name,
            tuple(user.roles),
            "authkey",
            limit=key.role,
            state_scale=key.state_scale,
            sends_as=user.moved_from,
            is_tool=user.is_tool,
            sends_only=user.sends_only,
        )

    def holder(self, given: str, request: Request) -> tuple[User, AuthKey]:
        """Validate an API key, and return its owner and its stored record. Raises RequestError (401), StoreError."""
        sha256 = digest(given)
        user = self._users.get(sha256) if given else None
        if user is None:
            raise unauthorized(_UNKNOWN)
        key = next(authkey for authkey in user.authkeys if authkey.sha256 == sha256)
        if not user.enabled:
            self._uses.refused(request, user, key, f"{user.name} is disabled")
            raise unauthorized(_UNKNOWN)
        if key.until is not None and key.until <= self._now():
            reason = f"the key {key.id} of {user.name} has expired; create a new one: canopsis key make"
            self._uses.refused(request, user, key, reason)
            raise unauthorized(reason)
        if user.keys_until is not None and user.keys_until <= self._now():
            reason = (
                f"the key {key.id} is suspended, because {user.source} has not confirmed {user.name} lately; "
                "log in to the console to resume it, or use a tool account"
            )
            self._uses.refused(request, user, key, reason)
            raise unauthorized(reason)
        self._uses.used(key)
        return user, key


def provider(parts: LoginContext, _passwords: PasswordLogin) -> AuthKeys:
    return AuthKeys(parts.database, parts.now, KeyUsageRecorder(parts))
