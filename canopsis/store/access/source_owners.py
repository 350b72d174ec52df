"""Stores which tool accounts may send under the name of each source. Raises StoreError."""

from collections import defaultdict
from collections.abc import Collection
from datetime import UTC, datetime

from pymongo import IndexModel, UpdateOne
from pymongo.client_session import ClientSession

from canopsis.store.mongo.client import Store, store_errors

COLLECTION = "source_owners"

KEPT = 400 * 86_400
"""Seconds after its last use until a name is free again. Containers can have a new name for each run."""

INDEXES = (IndexModel(["used"], name="expiry", expireAfterSeconds=KEPT), IndexModel(["tools"], name="by_tool"))


def claim(db: Store, tool: str, source_ids: Collection[str]) -> None:
    """Give a tool those of the sources that belong to nobody."""
    first_use = {"$setOnInsert": {"tools": [tool], "used": _today()}}
    writes = [UpdateOne({"_id": source_id}, first_use, upsert=True) for source_id in source_ids]
    if writes:
        with store_errors("recording the sources of a tool"):
            db[COLLECTION].bulk_write(writes, ordered=False)


def record_use(db: Store, tool: str, source_ids: Collection[str]) -> None:
    own = {"_id": {"$in": list(source_ids)}, "tools": tool, "used": {"$lt": _today()}}
    with store_errors("recording the sources of a tool"):
        db[COLLECTION].update_many(own, {"$set": {"used": _today()}})


def find_owners(db: Store, source_ids: Collection[str]) -> dict[str, list[str]]:
    """Return the tools of each of these sources that has any."""
    with store_errors("reading the sources of tools"):
        return {source["_id"]: source["tools"] for source in db[COLLECTION].find({"_id": {"$in": list(source_ids)}})}


def find_sources(db: Store, tools: Collection[str]) -> dict[str, list[str]]:
    """Return the ids of the sources of each tool."""
    sources: dict[str, list[str]] = defaultdict(list)
    with store_errors("reading the sources of tools"):
        for source in db[COLLECTION].find({"tools": {"$in": list(tools)}}):
            for tool in source["tools"]:
                sources[tool].append(source["_id"])
    return sources


def assign(db: Store, tool: str, source_ids: Collection[str], session: ClientSession | None = None) -> None:
    """Replace the sources of a tool. It shares them with the other tools that have them."""
    collection, others = db[COLLECTION], {"$nin": list(source_ids)}
    grant = {"$addToSet": {"tools": tool}, "$max": {"used": _today()}}
    with store_errors("recording the sources of a tool"):
        collection.delete_many({"_id": others, "tools": [tool]}, session=session)
        collection.update_many({"_id": others, "tools": tool}, {"$pull": {"tools": tool}}, session=session)
        if writes := [UpdateOne({"_id": source_id}, grant, upsert=True) for source_id in source_ids]:
            collection.bulk_write(writes, session=session)


def _today() -> datetime:
    return datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0)
