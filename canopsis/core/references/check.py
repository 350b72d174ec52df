"""Replaces the names in a document with ids, and rejects the references that lead nowhere."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from canopsis.core.matching import pattern
from canopsis.core.references.documents import TEAM_CONDITION, Reference, find_references, rewrite
from canopsis.core.references.fields import (
    CONTACT,
    MAIL_SERVER,
    PERSON,
    RECEIVER,
    RECIPIENT,
    RIGHT,
    ROTA,
    TEAM,
    Declaration,
)
from canopsis.core.references.names import INACTIVE_CONTACTS, TEAMS_OF_ALERTS, TEAMS_OF_HOSTS, Names
from canopsis.errors import InputError, bounded

ItemKey = tuple[str, str]
"""The kind and the id of an item."""

FORWARDING_KINDS = (CONTACT, ROTA, TEAM)
"""A page for an item of these kinds goes on to those that it names."""

_MAX_LISTED = 10


def noun_of(kind: str) -> str:
    return "person" if kind == CONTACT else kind.replace("-", " ")


def is_disabled_rule(document: Mapping[str, Any]) -> bool:
    return document.get("enabled") is False and "pattern" in document


@dataclass(frozen=True)
class ReferenceCheck:
    """Resolves and checks the references of submitted documents.

    Attributes:
        lists_names: Whether errors may name other items. A caller with a scope must not learn of those.
    """

    names: Names
    now: float
    lists_names: bool = True

    def resolve(
        self, struct: type, document: Mapping[str, Any], stored: Mapping[str, Any] | None = None
    ) -> dict[str, Any]:
        """Return a document with the id in place of each name. Raises InputError for an ambiguous name."""
        # What an upgrade has left in another spelling must not select more or less because another field is edited.
        kept = {known.name for known in self._find_stored(struct, stored) if known.selects}

        def resolve_one(reference: Reference) -> Reference:
            is_kept = reference.selects and reference.name in kept
            if reference.needed_by or reference.target == TEAM_CONDITION or (is_kept and reference.is_scope):
                return reference
            candidates = self._find(reference)
            if len(candidates) > 1:
                raise self._ambiguous(reference, candidates)
            if not candidates and not reference.is_history and _needs_id(reference) and _is_no_id(reference.name):
                # The struct's own error would only describe the syntax of an id.
                raise self._not_found(reference)
            resolved = candidates[0] if candidates else reference
            return replace(resolved, alternative=reference.name) if is_kept else resolved

        return rewrite(struct, document, resolve_one)

    def resolve_id(self, kind: str, text: str, field: str) -> str:
        """Return the id of the item of a kind that a text names. Raises InputError."""
        reference = Reference(field, kind, text, Declaration(kind))
        candidates = [replace(reference, name=item_id) for item_id in self.names.of(kind).find(text)]
        if len(candidates) != 1:
            raise self._ambiguous(reference, candidates) if candidates else self._not_found(reference)
        if error := self._find_inactive(candidates[0]):
            raise error
        return candidates[0].name

    def build_not_found(self, kind: str, text: str, field: str) -> InputError:
        return self._not_found(Reference(field, kind, text, Declaration(kind)))

    def check(
        self, struct: type, document: Mapping[str, Any], stored: Mapping[str, Any] | None = None, kind: str = ""
    ) -> None:
        """Raise InputError for a new reference to nothing, or to a person who cannot be paged.

        A disabled rule is checked when it is enabled. What ``stored`` already had stays, so that it can be edited.
        """
        if is_disabled_rule(document):
            return
        checked = [] if is_disabled_rule(stored or {}) else self._find_stored(struct, stored)
        accepted = {(known.target, known.name) for known in checked}
        accepted.add((kind, document.get("id", "")))
        for reference in find_references(struct, document, self.now):
            if (reference.target, reference.name) in accepted:
                continue
            if error := self.find_error(reference) or self._find_inactive(reference):
                raise error

    def find_error(self, reference: Reference, *, accepts_first_teams: bool = True) -> InputError | None:
        """Return the error for a reference that leads nowhere, or None."""
        if reference.target == TEAM_CONDITION:
            return self._find_missed_team(reference)
        if reference.needed_by:
            return self._find_missing_mail_server(reference)
        if reference.target == PERSON or self._find(reference):
            return None
        is_plain_team = reference.target == TEAM and not reference.prefix
        if is_plain_team and not self.names.of(TEAM).items:
            # Until a site declares a team, teams are plain labels, and giving one to a host is what creates it.
            is_first = accepts_first_teams and not self.names.of(TEAMS_OF_HOSTS).items
            if is_first or not reference.selects:
                return None
        return self._not_found(reference)

    def _find_stored(self, struct: type, stored: Mapping[str, Any] | None) -> list[Reference]:
        return find_references(struct, stored, self.now) if stored else []

    def _find(self, reference: Reference) -> list[Reference]:
        """Return the reference with the id of each item that it can mean."""
        ids = [item_id for _, item_id in reference.find_items(self.names)]
        if not ids and reference.target == TEAM and not reference.prefix:
            for seen in (TEAMS_OF_HOSTS, TEAMS_OF_ALERTS):
                ids = ids or self.names.of(seen).find(reference.name)
        if not ids and reference.target == RECEIVER and reference.declaration.target == RECIPIENT:
            return [
                replace(reference, target=kind, prefix=f"{kind}:", name=item_id)
                for kind in FORWARDING_KINDS
                for item_id in self.names.of(kind).find(reference.name)
            ]
        return [replace(reference, name=item_id) for item_id in ids]

    def suggest(self, reference: Reference) -> list[str]:
        """Return the names that are nearest to that of a reference."""
        kinds = [reference.target]
        if reference.target == TEAM and not reference.prefix:
            kinds += [TEAMS_OF_HOSTS, TEAMS_OF_ALERTS]
        elif reference.target == RECEIVER and reference.declaration.target == RECIPIENT:
            kinds += FORWARDING_KINDS
        return next(filter(None, (self.names.of(kind).suggest(reference.name) for kind in kinds)), [])

    def _not_found(self, reference: Reference) -> InputError:
        noun, index = noun_of(reference.target), self.names.of(reference.target)
        advice = "Check the name" if reference.target == RIGHT else "Check the name, or create it first"
        if self.lists_names and (nearest := self.suggest(reference)):
            advice = f"Did you mean {_or(nearest)}?"
        elif self.lists_names and 0 < len(index.items) <= _MAX_LISTED:
            advice = f"Choose {_or(sorted(map(index.label, index.items)))}, or create it first"
        if reference.target == RECEIVER and reference.declaration.target == RECIPIENT:
            noun = "person, rota, team or receiver"
        problem = f"there is no {noun} {bounded(reference.name, 80)}"
        return InputError(reference.field, reference.text, f"a {noun} that exists", problem=problem, advice=advice)

    def _ambiguous(self, reference: Reference, candidates: Sequence[Reference]) -> InputError:
        ids = _or([candidate.text for candidate in candidates[:_MAX_LISTED]]) if self.lists_names else "the id"
        return InputError(reference.field, reference.text, ids, problem="{value} is ambiguous")

    def _find_missing_mail_server(self, reference: Reference) -> InputError | None:
        # A notifier checks its own settings.
        is_address = reference.declaration.target == RECIPIENT and reference.declaration.needs_mail_server
        if not is_address or reference.name in self.names.of(MAIL_SERVER).items:
            return None
        allowed = "a mail address only if a mail server is configured"
        problem = "{value} needs a mail server, and none is configured"
        advice = f"Add one under On call > Configure > Mail servers (kind: {MAIL_SERVER}, id: {reference.name})"
        return InputError(reference.field, reference.text, allowed, problem=problem, advice=advice)

    def _find_missed_team(self, reference: Reference) -> InputError | None:
        teams, matches = self.names.of(TEAM), pattern.compile({"team": reference.condition})
        for team_id in teams.items:
            name = teams.label(team_id)
            if matches({"team": name}) and not matches({"team": team_id}):
                problem = f"{{value}} matches the name {name}, but is compared with that team's id"
                return InputError(reference.field, reference.name, "a list of teams instead", problem=problem)
        return None

    def _find_inactive(self, reference: Reference) -> InputError | None:
        if reference.target != CONTACT or reference.name not in self.names.of(INACTIVE_CONTACTS).items:
            return None
        name = self.names.of(CONTACT).label(reference.name)
        problem = f"{name} cannot be paged, because their login is disabled or deleted"
        advice = "Choose somebody else, or enable the login"
        return InputError(reference.field, reference.text, "a person who can be paged", problem=problem, advice=advice)


def _needs_id(reference: Reference) -> bool:
    """Return whether a reference is invalid unless it has the syntax of an id. A host's team can be any text."""
    is_free_text = reference.target in (TEAM, PERSON, RIGHT) and not reference.prefix
    return not is_free_text and not reference.selects


