"""Encodes the JSON of responses and of the live stream."""

import base64
from collections.abc import Callable
from typing import Any

import msgspec


def _encode_bson_value(value: object) -> object:
    # BSON types that JSON lacks: 64-bit integers, bytes and object ids.
    if isinstance(value, int):
        return int(value)
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return str(value)


_ENCODER = msgspec.json.Encoder(enc_hook=_encode_bson_value)
_PIECE_BYTES = 64 << 10


def encode(value: object) -> bytes:
    """Encode a value as JSON, including the BSON types in database documents."""
    return _ENCODER.encode(value)


class EncodedArray:
    """A JSON array that is encoded item by item, so that a long one needs little more memory than its text.

    ``reserve`` is called with the number of bytes by which it has grown, and may raise an error to stop it.
    """

    def __init__(self, reserve: Callable[[int], object]) -> None:
        self._reserve = reserve
        self._pieces: list[bytes] = []
        self._buffer = bytearray(b"[")
        self._separator = b""

    def append(self, item: object) -> None:
        self._buffer += self._separator
        self._separator = b","
        _ENCODER.encode_into(item, self._buffer, -1)
        if len(self._buffer) >= _PIECE_BYTES:
            self._reserve(len(self._buffer))
            self._pieces.append(bytes(self._buffer))
            self._buffer.clear()

    def pieces(self) -> list[bytes]:
        return [*self._pieces, bytes(self._buffer) + b"]"]


def with_id(item: object) -> Any:  # noqa: ANN401 - it takes the place of the item in a response
    """Return an item that has ``_id`` with the same value in ``id``. Any other item is returned unchanged."""
    if isinstance(item, msgspec.Struct) and "_id" in item.__struct_encode_fields__:
        item = msgspec.to_builtins(item, enc_hook=_encode_bson_value)
    return {"id": item["_id"]} | item if isinstance(item, dict) and "_id" in item else item
