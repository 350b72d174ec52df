#!/usr/bin/python
"""Issue the missing TLS certificates for the hosts of a site. Runs on the Ansible controller."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from ipaddress import ip_address
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.canopsis.canopsis.plugins.module_utils.canopsis_certificates import (
    STEPS,
    HostCertificate,
    RenewalPolicy,
    ca_expiry_warning,
    extract_pem_blocks,
    plan,
    problems,
    rotation,
    validate_days,
)
from ansible_collections.canopsis.canopsis.plugins.module_utils.canopsis_core_certificates import Period
from ansible_collections.canopsis.canopsis.plugins.module_utils.canopsis_secrets import ignore_in_git

DOCUMENTATION = r"""
---
module: canopsis_certificates
short_description: The authority of a site and a certificate for each host
description:
  - Runs on the controller. Issues the certificates that are missing or do not name their host.
  - Each host gets a series of certificates that lasts as long as the authority, and moves through it by itself.
  - With O(ca_file) it issues nothing, and validates the supplied certificates.
  - Keys are never returned or shown.
options:
  folder: {description: Where the authority and the certificates are kept., type: path, required: true}
  hosts: {description: Names and addresses of each host., type: dict, required: true}
  days: {description: How long a certificate lasts., type: int, default: 397}
  ca_days: {description: How long an authority lasts., type: int, default: 3650}
  renewal_days: {description: A host renews its certificate this many days before expiry., type: int, default: 30}
  renew: {description: Reissue every certificate., type: bool, default: false}
  renew_before: {description: Reissue the certificates issued before this Unix time., type: int, default: 0}
  blank: {description: Hosts that have no key yet; each gets a new one., type: list, elements: str, default: []}
  ca_step: {description: Step of a change of the authority., type: str, default: "", choices: ["", trust, sign, retire]}
  ca_file: {description: CAs of the supplied certificates; empty to issue our own., type: str, default: ""}
  given: {description: Paths of the supplied certificate and key by host., type: dict, default: {}}
author: [Canopsis]
"""

EXAMPLES = r"""
- name: Have the certificates
  canopsis.canopsis.canopsis_certificates:
    folder: "{{ inventory_dir }}/group_vars/canopsis/tls"
    hosts: {h1: [h1, 192.0.2.1]}
"""

RETURN = r"""
steps:
  description: What was made, and why.
  type: list
  elements: str
  returned: always
notes:
  description: What needs attention soon.
  type: list
  elements: str
  returned: always
authorities:
  description: Fingerprint of the file of trusted authorities.
  type: str
  returned: always
certificates:
  description: Fingerprint of the first certificate by host. A renewal does not change it.
  type: dict
  returned: always
