"""Routes for people. They need the rights of contacts, and those of users for whatever concerns a login."""

from typing import Annotated, Any

import msgspec
from flask import Response
from msgspec import UNSET, structs

from canopsis.api.access.users_routes import USERS
from canopsis.api.http import slashes
from canopsis.api.http.body import body_of, object_in
from canopsis.api.http.call import Call
from canopsis.api.http.crud import DeletedItem
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.read_only import changed_fields, without_read_only
from canopsis.api.http.responses import many, one
from canopsis.api.people import writing
from canopsis.api.people.bodies import (
    AddedPerson,
    Departure,
    LoginChange,
    PairDecision,
    PersonChange,
    ShownLogin,
    ShownPerson,
)
from canopsis.api.people.reading import find_person, list_people, read_visible, show_person
from canopsis.core.parameters import words
from canopsis.core.people.links import PersonPair
from canopsis.core.people.profile import Profile
from canopsis.errors import InputError, RequestError
from canopsis.store import people
from canopsis.store.access import accounts, users
from canopsis.store.people import PersonRecord

resource = Resource("people", service="people")
slashes.allow(resource.blueprint, "/people")

_PATH = "/people/<person_id>"
_NOT_FOUND = {404: "There is no such person.", 409: "The name can mean several people, or they have just changed."}
_ON_ONE: dict[str, Any] = {
    "subject": "contacts",
    "segments": {"person_id": "The person's id, login, name or mail address."},
    "answers": _NOT_FOUND,
}


class PeopleQuery(msgspec.Struct, frozen=True, kw_only=True):
    """Filters for the list of people."""

    search: Annotated[str, words("Words to find in the name, the mail address or the login.")] = ""


@resource.get("/people", "List the people.", subject="contacts", query=PeopleQuery, answer=ShownPerson, paged=True)
def list_all(call: Call) -> Response:
    return many(list_people(call, call.query.search))


@resource.get(_PATH, "Show a person and their duties.", answer=ShownPerson, **_ON_ONE)
def show_one(call: Call) -> Response:
    return one(show_person(call, _find_in_path(call)))


@resource.post(
    "/people",
    "Add a person. Somebody who is already in the list only gets what they lack.",
    subject="contacts",
    role="admin",
    body=body_of(PersonChange),
    answer=AddedPerson,
    answers={200: "The person was already in the list.", 201: "Created.", 409: "They have just changed: retry."},
)
def add_person(call: Call) -> Response:
    change: PersonChange = call.body
    profile = Profile((change.name or "").strip(), change.mail or "")
    if not profile.mail and not (change.login and (change.login.id or profile.name)):
        raise InputError.missing("mail", "", "a mail address, so that this person can be paged")

    records = call.ask(people.read_all)
    known = writing.find_same_person(records, profile)
    if known is not None:
        call.changes["before"] = show_person(call, known)
        change = _keep_lacking_fields(change, known)
    # A second login would stay a duplicate, whereas a contact can be joined with the first.
    withholds_login = bool(profile.mail and change.login) and writing.has_similar_login(records, profile)
    if withholds_login:
        change = structs.replace(change, login=None)

    record = known or writing.build_record(call, profile)
    shown = _show_saved(call, writing.save(call, record, change, needs_contact=bool(profile.mail)))
    if withholds_login:
        shown.warnings.append("No login was created, because this person may already have one: canopsis people pairs")
    added = AddedPerson(**structs.asdict(shown), was_listed=known is not None, has_new_login=change.login is not None)
    return one(added, 200 if known else 201)


def _keep_lacking_fields(change: PersonChange, known: PersonRecord) -> PersonChange:
    contact = known.contact
    return PersonChange(
        name=UNSET if known.profile.name else change.name,
        timezone=UNSET if contact and contact.timezone else change.timezone,
        phone=UNSET if contact and contact.phone else change.phone,
        login=None if known.user else change.login,
    )


@resource.patch(
    _PATH,
    "Change a person, or give them a login.",
    role="admin",
    affects_paging=True,
    body=body_of(PersonChange),
    answer=ShownPerson,
    **_ON_ONE,
)
def change_person(call: Call) -> Response:
    record = _find_in_path(call)
    before = call.changes["before"] = show_person(call, record)
    sent: dict[str, Any] = object_in(call.content)
    if "is_person" in sent:
        sent = _keep_edits(sent, msgspec.to_builtins(before))
    return one(_show_saved(call, writing.save(call, record, call.read(sent, PersonChange))))


