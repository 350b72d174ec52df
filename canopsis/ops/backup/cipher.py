"""Encrypts an archive with a passphrase: Argon2id makes the key, Cobblestone-256 encrypts and authenticates."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from pathlib import Path

from argon2.low_level import Type, hash_secret_raw
from cryptography.cobblestone import Cobblestone256Decryptor, Cobblestone256Encryptor
from cryptography.exceptions import InvalidTag

from canopsis.errors import InputError

MAGIC = b"canopsis backup, encrypted, 1\n"
"""An encrypted archive begins with this line and the salt."""

KIBIBYTES = 1 << 16
"""Memory that making the key takes."""

_SALT = 16
_SHORTEST = 12

_CIPHER_HEADER = 56
"""Bytes of Cobblestone's header. It commits to the key, so it shows a wrong passphrase before any data is read."""


class WrongPassphraseError(Exception):
    """The passphrase does not match the header of the file."""


class DamagedCiphertextError(Exception):
    """The file was truncated or changed."""


def read_passphrase(path: Path) -> bytes:
    """Return the first line of the file. Raises InputError."""
    try:
        line = path.read_bytes().partition(b"\n")[0].rstrip(b"\r")
    except OSError as error:
        raise InputError("passphrase file", str(path), f"a file that can be read ({error.strerror})") from error
    if len(line) < _SHORTEST:
        raise InputError("passphrase file", str(path), f"a first line of at least {_SHORTEST} characters")
    return line


def encryptor(passphrase: bytes, out: Callable[[bytes], object]) -> Cobblestone256Encryptor:
    """Write the head of a new file to ``out``; return what encrypts the rest."""
    salt = os.urandom(_SALT)
    out(MAGIC + salt)
    return Cobblestone256Encryptor(_key(passphrase, salt), MAGIC)


def decrypted(blocks: Iterator[bytes], passphrase: bytes) -> Iterator[bytes]:
    """Yield the plain text of a file, whose first block holds the whole head.

    Raises WrongPassphraseError and DamagedCiphertextError.
    """
    first = next(blocks).removeprefix(MAGIC)
    salt, ciphertext = first[:_SALT], first[_SALT:]
    if len(ciphertext) < _CIPHER_HEADER:
        raise DamagedCiphertextError
    decryptor = Cobblestone256Decryptor(_key(passphrase, salt), MAGIC)
    try:
        yield decryptor.update(ciphertext[:_CIPHER_HEADER])
    except InvalidTag:
        raise WrongPassphraseError from None
    try:
        yield decryptor.update(ciphertext[_CIPHER_HEADER:])
        yield from map(decryptor.update, blocks)
        yield decryptor.finalize()
    except InvalidTag:
        raise DamagedCiphertextError from None


def _key(passphrase: bytes, salt: bytes) -> bytes:
    # RFC 9106's second recommendation. Other values need another MAGIC.
    return hash_secret_raw(
        passphrase, salt, time_cost=3, memory_cost=KIBIBYTES, parallelism=4, hash_len=32, type=Type.ID
    )
