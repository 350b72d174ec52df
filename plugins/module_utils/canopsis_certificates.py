"""Plans which TLS certificates to issue, and validates those that an operator supplies. No I/O."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from ansible_collections.canopsis.canopsis.plugins.module_utils.canopsis_core_certificates import (
    MIN_LIFETIME,
    Period,
    plan_periods,
)

STEPS = ("", "trust", "sign", "retire")
"""The steps that replace the certificate authority, in order. Each takes one playbook run."""

_BLOCK = re.compile(r"-----BEGIN ([A-Z0-9 ]+)-----.*?-----END \1-----", re.DOTALL)
_DAY = "%Y-%m-%d"


@dataclass(frozen=True)
class HostCertificate:
    """The existing TLS certificate of a host."""

    names: frozenset[str]
    begins: datetime
    ends: datetime
    issuer: str  # Fingerprint of the trusted CA at the end of its chain; empty if there is none.
    matches: bool = True  # The private key stored with it belongs to it.
    periods: tuple[Period, ...] = ()  # The validity of each certificate in its file.
    missing_purposes: tuple[str, ...] = ()  # Those of serverAuth and clientAuth that it does not allow.


@dataclass(frozen=True)
class RenewalPolicy:
    """The conditions under which a host's TLS certificate is reissued."""

    now: datetime
    window: timedelta  # A host moves to its next certificate this long before expiry.
    lifetime: timedelta  # The validity of one certificate.
    ca_ends: datetime  # The expiry of the signing CA, where each series of certificates ends.
    renew: bool = False  # Reissue all certificates.
    blank: frozenset[str] = frozenset()  # Hosts without a key, which must not inherit a former host's certificate.
    before: datetime | None = None  # Reissue certificates older than this. Unlike `renew`, it is idempotent.

    def periods(self, begins: datetime) -> list[Period]:
        """Return the validity periods of a series of certificates that starts at ``begins``."""
        return list(plan_periods(begins=begins, ends=self.ca_ends, lifetime=self.lifetime, renewal=self.window))


@dataclass(frozen=True)
class Step:
    """A host that needs a new TLS certificate, and the reason."""

    host: str
    why: str


def validate_days(days: int, renewal_days: int) -> None:
    """Validate the variables that set the schedule of renewals. Raises ValueError."""
    if days < MIN_LIFETIME.days:
        raise ValueError(f"tls_days: {days} is too short. Use {MIN_LIFETIME.days} or more.")
    if renewal_days < 1:
        raise ValueError(f"tls_renewal_days: {renewal_days} leaves no time for a renewal. Use 1 or more.")


def plan(
    wanted: Mapping[str, Collection[str]],
    existing: Mapping[str, HostCertificate | None],
    signer: str,
    policy: RenewalPolicy,
) -> list[Step]:
    """Return the certificates to issue. ``wanted`` has each host's names, and ``signer`` is the CA's fingerprint."""
    reasons = {
        host: _renewal_reason(existing.get(host), names, signer, policy)
        or ("its host is new" if host in policy.blank else "")
        for host, names in wanted.items()
    }
    return [Step(host, why) for host, why in reasons.items() if why]


def _renewal_reason(leaf: HostCertificate | None, names: Collection[str], signer: str, policy: RenewalPolicy) -> str:
    if leaf is None:
        return "there is none"
    if not leaf.matches:
        return "its key does not match"
    if leaf.issuer != signer:
        return "another authority signed it"
    if lacking := missing_names(leaf, names):
        return f"it does not name {', '.join(lacking)}"
    if list(leaf.periods) != policy.periods(leaf.begins):
        return "its renewals do not follow tls_days and tls_renewal_days"
    is_requested = policy.renew or (policy.before and leaf.begins < policy.before)
    return "renewal was requested" if is_requested else ""


def missing_names(leaf: HostCertificate, names: Collection[str]) -> list[str]:
    """Return the ``names`` that a certificate does not cover. A wildcard matches one label."""
    return [name for name in names if not leaf.names & {name.lower(), "*." + name.lower().partition(".")[2]}]


def problems(wanted: Mapping[str, Collection[str]], given: Mapping[str, HostCertificate], now: datetime) -> list[str]:
    """Validate the certificates that an operator supplied, and return all problems."""
    return [f"{host}: {what}" for host, leaf in given.items() for what in _check_supplied(leaf, wanted[host], now)]


def _check_supplied(leaf: HostCertificate, names: Collection[str], now: datetime) -> Iterator[str]:
    if not leaf.matches:
        yield "tls_key is not the key of tls_certificate"
    if leaf.begins > now:
        yield f"tls_certificate is not valid before {leaf.begins:{_DAY}}"
    if leaf.ends <= now:
        yield f"tls_certificate expired on {leaf.ends:{_DAY}}"
    if lacking := missing_names(leaf, names):
        yield f"tls_certificate does not name {', '.join(lacking)}"
    if not leaf.issuer:
        yield "the chain in tls_certificate does not end at a certificate in tls_ca_file, which must hold the root CA"
    if leaf.missing_purposes:
        yield f"the extended key usage of tls_certificate lacks {' and '.join(leaf.missing_purposes)}"


def rotation(step: str, current: bool, following: bool, old: bool) -> str:
    """Return the action for a step of a CA rotation: ``create``, ``add``, ``switch``, ``retire`` or ''.

    The flags state whether the current, the next and the previous CA exist. Raises ValueError for a step out of order,
    which would make hosts reject certificates from a CA that they do not trust yet.
    """
    if not current:
        if step:
            raise ValueError(f"there is no authority yet: run site.yml without tls_ca_step={step}")
        return "create"
    if step == "trust":
        if old:
            raise ValueError("the previous change of authority is not finished: run tls_ca_step=retire first")
        return "" if following else "add"
    if step == "sign":
        if not following and not old:
            raise ValueError("no host trusts a new authority yet: run tls_ca_step=trust first")
        return "switch" if following else ""
    if step == "retire" and following:
        raise ValueError("certificates are still signed by the old authority: run tls_ca_step=sign first")
    return "retire" if step == "retire" and old else ""


def ca_expiry_warning(policy: RenewalPolicy) -> str:
    """Return a warning if the CA expires before a new certificate would. Raises ValueError if it has expired."""
    ends = policy.ca_ends
    if ends <= policy.now:
        raise ValueError(
            f"the authority expired on {ends:{_DAY}}: remove authority.pem, and all hosts get new certificates"
        )
    if ends - policy.now < policy.lifetime:
        return f"the authority expires on {ends:{_DAY}}: change it with tls_ca_step=trust, then sign, then retire"
    return ""


def extract_pem_blocks(text: str, key: bool) -> str:
    """Extract the private key from PEM text if ``key`` is true, and the certificates otherwise."""
    blocks = [match[0] for match in _BLOCK.finditer(text) if (match[1].endswith("PRIVATE KEY")) is key]
    blocks = [block for block in blocks if key or block.startswith("-----BEGIN CERTIFICATE-----")]
    return "".join(f"{block}\n" for block in blocks)
