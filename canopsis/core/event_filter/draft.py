"""An editable copy of an event for rules; the result is validated like an event from a source."""

from collections.abc import Collection
from copy import deepcopy
from typing import Any

import msgspec

from canopsis.core.decoding.normalise import normalise
from canopsis.core.event_filter.label_copies import labels_of, without_lost_labels
from canopsis.core.events.event import COMPUTED, Event, event_type
from canopsis.core.facts import INFO_VALUES, INFOS, info_of
from canopsis.core.subject import NAMES
from canopsis.errors import InputError, InvalidEvent, RuleFailure

_DERIVED_FIELDS = COMPUTED | {"source_type", "late"}
"""The event fields that are derived from other fields."""

_READ_ONLY_FIELDS = _DERIVED_FIELDS | {"event_id", "event_type", "timestamp", "state_scale", "extra", INFOS}

_FIELD_HINT = "a field such as output, tags, extra.name or infos.name"
_MAX_PATH = 255


class Target:
    """The validated path of a field that a rule writes, such as ``output``, ``labels.team`` or ``infos.owner``."""

    __slots__ = ("path", "steps")

    def __init__(self, path: object, where: str, *, identity: bool = False) -> None:
        """Parse the path of a field to write. Raises InputError, located at ``where``, if rules may not write it.

        ``identity`` also allows the fields that identify the entity, such as ``component``.
        """
        steps = path.split(".") if type(path) is str and len(path) <= _MAX_PATH else [""]
        if steps[0] == "extra" and len(steps) > 1:
            steps = steps[1:]
        if not all(steps) or any(step[0] == "$" or "\0" in step for step in steps):
            raise InputError(where, path, _FIELD_HINT)
        if steps[0] in NAMES and not identity:
            allowed = f"{_FIELD_HINT}; a rule of type change_entity sets {', '.join(sorted(NAMES))}"
            problem = "{value} identifies the entity, so this rule cannot change it"
            raise InputError(where, path, allowed, problem=problem, advice="Use a rule of type change_entity")
        is_single_info = steps[0] == INFOS and len(steps) == 2
        if steps[0] in _READ_ONLY_FIELDS and not is_single_info:
            allowed = f"{_FIELD_HINT}; not {', '.join(sorted(_READ_ONLY_FIELDS))}"
            raise InputError(where, path, allowed, problem="{value} is read-only", advice=f"Use {_FIELD_HINT}")
        self.path = ".".join(steps)
        self.steps = steps


class EventDraft:
    """A mutable copy of an event for rules to edit. The ``original`` event is not modified."""

    __slots__ = ("_extra", "_raw", "original")

    def __init__(self, event: Event) -> None:
        self.original = event
        self._raw: dict[str, Any] = msgspec.to_builtins(event)
        for name in event.__struct_fields__:
            # to_builtins omits default values, but rules must still see a number such as state 0.
            if name not in self._raw and type(value := getattr(event, name)) in (int, float):
                self._raw[name] = value
        self._extra: dict[str, Any] = self._raw.setdefault("extra", {})

    def values(self) -> dict[str, Any]:
        """Return the template variables: the event's fields, merged with those in its ``extra``."""
        defaults = {"event_type": event_type(self.original), "output": "", "tags": [], "resource": ""}
        return {INFOS: {}} | self._extra | defaults | self._raw

    def read(self, path: str) -> object:
        """Return the value at a dotted path. Raises RuleFailure if the field does not exist."""
        values: Any = self.values()
        for step in path.split("."):
            if not isinstance(values, dict) or step not in values:
                raise RuleFailure(f"{path}: there is no such field in this event; check the path")
            values = values[step]
        return values

    def write(self, target: Target, value: object) -> None:
        """Set a field of the event.

        Raises RuleFailure if the value is invalid for a custom attribute, or if the path leads through a non-object.
        """
        *parents, last = target.steps
        if parents and parents[0] == INFOS:
            value = _validate_info(target, value)
        container = self._container_of(target)
        for step in parents:
            inner = container.setdefault(step, {})
            if not isinstance(inner, dict):
                raise RuleFailure(f"{target.path}: {step} is not an object; choose another field")
            container = inner
        # Copy the value, so that a later action cannot modify the rule or table that it came from.
        container[last] = deepcopy(value) if isinstance(value, (dict, list)) else value

    def remove(self, target: Target) -> None:
        container: Any = self._container_of(target)
        for step in target.steps[:-1]:
            container = container.get(step)
            if not isinstance(container, dict):
                return
        container.pop(target.steps[-1], None)

    def remove_labels_of(self, tags: Collection[object]) -> None:
        """Remove the labels that these tags were made from."""
        labels = labels_of(self._extra)
        for name in [name for name, value in labels.items() if f"{name}:{value}" in tags]:
            del labels[name]

    def _container_of(self, target: Target) -> dict[str, Any]:
        """Return the dict that holds the field: the event itself for a built-in field, otherwise its ``extra``."""
        return self._raw if target.steps[0] in self.original.__struct_fields__ else self._extra

    def finish(self, now: float, moved_by: str = "") -> Event:
        """Validate the draft like an incoming event, and return the new event. Raises RuleFailure."""
        old = self.original
        raw = {name: value for name, value in self._raw.items() if name not in _DERIVED_FIELDS}
        try:
            event = normalise(raw, max(now, old.timestamp))
        except InvalidEvent as error:
            raise RuleFailure(f"the event would be invalid: {error}") from None
        event = without_lost_labels(event, before=labels_of(old.extra), after=labels_of(event.extra))
        event.warnings = list(dict.fromkeys([*old.warnings, *event.warnings]))
        event.sent_timestamp = old.sent_timestamp
        event.moved_by = moved_by if event.entity_id != old.entity_id else old.moved_by
        return event


def _validate_info(target: Target, value: object) -> object:
    info = info_of(value)
    if info is None:
        raise RuleFailure(f"{target.path}: {value!r:.80} is not valid. Use {INFO_VALUES}.")
    return info
