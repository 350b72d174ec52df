"""The keys, signatures and encryption of SNMPv3's user-based security model (RFC 3414, 3826 and 7860)."""

from __future__ import annotations

import hashlib
import hmac
import secrets
from functools import lru_cache

from cryptography.hazmat.decrepit.ciphers.algorithms import TripleDES
from cryptography.hazmat.decrepit.ciphers.modes import CFB
from cryptography.hazmat.primitives.ciphers import Cipher
from cryptography.hazmat.primitives.ciphers.algorithms import AES
from cryptography.hazmat.primitives.ciphers.modes import CBC

from canopsis.errors import UndecodableError

AUTH_PROTOCOLS = {
    "MD5": ("md5", 12),
    "SHA": ("sha1", 12),
    "SHA-224": ("sha224", 16),
    "SHA-256": ("sha256", 24),
    "SHA-384": ("sha384", 32),
    "SHA-512": ("sha512", 48),
}
"""The hash of each protocol, and the bytes of its signature."""

PRIVACY_PROTOCOLS = {"DES": 16, "AES": 16, "AES-192": 24, "AES-256": 32, "AES-192-C": 24, "AES-256-C": 32}
"""The bytes of key that each protocol needs. ``-C`` is Cisco's way to extend a key that is too short."""

WRONG_PRIVACY = "wrong_privacy"

_STRETCHED_BYTES = 1 << 20
_SALT_BYTES = _DES_BLOCK = 8


class User:
    """An SNMPv3 user. Its keys are derived from the engine id in each packet, so no device has to be listed."""

    def __init__(self, auth: str, auth_password: str, privacy: str = "", privacy_password: str = "") -> None:
        self._hash, self.signature_size = AUTH_PROTOCOLS[auth]
        self._auth_key = _stretch(self._hash, auth_password.encode())
        self.privacy = privacy
        self._privacy_key = _stretch(self._hash, privacy_password.encode()) if privacy else b""

    def sign(self, engine_id: bytes, packet: bytes) -> bytes:
        """Return the HMAC of a packet. The packet's signature field must be filled with zeros."""
        return hmac.digest(_localize(self._hash, self._auth_key, engine_id), packet, self._hash)[: self.signature_size]

    def decrypt(self, engine_id: bytes, clock: tuple[int, int], salt: bytes, data: bytes) -> bytes:
        """Decrypt an SNMPv3 payload. ``clock`` is the packet's engine boots and time. Raises UndecodableError."""
        if len(salt) != _SALT_BYTES or (self.privacy == "DES" and len(data) % _DES_BLOCK):
            raise UndecodableError(WRONG_PRIVACY)
        return self._cipher(engine_id, clock, salt).decryptor().update(data)

    def encrypt(self, engine_id: bytes, clock: tuple[int, int], data: bytes) -> tuple[bytes, bytes]:
        """Return a new salt and the encrypted data."""
        salt = secrets.token_bytes(_SALT_BYTES)
        padding = bytes(-len(data) % _DES_BLOCK if self.privacy == "DES" else 0)
        return salt, self._cipher(engine_id, clock, salt).encryptor().update(data + padding)

    def _cipher(self, engine_id: bytes, clock: tuple[int, int], salt: bytes) -> Cipher[CBC] | Cipher[CFB]:
        key = _privacy_key(self._hash, self.privacy, self._privacy_key, engine_id)
        if self.privacy == "DES":
            vector = bytes(a ^ b for a, b in zip(key[_DES_BLOCK:], salt, strict=True))
            # Triple DES with three equal keys is DES.
            return Cipher(TripleDES(key[:_DES_BLOCK] * 3), CBC(vector))
        return Cipher(AES(key), CFB(b"".join((number & 0xFFFF_FFFF).to_bytes(4) for number in clock) + salt))


def _stretch(hash_name: str, password: bytes) -> bytes:
    return hashlib.new(hash_name, (password * (_STRETCHED_BYTES // len(password) + 1))[:_STRETCHED_BYTES]).digest()


def _localize(hash_name: str, key: bytes, engine_id: bytes) -> bytes:
    return hashlib.new(hash_name, key + engine_id + key).digest()


# Cisco's extension takes milliseconds. Only signed packets get here, so strangers cannot fill the cache.
@lru_cache(20_000)
def _privacy_key(hash_name: str, protocol: str, master_key: bytes, engine_id: bytes) -> bytes:
    key, size = _localize(hash_name, master_key, engine_id), PRIVACY_PROTOCOLS[protocol]
    if len(key) >= size:
        return key[:size]
    # The shortest hash has 16 bytes, so one extension is enough.
    if protocol.endswith("-C"):
        return (key + _localize(hash_name, _stretch(hash_name, key), engine_id))[:size]
    return (key + hashlib.new(hash_name, key).digest())[:size]
