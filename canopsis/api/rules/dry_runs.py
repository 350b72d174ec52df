"""Implements ``POST /<rules>/try``, a dry run that shows what rules would do without saving them."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Annotated, Any

import msgspec
from flask import Response

from canopsis.api.http.body import body_of
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many
from canopsis.api.rules.crud import stored_rules
from canopsis.core.rules import table
from canopsis.core.rules.ambiguities import first_ambiguity
from canopsis.core.rules.rule import ConfigKind, Rule, parse
from canopsis.core.rules.rule_set import RuleKind, RuleSet, build_rule_set
from canopsis.core.schedules.site_zone import lacks_zone
from canopsis.errors import InvalidRule
from canopsis.store.mongo.operations import Document

MAX_DRY_RUN_ITEMS = 200

DryRunItems = Annotated[list[dict[str, Any]], msgspec.Meta(max_length=MAX_DRY_RUN_ITEMS)]


class DryRunRequest(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """Base body of a dry run. Subclasses add the sample input, and ``tables`` if their rules use lookup tables."""

    rules: Annotated[DryRunItems, msgspec.Meta(description="New rules, or replacements for stored ones.")] = []
    alone: Annotated[bool, msgspec.Meta(description="Ignore the stored rules.")] = False


@dataclass(frozen=True, slots=True)
class DryRunRoute[R: Rule, A]:
    """The dry-run route for one kind of rule. ``run`` applies the rules to the request's input and yields results."""

    kind: RuleKind[R, A]
    body: type[DryRunRequest]
    answer: type[msgspec.Struct]
    run: Callable[[Call, RuleSet[R, A]], Iterable[object]]

    def declare(self, resource: Resource, summary: str, limit: int = 0) -> None:
        """Add the route to a resource. ``limit`` is the maximum body size in bytes, or 0 for the default."""
        path, body = f"/{self.kind.path}/try", body_of(self.body, limit=limit)
        route = resource.post(path, summary, role="operator", audited=False, verb="act", body=body, answer=self.answer)
        route(self.attempt)

    def attempt(self, call: Call) -> Response:
        """Run the rules that would be active if the submitted rules were saved."""
        sent = call.body
        tables = sent.tables if "tables" in self.body.__struct_fields__ else None
        rules = compile_drafts(call, self.kind, sent.rules, tables=tables, alone=sent.alone, field="rules")
        return many(list(self.run(call, rules)))


def compile_drafts[R: Rule, A](
    call: Call,
    kind: RuleKind[R, A],
    drafts: Sequence[Document],
    *,
    tables: Sequence[Document] | None,
    alone: bool,
    field: str,
) -> RuleSet[R, A]:
    """Return the rules that would be active if these were saved. ``tables`` is None if they use none."""
    references = call.references
    needs_zones = any(lacks_zone(kind.struct, rule) for rule in drafts)
    replaced_rules = {rule["id"]: rule for rule in stored_rules(call, kind.name)[kind.name]} if needs_zones else {}
    completed = [
        dict(
            call.with_zone(kind.struct, references.resolve(kind.struct, rule), replaced_rules.get(str(rule.get("id"))))
        )
        for rule in drafts
    ]
    given = {kind.name: _validate_rules(kind, completed, field)}
    if tables is not None:
        given[table.KIND.name] = _validate_rules(table.KIND, tables, "tables")
    for name, stored in ({} if alone else stored_rules(call, *given)).items():
        replaced = {document["id"] for document in given[name]}
        given[name] = [*(document for document in stored if document["id"] not in replaced), *given[name]]
    return build_rule_set(kind, given[kind.name], table.tables_of(given.get(table.KIND.name, ())))


def _validate_rules(kind: ConfigKind[Any], documents: Sequence[Document], field: str) -> Sequence[Document]:
    """Validate and return submitted rules, without running their embedded tests. Raises InvalidRule."""
    for place, document in enumerate(documents):
        rule = parse(kind.struct, document, f"{field}[{place}]")
        kind.demand_good(rule, proven=False)
        if ambiguity := first_ambiguity(kind, rule):
            raise InvalidRule.of(rule.id, ambiguity)
    return documents
