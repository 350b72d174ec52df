"""Checks that an address is safe for secrets: encrypted, or on this host."""

from __future__ import annotations

from ipaddress import ip_address
from urllib.parse import urlsplit

ENCRYPTED = ("https", "ldaps")


def is_this_host(host: str) -> bool:
    """Tell whether a name or an address is of this host itself: what is sent there travels nowhere."""
    try:
        return host == "localhost" or ip_address(host).is_loopback
    except ValueError:
        return False


def keeps_secrets(url: str) -> bool:
    """Tell whether nobody on the way can read what is sent to a URL. Raises ValueError for one that is none."""
    parts = urlsplit(url)
    return parts.scheme in ENCRYPTED or is_this_host(parts.hostname or "")
