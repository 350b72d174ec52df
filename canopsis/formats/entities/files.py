"""Reads a file of entities in any of its formats, without holding all of it."""

from __future__ import annotations

import io
import re
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import chain
from typing import Any

from canopsis.errors import InputError
from canopsis.formats import encodings, json_items
from canopsis.formats.entities import icinga, nagios, nagios_objects, objects, sheets
from canopsis.formats.entities.sheets import Found

PART, MOST_PARTS = 2 << 20, 100
"""A large file goes to the API in parts: the bytes of one, and how many there may be."""

_CHUNK = 1 << 18
_WORKBOOKS = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
"""How the files of Excel and LibreOffice begin."""

_UNRESOLVED = re.compile(r'(object|apply|template) +[A-Z]\w+ +"|(log_file|cfg_file|cfg_dir)=')
"""How Icinga 2's own language and nagios.cfg begin."""


def read(parts: Iterable[bytes]) -> Iterator[Found]:
    """Yield what each row or item of a file is; ``parts`` are its bytes, cut anywhere.

    Raises InputError if the rest cannot be read.
    """
    file = io.BufferedReader(_Joined(parts))
    if file.peek(4).startswith(_WORKBOOKS):
        raise InputError("file", "a workbook", "CSV or JSON: save the sheet as CSV")
    with encodings.text_of(file) as text:
        head = text.read(_CHUNK)
        if head.lstrip().startswith(("{", "[")):
            yield from objects.read(chain([head], iter(partial(text.read, _CHUNK), "")))
        else:
            line = partial(text.readline, json_items.LARGEST)
            yield from _reader(head)(chain(io.StringIO(head + line(), newline=""), iter(line, "")))


def _reader(head: str) -> Callable[[Iterable[str]], Iterator[Found]]:
    """Return what reads a text, by its first line that is no comment. Raises InputError."""
    lines = (text for each in head.splitlines() if (text := each.strip()))
    first = next((each for each in lines if not each.startswith(("#", ";", "//", "/*", "*"))), "")
    if _UNRESOLVED.match(first):
        allowed = "objects.cache of Nagios, or the output of icinga2 object list --type Dependency"
        raise InputError("file", "a configuration that only its program can resolve", allowed)
    if nagios_objects.DEFINE.match(first) or first.startswith(nagios_objects.INCLUDES):
        return nagios.read
    return icinga.read if icinga.LISTING.match(first) else sheets.read


class _Joined(io.RawIOBase):
    """Parts as one file."""

    def __init__(self, parts: Iterable[bytes]) -> None:
        self._parts = iter(parts)
        self._part = io.BytesIO()

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:  # noqa: ANN401 - any buffer
        # A full buffer, so that a look at the first bytes sees enough of them.
        view = memoryview(buffer)
        size = self._part.readinto(view)
        while size < len(view) and (part := next(self._parts, None)) is not None:
            self._part = io.BytesIO(part)
            size += self._part.readinto(view[size:])
        return size
