"""``canopsis user``: list and change users."""

import argparse
import re
import time
from collections.abc import Sequence
from datetime import datetime

import msgspec

from canopsis.api.auth.passwords import hash_password, verify
from canopsis.api.auth.providers.authkey import digest
from canopsis.cli.accounts import Accounts, report_change, run_account_command
from canopsis.cli.common import command, parser, print_line, print_progress, read_secret, show_json, table
from canopsis.cli.key import make_key, revoke_key
from canopsis.core import role
from canopsis.core.health import inactive_contact_warning
from canopsis.errors import InputError
from canopsis.store import inactive_contacts, people
from canopsis.store.access import accounts, users
from canopsis.store.access.accounts import facts_of
from canopsis.store.access.users import DEFAULT_KEY_NAME, MAX_USER_NAME_LENGTH, NAME, NAMES, AuthKey, User
from canopsis.store.attendance import read_usable
from canopsis.store.mongo.operations import Document

EXAMPLES = """
canopsis user list
canopsis user ensure alice --role operator --password-file alice.pw     - reads standard input
canopsis user ensure bob --role reader --role web-team      several roles; see canopsis role
canopsis user ensure nagios --authkey-file nagios.key       choose the secret of a key
canopsis user logout alice                    end her sessions in every browser
canopsis user disable alice
canopsis user delete alice
canopsis key make alice                       create an API key
"""

MIN_KEY, MAX_KEY = 16, 256


@command
def main(argv: Sequence[str] | None = None) -> int:
    return run_account_command(_parse(argv))


def _parse(argv: Sequence[str] | None) -> argparse.Namespace:
    parse = parser("canopsis user", "List or change the users of the API.", EXAMPLES)
    verbs = parse.add_subparsers(dest="verb", required=True, metavar="VERB")
    listing = verbs.add_parser("list", help="list users")
    ensure = verbs.add_parser("ensure", help="create or change a user")
    ensure.add_argument(
        "--role", dest="roles", action="append", help="a role; may be repeated (a user without roles has no rights)"
    )
    ensure.add_argument("--full-name", metavar="TEXT", help="the person's name, or the account's purpose")
    ensure.add_argument("--mail", metavar="ADDRESS", help="the mail address")
    ensure.add_argument("--password-file", metavar="FILE", help="a file whose first line is the password")
    ensure.add_argument("--authkey-file", metavar="FILE", help="a file whose first line is the key")
    ensure.add_argument(
        "--name", dest="key_name", default=DEFAULT_KEY_NAME, help="name of the key (default: %(default)s)"
    )
    enable = verbs.add_parser("enable", help="allow a user to log in again")
    disable = verbs.add_parser("disable", help="stop a user from logging in and from being notified")
    logout = verbs.add_parser("logout", help="end all sessions of a user")
    delete = verbs.add_parser("delete", help="delete a user")
    make = verbs.add_parser("key", help="same as canopsis key make; with --revoke, canopsis key revoke")
    make.add_argument("--name", default=DEFAULT_KEY_NAME, help="name of the key (default: %(default)s)")
    make.add_argument("--revoke", action="store_true", help="revoke the key")
    make.set_defaults(role=None, lasts=None, state_scale=None)
    changes = (
        (ensure, _ensure),
        (enable, _enable),
        (disable, _disable),
        (logout, _logout),
        (delete, _delete),
        (make, _key),
    )
    for verb, run in ((listing, _list), *changes):
        verb.set_defaults(run=run)
        if verb is not listing:
            verb.add_argument("user", metavar="NAME")
        verb.add_argument("--json", action="store_true", help="print JSON")
    return parse.parse_args(argv)


def _list(site: Accounts, args: argparse.Namespace) -> None:
    listed = users.listing(site.db)
    if args.json:
        show_json([_show_user(user) for user in listed])
        return
    print_line(table(("NAME", "ROLES", "ENABLED", "PASSWORD", "KEYS"), map(_row, listed)))


def _row(user: User) -> tuple[str, ...]:
    keys = ", ".join(map(_limits, user.authkeys))
    return user.name, ", ".join(user.roles), _yes(user.enabled), _yes(user.password), keys


def _show_user(user: User) -> dict[str, object]:
    shown = [{"name": key.id, "role": key.role, "until": key.until} for key in user.authkeys]
    facts = facts_of(user)
    return (
        {"name": facts.pop("id"), "role": next(iter(user.roles), "")}
        | facts
        | {"keys": shown, "password": bool(user.password)}
    )


