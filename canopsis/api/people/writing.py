"""Changes a person. The contact and the login are each written by their own resource, with its rights and checks."""

from dataclasses import replace
from typing import Any, cast

import msgspec
from msgspec import UNSET, structs

from canopsis.api.access.users_routes import USERS, UserAccount
from canopsis.api.auth import Identity
from canopsis.api.http.call import Call
from canopsis.api.on_call.contacts_routes import CONTACTS, build_contact, link_contact
from canopsis.api.people.bodies import LoginChange, PersonChange
from canopsis.api.references.replacement import draft_replacement, replace_everywhere
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.on_call.addresses import ADDRESS
from canopsis.core.on_call.contact import Contact
from canopsis.core.people.names import make_id, may_be_same_name, split_name
from canopsis.core.people.profile import Profile, has_mail, list_mails, move_mail
from canopsis.core.references.fields import CONTACT
from canopsis.errors import InputError, RequestError
from canopsis.store import inactive_contacts, people, user_contacts
from canopsis.store.access import accounts, users
from canopsis.store.people import PersonRecord

_DEFAULT_ROLES = ["operator"]


def require_right(call: Call, right: str) -> None:
    """Raise RequestError (403) unless the caller has a right without a scope."""
    if call.site.roles.scope(cast(Identity, call.identity), right) is not None:
        detail = f"this needs the right {right} from a role without a scope"
        raise RequestError(403, detail, {"field": "perimeter", "allowed": f"{right} without a scope"})


def find_same_person(records: list[PersonRecord], profile: Profile) -> PersonRecord | None:
    """Return the person in the list whom a new entry certainly repeats."""
    if not profile.mail:
        return None
    same = [record for record in records if record.is_person and _has_profile(record, profile)]
    # If an unlinked contact and a login both match, use the contact, so that no third record is created.
    paged = [record for record in same if record.contact is not None]
    if paged:
        return min(paged, key=lambda record: record.user is None)
    sharing = [record for record in records if record.profile.mail.casefold() == profile.mail.casefold()]
    if len(same) == len(sharing) == 1 and same[0].user and same[0].user.as_login().is_mail_verified:
        return same[0]
    return None


def _has_profile(record: PersonRecord, profile: Profile) -> bool:
    is_own_mail = record.profile.mail.casefold() == profile.mail.casefold()
    has_address = is_own_mail or (record.contact is not None and has_mail(record.contact, profile.mail))
    return has_address and may_be_same_name(record.profile.name, profile.name)


def has_similar_login(records: list[PersonRecord], profile: Profile) -> bool:
    """Whether a login without a contact has this address or name, so that a new login might be a duplicate."""
    logins = [record.profile for record in records if record.contact is None]
    words = sorted(split_name(profile.name))
    return any(
        (profile.mail and login.mail.casefold() == profile.mail.casefold())
        or (words and sorted(split_name(login.name)) == words)
        for login in logins
    )


def build_record(call: Call, profile: Profile) -> PersonRecord:
    """Return the record of somebody who is not stored yet."""
    return PersonRecord(make_id(profile.name, profile.mail, call.ask(people.list_taken_ids)))


def save(call: Call, record: PersonRecord, change: PersonChange, *, needs_contact: bool = False) -> str:
    """Change a person's contact and login, and return the person's id. Both are checked before either is written."""
    name = record.profile.name if change.name is UNSET else change.name.strip()
    profile = Profile(name, record.profile.mail if change.mail is UNSET else change.mail)
    stored_contact = call.ask(CONTACTS.thing.get, record.contact.id) if record.contact else None
    stored_account = call.ask(accounts.get, record.user.name) if record.user else None

    account = _build_account(call, record, change, profile)
    if account is not None:
        require_right(call, "users:update" if stored_account else "users:create")
        USERS.check(call, account, stored_account)

    contact = _build_contact(call, record, change, profile, needs_contact=needs_contact)
    if contact is not None and account is not None and record.user is None:
        contact = structs.replace(contact, user=account.id)
    if contact == record.contact:
        contact = None
    if contact is not None:
        require_right(call, "contacts:update" if stored_contact else "contacts:create")
        contact = CONTACTS.read(call, msgspec.to_builtins(contact), stored_contact)
        CONTACTS.check(call, contact, stored_contact)

    call.stop_if_preview(lambda: _draft_person(call, contact, account))
    # The contact comes first, because a change of the login is passed on to it and would outdate its revision.
    inner = replace(call, changes={})
    if contact is not None:
        CONTACTS.store(inner, contact, stored_contact["rev"] if stored_contact else 0, stored_contact)
    if account is not None:
        USERS.store(inner, account, None if stored_account else 0, stored_account)
    if contact is not None:
        return contact.id
    return account.id if account is not None and record.contact is None and record.user is None else record.id