"""

try:
    from cryptography import x509
    from cryptography.exceptions import InvalidSignature
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec
    from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

    PROBLEM = ""
except ImportError as error:
    PROBLEM = f"{error}: this module runs on the controller, with the Python that has ansible-core"

ARGUMENTS: dict[str, Any] = {
    "folder": {"type": "path", "required": True},
    "hosts": {"type": "dict", "required": True},
    "days": {"type": "int", "default": 397},
    "ca_days": {"type": "int", "default": 3650},
    "renewal_days": {"type": "int", "default": 30},
    "renew": {"type": "bool", "default": False},
    "renew_before": {"type": "int", "default": 0},
    "blank": {"type": "list", "elements": "str", "default": []},
    "ca_step": {"type": "str", "default": "", "choices": list(STEPS)},
    "ca_file": {"type": "str", "default": ""},
    "given": {"type": "dict", "default": {}},
}
SKEW = timedelta(hours=1)
"""Certificates are backdated by this much to allow for clock differences between hosts."""


class RefusedError(Exception):
    """A certificate or key is invalid or unreadable. The message gives the reason and what to do."""


@dataclass(frozen=True)
class Signer:
    """A certificate with its private key, usually that of a certificate authority (CA)."""

    key: Any
    certificate: Any

    @property
    def pem(self) -> str:
        """The certificate in PEM format, without the key."""
        return str(self.certificate.public_bytes(serialization.Encoding.PEM).decode())


def fingerprint(certificate: Any) -> str:  # noqa: ANN401 - cryptography may be absent
    """Return the SHA-256 fingerprint of a certificate in hex."""
    return str(certificate.fingerprint(hashes.SHA256()).hex())


def save(path: Path, text: str, mode: int = 0o600) -> None:
    """Write a file atomically. The temporary file has its final mode before it has any content."""
    path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
    handle, name = tempfile.mkstemp(prefix=f".{path.name}.", dir=path.parent)
    with os.fdopen(handle, "w") as file:
        os.fchmod(file.fileno(), mode)
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    Path(name).replace(path)


def key_of(text: str, path: Path) -> Any:  # noqa: ANN401 - cryptography may be absent
    """Parse the private key in PEM text. Raises RefusedError, with ``path`` in the message."""
    try:
        return serialization.load_pem_private_key(extract_pem_blocks(text, key=True).encode(), None)
    except TypeError as error:
        reason = f"{path}: the key has a password, which services cannot enter; supply a key without one"
        raise RefusedError(reason) from error
    except ValueError as error:
        raise RefusedError(f"{path}: contains no PEM private key; supply the key in PEM format") from error


def certificates_of(text: str, path: Path) -> list[Any]:
    """Parse the certificates in PEM text. Raises RefusedError, with ``path`` in the message."""
    try:
        return list(x509.load_pem_x509_certificates(extract_pem_blocks(text, key=False).encode()))
    except ValueError as error:
        raise RefusedError(f"{path}: contains no PEM certificate; supply it in PEM format") from error


def read(path: Path) -> str:
    """Read a PEM file as text. Raises RefusedError if it is unreadable."""
    try:
        return path.read_text(encoding="utf-8")
    except (OSError, UnicodeDecodeError) as error:
        raise RefusedError(f"{path}: {getattr(error, 'strerror', None) or 'it is not PEM'}") from error


def issued_by(certificate: Any, authority: Any) -> bool:  # noqa: ANN401 - cryptography may be absent
    try:
        certificate.verify_directly_issued_by(authority)
    except (ValueError, TypeError, InvalidSignature):
        return False
    return True


def root_of(chain: Sequence[Any], trusted: Sequence[Any]) -> str:
    """Return the fingerprint of the trusted root CA that a certificate chain (leaf first) leads to, or '' if none."""
    # OpenSSL and Erlang trust only a chain that ends at a self-signed certificate.
    roots = [authority for authority in trusted if authority.subject == authority.issuer]
    certificate, intermediates = chain[0], [*chain[1:], *trusted]
    while True:
        root = next((authority for authority in roots if issued_by(certificate, authority)), None)
        if root is not None:
            return fingerprint(root)
        issuer = next((intermediate for intermediate in intermediates if issued_by(certificate, intermediate)), None)
        if issuer is None:
            return ""
        intermediates.remove(issuer)
        certificate = issuer


def find_missing_purposes(certificate: Any) -> tuple[str, ...]:  # noqa: ANN401 - cryptography may be absent
    """Return what a certificate's extended key usage lacks. Hosts use one certificate as servers and as clients."""
    try:
        purposes = certificate.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
    except x509.ExtensionNotFound:
        return ()
    needed = {"serverAuth": ExtendedKeyUsageOID.SERVER_AUTH, "clientAuth": ExtendedKeyUsageOID.CLIENT_AUTH}
    return tuple(name for name, purpose in needed.items() if purpose not in purposes)


def leaf_of(text: str, key_text: str, trusted: Sequence[Any], path: Path, key_path: Path) -> HostCertificate:
    """Parse a host's certificate and key into its names, validity period and issuer. Raises RefusedError."""
    chain, key = certificates_of(text, path), key_of(key_text, key_path)
    own = chain[0]
    return HostCertificate(
        names=names_of(own),
        begins=own.not_valid_before_utc,
        ends=own.not_valid_after_utc,
        issuer=root_of(chain, trusted),
        matches=own.public_key() == key.public_key(),
        periods=tuple((certificate.not_valid_before_utc, certificate.not_valid_after_utc) for certificate in chain),
        missing_purposes=find_missing_purposes(own),
    )


def names_of(certificate: Any) -> frozenset[str]:  # noqa: ANN401 - cryptography may be absent
    """Return the DNS names and IP addresses in a certificate's subjectAltName."""
    try:
        alternative_names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return frozenset()
    addresses = {str(address) for address in alternative_names.get_values_for_type(x509.IPAddress)}
    return frozenset(name.lower() for name in alternative_names.get_values_for_type(x509.DNSName)) | addresses


def alternatives(names: Sequence[str]) -> Any:  # noqa: ANN401 - cryptography may be absent
    """Build a subjectAltName extension.

    IP addresses are also listed as DNS names, because the librabbitmq client checks only DNS names.
    """
    general_names: list[Any] = [x509.DNSName(name) for name in names]
    for name in names:
        try:
            general_names.append(x509.IPAddress(ip_address(name)))
        except ValueError:
            continue
    return x509.SubjectAlternativeName(general_names)


def _build(subject: str, issuer: Any, public: Any, period: Period) -> Any:  # noqa: ANN401
    builder = x509.CertificateBuilder(
        subject_name=x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, subject[:64])]),
        issuer_name=issuer or x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, subject[:64])]),
        public_key=public,
        serial_number=x509.random_serial_number(),
        not_valid_before=period[0],
        not_valid_after=period[1],
    )
    return builder.add_extension(x509.SubjectKeyIdentifier.from_public_key(public), critical=False)