def _key(site: Accounts, args: argparse.Namespace) -> None:
    (revoke_key if args.revoke else make_key)(site, args)


def _limits(key: AuthKey) -> str:
    """Format an API key's name with its restrictions: its role and its expiry time."""
    limits: list[str] = [key.role] if key.role else []
    if key.until is not None:
        ended = "ended" if key.until <= time.time() else "until"
        limits.append(f"{ended} {datetime.fromtimestamp(key.until).astimezone():%Y-%m-%d %H:%M}")
    return f"{key.id} ({', '.join(limits)})" if limits else key.id


def _ensure(site: Accounts, args: argparse.Namespace) -> None:
    old = users.get(site.db, _name(args.user))
    if args.roles:
        args.roles = site.resolve_roles(args.roles)
    user = wanted(
        old or User(name=args.user),
        roles=args.roles,
        password=read_secret(args.password_file, "--password-file"),
        key=read_secret(args.authkey_file, "--authkey-file"),
        key_name=args.key_name,
    )
    profile = {"full_name": args.full_name, "mail": args.mail}
    user = msgspec.structs.replace(user, **{name: value for name, value in profile.items() if value is not None})
    report_change(args, user.name, changed=site.change(user.name, lambda _old: user))
    if not user.roles:
        print_progress(f"warning: {user.name} has no roles, and so no rights. Add one, such as --role reader.")
    for warning in role.describe_void_scopes(user.roles, read_usable(site.db, role.KIND)):
        print_progress(f"warning: {warning}")


def wanted(user: User, *, roles: Sequence[str] | None, password: str | None, key: str | None, key_name: str) -> User:
    """Return ``user`` with the given roles, password and API key. An argument of None keeps the current value.

    Raises InputError for a weak password or key.
    """
    if roles is not None:
        user = msgspec.structs.replace(user, roles=list(roles))
    if password is not None and not verify(user.password, password):
        user = msgspec.structs.replace(user, password=hash_password(password))
    return user if key is None else with_key(user, key_name, key)


def with_key(user: User, name: str, key: str) -> User:
    """Return ``user`` with the API key ``name`` added or replaced. Raises InputError for a short or invalid key."""
    if not MIN_KEY <= len(key) <= MAX_KEY or not key.isascii() or not key.isprintable() or " " in key:
        allowed = f"{MIN_KEY} to {MAX_KEY} ASCII letters, digits and punctuation marks"
        problem = f"the key ({len(key)} characters) is not valid"
        raise InputError("authkey", f"{len(key)} characters", allowed, problem=problem)
    old = next((stored for stored in user.authkeys if stored.id == name), AuthKey(name, sha256=""))
    if old.sha256 == digest(key):
        return user
    # A new secret keeps the key's role and state scale, and is valid for as long as the old one was.
    now = time.time()
    until = None if old.until is None else now + old.until - (old.created or now)
    return user.with_key(msgspec.structs.replace(old, sha256=digest(key), created=now, until=until))


def _enable(site: Accounts, args: argparse.Namespace) -> None:
    _switch(site, args, enabled=True)


def _disable(site: Accounts, args: argparse.Namespace) -> None:
    _switch(site, args, enabled=False)
    _warn_about_loss(site, args.user, accounts.get(site.db, args.user))


def _switch(site: Accounts, args: argparse.Namespace, *, enabled: bool) -> None:
    name = site.existing(args.user).name
    changed = site.change(name, lambda old: old and msgspec.structs.replace(old, enabled=enabled))
    report_change(args, name, changed=changed)


def _logout(site: Accounts, args: argparse.Namespace) -> None:
    report_change(args, args.user, changed=site.logout(site.existing(args.user).name))


def _delete(site: Accounts, args: argparse.Namespace) -> None:
    before = accounts.get(site.db, args.user)
    report_change(args, args.user, changed=site.change(args.user, lambda _old: None))
    _warn_about_loss(site, args.user, before)


def _warn_about_loss(site: Accounts, name: str, account: Document | None) -> None:
    for warning in people.describe_loss_of_login(site.db, account, time.time()) if account else ():
        print_progress(f"warning: {warning}")
    for contact in inactive_contacts.find_in_use(site.db, time.time()):
        if contact.user == name:
            print_progress(f"warning: {inactive_contact_warning(contact).text()}")


def _name(name: str) -> str:
    if len(name) > MAX_USER_NAME_LENGTH or not re.search(NAME, name):
        raise InputError("NAME", name, NAMES)
    return name


def _yes(value: object) -> str:
    return "yes" if value else "no"
