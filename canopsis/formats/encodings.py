"""Decodes text files: UTF-8 with or without a BOM, UTF-16, UTF-32, or a Windows code page."""

from __future__ import annotations

import codecs
import io
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

_ERROR_HANDLER = "canopsis.windows-1252"


def _decode_as_windows_1252(error: UnicodeError) -> tuple[str, int]:
    """Codec error handler that decodes invalid UTF-8 bytes as Windows-1252, common in Western Europe."""
    if not isinstance(error, UnicodeDecodeError):
        raise error
    return error.object[error.start : error.end].decode("cp1252", "replace"), error.end


codecs.register_error(_ERROR_HANDLER, _decode_as_windows_1252)


def _detect_encoding(start: bytes) -> str:
    if start in (codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE):
        return "utf-32"
    if start.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return "utf-16"
    # Without a byte order mark, UTF-16 shows in the zero byte of each ASCII character.
    if start[1::2] == b"\0\0":
        return "utf-16-le"
    if start[0::2] == b"\0\0":
        return "utf-16-be"
    return "utf-8-sig"


def text_of(file: io.BufferedReader[Any]) -> io.TextIOWrapper:
    """Wrap a binary file in a text stream with the detected encoding. Line endings are not translated."""
    return io.TextIOWrapper(file, _detect_encoding(file.peek(4)[:4]), _ERROR_HANDLER, newline="")


def read_lines(name: str) -> Iterator[str]:
    """Lazily yield the lines of a file, or of standard input if the name is ``-``. Raises OSError."""
    # Read bytes, because the encoding of sys.stdin depends on the locale.
    with sys.stdin.buffer if name == "-" else Path(name).open("rb") as file:
        yield from text_of(file if isinstance(file, io.BufferedReader) else io.BufferedReader(file))
