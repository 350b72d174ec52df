"""The exceptions that Canopsis raises. All derive from ``CanopsisError``."""

import reprlib
from collections.abc import Mapping, Sequence
from typing import Self


class CanopsisError(Exception):
    """Base class of all exceptions that Canopsis raises itself."""


class InputError(CanopsisError):
    """Invalid input from a user or a client. Its message reads ``FIELD: PROBLEM. ADVICE.``, unless ``text`` is given.

    Attributes:
        field: A path such as ``perf_data_array[2].value``.
        value: The rejected value, shortened.
        allowed: The valid values, as a noun phrase.
        problem: What is wrong, such as ``{value} is in the future``. The placeholder lets a secret be masked later.
        advice: What to do. The default is "Use", followed by ``allowed``.
    """

    def __init__(
        self, field: str, value: object, allowed: str, text: str = "", *, problem: str = "", advice: str = ""
    ) -> None:
        self.field = field
        self.value = shorten(value)
        self.allowed = allowed
        self.problem = problem or ("a value is required" if value is None else "{value} is not valid")
        self.advice = advice or f"Use {allowed}"
        super().__init__(text or self._message())

    @classmethod
    def missing(cls, field: str, value: object, allowed: str) -> Self:
        """Build the error for a required value that is absent or empty."""
        return cls(field, value, allowed, problem="a value is required", advice=f"Provide {allowed}")

    @classmethod
    def unknown(cls, field: str, value: object, choices: str) -> Self:
        """Build the error for a value that is not among the listed choices."""
        return cls(field, value, choices, advice=f"Use one of: {choices}")

    @classmethod
    def not_found(cls, field: str, value: object, allowed: str) -> Self:
        """Build the error for a reference to something that does not exist."""
        return cls(field, value, allowed, problem="{value} was not found")

    @classmethod
    def duplicate(cls, field: str, value: object, allowed: str) -> Self:
        """Build the error for a value that must be unique."""
        return cls(field, value, allowed, problem="{value} is already used")

    @classmethod
    def conflict(cls, field: str, value: object, allowed: str, other: str) -> Self:
        """Build the error for a field that is set together with another that excludes it."""
        return cls(field, value, allowed, problem=f"it cannot be combined with {other}", advice="Remove one of them")

    @classmethod
    def over_limit(cls, field: str, amount: object, allowed: str) -> Self:
        """Build the error for an amount, such as ``600 events``, that is too large."""
        return cls(field, amount, allowed, problem=f"{amount} is over the limit")

    @classmethod
    def malformed(cls, field: str, reason: str, allowed: str) -> Self:
        """Build the error for content that a parser rejected. The parser's reason takes the place of the value."""
        return cls(field, reason, allowed, problem="parsing failed with the error {value}")

    @classmethod
    def unreadable(cls, field: str, path: str, allowed: str, error: Exception) -> Self:
        """Build the error for a file that cannot be read."""
        problem = f"{{value}} cannot be read ({getattr(error, 'strerror', None) or error})"
        return cls(field, path, allowed, problem=problem, advice="Check the path, the file and its permissions")

    def at(self, field: str, *, mask: str = "") -> InputError:
        """Return a copy of this error for another field. With ``mask``, the copy hides the rejected value."""
        problem = self.problem.replace("{value}", "the value") if mask else self.problem
        moved = InputError(field, None, self.allowed, problem=problem, advice=self.advice)
        moved.value = shorten(mask) if mask else self.value
        moved.args = (moved._message(),)
        return moved

    def _message(self) -> str:
        full_stop = "" if self.advice.endswith((".", "?")) else "."
        return f"{self.field}: {self.problem.replace('{value}', self.value)}. {self.advice}{full_stop}"


class InvalidEvent(InputError):  # noqa: N818 - public name
    """An event that cannot be processed. It results in an HTTP 4xx response or a dead letter."""


class InvalidPattern(InputError):  # noqa: N818 - public name
    """A match pattern that cannot be compiled."""


class InvalidRule(InputError):  # noqa: N818 - public name
    """A rule that fails validation. ``rule`` is its id, or its position if it has no id."""

    def __init__(self, rule: str, field: str, value: object, allowed: str) -> None:
        self.rule = rule
        super().__init__(field, value, allowed)
        self.args = (f"rule {rule}: {self}",)

    @classmethod
    def of(cls, rule: str, error: InputError) -> InvalidRule:
        """Wrap an input error so that its message names the rule."""
        made = cls(rule, error.field, None, error.allowed)
        made.value, made.problem, made.advice = error.value, error.problem, error.advice
        made.args = (f"rule {rule}: {error}",)
        return made


class UndecodableError(CanopsisError):
    """An incoming packet or mail cannot be decoded, and is dropped. ``reason`` labels the counter of such drops."""

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        self.reason = reason


class RuleFailure(CanopsisError):  # noqa: N818 - public name
    """A rule's action failed on an event. The rule's settings decide what happens to the event."""


