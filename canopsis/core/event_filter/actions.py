"""The actions of an ``enrich`` rule, one class per action."""

from collections.abc import Callable
from typing import Annotated, Any

import msgspec

from canopsis.core.event_filter.draft import EventDraft, Target
from canopsis.core.matching import regex
from canopsis.core.references.fields import FIELD_VALUE, refers_to
from canopsis.core.rules.table import Tables
from canopsis.core.rules.template import Template
from canopsis.errors import InputError, RuleFailure, shorten

CompiledAction = Callable[[EventDraft], None]
"""A compiled action. It modifies an event draft, and may raise RuleFailure."""

_SOURCE_HINT = "the path of a field, such as output or extra.name"

TargetField = Annotated[
    str, msgspec.Meta(description="The field to write: output, state, tags, a name of your own, or infos.NAME.")
]
SourceField = Annotated[str, msgspec.Meta(description="The field to read, such as output or extra.name.")]
TemplateText = Annotated[str, msgspec.Meta(description="A template, such as {{ component|upper }}.")]
Pairs = dict[str, str]


class _Action(msgspec.Struct, kw_only=True, forbid_unknown_fields=True, omit_defaults=True, tag_field="type"):
    """Base class of the actions of an ``enrich`` rule.

    Each subclass compiles itself in ``ready``. That method raises InputError, with ``where`` as the path of the action.
    """


class SetAction(_Action, tag="set"):
    """Sets ``field`` to ``value``."""

    field: TargetField
    value: Annotated[Any, msgspec.Meta(description="Its new value."), refers_to(FIELD_VALUE)]

    def ready(self, where: str, tables: Tables) -> CompiledAction:  # noqa: ARG002 - common signature
        target, value = Target(self.field, f"{where}.field"), self.value
        return lambda draft: draft.write(target, value)


class AppendAction(_Action, tag="append"):
    """Appends ``value`` to the list in ``field``, unless the list already contains it."""

    field: TargetField
    value: Annotated[Any, msgspec.Meta(description="The value to add to the list.")]

    def ready(self, where: str, tables: Tables) -> CompiledAction:  # noqa: ARG002 - common signature
        target, value = Target(self.field, f"{where}.field"), self.value

        def apply(draft: EventDraft) -> None:
            items = _list_at(draft, target)
            draft.write(target, items if value in items else [*items, value])

        return apply


class RemoveAction(_Action, tag="remove"):
    """Removes a field or, if ``value`` is given, one item from a list field. A missing field or item is ignored."""

    field: TargetField
    value: Annotated[Any, msgspec.Meta(description="The value to remove from the list; empty: the whole field.")] = None

    def ready(self, where: str, tables: Tables) -> CompiledAction:  # noqa: ARG002 - common signature
        target, value = Target(self.field, f"{where}.field"), self.value
        if value is None:
            return lambda draft: draft.remove(target)

        def apply(draft: EventDraft) -> None:
            draft.write(target, [item for item in _list_at(draft, target) if item != value])
            if target.path == "tags":
                draft.remove_labels_of([value])

        return apply


def _list_at(draft: EventDraft, target: Target) -> list[Any]:
    try:
        value = draft.read(target.path)
    except RuleFailure:
        return []
    if not isinstance(value, list):
        raise RuleFailure(f"{target.path}: {shorten(value)} is not a list; choose a field that holds one")
    return value


class CopyAction(_Action, tag="copy", rename={"source": "from"}):
    """Copies the field ``from`` to ``field``."""

    source: SourceField
    field: TargetField

    def ready(self, where: str, tables: Tables) -> CompiledAction:  # noqa: ARG002 - common signature
        source, target = _check_source(self.source, where), Target(self.field, f"{where}.field")
        return lambda draft: draft.write(target, draft.read(source))


def _check_source(path: str, where: str) -> str:
    if not all(path.split(".")):
        raise InputError(f"{where}.from", path, _SOURCE_HINT)
    return path


class TemplateAction(_Action, tag="template"):
    """Sets ``field`` to the result of ``template``."""

    field: TargetField
    template: TemplateText

    def ready(self, where: str, tables: Tables) -> CompiledAction:  # noqa: ARG002 - common signature
        target, template = Target(self.field, f"{where}.field"), Template(self.template, f"{where}.template")
        return lambda draft: draft.write(target, template.render(draft.values()))


