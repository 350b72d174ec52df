"""Change users directly in the database, with an audit entry for each change."""

import argparse
import time
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from urllib.parse import quote

from canopsis.cli.audit_trail import entry, operator
from canopsis.cli.common import DONE, own_prefix, print_line, show_json
from canopsis.core.references.check import ReferenceCheck
from canopsis.core.references.fields import ROLE
from canopsis.core.references.names import Names
from canopsis.core.subject import entity_label
from canopsis.errors import InputError
from canopsis.ops.config_files import settings
from canopsis.store.access import audit, revoked_keys, sessions, source_owners, users
from canopsis.store.access.accounts import facts_of
from canopsis.store.access.users import User
from canopsis.store.mongo import client
from canopsis.store.mongo.client import Store
from canopsis.store.references import read_items


@dataclass(frozen=True, slots=True)
class Accounts:
    """Changes users in the database, and records each change in the audit trail under the name ``author``."""

    db: Store
    author: str

    def change(self, name: str, update: Callable[[User | None], User | None]) -> bool:
        """Create, update or delete a user, and return whether anything changed. Raises InputError, StoreError.

        ``update`` receives the current user and returns the desired one. None stands for no user.
        """
        old = users.get(self.db, name)
        new = update(old)
        if new == old:
            return False
        action = "create" if old is None else "delete" if new is None else "update"
        audit_entry = entry(self.author, f"users:{action}", _path(name))
        audit.add(self.db, audit_entry)
        try:
            users.change(self.db, name, update)
        except InputError as error:
            audit.conclude(self.db, audit_entry.id, int(HTTPStatus.BAD_REQUEST), str(error), {})
            raise
        facts = {"before": old and facts_of(old), "after": new and facts_of(new)}
        audit.conclude(self.db, audit_entry.id, int(HTTPStatus.OK), "", facts)
        return True

    def existing(self, name: str) -> User:
        """Return a user by name. Raises StoreError, or InputError with the list of users if the name is unknown."""
        user = users.get(self.db, name)
        if user is None:
            available = ", ".join(user.name for user in users.listing(self.db)) or "(no users yet)"
            problem = "there is no user {value}"
            raise InputError("NAME", name, available, problem=problem, advice=f"Choose an existing one: {available}")
        return user

    def resolve_roles(self, roles: Sequence[str]) -> list[str]:
        """Return the ids of the roles, which may be written in any letter case. Raises InputError, StoreError."""
        references = ReferenceCheck(Names(partial(read_items, self.db)), time.time())
        return [references.resolve_id(ROLE, role, "--role") for role in roles]

    def assign_sources(self, tool: str, source_ids: Collection[str]) -> None:
        """Replace the sources of a tool. Raises StoreError."""
        source_owners.assign(self.db, tool, source_ids)
        done = entry(self.author, "users:update", f"/api/v1/tools/{quote(tool, safe='')}")
        done.status, done.after = int(HTTPStatus.OK), {"sources": sorted(map(entity_label, source_ids))}
        audit.add(self.db, done)

    def ignore_revoked_key(self, revocation_id: str) -> None:
        """Stop the alarms for posts with a revoked key. Raises StoreError."""
        revoked_keys.ignore(self.db, revocation_id)
        done = entry(self.author, "users:update", f"/api/v1/revoked-keys/{revocation_id}")
        done.status = int(HTTPStatus.OK)
        audit.add(self.db, done)

    def logout(self, name: str) -> bool:
        """End all sessions of a user, and return whether there were any. Raises StoreError."""
        if not sessions.end(self.db, name):
            return False
        done = entry(self.author, "sessions:delete", _path(name))
        done.status = int(HTTPStatus.OK)
        audit.add(self.db, done)
        return True


def run_account_command(args: argparse.Namespace) -> int:
    """Open the database, run the selected ``user`` or ``key`` sub-command, and return the exit code.

    Raises SiteError if the operating system user is not allowed to manage this site.
    """
    author = operator()
    verb: Callable[[Accounts, argparse.Namespace], None] = args.run
    with client.opened(settings.storage(own_prefix(), "engines")) as db:
        verb(Accounts(db, author), args)
    return DONE


def _path(name: str) -> str:
    return f"/api/v1/users/{quote(name, safe='')}"


def report_change(args: argparse.Namespace, name: str, *, changed: bool) -> None:
    """Print whether a user was changed, as text or as JSON."""
    if args.json:
        show_json({"user": name, "changed": changed})
    else:
        print_line(f"{name}: {'changed' if changed else 'unchanged'}")
