"""Decodes text files: UTF-8 with or without a BOM, UTF-16, or a Windows code page."""

from __future__ import annotations

import codecs
import io
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

_MARKS = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
_FOREIGN = "canopsis.windows-1252"


def _of_windows(error: UnicodeError) -> tuple[str, int]:
    """Return what bytes are that are not UTF-8: letters of Western Europe, as editors there save them."""
    if not isinstance(error, UnicodeDecodeError):
        raise error
    return error.object[error.start : error.end].decode("cp1252", "replace"), error.end


codecs.register_error(_FOREIGN, _of_windows)


def text_of(file: io.BufferedReader[Any]) -> io.TextIOWrapper:
    """Return the text of ``file``, its line ends as they are."""
    encoding = "utf-16" if file.peek(2)[:2] in _MARKS else "utf-8-sig"
    return io.TextIOWrapper(file, encoding, _FOREIGN, newline="")


def lines_of(name: str) -> Iterator[str]:
    """Yield the lines of a file, or of the standard input (``-``), as they come. Raises OSError."""
    # Not the text of sys.stdin: its encoding follows the locale.
    with sys.stdin.buffer if name == "-" else Path(name).open("rb") as file:
        yield from text_of(file if isinstance(file, io.BufferedReader) else io.BufferedReader(file))