class RegexAction(_Action, tag="regex", rename={"source": "from"}):
    """Matches a regular expression against a field, and writes each named group to a field of the event."""

    source: SourceField
    regex: Annotated[
        str, msgspec.Meta(description="A regular expression with named groups, such as on (?P<disk>/[a-z/]+).")
    ]
    fields: Annotated[
        Pairs,
        msgspec.Meta(description="The field for each group, such as disk: resource_disk; empty: the group's name."),
    ] = {}

    def ready(self, where: str, tables: Tables) -> CompiledAction:  # noqa: ARG002 - common signature
        source, compiled = _check_source(self.source, where), regex.compile(self.regex, f"{where}.regex")
        if not compiled.names:
            raise InputError(f"{where}.regex", self.regex, "at least one named group, (?P<name>…)")
        unknown = sorted(self.fields.keys() - set(compiled.names))
        if unknown:
            allowed = f"names of groups: {', '.join(compiled.names)}"
            problem = "{value} is not a named group of the regex"
            advice = f"Use one of: {', '.join(compiled.names)}"
            raise InputError(f"{where}.fields", unknown[0], allowed, problem=problem, advice=advice)
        targets = {name: Target(self.fields.get(name, name), f"{where}.fields.{name}") for name in compiled.names}
        return lambda draft: _write_groups(draft, source, compiled, targets)


def _write_groups(draft: EventDraft, source: str, compiled: regex.Regex, targets: dict[str, Target]) -> None:
    value = draft.read(source)
    groups = compiled.groups(value) if isinstance(value, str) else None
    if groups is None:
        raise RuleFailure(f"{source}: {shorten(value)} does not match {shorten(compiled.text)}; check the regex")
    for name, text in groups.items():
        draft.write(targets[name], text)


class TagsAction(_Action, tag="tags"):
    """Adds and removes tags. The tags to add can be templates."""

    add: Annotated[list[str], msgspec.Meta(description="Tags to add, one per line; templates.", max_length=100)] = []
    remove: Annotated[list[str], msgspec.Meta(description="Tags to remove, one per line.", max_length=100)] = []

    def ready(self, where: str, tables: Tables) -> CompiledAction:  # noqa: ARG002 - common signature
        if not self.add and not self.remove:
            problem = "the action changes nothing"
            advice = "Set add, remove or both"
            raise InputError(where, "neither", "add or remove, or both", problem=problem, advice=advice)
        added = [Template(text, f"{where}.add[{index}]") for index, text in enumerate(self.add)]
        target, removed = Target("tags", where), list(self.remove)

        def apply(draft: EventDraft) -> None:
            values = draft.values()
            kept = [tag for tag in _list_at(draft, target) if tag not in removed]
            draft.write(target, [*kept, *(template.render(values) for template in added)])
            draft.remove_labels_of(removed)

        return apply


class LookupAction(_Action, tag="lookup"):
    """Looks up a row in a table, and copies some of its columns to fields of the event.

    A missing row or column makes the rule fail, unless ``optional`` is set.
    """

    table: Annotated[str, msgspec.Meta(description="The id of the table."), refers_to("table")]
    key: Annotated[str, msgspec.Meta(description="The key of the row, a template such as {{ component }}.")]
    fields: Annotated[
        Pairs,
        msgspec.Meta(description="The field for each column, such as team: infos.owner.", min_length=1),
    ]
    optional: Annotated[bool, msgspec.Meta(description="Do not fail if the table has no such row.")] = False

    def ready(self, where: str, tables: Tables) -> CompiledAction:
        """Compile the action. A missing table is not an error until the rule runs on an event."""
        key = Template(self.key, f"{where}.key")
        targets = {column: Target(field, f"{where}.fields.{column}") for column, field in self.fields.items()}
        rows = tables.get(self.table)

        def apply(draft: EventDraft) -> None:
            if rows is None:
                raise RuleFailure(f"there is no table {self.table}; create it, or correct the name")
            row_key = key.render(draft.values())
            row = rows.get(row_key, {})
            for column, target in targets.items():
                if column in row:
                    draft.write(target, row[column])
                elif not self.optional:
                    raise RuleFailure(f"table {self.table} has no {column} for {shorten(row_key)}; add it to the table")

        return apply


def named_tags(action: Action) -> list[str]:
    """Return the tags that an action removes by their names."""
    if isinstance(action, RemoveAction) and action.field == "tags" and isinstance(action.value, str):
        return [action.value]
    return action.remove if isinstance(action, TagsAction) else []


Action = SetAction | AppendAction | RemoveAction | CopyAction | TemplateAction | RegexAction | TagsAction | LookupAction
