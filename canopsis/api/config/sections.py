"""The configuration by kind: what is stored of each, and the routes whose rights and checks apply to it."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from importlib import import_module
from typing import Any

import msgspec

from canopsis.api.http.call import Call
from canopsis.api.http.crud import Crud
from canopsis.api.http.dispatch import demand_service, scope_for
from canopsis.api.http.endpoints import PREFIX
from canopsis.api.resources import MODULES
from canopsis.core.config.items import VIEW, as_json, form_of, kind_names
from canopsis.core.rules.kinds import kinds
from canopsis.errors import InputError
from canopsis.store import rules, views
from canopsis.store.mongo.operations import Document

ORIGIN = "config"
"""The origin of the windows that applying a configuration made."""


@dataclass(frozen=True)
class Section:
    """One kind of rule. For ``filled`` and ``expires``, see ``DeclaredKind``."""

    name: str
    crud: Crud[Any, Any]
    filled: tuple[str, ...] = ()
    expires: bool = False

    def admitted(self, call: Call, method: str) -> Call:
        """Return ``call`` as a call of the kind's own route for one item. Raises RequestError (403, 404)."""
        path = f"{PREFIX}{self.crud.path}/<{self.crud.thing.segment}>"
        endpoint = next(each for each in call.site.endpoints if (each.method, each.path) == (method, path))
        scope = scope_for(endpoint, call.site, call.identity) if call.identity else None
        demand_service(endpoint, call.site)
        return replace(call, endpoint=endpoint, scope=scope, changes={})

    def stored(self, call: Call, since: float, named: Collection[str] = ()) -> dict[str, Document]:
        """Return the items by id, with their secrets; of those that ended before ``since``, only the ``named``."""
        return call.ask(rules.of_kind, self.name, since, named)

    def sees(self, call: Call, found: Document) -> bool:
        """Tell whether a stored item lies in the scope of an admitted call."""
        lies_in = self.crud.thing.lies_in
        return call.scope is None or lies_in is None or lies_in(call.scope, found)

    def own(self, call: Call, ids: Collection[str]) -> set[str]:
        """Return those of ``ids`` that pruning may delete unasked: operators and tools make windows all day."""
        return call.ask(rules.of_origin, self.name, ids, ORIGIN) if self.expires else set(ids)

    def parsed(self, call: Call, fields: Mapping[str, Any], found: Document | None) -> msgspec.Struct:
        """Return the item that would replace ``found``; its secrets may be masked. Raises InputError."""
        if not fields["id"]:
            # Some routes would make one up, and another at each run.
            raise InputError("id", "", "a name of your choice")
        parsed: msgspec.Struct = self.crud.read(call, fields, found)
        return parsed

    def obstacles(self, _call: Call, _new: Sequence[str]) -> dict[str, str]:
        """Return why the store would refuse some of the new ids."""
        return {}

    def form(self, parsed: msgspec.Struct) -> Document:
        """Return an item as it is compared and exported."""
        return form_of(self.crud.normal(parsed))

    def stored_form(self, found: Document) -> Document:
        """Return the form of a stored item; of one that this release cannot read, its fields as they are."""
        written = self.crud.written(found)
        try:
            return self.form(msgspec.convert(written, self.crud.kind))
        except (msgspec.ValidationError, InputError):
            fields: Document = as_json(written)
            return fields


@dataclass(frozen=True)
class ViewSection(Section):
    """Shared views. Who applies a new one owns it."""

    def stored(self, call: Call, _since: float, _named: Collection[str] = ()) -> dict[str, Document]:
        """Return the shared views by id."""
        return call.ask(views.shared)

    def parsed(self, call: Call, fields: Mapping[str, Any], found: Document | None) -> msgspec.Struct:
        """Return a shared view. Raises InputError."""
        if fields.get("shared", True) is not True:
            raise InputError("shared", fields["shared"], "true: private views are no part of the configuration")
        return super().parsed(call, {**fields, "shared": True}, found)

    def obstacles(self, call: Call, new: Sequence[str]) -> dict[str, str]:
        """Return why the store would refuse some of the new ids."""
        return {key: str(error) for key, error in call.ask(views.obstacles, new, call.user).items()}


@cache
def sections() -> dict[str, Section]:
    """Return the sections by kind, in the order of writing."""
    declared = (each for module in MODULES.values() for each in vars(import_module(module)).values())
    cruds = {each.path: each for each in declared if isinstance(each, Crud)}
    found = {name: Section(name, cruds[f"/{kind.path}"], kind.filled, kind.expires) for name, kind in kinds().items()}
    found[VIEW] = ViewSection(VIEW, cruds["/views"])
    return {name: found[name] for name in kind_names()}