def _draft_person(call: Call, contact: Contact | None, account: UserAccount | None) -> ConfigDraft:
    of_contact = CONTACTS.build_draft(call, [contact] if contact else [])
    return ConfigDraft.combine([of_contact, USERS.build_draft(call, [account] if account else [])])


def _build_contact(
    call: Call, record: PersonRecord, change: PersonChange, profile: Profile, *, needs_contact: bool
) -> Contact | None:
    """Return the contact as it should be, or None if the person needs none."""
    settings = {name: value for name in ("timezone", "phone") if (value := getattr(change, name)) is not UNSET}
    contact = record.contact
    if contact is None:
        if not needs_contact and not any(settings.values()):
            return None
        if not ADDRESS.fullmatch(profile.mail):
            raise InputError.missing("mail", profile.mail, "a mail address, so that this person can be paged")
        if record.user is None:
            return Contact(id=record.id, name=profile.name, to=[profile.mail], **settings)
        contact = build_contact(call, record.user)
        return structs.replace(contact, name=profile.name, to=[profile.mail], **settings)

    if change.name is not UNSET:
        settings["name"] = profile.name
    if change.mail is not UNSET and profile.mail != record.profile.mail:
        if not profile.mail:
            raise InputError.missing("mail", "", "a mail address, or remove it from the addresses of the contact")
        contact = move_mail(contact, record.profile.mail, profile.mail)
        if not list_mails(contact):
            contact = structs.replace(contact, to=[*contact.to, profile.mail])
    return structs.replace(contact, **settings)


def _build_account(call: Call, record: PersonRecord, change: PersonChange, profile: Profile) -> UserAccount | None:
    """Return the login as it should be, or None if it needs no write of its own."""
    user, login = record.user, change.login
    if user is None:
        return None if login is None else _build_new_account(call, record, login, profile)

    if login is not None and login.id not in ("", user.name):
        raise InputError("login.id", login.id, user.name, problem="a login cannot be renamed")
    fields: dict[str, Any] = dict(USERS.written(accounts.facts_of(user)))
    wanted = fields | _list_changes(login or LoginChange())
    if change.name is not UNSET:
        wanted["full_name"] = profile.name
    if change.mail is not UNSET:
        wanted["mail"] = profile.mail
    # The contact passes its changes on, so that they need no right to edit users.
    is_passed_on = (
        login is None
        and record.contact is not None
        and user.mail in ("", record.profile.mail)
        and call.site.roles.reach(cast(Identity, call.identity), "users:update") is not None
    )
    if wanted == fields or is_passed_on:
        return None
    if "password" in wanted and user.source != "local":
        problem = f"the provider {user.source} manages this password"
        raise InputError("login.password", "", "no password", problem=problem, advice="Change it there")
    return USERS.read(call, wanted, accounts.facts_of(user))


def _build_new_account(call: Call, record: PersonRecord, login: LoginChange, profile: Profile) -> UserAccount:
    if record.main is not None:
        raise InputError("login", record.id, record.main.id, problem="{value} is a further contact of a login")
    name = login.id or (record.contact.user_name if record.contact else record.id)
    require_right(call, "users:create")
    is_meant_for_another = any(contact.id != record.id for contact in call.ask(user_contacts.of_user, name))
    if is_meant_for_another or call.ask(users.get, name) is not None:
        advice = "Choose another name. If it is the same person, join them with canopsis people join"
        raise InputError("login.id", name, "an unused name", problem="{value} is already in use", advice=advice)
    fields = {"id": name, "full_name": profile.name, "mail": profile.mail, "roles": _DEFAULT_ROLES}
    try:
        return USERS.read(call, fields | _list_changes(login), None)
    except InputError as error:
        raise error.at(f"login.{error.field}") from None


