"""Replaces every reference to an item with a reference to another item of the same kind."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, cast

import msgspec

from canopsis.api.auth import Identity
from canopsis.api.config_as_code.sections import sections
from canopsis.api.http.call import Call
from canopsis.api.http.crud import Crud
from canopsis.api.rules.references import list_uses
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.on_call import absences
from canopsis.core.references.check import noun_of
from canopsis.core.references.dangling import HOSTS
from canopsis.core.references.documents import Reference, rewrite
from canopsis.core.references.fields import ROTA, TEAM
from canopsis.core.references.names import FORMER_NAMES, Names
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError, RequestError
from canopsis.store import rules
from canopsis.store.absences import ABSENCES
from canopsis.store.access import users
from canopsis.store.mongo.operations import Document
from canopsis.store.references import holders, respelling
from canopsis.store.references.names import KINDS_OF_FACTS
from canopsis.store.references.uses import Use, find_spellings


def replace_everywhere(call: Call, kind: str, old: str, new: str) -> list[Use]:
    """Change everything that names ``old``, and return it. Raises InputError, RequestError, StoreError.

    Each item passes the rights and checks of its own route before the first one is written.
    """
    replacement = _start_replacement(call, kind, old, new)
    uses = list_uses(call, kind, old)
    planned = [replacement.plan(use) for use in uses if use.kind in sections()]
    logins = [use.id for use in uses if use.kind == holders.USER]
    replacement.check_logins(logins)
    if any(use.kind == HOSTS for use in uses):
        _require_unscoped(call, "entities:update")

    call.stop_if_preview(lambda: draft_replacement(call, kind, old, new))
    call.changes.update(before=[], after=[])
    for crud, existing, changed in planned:
        stored = call.ask(crud.put, changed, call.user, existing["rev"])
        if stored is None:
            detail = f"The {crud.thing.noun} {existing['id']} has just changed. Retry to replace the rest."
            raise RequestError(409, detail)
        replacement.record(existing, stored)
    for login in logins:
        replacement.in_user(login)
    for use in uses:
        if use.kind == absences.KIND.name:
            replacement.in_absence(use.id)
    replacement.on_alarms()
    return uses


def draft_replacement(call: Call, kind: str, old: str, new: str) -> ConfigDraft:
    """Describe what ``replace_everywhere`` would write, as far as it matters for paging."""
    replacement = _start_replacement(call, kind, old, new)
    planned = (replacement.plan(use) for use in list_uses(call, kind, old) if use.kind in sections())
    drafts = [crud.build_draft(call, [changed]) for crud, _, changed in planned]
    successors = {(kind, old): replacement.new} if kind in KINDS_OF_FACTS else {}
    return ConfigDraft.combine([*drafts, ConfigDraft(successors=successors)])


def _start_replacement(call: Call, kind: str, old: str, new: str) -> _Replacement:
    new = call.references.resolve_id(kind, new, "replacement")
    if new == old:
        raise InputError("replacement", new, f"another {noun_of(kind)}")
    return _Replacement(call=call, names=call.references.names, kind=kind, old=old, new=new)


@dataclass(frozen=True)
class _Replacement:
    call: Call
    names: Names
    kind: str
    old: str
    new: str

    def plan(self, use: Use) -> tuple[Crud[Any, Any], Document, msgspec.Struct]:
        section = sections()[use.kind]
        authorized, crud = section.authorize(self.call, "PUT"), section.crud
        existing = crud.thing.find(replace(authorized, path={crud.thing.segment: use.id}))
        # A rota keeps its number of turns, so that nobody else's shifts move.
        changed = crud.parse_fields(self._rewrite(use.kind, crud.written(existing), keeps_repeats=use.kind == ROTA))
        crud.check(authorized, changed, existing)
        return crud, existing, changed

    def check_logins(self, logins: Sequence[str]) -> None:
        if logins:
            _require_unscoped(self.call, "users:update")
            self.call.site.roles.require_rights_of_user(self.call.identity, Identity(self.new, (self.new,), "session"))

    def record(self, before: Document, after: Document | None) -> None:
        """Add a changed item to the request's entry in the audit trail."""
        self.call.changes["before"].append(before)
        self.call.changes["after"].append(after)

    def in_user(self, login: str) -> None:
        def replace_role(user: users.User | None) -> users.User | None:
            return user and msgspec.convert(self._rewrite(holders.USER, msgspec.to_builtins(user)), users.User)

        before = self.call.ask(users.get, login)
        self.call.ask(users.change, login, replace_role)
        if before and (after := replace_role(before)):
            self.record({"id": login, "roles": before.roles}, {"id": login, "roles": after.roles})

    def in_absence(self, absence_id: str) -> None:
        if stored := self.call.ask(ABSENCES.get, absence_id):
            changed = parse(absences.Absence, self._rewrite(absences.KIND.name, rules.without_metadata(stored)))
            self.record(stored, self.call.ask(ABSENCES.put, changed, self.call.user, None))

    def on_alarms(self) -> None:
        """Hand over the hosts, and the labels that incoming alerts will go on carrying."""
        for fact, texts in self.call.ask(find_spellings, self.kind, self.old, self.names).items():
            self.call.ask(respelling.move_entities, fact, texts, self.new)
        if self.kind == TEAM:
            teams = self.names.of(TEAM)
            labels = [*teams.items[self.old].get(FORMER_NAMES, ()), teams.label(self.old), self.old]
            self.call.ask(rules.add_former_names, TEAM, self.new, labels)

    def _rewrite(self, kind: str, document: Mapping[str, Any], *, keeps_repeats: bool = False) -> dict[str, Any]:
        return rewrite(holders.structs()[kind], document, self._replace, self.call.now, keeps_repeats=keeps_repeats)

    def _replace(self, reference: Reference) -> Reference:
        if reference.is_history or reference.find_items(self.names) != [(self.kind, self.old)]:
            return reference
        if reference.is_scope:
            # A role must not gain the hosts that the replacement already has.
            return replace(reference, name="")
        # The replacement may have no device and no Slack account.
        prefix = "contact:" if reference.prefix in ("push:", "slack:") else reference.prefix
        return replace(reference, prefix=prefix, name=self.new)


def _require_unscoped(call: Call, right: str) -> None:
    if call.site.roles.scope(cast(Identity, call.identity), right) is not None:
        raise RequestError(403, f"This replacement needs the right {right} without a scope. Ask an administrator.")
