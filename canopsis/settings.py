"""Declares a setting of a configuration file: ``name: Annotated[type, setting(…)] = default``.

The field is the only declaration. ``ops.configuration`` reads, checks, explains and documents the files from it.
A module that declares settings imports no client library, so that ``service`` starts fast.
"""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta


def setting(
    doc: str,
    kind: str = "",
    *arguments: object,
    section: str = "",
    key: str = "",
    required: bool = False,
    secret: bool = False,
) -> Meta:
    """Return the meaning of a field and how a file gives it.

    ``kind`` names a function of ``ops.configuration.value_types``, which gets ``arguments``; without it the field's
    type decides. ``section`` is for a class that spans several sections, ``key`` for a different name in the file.
    A file must give a field that has no default, or is ``required``.
    """
    place = {"section": section, "key": key, "required": required}
    return Meta(description=doc, extra={"kind": kind, "arguments": arguments, "secret": secret, **place})


def time_limit(doc: str) -> Meta:
    """Return the meaning of a timeout in seconds."""
    return setting(doc, "duration", 0.1, 600)


Tls = Annotated[bool, setting("Encrypt connections and verify the server's name.")]
CaFile = Annotated[str, setting("File of trusted CA certificates; empty: the system's.")]
Password = Annotated[str, setting("The user's password.", section="user", required=True, secret=True)]
