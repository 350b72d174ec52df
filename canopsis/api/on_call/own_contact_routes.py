"""Routes with which users choose how they are paged, without the right to edit contacts."""

from typing import Annotated

import msgspec
from flask import Response

from canopsis.api.http.body import body_of, object_in, text
from canopsis.api.http.call import Call
from canopsis.api.http.crud import PATCH_BODY, merge_patch
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.read_only import changed_fields
from canopsis.api.http.responses import one
from canopsis.api.notifications.directory import directory
from canopsis.api.notifications.sample_message import QueuedTestMessage, queue_test
from canopsis.api.on_call.contacts_routes import CONTACTS, build_contact
from canopsis.api.rules.crud import parse_storable_rule, stored_rules
from canopsis.core.notifications.happenings import TEST
from canopsis.core.notifications.recipients import receiver
from canopsis.core.notifications.rule import BY_HAND
from canopsis.core.on_call.addresses import ADDRESS, address_of
from canopsis.core.on_call.contact import KIND, OWN_FIELDS, Contact
from canopsis.core.push import push_address
from canopsis.core.references.fields import Recipient
from canopsis.core.rules.rule import parse
from canopsis.core.slack import slack_address
from canopsis.errors import InputError, RequestError
from canopsis.store import notifications, rules, user_contacts
from canopsis.store.access import users
from canopsis.store.live_rules import parse_usable
from canopsis.store.mongo.operations import Document
from canopsis.store.notifications.outbox import State
from canopsis.store.slack import accounts as slack_accounts

resource = Resource("own_contact", service="own_contact")

_NO_CONTACT = {409: "You have no contact, and an admin must create it."}


class ChannelChoice(msgspec.Struct):
    """An address that a user may choose for a channel. With ``needs_phone``, it uses the contact's phone number."""

    to: str
    notifier: str
    description: str = ""
    needs_phone: bool = False


class OwnContact(msgspec.Struct):
    """The caller's contact. If it is not stored yet, the first change creates it."""

    contact: Contact
    is_stored: bool
    choices: list[ChannelChoice]


class ChannelTest(msgspec.Struct, forbid_unknown_fields=True):
    """The channel to test."""

    to: Annotated[Recipient, text("An address of your contact, or one of its choices.", 320)]


class ChannelTestResult(msgspec.Struct):
    """The delivery of a test message. ``reason`` says why its last attempt failed."""

    state: State
    reason: str = ""


@resource.get("/me/contact", "Show how you are paged.", own=True, answer=OwnContact, answers=_NO_CONTACT)
def show_own_contact(call: Call) -> Response:
    person, stored = find_own_contact(call)
    return one(OwnContact(person, stored is not None, _list_choices(call, person)))


@resource.patch(
    "/me/contact",
    f"Change how you are paged: {', '.join(OWN_FIELDS)}.",
    own=True,
    role="operator",
    bounded=True,
    affects_paging=True,
    body=PATCH_BODY,
    answer=OwnContact,
    answers=_NO_CONTACT,
)
def change_own_contact(call: Call) -> Response:
    patch = object_in(call.content)
    before, stored = find_own_contact(call)
    if isinstance(contact := patch.get("contact"), dict):
        # The client sends back what GET returned.
        patch = changed_fields(contact, msgspec.to_builtins(before))
    for name in patch.keys() - set(OWN_FIELDS):
        raise InputError(name, patch[name], f"only {', '.join(OWN_FIELDS)}", problem="you cannot change this field")

    person = parse_storable_rule(KIND, merge_patch(msgspec.to_builtins(before), patch))
    for index, channel in enumerate(person.channels):
        if not ADDRESS.fullmatch(channel.to):
            _demand_choice(call, before, channel.to, f"channels[{index}].to")
    changed = {name for name in patch if getattr(person, name) != getattr(before, name)}
    person.own_fields = sorted(changed.union(before.own_fields))
    CONTACTS.store(call, person, stored["rev"] if stored else 0, stored)
    return one(OwnContact(person, True, _list_choices(call, person)))


