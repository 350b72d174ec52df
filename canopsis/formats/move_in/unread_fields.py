"""Notes each field of another tool that an import has not read, unless it is known to be harmless.

An importer gets its documents through ``FieldLedger.track``, so a field that the tool adds later needs no code.
"""

import re
from collections import defaultdict
from collections.abc import Iterable
from fnmatch import translate
from functools import cache
from typing import Any, override

from canopsis.formats.move_in.notes import ImportNotes

_NAME_FIELDS = ("username", "name", "summary", "id")


class _TrackedDocument(dict[str, Any]):
    """A document that records which of its fields are read."""

    def __init__(self, fields: dict[str, Any], path: str, read_paths: set[str]) -> None:
        super().__init__(fields)
        self._path, self._read_paths = path, read_paths

    @override
    def __getitem__(self, name: str) -> Any:
        self._read_paths.add(f"{self._path}.{name}")
        return super().__getitem__(name)

    @override
    def get(self, name: str, default: Any = None) -> Any:
        self._read_paths.add(f"{self._path}.{name}")
        return super().get(name, default)


class FieldLedger:
    """Tracks the fields of all documents of an import.

    ``harmless`` are the paths that cannot change who is paged, such as ``user.createdAt``. ``*`` matches any text.
    """

    def __init__(self, harmless: Iterable[str]) -> None:
        pattern = re.compile("|".join(map(translate, harmless)))
        self.is_harmless = cache(lambda path: pattern.match(path) is not None)
        self._read_paths: set[str] = set()
        self._items_by_path: dict[str, list[str]] = defaultdict(list)

    def track(self, kind: str, document: dict[str, Any], name: str = "") -> dict[str, Any]:
        """Return a copy of an item, such as a user, that records what is read of it."""
        name = name or next((str(document[field]) for field in _NAME_FIELDS if document.get(field)), "")
        return self._track_document(document, kind, f"{kind} {name}".strip())

    def _track(self, value: object, path: str, item: str) -> object:
        if isinstance(value, list):
            return [self._track(element, path, item) for element in value]
        return self._track_document(value, path, item) if isinstance(value, dict) else value

    def _track_document(self, document: dict[str, Any], path: str, item: str) -> dict[str, Any]:
        fields = dict(document)
        for name, inner in document.items():
            if inner not in (None, "", [], {}) and not self.is_harmless(inner_path := f"{path}.{name}"):
                self._items_by_path[inner_path].append(item)
                fields[name] = self._track(inner, inner_path, item)
        return _TrackedDocument(fields, path, self._read_paths)

    def add_notes(self, notes: ImportNotes) -> None:
        """Name the fields that were read in no item, with the items that have them."""
        for path, items in self._items_by_path.items():
            parent = path.rpartition(".")[0]
            # The note about a field also stands for the fields inside it.
            if path not in self._read_paths and ("." not in parent or parent in self._read_paths):
                for item in items:
                    notes.warn(item, f"Its field {path.partition('.')[2]} is not imported.")
