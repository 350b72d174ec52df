"""Login by CAS (Central Authentication Service), protocol versions 2 and 3."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import ClassVar
from urllib.parse import urlencode
from xml.etree.ElementTree import Element, ParseError

from defusedxml import DefusedXmlException
from defusedxml.ElementTree import fromstring

from canopsis.api.auth import Parts, RedirectLogin, unauthorized
from canopsis.api.auth.external_users import Accounts, Asking, Person
from canopsis.api.auth.providers.fetch import fetch
from canopsis.api.login_settings import CasSettings
from canopsis.core.health import Server
from canopsis.errors import LoginServerError
from canopsis.http_client import host_of
from canopsis.store.access.users import User

_SPACE = "{http://www.yale.edu/tp/cas}"
_VALIDATE = {"2": "serviceValidate", "3": "p3/serviceValidate"}

_ENDED = re.compile(r"<(?:\w+:)?SessionIndex>\s*([!-;=-~]+)\s*</")
"""The ticket in what the server sends once somebody logs out there. Anybody may send it: it is not parsed as XML."""


class Cas(RedirectLogin):
    """The provider ``cas``. A ticket is good for one service: our own address, and the state of the one who left."""

    source: ClassVar[str] = "cas"

    def __init__(self, settings: CasSettings, accounts: Accounts) -> None:
        self._settings = settings
        self._accounts = accounts
        self._asking = Asking(self.source)

    def leave(self, callback: str, state: str) -> tuple[str, Mapping[str, str]]:
        """Return the page to log in at."""
        service = f"{callback}?{urlencode({'state': state})}"
        return f"{self._settings.url}/login?{urlencode({'service': service})}", {"service": service}

    def arrive(self, callback: str, given: Mapping[str, str], kept: Mapping[str, str]) -> User:  # noqa: ARG002
        """Return whose ticket was given."""
        ticket = given.get("ticket", "")
        if not ticket:
            raise unauthorized("the CAS server sent no ticket")
        query = urlencode({"service": kept["service"], "ticket": ticket})
        with self._asking.place():
            answer = fetch(f"{self._settings.url}/{_VALIDATE[self._settings.version]}?{query}", self._settings)
            person = self._person(_parsed(answer.demanded().data))
        if person is None:
            raise unauthorized("the CAS server does not know this ticket: log in again")
        return self._accounts.of(person)

    def login_of(self, given: Mapping[str, str]) -> str:
        """Return the ticket."""
        return given["ticket"]

    def ended(self, told: str) -> str:
        """Return the ticket whose login is over."""
        found = _ENDED.search(told)
        return found[1] if found else ""

    def server(self) -> Server:
        """Return whether the server answers."""
        hosts = (host_of(self._settings.url),)
        try:
            fetch(f"{self._settings.url}/login", self._settings)
        except LoginServerError as error:
            return Server(self.source, hosts, error=str(error))
        return Server(self.source, hosts)

    def _person(self, answer: Element) -> Person | None:
        """Return whom the server names, None where it names nobody."""
        success = answer.find(f"{_SPACE}authenticationSuccess")
        name = "" if success is None else (success.findtext(f"{_SPACE}user") or "").strip()
        if success is None or not name:
            return None
        told: dict[str, list[str]] = {}
        for each in success.iterfind(f"{_SPACE}attributes/*"):
            told.setdefault(each.tag.rpartition("}")[2], []).append((each.text or "").strip())
        full_name, mail = (next(iter(told.get(key, ())), "") for key in (self._settings.full_name, self._settings.mail))
        return Person(self.source, name, name, frozenset(told.get(self._settings.groups, ())), full_name, mail)


def _parsed(data: bytes) -> Element:
    """Return an answer; one with entities or a DTD is none. Raises LoginServerError."""
    try:
        found: Element = fromstring(data, forbid_dtd=True)
    except (ParseError, DefusedXmlException, ValueError) as error:
        raise LoginServerError(f"the CAS server returned invalid XML: {error}") from error
    return found


def login(parts: Parts) -> Cas:
    """Return the way to log in of an application."""
    settings = parts.settings.login(CasSettings)
    return Cas(settings, Accounts(parts.database, settings))
