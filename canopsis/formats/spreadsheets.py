"""Reads spreadsheet exports: separated by commas, semicolons or tabs, with titles and empty rows."""

from __future__ import annotations

import csv
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass

from canopsis.errors import InputError

SEPARATORS = (",", ";", "\t", "|")
MOST_ABOVE = 20
"""Lines above the header."""

_SAID = re.compile(r'"?sep=(.)"?', re.IGNORECASE)
"""How Excel is told of the separator, in the first line."""

IsHeader = Callable[[Sequence[str]], bool]


@dataclass(frozen=True, slots=True)
class Row:
    """A row that is not empty: its cells by the names in the header. ``problem`` says why it has none."""

    line: int
    cells: dict[str, str]
    problem: str = ""


def rows(lines: Iterable[str], is_header: IsHeader, allowed: str) -> Iterator[Row]:
    """Yield the rows below the first line that is a header, as they come. Raises InputError where none is."""
    iterator = enumerate(lines, 1)
    above, names, separator = _header(iterator, is_header, allowed)
    reader = csv.reader((line for _, line in iterator), delimiter=separator, strict=True)
    try:
        for cells in reader:
            if any(cell.strip() for cell in cells):
                yield _row(above + reader.line_num, names, cells)
    except csv.Error as error:
        yield Row(above + reader.line_num, {}, f"not CSV: {error}")


def _header(iterator: Iterator[tuple[int, str]], is_header: IsHeader, allowed: str) -> tuple[int, list[str], str]:
    """Return the number of its line, the names in it, and what separates them."""
    first, said = "", ""
    for number, line in iterator:
        text = line.strip("\r\n")
        if found := _SAID.fullmatch(text.strip()):
            said = found[1]
            continue
        first = first or text.strip()
        for separator in [said] if said else SEPARATORS:
            names = _names(text, separator)
            if is_header(names):
                _check(names, allowed)
                return number, names, separator
        if number == MOST_ABOVE:
            break
    raise InputError("CSV header", first, allowed)


def _names(text: str, separator: str) -> list[str]:
    try:
        names = [name.strip() for name in next(csv.reader([text], delimiter=separator), [])]
    except csv.Error:
        return []
    while names and not names[-1]:
        names.pop()
    return names


def _check(names: Sequence[str], allowed: str) -> None:
    if not all(names) or len(set(names)) < len(names):
        raise InputError("CSV header", ",".join(names), allowed)


def _row(line: int, names: Sequence[str], cells: Sequence[str]) -> Row:
    if len(cells) < len(names) or any(cell.strip() for cell in cells[len(names) :]):
        return Row(line, {}, "more or fewer cells than the header has")
    return Row(line, {name: cell.strip() for name, cell in zip(names, cells, strict=False)})


def is_sum(cell: str) -> bool:
    """Tell whether a cell names the row in which a spreadsheet adds up its columns."""
    return cell.strip(" :").lower() in {"total", "totals", "sum", "gesamt", "summe", "somme", "totaux", "grand total"}


def table(lines: Iterable[str]) -> dict[str, dict[str, str]]:
    """Return the rows of a sheet by their first cell, each with its other cells. Raises InputError."""
    allowed = "unique column names; the first column has the keys"
    found: dict[str, dict[str, str]] = {}
    for row in rows(lines, lambda names: len(names) > 1, allowed):
        key, *values = row.cells.values() or [""]
        if row.problem or not key or key in found:
            why = row.problem or (f"the key {key} a second time" if key else "no key")
            raise InputError(f"CSV line {row.line}", why, "one row for each key")
        if is_sum(key):
            cure = "no sum of columns: delete that row, or write the table in YAML if this is a key"
            raise InputError(f"CSV line {row.line}", key, cure)
        found[key] = {name: value for name, value in zip([*row.cells][1:], values, strict=True) if value}
    return found
