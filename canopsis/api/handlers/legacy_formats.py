"""The formats of Canopsis 2015: records, context entities and metric ids."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from urllib.parse import unquote

from canopsis.core.entities.entity import id_of, quoted
from canopsis.errors import InputError
from canopsis.store.mongo.operations import Document

METRIC = "/metric/CONNECTOR/CONNECTOR_NAME/COMPONENT[/RESOURCE]/METRIC"
KEY = "CONNECTOR.CONNECTOR_NAME.EVENT_TYPE.SOURCE_TYPE.COMPONENT[.RESOURCE]"

_NOBODY = "connector:/"


def record(found: Document, kind: str) -> Document:
    """Return a document as a record of type ``kind``."""
    return found | {"id": found["_id"], "crecord_type": kind}


def event(found: Document) -> Document:
    """Return a stored event as a record, with its routing key."""
    names = [found.get(name, "") for name in ("connector", "connector_name", "event_type", "source_type", "component")]
    resource = found.get("resource")
    return record(found, "event") | {"rk": ".".join(names if resource is None else [*names, resource])}


def entity(found: Document) -> Document:
    """Return an entity as the context had it; ``entity_id`` is its id now."""
    kind, own = found["type"], found["_id"].partition(":")[2]
    source, speaker = _speaker({"connectors": [found["_id"]]} if kind == "connector" else found)
    facts = {"type": kind, "name": found["name"]} | speaker
    if kind != "connector":
        facts["component"] = found["component"]
    old = f"/{kind}/{source}" if kind == "connector" else f"/{kind}/{source}/{own}"
    return facts | {"_id": old, "entity_id": found["_id"]}


def metric(found: Document, known: Mapping[str, Document]) -> Document:
    """Return a metric as the context had it; ``known`` are the entities, by id."""
    entity_id, name = found["_id"]["e"], found["_id"]["m"]
    kind, _, own = entity_id.partition(":")
    component, *resource = map(unquote, own.split("/"))
    source, speaker = _speaker(known.get(entity_id, {}))
    facts = {"type": "metric", "name": name} | speaker
    facts |= {"component": component} | ({"resource": resource[0]} if kind == "resource" else {})
    return facts | {"_id": f"/metric/{source}/{own}/{quoted(name)}", "entity_id": entity_id, "unit": found.get("u")}


def _speaker(entity: Document) -> tuple[str, Document]:
    """Return the first connector that speaks of an entity, as a part of an id and by its names."""
    source = (entity.get("connectors") or [_NOBODY])[0].partition(":")[2]
    connector, _, connector_name = map(unquote, source.partition("/"))
    return source, {"connector": connector, "connector_name": connector_name}


def series(metric_id: str) -> tuple[str, str]:
    """Return entity id and name of a metric. Raises InputError naming ``metric_id``."""
    _, _, rest = metric_id.partition("/metric/")
    parts = rest.split("/", 3)
    if not metric_id.startswith("/metric/") or len(parts) < 4 or not parts[2] or not parts[3]:
        raise InputError("metric_id", metric_id, METRIC)
    component, (resource, _, name) = unquote(parts[2]), parts[3].partition("/")
    if resource and name:
        return id_of(component, unquote(resource)), unquote(name)
    return id_of(component), unquote(parts[3])


def of_routing_key(key: str) -> tuple[str, Sequence[str]]:
    """Return type and possible entity ids of a routing key, none for what is no key: names may have dots too."""
    parts = key.split(".", 4)
    if len(parts) < 5:
        return "", ()
    kind, source_type, rest = parts[2:]
    if source_type == "component":
        return kind, (id_of(rest),)
    dots = [place for place, sign in enumerate(rest) if sign == "."]
    return kind, [id_of(rest[:place], rest[place + 1 :]) for place in dots]
