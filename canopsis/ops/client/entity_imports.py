"""Sends a file of entities to the API: a large one in parts, and then its batches."""

from __future__ import annotations

import uuid
from collections.abc import Iterator, Mapping
from typing import IO, Any

from canopsis.errors import SiteError
from canopsis.formats.entities.files import MOST_PARTS, PART
from canopsis.ops.client.apiclient import PREFIX, Answer, Api

Report = Mapping[str, Any]

_IMPORTS = f"{PREFIX}/entity-imports"
_BYTES = "application/octet-stream"


def reports(api: Api, file: IO[bytes], terms: Mapping[str, object]) -> Iterator[Report]:
    """Import ``file``, and yield the report of each request as it comes. Raises SiteError, OSError."""
    first = _report(_send(api, file, terms))
    yield first
    for number in range(1, first["batches"] + 1):
        try:
            yield _report(api.call("POST", f"{_IMPORTS}/{first['id']}/batches/{number}"))
        except SiteError as error:
            where = f"stopped at batch {number} of {first['batches']}"
            raise SiteError(f"{error}\n{where}: run the same command again; done rows change nothing") from error


def _send(api: Api, file: IO[bytes], terms: Mapping[str, object]) -> Answer:
    part = file.read(PART)
    if len(part) < PART:
        return api.call("POST", _IMPORTS, part, query=terms, content_type=_BYTES)
    name, count = uuid.uuid4().hex, 0
    while part:
        count += 1
        if count > MOST_PARTS:
            raise SiteError(f"the file has more than {MOST_PARTS * PART >> 20} MB: split it, an origin for each")
        _report(api.call("PUT", f"{PREFIX}/entity-uploads/{name}/{count}", part, content_type=_BYTES))
        part = file.read(PART)
    return api.call("POST", _IMPORTS, query={**terms, "upload": name, "parts": count})


def _report(answer: Answer) -> Report:
    if answer.good:
        found: Report = answer.json()["data"][0]
        return found
    errors = answer.json().get("errors", []) if answer.content_type == "application/problem+json" else []
    raise SiteError("\n".join([answer.problem(), *errors[1:]]))
