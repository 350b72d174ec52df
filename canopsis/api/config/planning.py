"""Compares items with the site, and checks every change as its own route would. Writes nothing."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from hashlib import sha256
from itertools import groupby
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from canopsis.api.config.sections import Section, sections
from canopsis.api.http.call import Call
from canopsis.api.http.responses import encode
from canopsis.core.config.differences import Difference, differences, is_same
from canopsis.core.config.items import NAME_EACH_OTHER, Item, as_json, defaults_of, form_of, item_of, kind_names
from canopsis.core.config.plan import ItemChange, Plan
from canopsis.core.config.references import demand_resolved
from canopsis.errors import InputError, InvalidRule, RequestError
from canopsis.store.mongo.operations import Document

_KIND = Meta(pattern=rf"^({'|'.join(kind_names())})$(?!\n)", extra={"allowed": ", ".join(kind_names())})


class Wanted(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """The configuration that the site should have."""

    items: Annotated[list[dict[str, Any]], Meta(description="Each has `kind`, `id` and the fields of its own route.")]
    kinds: Annotated[list[Annotated[str, _KIND]], Meta(description="Only these kinds; empty: those of the items.")] = []
    prune: Annotated[bool, Meta(description="Delete the other items of these kinds.")] = False
    prune_windows: Annotated[bool, Meta(description="With prune: also the windows that others made.")] = False
    ended: Annotated[bool, Meta(description="With prune: also the windows that have ended.")] = False


@dataclass(frozen=True, slots=True)
class Step:
    """A change, and what writing it takes: ``parsed`` is the new item, ``found`` the old one without secrets."""

    change: ItemChange
    parsed: msgspec.Struct | None = None
    found: Document | None = None


class Planner:
    """The ``steps`` that lead to what is wanted. Raises InputError for an item without id or kind, StoreError."""

    def __init__(self, call: Call, wanted: Wanted) -> None:
        self._call = replace(call, foreseen=self._foreseen)
        self._wanted = wanted
        self._future: dict[str, dict[str, Document]] = {}
        self._admitted: dict[tuple[str, str], Call | str] = {}
        self._unchanged = self._spared = 0
        by_kind = _by_kind(wanted)

        def writes(kind: str, only: Collection[str] | None) -> Iterator[Step]:
            return self._writes(sections()[kind], [each for each in by_kind[kind] if only is None or each.id in only])

        def deletions(kind: str, _only: Collection[str] | None) -> Iterator[Step]:
            return self._deletions(sections()[kind], {each.id for each in by_kind[kind]})

        self.steps = list(_in_order(list(by_kind), writes))
        # Rules go before what they refer to.
        self.steps += _in_order(list(reversed(by_kind)), deletions) if wanted.prune else ()

    def plan(self) -> Plan:
        """Return what the steps change."""
        facts = [(step.change, step.found and step.found["rev"]) for step in self.steps]
        fingerprint = sha256(encode(facts)).hexdigest()[:16]
        return Plan([step.change for step in self.steps], self._unchanged, self._spared, fingerprint)

    def _foreseen(self, kind: str, named: Sequence[str] = ()) -> dict[str, Document]:
        """Return the items of a kind as they are after the steps so far."""
        if kind not in self._future:
            since = 0.0 if self._wanted.ended and self._wanted.prune else self._call.now
            self._future[kind] = sections()[kind].stored(self._call, since, named)
        return self._future[kind]

    def _as(self, section: Section, method: str) -> Call:
        """Return the call of the kind's own route. Raises RequestError."""
        key = section.name, method
        if key not in self._admitted:
            try:
                self._admitted[key] = section.admitted(self._call, method)
            except RequestError as error:
                self._admitted[key] = str(error)
        found = self._admitted[key]
        if isinstance(found, str):
            raise RequestError(403, found)
        return found

    def _reading(self, section: Section) -> Call:
        """Return the call that may see a kind; who may change an item sees it in the answer. Raises RequestError."""
        try:
            return self._as(section, "GET")
        except RequestError:
            return self._as(section, "PUT")

    def _writes(self, section: Section, items: Sequence[Item]) -> Iterator[Step]:
        counts = Counter(each.id for each in items)
        stored = self._foreseen(section.name, list(counts))
        obstacles = section.obstacles(self._call, [key for key in counts if key not in stored])
        obstacles |= {key: f"it is given {count} times: keep one" for key, count in counts.items() if count > 1}
        for item in {each.id: each for each in items}.values():
            try:
                self._reading(section)
                if item.id in obstacles:
                    yield _refusal(section, item.id, obstacles[item.id])
                else:
                    yield from self._write(section, item, stored)
            except (InputError, RequestError) as error:
                yield _refusal(section, item.id, error)

    def _write(self, section: Section, item: Item, stored: dict[str, Document]) -> Iterator[Step]:
        """Yield the step for an item, unless the site has it so. Raises InputError, RequestError."""
        crud, found = section.crud, stored.get(item.id)
        if found and not section.sees(self._reading(section), found):
            raise InputError("id", item.id, "an unused id: this one belongs to an item outside your scope")
        before = section.stored_form(found) if found else None
        # An item as it was exported needs no parsing, which takes most of the time.
        if found and before and "unusable" not in found and is_same(item.fields, crud.masked(before)):
            self._unchanged += 1
            return
        parsed = self._parsed(section, item, found)
        after = section.form(parsed)
        if is_same(before, after):
            self._unchanged += 1
            return
        shown = crud.masked(found) if found else None
        crud.allow(self._as(section, "PUT"), parsed, shown)
        stored[item.id] = form_of(parsed)
        fields = _changed(section, before, after) if before else _given(section, item, after)
        yield Step(ItemChange(section.name, item.id, "change" if found else "create", fields), parsed, shown)

    def _parsed(self, section: Section, item: Item, found: Document | None) -> msgspec.Struct:
        """Return an item with the stored secrets in place of its masks. Raises InputError, RequestError."""
        crud = section.crud
        demand_resolved(item)
        if crud.limit is not None and len(encode(item.fields)) > crud.limit:
            raise InputError("item", "too large", f"at most {crud.limit} bytes")
        sent = section.parsed(self._call, item.fields, found)
        if (given := as_json(sent)) != crud.masked(given):
            # Otherwise "unchanged" would confirm a guessed secret to a reader.
            self._as(section, "PUT")
        parsed: msgspec.Struct = crud.restored(sent, found or {})
        return parsed

    def _deletions(self, section: Section, kept: set[str]) -> Iterator[Step]:
        try:
            reading = self._reading(section)
        except RequestError as error:
            yield _refusal(section, "*", error)
            return
        stored = self._foreseen(section.name)
        others = {key for key in stored.keys() - kept if section.sees(reading, stored[key])}
        doomed = others if self._wanted.prune_windows else section.own(self._call, others)
        self._spared += len(others - doomed)
        for key in sorted(doomed):
            shown = section.crud.masked(stored[key])
            try:
                section.crud.allow(self._as(section, "DELETE"), None, shown)
            except (InputError, RequestError) as error:
                yield _refusal(section, key, error)
            else:
                del stored[key]
                yield Step(ItemChange(section.name, key, "delete"), found=shown)


