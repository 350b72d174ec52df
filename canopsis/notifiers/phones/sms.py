"""Sends SMS through an HTTP gateway, with one request per phone number and configurable fields."""

import re
import time
from collections.abc import Iterable, Mapping
from typing import Annotated, Any, Literal
from urllib.parse import quote, urlencode, urlsplit

import msgspec

from canopsis.core.notifications.messages.message import Message
from canopsis.core.notifications.messages.message_content import VALUE
from canopsis.core.notifications.messages.message_subjects import summarize_output
from canopsis.core.notifications.recipients.receiver import NO_PHONE_NUMBER
from canopsis.core.on_call.contact import normalize_phone_number
from canopsis.core.rules.template import Template
from canopsis.errors import DeliveryError, InputError, RuleFailure, bounded
from canopsis.notifiers.http_call import HttpResponse, HttpSettings, basic, check_headers, check_url, request
from canopsis.notifiers.notifier import Notifier, Receipt, secret, secret_url, setting
from canopsis.notifiers.texts import fitted, subject_of

MAX_ATTEMPT_SECONDS = 20.0
"""Seconds after which a delivery stops, and leaves the remaining phone numbers to the next attempt."""

_MIN_SUBJECT = 50
"""The text may be truncated to make room for a link, but not below this length."""

_GSM_EXTENSION = frozenset("^{}\\[~]|€")
"""The characters that count double in the GSM 7-bit alphabet."""

_SENTENCE_END = re.compile(r'(?<=[."])\s+(?=[A-Z])')
_NUMBER = re.compile(r"\+?[0-9]{3,20}")
_SAMPLE = {"to": "+15555550100", "id": "0" * 32}
_PLACEHOLDERS = "{{ to }}, {{ text }} and {{ id }}"


class SmsSettings(HttpSettings, frozen=True, kw_only=True):
    """The phone numbers, and the format of the request to the SMS gateway."""

    to: Annotated[list[str], setting("The phone numbers, one per line; empty: that of the contact.", max_length=50)] = (
        msgspec.field(default_factory=list)
    )
    url: Annotated[str, secret_url("The URL of the gateway.")]
    method: Annotated[Literal["POST", "GET", "PUT"], setting("GET sends the fields in the URL.")] = "POST"
    format: Annotated[Literal["form", "json"], setting("How POST and PUT send the fields.")] = "form"
    fields: Annotated[
        dict[str, Any], setting("The fields that the gateway wants: {{ to }} is the number, {{ text }} the message.")
    ] = msgspec.field(default_factory=lambda: {"to": "{{ to }}", "text": "{{ text }}"})
    secret_fields: Annotated[dict[str, str], secret("More fields, such as a password or a key.")] = msgspec.field(
        default_factory=dict
    )
    headers: Annotated[dict[str, str], secret("More HTTP headers, such as Authorization.")] = msgspec.field(
        default_factory=dict
    )
    user: Annotated[str, setting("The user name for HTTP Basic authentication; empty: no login.")] = ""
    password: Annotated[str, secret("The password of this user.")] = ""
    expect: Annotated[str, setting("A text that the answer has when the SMS is accepted; empty: any answer.")] = ""
    length: Annotated[int, setting("The most characters of a message.", ge=20, le=1600)] = 160

    def check(self) -> None:
        check_url(self.url, credentials="put them in user and password")
        check_headers(self.headers)
        for place, number in enumerate(self.to):
            if not _NUMBER.fullmatch(normalize_phone_number(number)):
                raise InputError(f"to[{place}]", number, "a phone number, such as +33612345678")
        if self.method == "GET" and self.format == "json":
            raise InputError("format", self.format, "form with GET; json needs POST or PUT")
        self._check_fields()

    def _check_fields(self) -> None:
        for name, value in self.fields.items():
            if self.format == "form" and (isinstance(value, bool) or not isinstance(value, (str, int))):
                raise InputError(f"fields.{name}", value, "a text or a whole number; other values need format: json")
        try:
            one, other = (_render(self.fields, _SAMPLE | {"text": text}, "fields") for text in ("one", "other"))
        except RuleFailure as error:
            raise InputError("fields", self.fields, f"templates with {_PLACEHOLDERS} ({error})") from None
        if one == other:
            raise InputError("fields", self.fields, "at least one field that contains {{ text }}")


def deliver(message: Message, settings: SmsSettings) -> Receipt:
    """Send an SMS to each phone number that an earlier attempt has not reached. Raises DeliveryError."""
    if not settings.to:
        raise DeliveryError(NO_PHONE_NUMBER, again=False)
    values = {"text": _text(message, settings.length), "id": message.id}
    numbers = dict.fromkeys(map(normalize_phone_number, settings.to))
    pending = [number for number in numbers if number not in message.reached]
    sent: dict[str, Receipt] = {}
    failed: dict[str, DeliveryError] = {}
    end = time.monotonic() + MAX_ATTEMPT_SECONDS
    for number in pending:
        try:
            sent[number] = _send(settings, values | {"to": number})
        except DeliveryError as error:
            failed[number] = error
        if time.monotonic() >= end or (number in failed and failed[number].after):
            break
    return _outcome(sent, failed, len(pending) - len(sent) - len(failed), bool(sent or message.reached))


