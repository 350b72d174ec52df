"""An in-memory database for tests of engines. The real read functions of ``canopsis.store`` run on it.

It rejects the writes that MongoDB rejects, and raises TypeError for what it cannot imitate.
``tests/servers/store/test_store_contract.py`` runs the same tests on both.
"""

import operator
import re
from collections import defaultdict
from collections.abc import Callable, Iterator
from typing import Any

import bson
from pymongo.errors import DocumentTooLarge

from canopsis.errors import WriteConflict
from canopsis.store.mongo import write
from canopsis.store.mongo.operations import Delete, Document, Guarded, Insert, Operation, Update, Upsert, Writes

_CODEC = bson.CodecOptions(tz_aware=True)
_COMPARISONS = {"$gt": operator.gt, "$gte": operator.ge, "$lt": operator.lt, "$lte": operator.le}
_COMBINATIONS = {"$or": any, "$and": all, "$nor": lambda results: not any(results)}
_INDEXED_FIELDS = ("_id", "entity_id", "ids", "entities")


class MemoryStore:
    """The database, and also an engine's context: ``store.apply(engine.process(batch, store).write)``."""

    def __init__(self, now: float = 0.0):
        self.now = now
        self._collections: dict[str, MemoryCollection] = defaultdict(MemoryCollection)
        self._last_id = 0

    def __getitem__(self, name: str) -> MemoryCollection:
        return self._collections[name]

    def new_id(self) -> str:
        self._last_id += 1
        return f"id-{self._last_id:09d}"

    def ask(self, read: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        return read(self, *args, **kwargs)

    def apply(self, writes: Writes):
        """Apply the guarded writes atomically, and then the others."""
        guarded, others = write.split(writes)
        undo = []
        try:
            for name, operations in guarded.items():
                for operation in sorted(operations, key=lambda operation: isinstance(operation, Insert)):
                    key = operation.document["_id"] if isinstance(operation, Insert) else operation.id
                    undo.append((name, key, self[name].documents.get(key)))
                    self._write(name, operation)
        except Exception:
            for name, key, document in reversed(undo):
                self[name].put(key, document)
            raise
        for name, operations in others.items():
            for operation in operations:
                self._write(name, operation)

    def aggregate(self, stages: list[Document]) -> Iterator[Document]:
        """Run the pipeline that finds the newest event log segments of each entity."""
        lookup = stages[1]["$lookup"]
        order, limit, _ = lookup["pipeline"]
        for row in stages[0]["$documents"]:
            condition = {lookup["foreignField"]: {"$in": row[lookup["localField"]]}}
            yield from self[lookup["from"]].find(condition, ["_id"], sort=order["$sort"].items(), limit=limit["$limit"])

    def _write(self, name: str, operation: Operation):
        collection = self[name]
        match operation:
            case Insert(document) if document["_id"] not in collection.documents:
                self._save(name, document)
            case Insert(document, guarded, may_exist):
                if guarded and not may_exist:
                    raise WriteConflict(f"{name} already has a document with this key: {document['_id']}")
            case Guarded(key, change):
                if key not in collection.documents:
                    raise WriteConflict(f"the document to update is missing from {name}: {key}")
                document = _updated(collection.documents[key], change)
                self._save(name, document | {"rev": document.get("rev", 0) + 1})
            case Upsert(key, change, new=None, replaces=False):
                self._save(name, _updated(collection.documents.get(key, {"_id": key}), change))
            case Update(where, dict(change)):
                for document in collection.find(where):
                    self._save(name, _updated(document, change))
            case Delete(key, where):
                if key in collection.documents and _matches(collection.documents[key], where or {}):
                    collection.put(key, None)
            case _:
                raise TypeError(f"the memory store does not support {operation}")

    def _save(self, name: str, document: Document):
        if name == "alarms" and document["open"]:
            other_open = {"entity_id": document["entity_id"], "open": True, "_id": {"$ne": document["_id"]}}
            if self[name].find(other_open):
                raise WriteConflict(f"alarms already has a document with this key: {document['entity_id']}")
        self[name].put(document["_id"], _through_bson(document))


class MemoryCollection:
    def __init__(self):
        self.documents: dict[Any, Document] = {}
        self._index: dict[tuple[str, Any], set[Any]] = defaultdict(set)

    def put(self, key: Any, document: Document | None):
        """Store a document without any check, or delete it."""
        if document is None:
            self.documents.pop(key, None)
            return
        self.documents[key] = document
        for field in document.keys() & _INDEXED_FIELDS:
            for value in _values_at(document, field):
                self._index[field, value].add(key)

    def find(self, condition=None, projection=None, *, sort=(), limit=0, **_tuning) -> MemoryCursor:
        condition = condition or {}
        cursor = MemoryCursor(document for document in self._candidates(condition) if _matches(document, condition))
        for field, direction in reversed(sort):
            cursor.sort(field, direction)
        return MemoryCursor(_through_bson(_projected(document, projection)) for document in cursor.limit(limit))

    def find_one(self, condition=None, projection=None, **options) -> Document | None:
        return next(iter(self.find(condition, projection, limit=1, **options)), None)

    def aggregate(self, stages: list[Document]) -> list[Document]:
        """Run a pipeline that takes fields from the first document of each group."""
        if not self.documents:
            return []
        match, order, group = stages
        fields = dict(group["$group"])
        key, rows = fields.pop("_id")[1:], {}
        for document in self.find(match["$match"], sort=order["$sort"].items()):
            row = {name: document.get(source["$first"][1:]) for name, source in fields.items()}
            rows.setdefault(document[key], {"_id": document[key], **row})
        return list(rows.values())

    def _candidates(self, condition: Document) -> list[Document]:
        for field in _INDEXED_FIELDS:
            test = condition.get(field, {})
            values = test.get("$in") if isinstance(test, dict) else [test]
            if values is not None:
                keys = {key for value in values for key in self._index.get((field, value), ())}
                return [self.documents[key] for key in sorted(keys) if key in self.documents]
        return list(self.documents.values())


class MemoryCursor(list):
    def sort(self, field: str, direction: int = 1) -> MemoryCursor:
        super().sort(key=lambda document: _values_at(document, field), reverse=direction < 0)
        return self

    def limit(self, count: int) -> MemoryCursor:
        return MemoryCursor(self[: count or None])

    def __enter__(self):
        return self

    def __exit__(self, *_error):
        pass


def _through_bson(document: Document) -> Document:
    encoded = bson.encode(document)
    if len(encoded) > write.MAX_DOCUMENT:
        raise DocumentTooLarge(f"{len(encoded)} bytes")
    return bson.decode(encoded, _CODEC)


def _updated(document: Document, change: Document) -> Document:
    if change.keys() - {"$set", "$unset"} or any("." in field for fields in change.values() for field in fields):
        raise TypeError(f"the memory store does not support {change}")
    kept = {field: value for field, value in document.items() if field not in change.get("$unset", ())}
    return kept | change.get("$set", {})


def _projected(document: Document, projection) -> Document:
    if not projection:
        return document
    shown = projection if isinstance(projection, dict) else dict.fromkeys(projection, True)
    shown = {"_id": True} | {field.partition(".")[0]: is_shown for field, is_shown in shown.items()}
    shows_others = isinstance(projection, dict) and not any(projection.values())
    return {field: value for field, value in document.items() if shown.get(field, shows_others)}


def _values_at(document: Document, path: str) -> list[Any]:
    """Return the values at a dotted path. An array counts as its elements."""
    values: list[Any] = [document]
    for name in path.split("."):
        children = [value[name] for value in values if isinstance(value, dict) and name in value]
        values = [item for child in children for item in (child if isinstance(child, list) else [child])]
    return values


def _matches(document: Document, condition: Document) -> bool:
    for field, test in condition.items():
        if field.startswith("$"):
            is_met = _COMBINATIONS[field](_matches(document, part) for part in test)
        else:
            is_met = _passes(_values_at(document, field), test)
        if not is_met:
            return False
    return True


def _passes(values: list[Any], test: Any) -> bool:
    if not isinstance(test, dict):
        return test in (values or [None])
    return all(_passes_operator(values, name, operand) for name, operand in test.items())


def _passes_operator(values: list[Any], name: str, operand: Any) -> bool:
    if name in _COMPARISONS:
        return any(value is not None and _COMPARISONS[name](value, operand) for value in values)
    if name == "$in":
        return not set(operand).isdisjoint(values or [None])
    if name in ("$ne", "$not"):
        return not _passes(values, operand)
    if name == "$regex":
        return any(isinstance(value, str) and re.search(operand, value) for value in values)
    if name == "$exists":
        return bool(values) == operand
    raise TypeError(f"the memory store does not support {name}")