class DeliveryError(CanopsisError):
    """A notification could not be delivered.

    Attributes:
        again: Whether a retry could succeed.
        after: The minimum seconds to wait before retrying.
        reached: The recipients who did receive it, and whom a retry skips.
        response_lost: Whether the request was sent and no response came, so that it may have had its effect.
    """

    def __init__(
        self, reason: str, *, again: bool, after: float = 0.0, reached: Sequence[str] = (), response_lost: bool = False
    ) -> None:
        self.again = again
        self.after = after
        self.reached = reached
        self.response_lost = response_lost
        super().__init__(reason)


class SlackError(DeliveryError):
    """Slack responded with ``ok: false``. ``code`` is its name for the error, such as ``not_in_channel``."""

    def __init__(self, reason: str, *, code: str, again: bool) -> None:
        super().__init__(reason, again=again)
        self.code = code


class SendingLimitError(DeliveryError):
    """A mail account has used up its quota for now."""


class UnknownMailboxError(DeliveryError):
    """A mail server reports that the recipient does not exist."""


class JobError(CanopsisError):
    """A job was not started. The message says why, and what to do."""


class UncertainLaunchError(CanopsisError):
    """A job may have started, but there is no way to follow it. It must not be launched again."""


class HttpError(CanopsisError):
    """An outgoing HTTP request got no response. If ``sent`` is true, the server may still have processed it."""

    def __init__(self, reason: str, *, sent: bool, tls: bool = False) -> None:
        self.sent = sent
        self.tls = tls
        super().__init__(reason)


class ConfigError(CanopsisError):
    """A configuration file is invalid. The message names the file, section and key."""


class TransportError(CanopsisError):
    """Publishing to or consuming from the message broker failed. The caller should retry."""


class BrokerPermissionError(TransportError):
    """The broker accepts the user, but does not let it inspect a queue or an exchange."""


class StoreError(CanopsisError):
    """The database did not respond in time. The caller should retry."""


class ReadOnlyError(CanopsisError):
    """Code that may only read, such as a previewed request, tried to write. That is a bug; nothing was written."""


class Fenced(StoreError):  # noqa: N818 - public name
    """A database write was rejected because another instance has taken over this share (partition) of the events.

    It is also raised when it is unknown whether the write was applied.
    """


class WriteConflict(Fenced):
    """A transaction would insert a document that exists, or update one that does not. Nothing was written."""


class LoginServerError(CanopsisError):
    """An authentication server is unreachable or sent an unusable response. The message contains no secrets.

    ``cure`` suggests a configuration fix, and is shown to the user too. It is empty if a retry may help.
    """

    def __init__(self, text: str, cure: str = "") -> None:
        super().__init__(f"{text}: {cure}" if cure else text)
        self.cure = cure


class RequestError(CanopsisError):
    """An API request is rejected with an HTTP status. ``members`` are extra fields for the response body."""

    def __init__(
        self,
        status: int,
        detail: str,
        members: Mapping[str, object] | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> None:
        self.status = status
        self.detail = detail
        self.members = dict(members or {})
        self.headers = dict(headers or {})
        super().__init__(detail)


class SiteError(CanopsisError):
    """An operator's command failed. The message explains what happened and what to do next."""


class ApiError(SiteError):
    """The API rejected a request.

    Attributes:
        status: The HTTP status.
        detail: The server's explanation.
        field: The invalid field, if there is one.
    """

    def __init__(self, *args: object, status: int = 0, detail: str = "", field: str = "") -> None:
        super().__init__(*args)
        self.status = status
        self.detail = detail
        self.field = field


class KeyRejectedError(ApiError):
    """The API rejected the command's API key, which is set in ``etc/client.conf``."""


class SiteAwayError(SiteError):
    """The API is unreachable or temporarily unavailable. The same request may succeed later."""


class _BoundedRepr(reprlib.Repr):
    """A ``repr`` that is safe for any value, because it limits nesting, length and the size of integers."""

    def __init__(self, limit: int) -> None:
        super().__init__()
        self.maxlevel = 4
        self.maxstring = self.maxother = limit

    def repr_int(self, x: int, level: int) -> str:
        """Describe a huge integer by its bit length, because Python may raise an error when printing it."""
        return super().repr_int(x, level) if x.bit_length() < 1024 else f"an integer of {x.bit_length()} bits"


def shorten(value: object, limit: int = 80) -> str:
    """Return ``repr(value)``, truncated to ``limit`` characters for an error message."""
    return truncate(_BoundedRepr(limit).repr(value), limit)


def truncate(text: str, limit: int) -> str:
    """Shorten a text to ``limit`` characters, ending with an ellipsis."""
    return text if len(text) <= limit else text[: limit - 1] + "…"


def bounded(text: str, limit: int = 500) -> str:
    """Shorten a text to ``limit`` characters by cutting out its middle."""
    if len(text) <= limit:
        return text
    end = limit // 3
    left_out = f" … ({len(text)} characters) … "
    return text[: limit - end - len(left_out)] + left_out + text[-end:]


def reason_of(error: BaseException) -> str:
    """Return an exception's type and message, in at most 500 characters."""
    return bounded(f"{type(error).__name__}: {error}")
