"""Reads when the certificates that this host shows and relies on expire."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from cryptography import x509

from canopsis.core.limits.forecast import Limit
from canopsis.ops.prefix import Prefix

_USERS = ("client.conf", "amqp.conf", "storage.conf", "mongodb.conf", "rabbitmq/rabbitmq.conf")
"""Files that name the authority while TLS is on. The certificates stay when it is turned off."""


def limits(prefix: Prefix, now: float) -> Iterator[Limit]:
    """Yield the end of the host's chain, and that of the authority that signed it; nothing without TLS."""
    own, trusted = prefix.etc("ssl/host.pem"), prefix.etc("ssl/ca.pem")
    chain = _read(own) if any(_names(prefix.etc(name), trusted) for name in _USERS) else []
    if not chain:
        return
    yield Limit("certificate", prefix.shown(own), min(_left(each, now) for each in chain))
    # The other authorities of a bundle may have expired long ago; of two with one name, the newer takes over.
    if signers := [each for each in _read(trusted) if each.subject == chain[-1].issuer]:
        yield Limit("certificate", prefix.shown(trusted), max(_left(each, now) for each in signers))


def _names(file: Path, path: Path) -> bool:
    with suppress(OSError):
        return f"/etc/ssl/{path.name}" in file.read_text(errors="replace")
    return False


def _read(path: Path) -> list[x509.Certificate]:
    try:
        return x509.load_pem_x509_certificates(path.read_bytes())
    except (OSError, ValueError):
        return []  # no server starts with such a file, and its log says why


def _left(certificate: x509.Certificate, now: float) -> float:
    return max(certificate.not_valid_after_utc.timestamp() - now, 0.0)