def _list_changes(login: LoginChange) -> dict[str, Any]:
    changes = {"roles": login.roles, "enabled": login.enabled, "password": login.password or UNSET}
    return {name: value for name, value in changes.items() if value is not UNSET}


def disable_login(call: Call, record: PersonRecord) -> None:
    if record.user is not None:
        save(call, record, PersonChange(login=LoginChange(enabled=False)))


def draft_departure(call: Call, record: PersonRecord, replacement: str) -> ConfigDraft:
    """Describe what letting a person go would write. Raises InputError if they would be deleted while in use."""
    drafts = [USERS.build_draft(call, deleted=[record.user.name])] if record.user else []
    for contact in _list_contacts(call, record):
        if replacement:
            drafts.append(draft_replacement(call, CONTACT, contact.id, replacement))
        elif record.user is None:
            CONTACTS.check(call, None, call.ask(CONTACTS.thing.get, contact.id))
    return ConfigDraft.combine(drafts)


def hand_over(call: Call, record: PersonRecord, replacement: str) -> None:
    """Put another contact in every place that names this person."""
    for contact in _list_contacts(call, record):
        replace_everywhere(replace(call, changes={}), CONTACT, contact.id, replacement)


def delete(call: Call, record: PersonRecord) -> list[str]:
    """Delete a person's contacts and login, and return warnings. Raises InputError while something names them."""
    contacts = [call.ask(CONTACTS.thing.get, contact.id) for contact in _list_contacts(call, record)]
    for stored in contacts:
        require_right(call, "contacts:delete")
        CONTACTS.check(call, None, stored)

    call.stop_if_preview(lambda: draft_departure(call, record, ""))
    warnings = []
    if record.user is not None and (account := call.ask(accounts.get, record.user.name)):
        require_right(call, "users:delete")
        USERS.check(call, None, account)
        call.ask(USERS.delete, account["id"], None)
        warnings = accounts.describe_cut_off(account)
    for stored in filter(None, contacts):
        call.ask(CONTACTS.delete, stored["id"], None)
    return warnings


def _list_contacts(call: Call, record: PersonRecord) -> list[Contact]:
    if record.user is not None:
        return call.ask(user_contacts.of_user, record.user.name)
    return [record.contact] if record.contact else []


def join(call: Call, contact_id: str, login: str) -> None:
    """Make a contact and a login one person.

    If the login already has a contact, one of the two takes the other's places and addresses. The other is kept,
    because files and hosts may name it.
    """
    inner = replace(call, changes={})
    earlier = call.ask(user_contacts.of_user, login)
    for name in dict.fromkeys([*(contact.id for contact in earlier[:1]), contact_id]):
        link_contact(inner, name, login)

    main, *further = call.ask(user_contacts.of_user, login)
    for other in further:
        if contact_id in (other.id, main.id):
            _merge(inner, other, into=main.id)


def _merge(call: Call, other: Contact, *, into: str) -> None:
    stored = call.ask(CONTACTS.thing.get, into)
    if stored is None:
        return
    main = CONTACTS.read(call, CONTACTS.written(stored), stored)
    own_channels = [channel for channel in other.channels if ":" not in channel.to]
    merged = structs.replace(
        main,
        to=list(dict.fromkeys([*main.to, *(address for address in other.to if ":" not in address)])),
        phone=main.phone or other.phone,
        timezone=main.timezone or other.timezone,
        channels=main.channels or own_channels,
    )
    CONTACTS.store(call, CONTACTS.read(call, msgspec.to_builtins(merged), stored), stored["rev"], stored)
    # A contact that is not paged cannot take over.
    if into not in call.ask(inactive_contacts.find_ids):
        replace_everywhere(call, CONTACT, other.id, into)
