"""Authentication: the interfaces that all login providers share.

Each module named in ``settings.PROVIDERS`` defines one of two factory functions, which take a ``LoginContext``:

- ``provider`` returns a ``Provider``, which authenticates each request from its own credentials.
- ``login`` returns a ``PasswordChecker`` or a ``RedirectLogin``. These share sessions, throttling and roles.
"""

from canopsis.api.auth.identity import (
    BEARER,
    THIRD_PARTY_KEY,
    Identity,
    Login,
    LoginContext,
    PasswordChecker,
    Provider,
    RedirectLogin,
    Schemes,
    Via,
    identify,
    identity_of_user,
    unauthorized,
)

__all__ = [
    "BEARER",
    "THIRD_PARTY_KEY",
    "Identity",
    "Login",
    "LoginContext",
    "PasswordChecker",
    "Provider",
    "RedirectLogin",
    "Schemes",
    "Via",
    "identify",
    "identity_of_user",
    "unauthorized",
]
