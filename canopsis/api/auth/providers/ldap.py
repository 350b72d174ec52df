"""Login by LDAP: looks up the user and their groups."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import ClassVar

from ldap3 import NO_ATTRIBUTES
from ldap3.utils.conv import escape_bytes, escape_filter_chars
from ldap3.utils.dn import escape_rdn, parse_dn

from canopsis.api.auth import Parts, PasswordChecker
from canopsis.api.auth.external_users import Accounts, Asking, Person
from canopsis.api.auth.providers.ldap_connection import Directory, Entry, Reader
from canopsis.api.login_settings import NAME, LdapSettings
from canopsis.core.health import Server
from canopsis.errors import LoginServerError
from canopsis.store.access.users import User

IDS = ("entryUUID", "objectGUID", "ipaUniqueID", "nsUniqueId")
"""Attributes that stay with a person, whatever their name and place become; the first that there is counts."""

_PRIMARY = ("objectSid", "primaryGroupID")
"""Attributes that tell the primary group of somebody in Active Directory: neither ``memberOf`` nor ``member`` does."""

_ANYTHING = "(objectClass=*)"

MOST_GROUPS = 500
"""Groups of one person that are looked at."""


class Ldap(PasswordChecker):
    """The provider ``ldap``."""

    source: ClassVar[str] = "ldap"

    def __init__(self, settings: LdapSettings, accounts: Accounts) -> None:
        self._settings = settings
        self._accounts = accounts
        self._directory = Directory(settings)
        self._asking = Asking(self.source)

    def check(self, name: str, password: str, known: User | None) -> User | None:  # noqa: ARG002 - the directory knows
        """Return whose name and password these are."""
        # A directory takes a name without a password for nobody in particular, and lets nobody in.
        if not name or not password or "\0" in name + password:
            return None
        with self._asking.place():
            person = self._person(name, password)
        return self._accounts.of(person) if person else None

    def server(self) -> Server:
        """Return which servers answer; the search account is tried, where there is one."""
        hosts = self._settings.servers
        missing = self._directory.away()
        if len(missing) == len(hosts):
            return Server(self.source, hosts, error="; ".join(missing.values()))
        try:
            if not self._settings.user_dn:
                self._demand_base()
        except LoginServerError as error:
            return Server(self.source, hosts, error=str(error))
        return Server(self.source, hosts, away=missing)

    def _person(self, name: str, password: str) -> Person | None:
        """Return who has a name and a password, None when they are wrong. Raises LoginServerError."""
        if self._settings.user_dn:
            dn = self._settings.user_dn.replace(NAME, escape_rdn(name))
            with self._directory.bound(dn, password) as own:
                found = own.find(dn, self._settings.filter, self._wanted, below=False) if own else []
                return self._known(own, found[0], name) if own and found else None
        with self._searching() as reader:
            found = self._meant(reader, name)
            if len(found) != 1:
                return None
            with self._directory.bound(found[0].dn, password) as own:
                return self._known(reader, found[0], name) if own else None

    def _meant(self, reader: Reader, typed: str) -> list[Entry]:
        """Return whom a typed name may mean. People of Active Directory also type name@domain."""
        attribute, whole = self._settings.name, escape_filter_chars(typed)
        name, _, domain = typed.rpartition("@")
        if not name:
            return self._named(reader, f"({attribute}={whole})")
        found = self._named(reader, f"(|({attribute}={whole})(userPrincipalName={whole}))")
        if not found and domain.casefold() == ".".join(_domain(self._settings.base)).casefold():
            # Accounts without a principal name of their own have this one.
            return self._named(reader, f"({attribute}={escape_filter_chars(name)})")
        return found

    def _named(self, reader: Reader, condition: str) -> list[Entry]:
        return reader.find(self._settings.base, f"(&{condition}{self._settings.filter})", self._wanted)

    @contextmanager
    def _searching(self) -> Iterator[Reader]:
        """Give a connection that may search people. Raises LoginServerError."""
        with self._directory.bound(self._settings.bind_dn, self._settings.bind_password) as reader:
            if reader is None:
                raise LoginServerError(f"it rejects bind_dn ({self._settings.bind_dn or 'anonymous'})")
            yield reader

    def _demand_base(self) -> None:
        """Raise LoginServerError unless people can be searched."""
        base = self._settings.base
        with self._searching() as reader:
            if not reader.find(base, _ANYTHING, (NO_ATTRIBUTES,), below=False):
                raise LoginServerError(f"there is no base {base}, or bind_dn may not read it")

    def _known(self, reader: Reader, entry: Entry, typed: str) -> Person:
        """Return the person of an entry, whose name was ``typed``."""
        names = entry.texts(self._settings.name) or [typed]
        name = next((each for each in names if each.casefold() == typed.casefold()), names[0])
        subject = next((entry.attributes[each.lower()][0].hex() for each in IDS if entry.texts(each)), entry.dn)
        groups = frozenset(self._groups(reader, entry, name))
        mail, full_name = entry.text(self._settings.mail), entry.text(self._settings.full_name)
        return Person(self.source, subject, name, groups, full_name, mail)

    def _groups(self, reader: Reader, entry: Entry, name: str) -> Iterator[str]:
        """Yield the DNs and the names of the groups that an entry is in, also by way of other groups.

        Some directories note with a group who is in it, some with a person in which groups they are: both are read.
        """
        seen: set[str] = set()
        inner, also = [entry], f"(memberUid={escape_filter_chars(name)})"
        for _ in range(self._settings.group_depth):
            outer = {each.dn.casefold(): each for each in self._around(reader, inner, also)}
            inner, also = [group for dn, group in outer.items() if dn not in seen][: MOST_GROUPS - len(seen)], ""
            seen.update(each.dn.casefold() for each in inner)
            for group in inner:
                yield from (group.dn, *(group.texts("cn") or [parse_dn(group.dn)[0][1]]))
            if not inner:
                return

    def _around(self, reader: Reader, inner: Sequence[Entry], also: str) -> Iterator[Entry]:
        """Yield the groups in which one of ``inner`` is itself."""
        wanted = ("cn", "memberOf")
        members = "".join(_member(each.dn) for each in inner)
        yield from reader.find(self._settings.group_base or self._settings.base, f"(|{members}{also})", wanted)
        for dn in dict.fromkeys(dn for each in inner for dn in each.texts("memberOf")):
            yield from reader.find(dn, _ANYTHING, wanted, below=False) or [Entry(dn, {})]
        for each in inner:
            if sid := _primary_group(each):
                root = ",".join(f"dc={label}" for label in _domain(each.dn))
                yield from reader.find(root, f"(objectSid={escape_bytes(sid)})", wanted)

    @property
    def _wanted(self) -> Sequence[str]:
        return (self._settings.name, self._settings.full_name, self._settings.mail, "memberOf", *_PRIMARY, *IDS)


def _member(dn: str) -> str:
    escaped = escape_filter_chars(dn)
    return f"(member={escaped})(uniqueMember={escaped})"


def _domain(dn: str) -> list[str]:
    """Return the labels of the domain that a DN is in."""
    return [value for name, value, _ in parse_dn(dn) if name.lower() == "dc"]


def _primary_group(entry: Entry) -> bytes:
    """Return the SID of the primary group of an entry, empty for none.

    It is of the same domain: only the number at the end differs, four bytes with the lowest first.
    """
    own, number = (next(iter(entry.attributes.get(each.lower(), ())), b"") for each in _PRIMARY)
    return own[:-4] + int(number).to_bytes(4, "little") if own and number else b""


def login(parts: Parts) -> Ldap:
    """Return the way to log in of an application."""
    settings = parts.settings.login(LdapSettings)
    return Ldap(settings, Accounts(parts.database, settings))
