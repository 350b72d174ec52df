"""Finds people, and converts them for responses."""

from typing import cast

import msgspec

from canopsis.api.auth import Identity
from canopsis.api.http.call import Call
from canopsis.api.people.bodies import ShownLogin, ShownPerson
from canopsis.core.people.duties import describe_duties
from canopsis.core.people.names import split_name
from canopsis.errors import RequestError
from canopsis.store import inactive_contacts, people, user_contacts
from canopsis.store.access import accounts
from canopsis.store.mongo.operations import Document
from canopsis.store.people import PersonRecord


def may_read_logins(call: Call) -> bool:
    return call.site.roles.reach(cast(Identity, call.identity), "users:read") is None


def read_visible(call: Call) -> list[PersonRecord]:
    records = call.ask(people.read_all)
    return records if may_read_logins(call) else [record for record in records if record.contact is not None]


def find_person(call: Call, key: str) -> PersonRecord:
    """Return the person with this id, or else with this login, name or mail address. Raises RequestError (404, 409)."""
    records = read_visible(call)
    matches = (
        [record for record in records if record.id == key]
        or [record for record in records if record.user and record.user.name == key]
        or [record for record in records if key.casefold() in _list_keys(record)]
    )
    members = {"field": "person_id", "value": key}
    if not matches:
        raise RequestError(404, f"There is no person {key}. canopsis people list shows all.", members)
    if len(matches) > 1:
        candidates = ", ".join(record.id for record in matches)
        raise RequestError(409, f"{key} can mean several people. Use one of these ids: {candidates}.", members)
    return matches[0]


def _list_keys(record: PersonRecord) -> list[str]:
    own = [record.id] if record.main else [record.id, *record.profile, record.user.name if record.user else ""]
    return [key.casefold() for key in own if key]


def list_people(call: Call, search: str) -> list[ShownPerson]:
    words = split_name(search)
    inactive = call.ask(inactive_contacts.find_ids)
    logins = call.ask(accounts.read_all) if may_read_logins(call) else {}
    shown = []
    for record in read_visible(call):
        searched = " ".join(split_name(" ".join([*_list_keys(record), record.label])))
        if all(word in searched for word in words):
            account = logins.get(record.user.name) if record.user else None
            shown.append(_convert(record, account, is_inactive=record.id in inactive))
    return shown


def show_person(call: Call, record: PersonRecord) -> ShownPerson:
    """Return a person with their duties, and with warnings if they can no longer perform them."""
    account = call.ask(accounts.get, record.user.name) if record.user and may_read_logins(call) else None
    is_inactive = record.id in call.ask(inactive_contacts.find_ids)
    shown = _convert(record, account, is_inactive=is_inactive)
    if call.site.roles.reach(cast(Identity, call.identity), "on_call:read") is None or account is not None:
        further = call.ask(user_contacts.of_user, record.user.name)[1:] if record.user else []
        contact_ids = [contact.id for contact in (record.contact, *further) if contact is not None]
        shown.duties = call.ask(people.find_duties, contact_ids, call.now)
    if account is not None and not account["enabled"]:
        shown.warnings += accounts.describe_cut_off(account)
    elif account is not None:
        shown.warnings += call.site.roles.describe_void_scopes(account["roles"])
    if is_inactive:
        shown.warnings += describe_duties(record.label, shown.duties)
    return shown


def _convert(record: PersonRecord, account: Document | None, *, is_inactive: bool) -> ShownPerson:
    contact = record.contact
    # A login's name and address are not for those who may only read contacts.
    name, mail = (record if account else PersonRecord(record.id, contact)).profile
    shown = ShownPerson(
        id=record.id,
        name=name,
        mail=mail,
        is_person=record.is_person,
        part_of=record.main.id if record.main else "",
        paged=contact is not None and not is_inactive,
        login=msgspec.convert(account, ShownLogin) if account else None,
    )
    if contact is not None:
        shown.contact, shown.to, shown.timezone, shown.phone = contact.id, contact.to, contact.timezone, contact.phone
    if account and account["mail"] not in ("", mail):
        shown.warnings.append(f"The login has the address {account['mail']}, but pages go to {mail}.")
    return shown
