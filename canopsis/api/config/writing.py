"""Writes the steps of a plan through the store functions of each kind, with entries in the audit trail."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import groupby

from flask import Response

from canopsis.api.config.planning import Step
from canopsis.api.config.sections import ORIGIN, Section, sections
from canopsis.api.http import audit
from canopsis.api.http.call import Call
from canopsis.api.http.responses import encode
from canopsis.store import rules
from canopsis.store.access.audit import MOST_BYTES

PART = 500
"""Items in one transaction."""


def write(call: Call, steps: Sequence[Step], *, claim: bool) -> None:
    """Write the steps that are not refused; ``claim`` lets a later pruning delete the windows that are made.

    Raises StoreError: the parts before it are written.
    """
    good = (step for step in steps if step.change.action != "refuse")
    groups = [(key, list(group)) for key, group in groupby(good, lambda step: (step.change.kind, step.parsed is None))]
    # Admitted before any write: the steps may change the roles of who asks.
    calls = [sections()[kind].admitted(call, "DELETE" if deletes else "PUT") for (kind, deletes), _ in groups]
    for ((kind, deletes), group), own in zip(groups, calls, strict=True):
        section = sections()[kind]
        for part in _parts(group):
            handler = partial(_delete, section, part) if deletes else partial(_put, section, part, claim)
            audit.followed(replace(own, endpoint=replace(own.endpoint, handler=handler), changes={}))


def _parts(steps: Sequence[Step]) -> Iterator[list[Step]]:
    """Yield ``steps`` in parts that an entry of the audit trail can hold."""
    part: list[Step] = []
    size = 0
    for step in steps:
        weight = max(len(encode(step.parsed)), len(encode(step.found)))
        if part and (size + weight > MOST_BYTES // 2 or len(part) == PART):
            yield part
            part, size = [], 0
        part.append(step)
        size += weight
    yield part


def _put(section: Section, steps: Sequence[Step], claim: bool, call: Call) -> Response:
    crud = section.crud
    if crud.put_all is not None:
        pairs = call.ask(crud.put_all, [step.parsed for step in steps], call.user)
    else:
        stored = [call.ask(crud.put, step.parsed, call.user, None) for step in steps]
        pairs = [(step.found, after) for step, after in zip(steps, stored, strict=True) if after]
    call.changes.update(before=[before for before, _ in pairs if before], after=[after for _, after in pairs])
    if claim and section.expires:
        call.ask(rules.note_origin, section.name, [after["id"] for before, after in pairs if not before], ORIGIN)
    return Response()


def _delete(section: Section, steps: Sequence[Step], call: Call) -> Response:
    crud, ids = section.crud, [step.change.id for step in steps]
    if crud.delete_all is not None:
        call.ask(crud.delete_all, ids)
    else:
        for key in ids:
            call.ask(crud.delete, key, None)
    call.changes["before"] = [step.found for step in steps]
    return Response()