@resource.post(
    "/me/contact/tests",
    "Send a test message to one of your channels.",
    own=True,
    role="operator",
    bounded=True,
    verb="update",
    body=body_of(ChannelTest),
    answer=QueuedTestMessage,
    answers={202: "The message is queued."} | _NO_CONTACT,
)
def send_channel_test(call: Call) -> Response:
    person, _ = find_own_contact(call)
    _demand_choice(call, person, call.body.to, "to")
    destination = directory(call).destination_name(call.body.to, person)
    if destination is None:
        raise InputError.missing("phone", person.phone, "your phone number, and save it before the test")
    call.changes["after"] = call.body
    output = f"This is a test for {person.name or person.id}: nothing is wrong."
    (queued,) = queue_test(call, BY_HAND, [destination], output)
    return one(queued, status=202)


@resource.get(
    "/me/contact/tests/<notification_id>",
    "Show whether a test of one of your channels was delivered.",
    own=True,
    segments={"notification_id": "Id of the test message."},
    answer=ChannelTestResult,
    answers={404: "There is no such test."} | _NO_CONTACT,
)
def show_channel_test(call: Call) -> Response:
    key = call.path["notification_id"]
    notification = call.ask(notifications.get, key)
    if (
        notification is None
        or notification["happened"] != [TEST]
        or notification.get("receiver", "") not in _own_destinations(call)
    ):
        raise RequestError(404, f"there is no test {key}", {"field": "notification_id", "value": key})
    # Over the receiver's rate limit, the test is delivered in a digest.
    notification = call.ask(notifications.get, notification.get("digest", key)) or notification
    return one(ChannelTestResult(notification["state"], notification.get("reason", "")))


def find_own_contact(call: Call) -> tuple[Contact, Document | None]:
    """Return the caller's contact and its stored document, or else a new contact and None. Raises RequestError."""
    stored = call.ask(user_contacts.find_own, call.user)
    if stored is not None:
        return parse(Contact, rules.without_metadata(stored)), stored

    user = call.ask(users.get, call.user)
    if user is None or user.is_tool or not ADDRESS.fullmatch(user.mail):
        raise RequestError(409, "Your account has no mail address. Ask an admin to add one, or to create your contact.")
    return build_contact(call, user), None


def _list_choices(call: Call, person: Contact) -> list[ChannelChoice]:
    """Return the contact's own addresses, the receivers that send to each contact's phone, Slack and push."""
    receivers = dict(parse_usable(receiver.KIND, stored_rules(call, receiver.KIND.name)[receiver.KIND.name]))
    shared = sorted(name for name, receiver in receivers.items() if receiver.needs_phone)
    choices = []
    for address in dict.fromkeys([*person.addresses().values(), *shared]):
        if stored_receiver := receivers.get(address):
            choices.append(
                ChannelChoice(
                    address, stored_receiver.notifier, stored_receiver.description, stored_receiver.needs_phone
                )
            )
        elif address_of(address).kind == "mail":
            choices.append(ChannelChoice(address, "mail"))
    direct_messages = slack_address(person.id)
    if direct_messages in person.addresses().values() or call.ask(slack_accounts.list_accounts, [call.user]):
        choices.append(ChannelChoice(direct_messages, "slack_app", "Slack"))
    return [*choices, ChannelChoice(push_address(person.id), "push")]


def _demand_choice(call: Call, person: Contact, address: str, field: str) -> None:
    choices = [choice.to for choice in _list_choices(call, person)]
    if address not in choices:
        raise InputError(field, address, f"one of {', '.join(choices)}", problem="{value} is not available to you")


def _own_destinations(call: Call) -> set[str | None]:
    person, _ = find_own_contact(call)
    site = directory(call)
    return {site.destination_name(choice.to, person) for choice in _list_choices(call, person)}
