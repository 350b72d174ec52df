"""Encodes the JSON of responses and of the live stream."""

from __future__ import annotations

import base64

import msgspec


def _encode_bson_value(value: object) -> object:
    # BSON types that JSON lacks: 64-bit integers, bytes and object ids.
    if isinstance(value, int):
        return int(value)
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return str(value)


_ENCODER = msgspec.json.Encoder(enc_hook=_encode_bson_value)


def encode(value: object) -> bytes:
    """Encode a value as JSON, including the BSON types in database documents."""
    return _ENCODER.encode(value)