def _is_no_id(text: str) -> bool:
    return not text.isascii() or " " in text


def check_no_cycle(
    origin: ItemKey, references: Iterable[Reference], references_of: Callable[[ItemKey], Iterable[Reference]]
) -> None:
    """Raise InputError if a page for ``origin``, which has these references, would come back to it."""
    seen: set[ItemKey] = set()
    for first in filter(_forwards, references):
        paths = [[origin, (first.target, first.name)]]
        while paths:
            *_, last = path = paths.pop()
            if last == origin:
                cycle = bounded(" > ".join(map(":".join, path)))
                allowed = f"an address that does not refer back to this item: {cycle} is a circle"
                problem = f"{{value}} would create the cycle {cycle}"
                raise InputError(first.field, first.text, allowed, problem=problem, advice="Choose another recipient")
            if last not in seen:
                seen.add(last)
                paths += [[*path, (later.target, later.name)] for later in filter(_forwards, references_of(last))]


def _forwards(reference: Reference) -> bool:
    ends_at_a_device = reference.prefix in ("push:", "slack:")
    return reference.target in FORWARDING_KINDS and reference.declaration.forwards_pages and not ends_at_a_device


def check_distinct_team(team_id: str, name: str, names: Names) -> None:
    """Raise InputError if a label could mean both this team and another, because labels cannot be rejected."""
    teams = names.of(TEAM)
    before = teams.items.get(team_id)
    new = {"id": team_id, "name": name} if before is None else {"name": name} if name != before.get("name") else {}
    for field, text in new.items():
        if others := [other for other in teams.find_current(text) if other != team_id]:
            problem = f"{{value}} already names the team {teams.label(others[0])}"
            raise InputError(field, text, "a name that no other team has", problem=problem, advice="Choose another")


def _or(names: Sequence[str]) -> str:
    return " or ".join(filter(None, (", ".join(names[:-1]), names[-1])))