def _usage(*, authority: bool) -> Any:  # noqa: ANN401 - cryptography may be absent
    names = ("content_commitment", "key_encipherment", "data_encipherment", "key_agreement", "encipher_only")
    unused = dict.fromkeys((*names, "decipher_only"), False)
    return x509.KeyUsage(digital_signature=not authority, key_cert_sign=authority, crl_sign=authority, **unused)


def new_signer(days: int, now: datetime) -> Signer:
    """Create a certificate authority. Its name has a random suffix, so that old and new CA differ in a rotation."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = f"Canopsis CA {now:%Y-%m-%d} {os.urandom(4).hex()}"
    builder = _build(name, None, key.public_key(), (now - SKEW, now + timedelta(days)))
    builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
    builder = builder.add_extension(_usage(authority=True), critical=True)
    return Signer(key, builder.sign(key, hashes.SHA256()))


def new_series(host: str, names: Sequence[str], signer: Signer, periods: Sequence[Period]) -> str:
    """Create a key for ``host``, and sign a certificate for each period. Return the certificates and the key as PEM."""
    key = ec.generate_private_key(ec.SECP256R1())
    issuer = x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.key.public_key())
    purposes = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH])
    series = []
    for period in periods:
        builder = _build(host, signer.certificate.subject, key.public_key(), period)
        for extension in (x509.BasicConstraints(ca=False, path_length=None), _usage(authority=False)):
            builder = builder.add_extension(extension, critical=True)
        for extension in (issuer, purposes, alternatives(names)):
            builder = builder.add_extension(extension, critical=False)
        series.append(Signer(key, builder.sign(signer.key, hashes.SHA256())))
    return "".join(certificate.pem for certificate in series[:-1]) + pem(series[-1])


def pem(signer: Signer) -> str:
    """Return a certificate and its private key as one PEM text."""
    key = signer.key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    return signer.pem + str(key.decode())


class Folder:
    """The folder on the controller with the CAs and host certificates.

    A host's certificates share a file with their key, so that all are replaced atomically.
    """

    def __init__(self, params: dict[str, Any], now: datetime, *, check_mode: bool) -> None:
        self.path = Path(params["folder"])
        self.params, self.now, self.check_mode = params, now, check_mode
        self.current, self.following, self.old = (self._signer(name) for name in ("authority", "next", "old"))
        self.steps: list[str] = []

    def _signer(self, name: str) -> Signer | None:
        path = self.path / f"{name}.pem"
        if not path.exists():
            return None
        text = read(path)
        key = None if name == "old" else key_of(text, path)
        return Signer(key, certificates_of(text, path)[0])

    def rotate(self) -> Signer:
        """Run the requested step of a CA rotation, and return the CA that now signs. Raises ValueError."""
        step = self.params["ca_step"]
        action = rotation(step, bool(self.current), bool(self.following), bool(self.old))
        if self.current is None or action == "create":
            self.current = self._new("authority")
        elif action == "add":
            self.following = self._new("next")
        elif action == "switch" and self.following:
            self._switch(self.current, self.following)
        elif action == "retire":
            self._retire()
        return self.current

    def _new(self, name: str) -> Signer:
        signer = new_signer(self.params["ca_days"], self.now)
        self.write(f"{name}.pem", pem(signer), f"make the authority {name}.pem")
        return signer

    def _switch(self, current: Signer, following: Signer) -> None:
        self.write("old.pem", current.pem, "trust the previous authority as old.pem")
        self.steps.append("sign with next.pem from now on")
        if not self.check_mode:
            (self.path / "next.pem").replace(self.path / "authority.pem")
        self.old, self.current, self.following = current, following, None

    def _retire(self) -> None:
        self.steps.append("stop trusting old.pem")
        self.old = None
        if not self.check_mode:
            (self.path / "old.pem").unlink()

    def write(self, name: str, text: str, why: str, mode: int = 0o600) -> None:
        """Write a file, except in check mode, and add ``why`` to the changes that the module reports."""
        self.steps.append(why)
        if not self.check_mode:
            save(self.path / name, text, mode)

    def trust(self) -> str:
        """Update ``ca.pem`` to contain every trusted CA, and return its text."""
        # Sorted, so that switching the signing CA does not change the file and restart services.
        text = "".join(sorted(signer.pem for signer in (self.current, self.following, self.old) if signer))
        path = self.path / "ca.pem"
        if not path.exists() or read(path) != text:
            self.write("ca.pem", text, "write ca.pem", 0o644)
        return text

    def leaves(self, signer: Signer, policy: RenewalPolicy) -> dict[str, str]:
        """Issue the missing and outdated host certificates, and return each host's certificate fingerprint."""
        hosts = self.params["hosts"]
        trusted = [authority.certificate for authority in (signer, self.old) if authority]
        by_host = {host: self._leaf(host, trusted) for host in hosts}
        for step in plan(hosts, by_host, fingerprint(signer.certificate), policy):
            text = new_series(step.host, hosts[step.host], signer, policy.periods(self.now - SKEW))
            self.write(f"{step.host}.pem", text, f"make the certificate of {step.host}: {step.why}")
        return {host: self._fingerprint(host) for host in hosts}

    def _leaf(self, host: str, trusted: Sequence[Any]) -> HostCertificate | None:
        path = self.path / f"{host}.pem"
        if not path.exists():
            return None
        text = read(path)
        return leaf_of(text, text, trusted, path, path)

    def _fingerprint(self, host: str) -> str:
        path = self.path / f"{host}.pem"
        return fingerprint(certificates_of(read(path), path)[0]) if path.exists() else ""


