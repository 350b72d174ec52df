"""Compares the desired configuration with the stored one and validates each change. Nothing is written."""

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from hashlib import sha256
from itertools import groupby
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from canopsis.api.config_as_code.sections import Section, sections
from canopsis.api.http.call import SITE_ZONE, Call
from canopsis.api.json_encoding import encode
from canopsis.core.config_as_code.differences import ConfigDifference, differences, is_same
from canopsis.core.config_as_code.items import (
    Item,
    as_json,
    canonical_form,
    defaults_of,
    item_of,
    kind_names,
    list_needed_kinds,
    split_document,
)
from canopsis.core.config_as_code.plan import ConfigPlan, ItemChange
from canopsis.core.config_as_code.references import reject_references
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.notifications import notification_settings
from canopsis.core.rules.ambiguities import describe_ambiguity
from canopsis.core.schedules.site_zone import SiteZone, depends_on_zone, lacks_zone
from canopsis.errors import InputError, InvalidRule, RequestError
from canopsis.store.mongo.operations import Document

_KIND = Meta(pattern=rf"^({'|'.join(kind_names())})$(?!\n)", extra={"allowed": ", ".join(kind_names())})


class DesiredConfig(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """The desired configuration of the Canopsis installation."""

    items: Annotated[
        list[dict[str, Any]],
        Meta(description="Each has `kind`, `id` and the fields of its own route, or is `{KIND: {ID: FIELDS}}`."),
    ]
    kinds: Annotated[list[Annotated[str, _KIND]], Meta(description="Only these kinds; empty: those of the items.")] = []
    prune: Annotated[bool, Meta(description="Delete the other items of these kinds.")] = False
    prune_windows: Annotated[bool, Meta(description="With prune: also the windows that others made.")] = False
    ended: Annotated[bool, Meta(description="With prune: also the windows that have ended.")] = False


@dataclass(frozen=True, slots=True)
class PlanStep:
    """One planned configuration change, with the data needed to write it.

    Attributes:
        parsed: The new item. None for a deletion or a rejected change.
        found: The currently stored item, with its secrets masked.
    """

    change: ItemChange
    parsed: msgspec.Struct | None = None
    found: Document | None = None


class Planner:
    """Computes the steps that turn the stored configuration into the desired one.

    The constructor raises InputError for an item without an id or a kind, and StoreError. An ambiguous value only gets
    a warning, because the export of an earlier release may have it. With ``strict``, it is rejected. ``by_name``
    replaces the sections of the site.
    """

    def __init__(
        self, call: Call, wanted: DesiredConfig, *, strict: bool = False, by_name: Mapping[str, Section] | None = None
    ) -> None:
        self._sections = by_name or sections()
        self._call = replace(call, foreseen=self._planned_items)
        self._wanted = wanted
        self._strict = strict
        self._planned: dict[str, dict[str, Document]] = {}
        self._authorized: dict[tuple[str, str], Call | str] = {}
        self._unchanged = self._spared = 0
        by_kind = _by_kind(wanted)
        for settings in by_kind.get(notification_settings.KIND.name, ()):
            # They are planned after the rotas, because their fallback can name one.
            if zone := settings.fields.get("timezone"):
                call.cache[SITE_ZONE] = SiteZone(str(zone))

        def writes(kind: str, only: Collection[str] | None) -> Iterator[PlanStep]:
            items = [item for item in by_kind[kind] if only is None or item.id in only]
            return self._plan_writes(self._sections[kind], items)

        def deletions(kind: str, _only: Collection[str] | None) -> Iterator[PlanStep]:
            return self._plan_deletions(self._sections[kind], {item.id for item in by_kind[kind]})

        self.steps = list(_in_order(list(by_kind), writes))
        # Delete in reverse order, so that rules are deleted before the items that they refer to.
        self.steps += _in_order(list(reversed(by_kind)), deletions) if wanted.prune else ()

    def plan(self) -> ConfigPlan:
        changes_with_revisions = [(step.change, step.found and step.found["rev"]) for step in self.steps]
        fingerprint = sha256(encode(changes_with_revisions)).hexdigest()[:16]
        return ConfigPlan([step.change for step in self.steps], self._unchanged, self._spared, fingerprint)

    def build_draft(self) -> ConfigDraft:
        """Describe the changes that are not rejected."""
        accepted = (step for step in self.steps if step.change.action != "refuse")
        return ConfigDraft.combine(
            ConfigDraft.of_item(step.change.kind, step.change.id, step.parsed) for step in accepted
        )

    def _planned_items(self, kind: str, named: Sequence[str] = ()) -> dict[str, Document]:
        """Return the items of one kind as they would be stored after the steps planned so far."""
        if kind not in self._planned:
            since = 0.0 if self._wanted.ended and self._wanted.prune else self._call.now
            self._planned[kind] = self._sections[kind].stored(self._call, since, named)
        return self._planned[kind]

    def _authorize(self, section: Section, method: str) -> Call:
        """Authorize the request as if it sent the HTTP ``method`` to the API route of this kind of item.

        Returns the authorized Call, which is cached. Raises RequestError (403).
        """
        key = section.name, method
        if key not in self._authorized:
            try:
                self._authorized[key] = section.authorize(self._call, method)
            except RequestError as error:
                self._authorized[key] = str(error)
        call_or_denial = self._authorized[key]
        if isinstance(call_or_denial, str):
            raise RequestError(403, call_or_denial)
        return call_or_denial

    def _authorize_read(self, section: Section) -> Call:
        """Return a Call authorized to read this item kind. Raises RequestError.

        Write permission is enough, because the response to a write also shows the item.
        """
        try:
            return self._authorize(section, "GET")
        except RequestError:
            return self._authorize(section, "PUT")

    def _plan_writes(self, section: Section, items: Sequence[Item]) -> Iterator[PlanStep]:
        counts = Counter(item.id for item in items)
        stored = self._planned_items(section.name, list(counts))
        obstacles = section.obstacles(self._call, [key for key in counts if key not in stored])
        obstacles |= {key: str(error) for key, error in section.crud.conflicts([x.fields for x in items]).items()}
        obstacles |= {key: f"it is given {count} times: keep one" for key, count in counts.items() if count > 1}
        depths = section.crud.depths([item.fields for item in items])
        for item in sorted({item.id: item for item in items}.values(), key=lambda item: depths.get(item.id, 0)):
            try:
                self._authorize_read(section)
                if item.id in obstacles:
                    yield _rejected_step(section, item.id, obstacles[item.id])
                else:
                    yield from self._plan_write(section, item, stored)
            except RequestError as error:
                yield _rejected_step(section, item.id, error)
            except InputError as error:
                step = _rejected_step(section, item.id, error)
                named = error.value.strip("'").removeprefix(f"{section.name}:")
                if named != item.id and named in counts and named not in stored:
                    hint = f"{named} is in the files, but has a mistake too, or they refer to each other in a cycle."
                    step = _rejected_step(section, item.id, f"{step.change.reason} {hint}")
                yield step

    def _plan_write(self, section: Section, item: Item, stored: dict[str, Document]) -> Iterator[PlanStep]:
        """Yield the step that writes an item, unless it is unchanged. Raises InputError, RequestError."""
        crud, existing = section.crud, stored.get(item.id)
        if existing and not section.is_in_scope(self._authorize_read(section), existing):
            raise InputError.duplicate("id", item.id, "an unused id: this one belongs to an item outside your scope")
        before = section.stored_form(existing) if existing else None
        # Skip parsing, which takes most of the time, for an item that is identical to its export.
        if existing and before and "unusable" not in existing and is_same(item.fields, crud.masked(before)):
            self._unchanged += 1
            return
        parsed = self._parse_item(section, item, existing)
        after = section.form(parsed)
        if is_same(before, after):
            self._unchanged += 1
            return
        shown = crud.masked(existing) if existing else None
        crud.check(self._authorize(section, "PUT"), parsed, shown)
        stored[item.id] = canonical_form(parsed)
        fields = _changed_fields(section, before, after) if before else _new_item_fields(section, item, after)
        warnings = [*map(describe_ambiguity, crud.ambiguities(parsed)), *crud.warnings(parsed, existing)]
        if not existing and depends_on_zone(crud.kind, after) and self._falls_back_to_utc(crud.kind, item):
            warnings.append("timezone: neither it nor the site has one, so its times are UTC. Name the zone")
        change = ItemChange(section.name, item.id, "change" if existing else "create", fields, warnings=warnings)
        yield PlanStep(change, parsed, shown)

    def _falls_back_to_utc(self, struct: type, item: Item) -> bool:
        layers = item.fields.get("layers", ())
        has_zoned_layers = layers and all(layer.get("timezone") for layer in layers) and "members" not in item.fields
        return lacks_zone(struct, item.fields) and not has_zoned_layers and not self._call.site_zone.name

    def _parse_item(self, section: Section, item: Item, stored: Document | None) -> msgspec.Struct:
        """Parse an item and replace its masked secrets with the stored values. Raises InputError, RequestError."""
        crud = section.crud
        reject_references(item)
        if crud.limit is not None and len(encode(item.fields)) > crud.limit:
            raise InputError("item", "too large", f"at most {crud.limit} bytes", problem="it is too large")
        sent = section.parsed(self._call, item.fields, stored, strict=self._strict)
        if (given := as_json(sent)) != crud.masked(given):
            # Require write permission. Otherwise "unchanged" would let a read-only user confirm a guessed secret.
            self._authorize(section, "PUT")
        parsed: msgspec.Struct = crud.restored(sent, stored or {})
        return parsed

    def _plan_deletions(self, section: Section, kept: set[str]) -> Iterator[PlanStep]:
        try:
            read_call = self._authorize_read(section)
        except RequestError as error:
            yield _rejected_step(section, "*", error)
            return
        stored = self._planned_items(section.name)
        others = {key for key in stored.keys() - kept if section.is_in_scope(read_call, stored[key])}
        to_delete = others if self._wanted.prune_windows else section.prunable_ids(self._call, others)
        self._spared += len(others - to_delete)
        depths = section.crud.depths([stored[key] for key in to_delete])
        for key in sorted(to_delete, key=lambda item: (-depths.get(item, 0), item)):
            shown = section.crud.masked(stored[key])
            try:
                section.crud.check(self._authorize(section, "DELETE"), None, shown)
            except (InputError, RequestError) as error:
                yield _rejected_step(section, key, error)
            else:
                del stored[key]
                yield PlanStep(ItemChange(section.name, key, "delete"), found=shown)


def _in_order(
    kinds: Sequence[str], plan: Callable[[str, Collection[str] | None], Iterator[PlanStep]]
) -> Iterator[PlanStep]:
    """Plan each kind of configuration item by calling ``plan(kind, ids)``, and yield the steps. None means all ids.

    An item may be rejected only because it refers to one that is planned later. So for kinds that refer to each other,
    rejected items are planned again until no more are accepted.
    """
    for is_mutual, group in groupby(kinds, lambda kind: kind in list_needed_kinds(kind)):
        steps = [step for kind in group for step in plan(kind, None)]
        while is_mutual and (accepted := [step for step in steps if step.change.action != "refuse"]):
            yield from accepted
            refused = groupby((step.change for step in steps if step.change.action == "refuse"), lambda one: one.kind)
            steps = [step for kind, changes in refused for step in plan(kind, {change.id for change in changes})]
        yield from steps


def _by_kind(wanted: DesiredConfig) -> dict[str, list[Item]]:
    """Group the desired items by kind, in the order in which the kinds are written. Raises InputError."""
    by_kind: dict[str, list[Item]] = {name: [] for name in sections()}
    for place, document in enumerate(wanted.items):
        for fields in split_document(document, f"items[{place}]"):
            item = item_of(fields, f"items[{place}]")
            by_kind[item.kind].append(item)
    return {kind: items for kind, items in by_kind.items() if (kind in wanted.kinds if wanted.kinds else items)}


def _rejected_step(section: Section, key: str, why: Exception | str) -> PlanStep:
    reason = str(why).removeprefix(f"rule {why.rule}: ") if isinstance(why, InvalidRule) else str(why)
    return PlanStep(ItemChange(section.name, key, "refuse", reason=reason))


def _new_item_fields(section: Section, item: Item, form: Document) -> list[ConfigDifference]:
    """List the fields of a new item for display in a plan, with secrets masked.

    Fields that the server filled in are omitted, because a default such as the current time differs in every plan.
    """
    hidden = {"id", *(name for name in section.filled if not item.fields.get(name))}
    return [
        ConfigDifference(name, after=value) for name, value in section.crud.masked(form).items() if name not in hidden
    ]


def _changed_fields(section: Section, before: Document, after: Document) -> list[ConfigDifference]:
    """List the fields that differ between two versions of an item, without revealing secret values."""
    shown = section.crud.masked
    struct: type = section.crud.kind
    defaults = {name: value for name, value in defaults_of(struct).items() if value is not None}
    visible = {
        difference.field: difference
        for difference in differences({**defaults, **shown(before)}, {**defaults, **shown(after)})
    }
    real = differences({**defaults, **before}, {**defaults, **after})
    return [visible.get(difference.field) or ConfigDifference(difference.field, secret=True) for difference in real]
