"""The result of converting another tool's business services."""

from __future__ import annotations

import re
import unicodedata
from typing import Annotated, Any
from zlib import crc32

import msgspec

from canopsis.core.business_services.business_service import KIND

_MAX_ID = 64


class ConversionNote(msgspec.Struct, frozen=True):
    """A note on something that the import left out, or that has a different meaning in Canopsis."""

    where: Annotated[str, msgspec.Meta(description="The id of a business service, or the name of a file.")]
    text: str


class Conversion(msgspec.Struct):
    """The converted items for ``POST /api/v1/config/apply``, with notes on how they differ from the original."""

    items: list[dict[str, Any]] = []
    notes: list[ConversionNote] = []

    def add(self, service_id: str, fields: dict[str, Any]) -> None:
        self.items.append({"kind": KIND.name, "id": service_id} | {name: each for name, each in fields.items() if each})

    def note(self, where: str, text: str) -> None:
        self.notes.append(ConversionNote(where, text))

    def drop_empty(self) -> None:
        """Remove empty business services and the references to them. Icinga and Zabbix allow these, and we do not."""
        while empty := {each["id"] for each in self.items if not each.get("members")}:
            for service_id in sorted(empty):
                self.note(service_id, "It has no members, and is left out. It counted as OK.")
            self.items = [each for each in self.items if each["id"] not in empty]
            for each in self.items:
                each["members"] = [one for one in each["members"] if one.get("business_service") not in empty]


def id_from(name: str) -> str:
    """Convert a name to a valid id: spaces become hyphens, and accents are removed.

    If anything else has to change, a checksum of the name is appended to keep different names apart.
    """
    unaccented = "".join(each for each in unicodedata.normalize("NFKD", name) if not unicodedata.combining(each))
    spaced = "-".join(unaccented.split())
    valid = re.sub(r"[^A-Za-z0-9_.-]+", "-", spaced)
    if valid == spaced and 0 < len(valid) <= _MAX_ID:
        return valid
    return f"{valid.strip('-')[: _MAX_ID - 9]}-{crc32(name.encode(errors='replace')):08x}".lstrip("-")