def ours(params: dict[str, Any], now: datetime, *, check_mode: bool) -> dict[str, Any]:
    """Create or renew the site's own CA and host certificates. Raises RefusedError or ValueError."""
    validate_days(params["days"], params["renewal_days"])
    now = now.replace(microsecond=0)  # Certificates store whole seconds.
    folder = Folder(params, now, check_mode=check_mode)
    if not check_mode:
        folder.path.mkdir(parents=True, exist_ok=True, mode=0o700)
        if os.access(folder.path, os.W_OK):
            ignore_in_git(folder.path, "*")
    signer = folder.rotate()
    policy = RenewalPolicy(
        now=now,
        window=timedelta(params["renewal_days"]),
        lifetime=timedelta(params["days"]),
        ca_ends=signer.certificate.not_valid_after_utc,
        renew=params["renew"],
        blank=frozenset(params["blank"]),
        before=datetime.fromtimestamp(params["renew_before"], UTC) - SKEW,
    )
    note = ca_expiry_warning(policy)
    trusted, leaves = folder.trust(), folder.leaves(signer, policy)
    return _result(folder.steps, [note] if note else [], trusted, leaves)


def theirs(params: dict[str, Any], now: datetime) -> dict[str, Any]:
    """Validate the certificates that the operator supplied. Raises RefusedError with all problems."""
    hosts, given = params["hosts"], params["given"]
    lacking = [
        f"{host}: tls_certificate and tls_key are not both given" for host in hosts if not _complete(given, host)
    ]
    path = Path(params["ca_file"])
    text = read(path)
    trusted = certificates_of(text, path)
    wrong, leaves, seen = lacking, {}, {}
    for host in hosts if not lacking else ():
        try:
            leaves[host], seen[host] = _given(given[host], trusted)
        except RefusedError as error:
            wrong.append(f"{host}: {error}")
    wrong += problems(hosts, leaves, now)
    if wrong:
        raise RefusedError("the supplied certificates are invalid:\n" + "\n".join(wrong))
    notes = [
        f"the certificate of {host} expires on {leaf.ends:%Y-%m-%d}: give another in tls_certificate and tls_key"
        for host, leaf in leaves.items()
        if leaf.ends - timedelta(params["renewal_days"]) <= now
    ]
    return _result([], notes, text, seen)


def _complete(given: dict[str, dict[str, str]], host: str) -> bool:
    return all(given.get(host, {}).get(part) for part in ("certificate", "key"))


def _given(files: dict[str, str], trusted: Sequence[Any]) -> tuple[HostCertificate, str]:
    path, key_path = Path(files["certificate"]), Path(files["key"])
    text = read(path)
    return leaf_of(text, read(key_path), trusted, path, key_path), fingerprint(certificates_of(text, path)[0])


def _result(steps: list[str], notes: list[str], trusted: str, leaves: dict[str, str]) -> dict[str, Any]:
    return {
        "changed": bool(steps),
        "steps": steps,
        "notes": notes,
        "authorities": sha256(trusted.encode()).hexdigest(),
        "certificates": leaves,
        "diff": {"before": "", "after": "".join(f"{line}\n" for line in steps)},
    }


def run(module: AnsibleModule) -> dict[str, Any]:
    now = datetime.now(UTC)
    if module.params["ca_file"]:
        return theirs(module.params, now)
    return ours(module.params, now, check_mode=module.check_mode)


def main() -> None:
    module = AnsibleModule(argument_spec=ARGUMENTS, supports_check_mode=True)
    if PROBLEM:
        module.fail_json(msg=PROBLEM)
    try:
        module.exit_json(**run(module))
    except (RefusedError, ValueError) as error:
        module.fail_json(msg=f"TLS: {error}")
    except OSError as error:
        module.fail_json(msg=f"{error.filename}: {error.strerror}; tls_folder has to be writable on the controller")


if __name__ == "__main__":
    main()
