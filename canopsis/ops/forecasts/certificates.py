"""Reads the expiry dates of this host's TLS certificate and its CA."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from canopsis.core.forecasts.forecast import Limit
from canopsis.ops.prefix import Prefix

if TYPE_CHECKING:
    from cryptography import x509

_FILES_USING_CA = ("client.conf", "amqp.conf", "storage.conf", "mongodb.conf", "rabbitmq/rabbitmq.conf")
"""Files that refer to the CA while TLS is enabled. The certificate files remain after TLS is disabled."""


def limits(prefix: Prefix, now: float) -> Iterator[Limit]:
    """Yield the time left until the host's certificate chain and its CA expire. Yield nothing if TLS is off."""
    own, trusted = prefix.etc("ssl/host.pem"), prefix.etc("ssl/ca.pem")
    chain = _read(own) if any(_refers_to(prefix.etc(name), trusted) for name in _FILES_USING_CA) else []
    if not chain:
        return
    yield Limit("certificate", prefix.shown(own), min(_seconds_left(certificate, now) for certificate in chain))
    # Ignore unrelated CAs in the bundle, which may have expired. If two share a subject, the later expiry counts.
    if signers := [certificate for certificate in _read(trusted) if certificate.subject == chain[-1].issuer]:
        yield Limit("certificate", prefix.shown(trusted), max(_seconds_left(signer, now) for signer in signers))


def _refers_to(file: Path, path: Path) -> bool:
    with suppress(OSError):
        return f"/etc/ssl/{path.name}" in file.read_text(errors="replace")
    return False


def _read(path: Path) -> list[x509.Certificate]:
    from cryptography import x509  # noqa: PLC0415 - a site without TLS does not need it

    try:
        return x509.load_pem_x509_certificates(path.read_bytes())
    except (OSError, ValueError):
        return []  # Servers fail to start with such a file, and log the reason themselves.


def _seconds_left(certificate: x509.Certificate, now: float) -> float:
    return max(certificate.not_valid_after_utc.timestamp() - now, 0.0)