def _keep_edits(sent: dict[str, Any], current: dict[str, Any]) -> dict[str, Any]:
    """Reduce a person who is sent back as GET returned them to the editable fields that differ."""
    edits = changed_fields(without_read_only(sent, response_type=ShownPerson, body_type=PersonChange), current)
    if isinstance(login := edits.get("login"), dict):
        editable = without_read_only(login, response_type=ShownLogin, body_type=LoginChange)
        edits["login"] = changed_fields(editable, current["login"] or {})
    return edits


@resource.post(
    f"{_PATH}/leave",
    "Let a person go: disable their login, and hand their places over. A person without a login is deleted.",
    role="admin",
    verb="update",
    affects_paging=True,
    body=body_of(Departure, optional=True),
    answer=ShownPerson,
    **_ON_ONE,
)
def let_person_go(call: Call) -> Response:
    record = _find_in_path(call)
    before = call.changes["before"] = show_person(call, record)
    call.stop_if_preview(lambda: writing.draft_departure(call, record, call.body.replacement))
    writing.disable_login(call, record)
    try:
        if replacement := call.body.replacement:
            writing.hand_over(call, record, replacement)
    except InputError as error:
        if record.user is None:
            raise
        call.changes["after"] = show_person(call, find_person(call, record.id))
        detail = f"{error} The login is disabled, but nobody has taken over."
        raise InputError(error.field, error.value, error.allowed, detail) from None

    if record.user is not None:
        return one(_show_saved(call, record.id))
    writing.delete(call, record)
    return one(structs.replace(before, contact="", paged=False, duties=[], warnings=[]))


@resource.delete(
    _PATH, "Delete a person with their login.", role="admin", affects_paging=True, answer=DeletedItem, **_ON_ONE
)
def delete_person(call: Call) -> Response:
    record = _find_in_path(call)
    call.changes["before"] = show_person(call, record)
    return one(DeletedItem(record.id, warnings=writing.delete(call, record) or UNSET))


@resource.get(
    "/people-pairs",
    "List the contacts and logins that may be one person.",
    subject="users",
    role="admin",
    answer=PersonPair,
    paged=True,
)
def list_pairs(call: Call) -> Response:
    writing.require_right(call, "contacts:read")
    return many(call.ask(people.find_pairs))


@resource.post(
    "/people-pairs",
    "Join a contact and a login, or record that they are two people.",
    subject="users",
    role="admin",
    verb="update",
    body=body_of(PairDecision),
    answer=ShownPerson,
    answers={200: "The person who has the login.", 409: "The contact belongs to another login."},
)
def decide_pair(call: Call) -> Response:
    decision: PairDecision = call.body
    writing.require_right(call, "contacts:update")
    writing.require_right(call, "users:read")
    user = call.ask(users.get, decision.login)
    if user is None or user.is_tool:
        raise InputError.not_found("login", decision.login, "a login that canopsis people list shows")
    USERS.allow(call, None, call.ask(accounts.get, user.name))
    record = next((record for record in read_visible(call) if record.contact and record.id == decision.contact), None)
    if record is None or record.contact is None:
        raise InputError.not_found("contact", decision.contact, "a contact that canopsis people list shows")

    is_linked = record.user is not None or record.main is not None
    is_theirs = is_linked and record.contact.user_name == user.name
    if is_linked and decision.same != is_theirs:
        detail = f"{record.label} has the login {record.contact.user_name}. First change the contact's field user."
        raise RequestError(409, detail, {"field": "contact", "value": decision.contact})
    call.changes["before"] = show_person(call, record)
    if decision.same:
        writing.join(call, record.id, user.name)
    else:
        call.ask(people.mark_distinct, user.name, record.id)
    person = next(own for own in read_visible(call) if own.user and own.user.name == user.name)
    return one(_show_saved(call, person.id))


def _find_in_path(call: Call) -> PersonRecord:
    return find_person(call, call.path["person_id"])


def _show_saved(call: Call, person_id: str) -> ShownPerson:
    record = next((record for record in call.ask(people.read_all) if record.id == person_id), None)
    if record is None:
        raise RequestError(409, "Another request has just changed this person. Reload the list.")
    shown = call.changes["after"] = show_person(call, record)
    return shown
