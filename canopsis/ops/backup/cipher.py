"""Encrypts backups with a passphrase, using Argon2id for key derivation and the Cobblestone-256 AEAD cipher."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from pathlib import Path

from argon2.low_level import Type, hash_secret_raw
from cryptography.cobblestone import Cobblestone256Decryptor, Cobblestone256Encryptor
from cryptography.exceptions import InvalidTag

from canopsis.errors import InputError

MAGIC = b"canopsis backup, encrypted, 1\n"
"""The first line of an encrypted archive. The salt follows it."""

KIBIBYTES = 1 << 16
"""The Argon2 memory cost of deriving the key."""

_SALT_BYTES = 16
_MIN_PASSPHRASE_LENGTH = 12

_CIPHER_HEADER = 56
"""Size of the cipher's header in bytes. It commits to the key, so a wrong passphrase is detected before any data."""


class WrongPassphraseError(Exception):
    """The passphrase does not match the header of the file."""


class DamagedCiphertextError(Exception):
    """The encrypted file was truncated or modified."""


def read_passphrase(path: Path) -> bytes:
    """Return the first line of the file. Raises InputError."""
    try:
        line = path.read_bytes().partition(b"\n")[0].rstrip(b"\r")
    except OSError as error:
        allowed = f"a file that can be read ({error.strerror})"
        raise InputError.unreadable("passphrase file", str(path), allowed, error) from error
    if len(line) < _MIN_PASSPHRASE_LENGTH:
        problem = "the passphrase in {value} is too short"
        raise InputError(
            "passphrase file",
            str(path),
            f"a first line of at least {_MIN_PASSPHRASE_LENGTH} characters",
            problem=problem,
        )
    return line


def encryptor(passphrase: bytes, out: Callable[[bytes], object]) -> Cobblestone256Encryptor:
    """Write the header of a new encrypted file to ``out``, and return the encryptor for its content."""
    salt = os.urandom(_SALT_BYTES)
    out(MAGIC + salt)
    return Cobblestone256Encryptor(_key(passphrase, salt), MAGIC)


def decrypt_blocks(blocks: Iterator[bytes], passphrase: bytes) -> Iterator[bytes]:
    """Decrypt a file block by block. The first block must contain the complete header.

    Raises WrongPassphraseError and DamagedCiphertextError.
    """
    first = next(blocks).removeprefix(MAGIC)
    salt, ciphertext = first[:_SALT_BYTES], first[_SALT_BYTES:]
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
    # The second recommended option of RFC 9106. Changing these values requires a new MAGIC.
    return hash_secret_raw(
        passphrase, salt, time_cost=3, memory_cost=KIBIBYTES, parallelism=4, hash_len=32, type=Type.ID
    )
