"""What each host last said of its limits. Times come from the database server, so a host's clock does not count."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec
from pymongo import ASCENDING, DESCENDING, IndexModel

from canopsis.core.limits import forecast
from canopsis.core.limits.forecast import Forecast, Limit
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document

COLLECTION = "forecasts"

INDEXES = (IndexModel([("at", ASCENDING)], name="time_to_live", expireAfterSeconds=forecast.VALID),)

MOST_HOSTS = 100


def put(db: Store, host: str, limits: Sequence[Limit]) -> None:
    """Replace what ``host`` said before. Raises StoreError."""
    change = {"$set": {"limits": msgspec.to_builtins(limits)}, "$currentDate": {"at": True}}
    with store_errors("saving forecasts"):
        db[COLLECTION].update_one({"_id": host}, change, upsert=True)


def current(db: Store) -> list[Forecast]:
    """Return the forecasts of the hosts that have reported lately, the soonest first. Raises StoreError."""
    stages: list[Document] = [
        {"$sort": {"at": DESCENDING}},
        {"$limit": MOST_HOSTS},
        {"$set": {"age": {"$divide": [{"$subtract": ["$$NOW", "$at"]}, 1000]}}},
        {"$match": {"age": {"$lte": forecast.VALID}}},
    ]
    with store_errors("reading forecasts"):
        reports = list(db[COLLECTION].aggregate(stages))
    return forecast.soonest_first(
        forecast.of(report["_id"], limit, report["age"])
        for report in reports
        for limit in msgspec.convert(report["limits"], list[Limit])
    )
