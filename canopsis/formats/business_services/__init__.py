"""Converts the business processes of Icinga and the services of Zabbix to business services."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

import msgspec

from canopsis.errors import InputError
from canopsis.formats.business_services import icinga, zabbix
from canopsis.formats.business_services.conversion import Conversion

__all__ = ["Conversion", "SourceFile", "convert"]


class SourceFile(msgspec.Struct, forbid_unknown_fields=True):
    """A file to convert. Its content decides the format."""

    name: Annotated[str, msgspec.Meta(description="Such as shop.conf; other Icinga files refer to it.", max_length=255)]
    content: str


def convert(files: Sequence[SourceFile]) -> Conversion:
    """Return the configuration items for ``files``, with notes on what differs. Raises InputError."""
    found = Conversion()
    for file in files:
        text = file.content.lstrip("\ufeff")
        if text.lstrip().startswith(("{", "[")):
            zabbix.read(file.name, text, found)
        else:
            icinga.read(file.name, text, found)
    if not found.items and not found.notes:
        raise InputError("files", [each.name for each in files], "files that define at least one node or service")
    found.drop_empty()
    return found
