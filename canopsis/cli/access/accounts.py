"""Change users directly in the database, with an audit entry for each change."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from http import HTTPStatus
from urllib.parse import quote

from canopsis.api.auth.permissions import own_roles
from canopsis.cli.access.audit_trail import entry, operator
from canopsis.cli.common import DONE, own_prefix, say, show_json
from canopsis.core.rules.role import SHIPPED
from canopsis.errors import InputError
from canopsis.ops import settings
from canopsis.store.access import audit, sessions, users
from canopsis.store.access.accounts import facts_of
from canopsis.store.access.users import User
from canopsis.store.mongo import client
from canopsis.store.mongo.client import Store


@dataclass(frozen=True, slots=True)
class Accounts:
    """The users of a site, as ``author`` changes them."""

    db: Store
    author: str

    def change(self, name: str, wanted: Callable[[User | None], User | None]) -> bool:
        """Make of a user what ``wanted`` returns; False when they are that. Raises what ``users.change`` does."""
        old = users.get(self.db, name)
        new = wanted(old)
        if new == old:
            return False
        deed = "create" if old is None else "delete" if new is None else "update"
        begun = entry(self.author, f"users:{deed}", _path(name))
        audit.add(self.db, begun)
        try:
            users.change(self.db, name, wanted)
        except InputError as error:
            audit.conclude(self.db, begun.id, int(HTTPStatus.BAD_REQUEST), str(error), {})
            raise
        facts = {"before": old and facts_of(old), "after": new and facts_of(new)}
        audit.conclude(self.db, begun.id, int(HTTPStatus.OK), "", facts)
        return True

    def existing(self, name: str) -> User:
        """Return a user. Raises InputError naming all there are, StoreError."""
        user = users.get(self.db, name)
        if user is None:
            there = ", ".join(each.name for each in users.listing(self.db)) or "(no users yet)"
            raise InputError("NAME", name, there)
        return user

    def demand_roles(self, roles: Sequence[str]) -> None:
        """Raise InputError for a role that there is not; StoreError."""
        there = [*SHIPPED, *sorted(own_roles(self.db))]
        for role in roles:
            if role not in there:
                raise InputError("--role", role, ", ".join(there))

    def logout(self, name: str) -> bool:
        """End all sessions of a user; False when there was none. Raises StoreError."""
        if not sessions.end(self.db, name):
            return False
        done = entry(self.author, "sessions:delete", _path(name))
        done.status = int(HTTPStatus.OK)
        audit.add(self.db, done)
        return True


def perform(args: argparse.Namespace) -> int:
    """Do what the verb of a command does to the users of this site; return its exit code.

    Raises SiteError for who may not change them.
    """
    author = operator()
    verb: Callable[[Accounts, argparse.Namespace], None] = args.run
    with client.opened(settings.storage(own_prefix(), "engines")) as db:
        verb(Accounts(db, author), args)
    return DONE


def _path(name: str) -> str:
    return f"/api/v1/users/{quote(name, safe='')}"


def tell(args: argparse.Namespace, name: str, *, changed: bool) -> None:
    """Say whether a user was changed."""
    if args.json:
        show_json({"user": name, "changed": changed})
    else:
        say(f"{name}: {'changed' if changed else 'unchanged'}")