def _in_order(kinds: Sequence[str], plan: Callable[[str, Collection[str] | None], Iterator[Step]]) -> Iterator[Step]:
    """Yield the steps that ``plan`` finds for each kind and some of its ids; None stands for all.

    Among kinds that name each other, what is refused is planned again as long as other steps succeed.
    """
    for is_mutual, group in groupby(kinds, NAME_EACH_OTHER.__contains__):
        steps = [step for kind in group for step in plan(kind, None)]
        while is_mutual and (good := [step for step in steps if step.change.action != "refuse"]):
            yield from good
            refused = groupby((step.change for step in steps if step.change.action == "refuse"), lambda one: one.kind)
            steps = [step for kind, changes in refused for step in plan(kind, {each.id for each in changes})]
        yield from steps


def _by_kind(wanted: Wanted) -> dict[str, list[Item]]:
    """Return the items of the kinds that are planned, in the order of writing. Raises InputError."""
    found: dict[str, list[Item]] = {name: [] for name in sections()}
    for place, document in enumerate(wanted.items):
        item = item_of(document, f"items[{place}]")
        found[item.kind].append(item)
    return {kind: items for kind, items in found.items() if (kind in wanted.kinds if wanted.kinds else items)}


def _refusal(section: Section, key: str, why: Exception | str) -> Step:
    reason = str(why).removeprefix(f"rule {why.rule}: ") if isinstance(why, InvalidRule) else str(why)
    return Step(ItemChange(section.name, key, "refuse", reason=reason))


def _given(section: Section, item: Item, form: Document) -> list[Difference]:
    """Return the fields of a new item, without those that the site fills in: a start of now differs at each plan."""
    hidden = {"id", *(name for name in section.filled if not item.fields.get(name))}
    return [Difference(name, after=value) for name, value in section.crud.masked(form).items() if name not in hidden]


def _changed(section: Section, before: Document, after: Document) -> list[Difference]:
    """Return the fields that differ, without the values of secrets."""
    shown = section.crud.masked
    struct: type = section.crud.kind
    usual = {name: value for name, value in defaults_of(struct).items() if value is not None}
    visible = {each.field: each for each in differences({**usual, **shown(before)}, {**usual, **shown(after)})}
    real = differences({**usual, **before}, {**usual, **after})
    return [visible.get(each.field) or Difference(each.field, secret=True) for each in real]