def _outcome(sent: Mapping[str, Receipt], failed: Mapping[str, DeliveryError], left: int, any_reached: bool) -> Receipt:
    """Summarise the results per phone number. Raises DeliveryError if some need a retry, or if none was reached.

    ``left`` counts the numbers that have not been tried yet.
    """
    parts = [f"not for {number}: {error}" for number, error in failed.items()]
    parts += [f"{number}: {receipt}" for number, receipt in sent.items()]
    summary = bounded("; ".join([*parts, f"{left} not tried yet"] if left else parts)) or "already sent to every number"
    if left or any(error.again for error in failed.values()):
        after = max((error.after for error in failed.values()), default=0.0)
        raise DeliveryError(summary, again=True, after=after, reached=sorted(sent))
    if not any_reached:
        raise DeliveryError(summary, again=False)
    return summary


def _text(message: Message, length: int) -> str:
    """Return the SMS text: the output of the rule's template, or else the subject, details and a link, if they fit."""
    if message.body:
        return fitted(" ".join(message.body.split()), length, _gsm_size)

    subject, content = message.brief_subject or subject_of(message), message.content
    if message.folded:
        items = "; ".join(item for item in content.items if not subject.startswith(item))
        start, sentences = [subject, items], []
    else:
        # The text of a problem would contradict "Resolved".
        output = "" if message.is_end and not message.is_past else summarize_output(message.alert)
        values = [f"{label}: {value}" for label, value in content.facts if label == VALUE]
        start, sentences = (
            [subject, "" if output in subject else output],
            [*values, *_SENTENCE_END.split(content.reason)],
        )
    text = " ".join(" - ".join(filter(None, start)).split())

    for link in filter(None, (message.ack_link, message.link)):
        room = length - _gsm_size(f" {link}")
        if room >= min(_gsm_size(text), _MIN_SUBJECT):
            return f"{_add_sentences(text, sentences, room)} {link}"
    return _add_sentences(text, sentences, length)


def _add_sentences(text: str, sentences: Iterable[str], length: int) -> str:
    """Return a text with as many whole sentences as fit. The most important ones come first."""
    ends_sentence = False
    for sentence in filter(None, sentences):
        longer = f"{text}{' ' if ends_sentence else ' - '}{sentence}"
        if _gsm_size(longer) > length:
            break
        text, ends_sentence = longer, sentence.endswith((".", '"'))
    return fitted(text, length, _gsm_size)


def _gsm_size(text: str) -> int:
    return len(text) + sum(character in _GSM_EXTENSION for character in text)


def _send(settings: SmsSettings, values: Mapping[str, str]) -> Receipt:
    try:
        fields = _render(settings.fields, values, "fields") | settings.secret_fields
    except RuleFailure as error:
        raise DeliveryError(str(error), again=False) from None
    url, body, headers = _encode_request(settings, fields)
    login = basic(settings.user, settings.password) if settings.user else {}
    response = request(settings, settings.method, url, body, headers | login | settings.headers).accepted()
    if settings.expect.encode() not in response.content:
        # Do not retry: if the ``expect`` setting is wrong, each attempt would send another SMS.
        reason = f"{response.receipt} (the answer lacks {settings.expect}: check the gateway, or the setting expect)"
        raise DeliveryError(reason, again=False)
    if not settings.expect and _reports_failure(response):
        raise DeliveryError(f"{response.receipt} (if this means success, set expect)", again=False)
    return response.receipt


def _reports_failure(response: HttpResponse) -> bool:
    """Return whether a 2xx response has one of the errors that well-known SMS providers send with that status."""
    return (
        response.at("messages", 0, "error-text") not in (None, "")  # Vonage
        or response.at("validReceivers") == []  # OVHcloud
        or response.at("success") is False  # Textbelt
        or response.content.lstrip().startswith(b"ERR:")  # Clickatell
    )


def _encode_request(settings: SmsSettings, fields: Mapping[str, Any]) -> tuple[str, object, dict[str, str]]:
    """Encode the fields for the SMS gateway. Returns the URL, body and headers of the request."""
    if settings.format == "json":
        return settings.url, fields, {}
    form = urlencode(fields, quote_via=quote)
    if settings.method != "GET":
        return settings.url, form.encode(), {"Content-Type": "application/x-www-form-urlencoded"}
    parts = urlsplit(settings.url)
    return parts._replace(query="&".join(filter(None, (parts.query, form)))).geturl(), None, {}


def _render(value: object, values: Mapping[str, str], path: str) -> Any:  # noqa: ANN401 - JSON is anything
    """Render every string in a JSON value as a template, recursively. Raises InputError, RuleFailure."""
    if isinstance(value, dict):
        return {name: _render(inner, values, f"{path}.{name}") for name, inner in value.items()}
    if isinstance(value, list):
        return [_render(inner, values, f"{path}[{place}]") for place, inner in enumerate(value)]
    return Template(value, path).render(values) if isinstance(value, str) else value


NOTIFIER = Notifier("sms", "SMS, by an HTTP gateway.", SmsSettings, deliver)
