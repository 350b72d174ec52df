"""Generating, renewing and rotating certificates on the controller, verified with real TLS handshakes."""

import ssl
import stat
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

HOSTS = {"n1": ["n1", "10.0.0.1"], "n2": ["n2"]}
LATER = timedelta(380)
Run = Callable[..., dict[str, Any]]


@pytest.fixture
def module(module_of):
    """The module."""
    return module_of("canopsis_certificates")


@pytest.fixture
def folder(tmp_path):
    """The folder for the CA and its certificates."""
    return tmp_path / "site" / "tls"


@pytest.fixture
def make(module, folder):
    """A function that generates certificates, with the clock advanced by ``later``."""

    def run(
        hosts: dict[str, list[str]] | None = None, later: timedelta = timedelta(), *, check: bool = False, **given: Any
    ) -> dict[str, Any]:
        asked = {"folder": str(folder), "hosts": hosts or HOSTS, **given}
        params = {name: option.get("default") for name, option in module.ARGUMENTS.items()} | asked
        module_result: dict[str, Any] = module.ours(params, datetime.now(UTC) + later, check_mode=check)
        return module_result

    return run


def texts(folder: Path) -> dict[str, str]:
    """Return the content of every file, by name."""
    return {path.name: path.read_text() for path in folder.glob("*.pem")}


def handshake(authorities: Path, certificate: Path, name: str) -> str:
    """Return the handshake error of a client that trusts ``authorities``, or an empty string on success."""
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(certificate)
    client = ssl.create_default_context(cafile=authorities)
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    asks = client.wrap_bio(to_client, to_server, server_hostname=name)
    answers = server.wrap_bio(to_server, to_client, server_side=True)
    for _ in range(4):
        for side in (asks, answers):
            try:
                side.do_handshake()
            except ssl.SSLWantReadError:
                continue
            except ssl.SSLCertVerificationError as error:
                return error.verify_message
    return ""


def test_the_module_creates_one_ca_and_a_certificate_for_each_host(make, folder):
    made = make()
    assert made["changed"]
    assert sorted(texts(folder)) == ["authority.pem", "ca.pem", "n1.pem", "n2.pem"]
    assert len(set(made["certificates"].values())) == 2
    assert [line for line in made["steps"] if "n1" in line] == ["make the certificate of n1: there is none"]


def test_private_keys_are_readable_only_by_their_owner(make, folder):
    make()
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in folder.glob("*.pem")}
    assert modes == {"authority.pem": 0o600, "n1.pem": 0o600, "n2.pem": 0o600, "ca.pem": 0o644}
    assert stat.S_IMODE(folder.stat().st_mode) == 0o700
    assert "PRIVATE" not in (folder / "ca.pem").read_text()


def test_the_module_result_contains_no_private_key(make):
    assert "PRIVATE" not in str(make())


@pytest.mark.parametrize(("host", "name"), [("n1", "n1"), ("n1", "10.0.0.1"), ("n2", "n2")])
def test_clients_accept_each_host_by_its_names(make, folder, host, name):
    make()
    assert handshake(folder / "ca.pem", folder / f"{host}.pem", name) == ""


@pytest.mark.parametrize("name", ["n2", "10.0.0.2", "localhost"])
def test_clients_reject_a_certificate_for_another_host_name(make, folder, name):
    make()
    assert "mismatch" in handshake(folder / "ca.pem", folder / "n1.pem", name)


def test_clients_reject_a_certificate_from_another_ca(make, folder, tmp_path):
    make()
    make(folder=str(tmp_path / "other"))
    assert "issuer" in handshake(tmp_path / "other" / "ca.pem", folder / "n1.pem", "n1")


def test_a_second_run_changes_nothing(make, folder):
    first, before = make(), texts(folder)
    second = make()
    assert (second["changed"], second["steps"], texts(folder)) == (False, [], before)
    assert second["authorities"] == first["authorities"]
    assert second["certificates"] == first["certificates"]


def test_check_mode_reports_the_steps_and_writes_nothing(make, folder):
    told = make(check=True)
    assert told["changed"]
    assert len(told["steps"]) == 4
    assert told["certificates"] == {"n1": "", "n2": ""}
    assert not folder.exists()


def test_adding_a_host_leaves_other_certificates_unchanged(make, folder):
    make(hosts={"n1": HOSTS["n1"]})
    before = texts(folder)
    make()
    assert texts(folder) == before | {"n2.pem": (folder / "n2.pem").read_text()}


def test_a_lost_certificate_is_made_by_the_same_authority(make, folder):
    make()
    before = texts(folder)
    (folder / "n2.pem").unlink()
    assert make()["steps"] == ["make the certificate of n2: there is none"]
    after = texts(folder)
    assert after.pop("n2.pem") != before.pop("n2.pem")
    assert after == before


def test_a_host_has_a_valid_certificate_of_at_most_397_days_for_as_long_as_its_ca_lasts(make, folder):
    make()
    (authority,) = x509.load_pem_x509_certificates((folder / "ca.pem").read_bytes())
    covered_until = datetime.now(UTC)
    for certificate in x509.load_pem_x509_certificates((folder / "n1.pem").read_bytes()):
        certificate.verify_directly_issued_by(authority)
        assert not certificate.extensions.get_extension_for_class(x509.BasicConstraints).value.ca
        assert certificate.not_valid_before_utc < covered_until
        assert certificate.not_valid_after_utc - certificate.not_valid_before_utc < timedelta(397)
        covered_until = certificate.not_valid_after_utc
    assert covered_until == authority.not_valid_after_utc


def test_a_deployment_years_later_changes_nothing(make):
    first, later = make(), make(later=timedelta(3 * 365))
    assert (later["changed"], later["certificates"]) == (False, first["certificates"])


def test_a_single_certificate_of_an_earlier_release_becomes_a_series_of_the_same_ca(make, module, folder):
    first, now = make(), datetime.now(UTC)
    text = (folder / "authority.pem").read_text()
    authority = module.Signer(module.key_of(text, folder), module.certificates_of(text, folder)[0])
    (folder / "n2.pem").write_text(module.new_series("n2", ["n2"], authority, [(now, now + timedelta(397))]))
    assert make()["authorities"] == first["authorities"]
    assert (folder / "n2.pem").read_text().count("BEGIN CERTIFICATE") == 10


def test_a_changed_lifetime_applies_at_the_next_deployment(make, folder):
    make()
    make(days=47)
    certificate = x509.load_pem_x509_certificate((folder / "n1.pem").read_bytes())
    assert certificate.not_valid_after_utc - certificate.not_valid_before_utc < timedelta(47)
    assert not make(days=47)["changed"]


@pytest.mark.parametrize(("option", "value"), [("days", 6), ("renewal_days", 0)])
def test_a_schedule_that_leaves_no_time_for_renewals_is_rejected(make, folder, option, value):
    with pytest.raises(ValueError, match=f"tls_{option}: {value} "):
        make(**{option: value})
    assert not folder.exists()


def test_the_renew_option_reissues_the_certificates(make):
    first = make()
    assert make(renew=True)["certificates"] != first["certificates"]


def test_repeating_a_rotation_request_renews_the_certificates_only_once(make):
    first, hour = make(), timedelta(hours=1)
    since = int((datetime.now(UTC) + hour).timestamp())
    renewed = make(later=hour, renew_before=since)
    assert not set(renewed["certificates"].values()) & set(first["certificates"].values())
    assert not make(later=2 * hour, renew_before=since)["changed"]


def test_a_rebuilt_host_gets_a_new_certificate(make, folder):
    make()
    before = texts(folder)
    assert make(blank=["n2"])["steps"] == ["make the certificate of n2: its host is new"]
    after = texts(folder)
    assert after.pop("n2.pem") != before.pop("n2.pem")
    assert after == before


def test_adding_a_name_to_a_host_reissues_only_its_certificate(make):
    make()
    made = make(hosts=HOSTS | {"n2": ["n2", "lb.example.com"]})
    assert made["steps"] == ["make the certificate of n2: it does not name lb.example.com"]


def test_a_certificate_lasts_no_longer_than_its_authority(make, folder):
    told = make(ca_days=40)
    authority, leaf = (x509.load_pem_x509_certificate(texts(folder)[name].encode()) for name in ("ca.pem", "n1.pem"))
    assert leaf.not_valid_after_utc == authority.not_valid_after_utc
    assert "change it with tls_ca_step=trust" in told["notes"][0]


def test_a_certificate_with_a_mismatched_key_is_reissued(make, folder):
    make()
    contents = texts(folder)
    certificate = contents["n1.pem"].partition("-----BEGIN PRIVATE")[0]
    key = "-----BEGIN PRIVATE" + contents["n2.pem"].partition("-----BEGIN PRIVATE")[2]
    (folder / "n1.pem").write_text(certificate + key)
    assert make()["steps"] == ["make the certificate of n1: its key does not match"]


def test_a_corrupt_pem_file_is_rejected_with_its_name(make, module, folder):
    make()
    (folder / "n1.pem").write_text("half a file")
    with pytest.raises(module.RefusedError, match=r"n1\.pem: contains no PEM certificate"):
        make()


def test_an_expired_ca_is_rejected(make):
    make(ca_days=40)
    with pytest.raises(ValueError, match="the authority expired on"):
        make(later=timedelta(41))


def test_handshakes_succeed_at_every_step_of_a_ca_rotation(make, folder, tmp_path):
    first = make()
    old = tmp_path / "old-ca.pem"
    old.write_text((folder / "ca.pem").read_text())
    trusting = make(ca_step="trust")
    assert trusting["certificates"] == first["certificates"]
    assert trusting["authorities"] != first["authorities"]
    both = tmp_path / "both-ca.pem"
    both.write_text((folder / "ca.pem").read_text())
    assert handshake(both, folder / "n1.pem", "n1") == ""
    make(ca_step="sign")
    assert handshake(both, folder / "n1.pem", "n1") == ""
    assert "issuer" in handshake(old, folder / "n1.pem", "n1") or "self-signed" in handshake(
        old, folder / "n1.pem", "n1"
    )
    make(ca_step="retire")
    assert (folder / "ca.pem").read_text().count("BEGIN CERTIFICATE") == 1
    assert handshake(folder / "ca.pem", folder / "n1.pem", "n1") == ""


def test_old_certificates_are_rejected_once_the_old_ca_is_retired(make, folder, tmp_path):
    make()
    leaf = tmp_path / "n1-before.pem"
    leaf.write_text((folder / "n1.pem").read_text())
    for step in ("trust", "sign"):
        make(ca_step=step)
        assert handshake(folder / "ca.pem", leaf, "n1") == ""
    make(ca_step="retire")
    assert handshake(folder / "ca.pem", leaf, "n1") != ""


@pytest.mark.parametrize("steps", [["trust"], ["trust", "sign"], ["trust", "sign", "retire"]])
def test_repeating_a_ca_rotation_step_changes_nothing(make, folder, steps):
    make()
    for step in steps:
        make(ca_step=step)
    before = texts(folder)
    assert not make(ca_step=steps[-1])["changed"]
    assert not make()["changed"]
    assert texts(folder) == before


def test_a_ca_rotation_step_out_of_order_fails_and_changes_nothing(make, folder):
    make()
    before = texts(folder)
    with pytest.raises(ValueError, match="tls_ca_step=trust first"):
        make(ca_step="sign")
    assert texts(folder) == before


def test_a_ca_rotation_step_in_check_mode_changes_nothing(make, folder):
    make()
    for step in ("trust", "sign", "retire"):
        before = texts(folder)
        assert make(ca_step=step, check=True)["changed"]
        assert texts(folder) == before
        make(ca_step=step)


# --- certificates supplied by the operator


@pytest.fixture
def give(module, make, folder):
    """A function that runs the module with supplied certificates, which an earlier run generated."""
    make()

    def run(
        given: dict[str, dict[str, str]] | None = None, later: timedelta = timedelta(), **more: Any
    ) -> dict[str, Any]:
        files = {
            host: {"certificate": str(folder / f"{host}.pem"), "key": str(folder / f"{host}.pem")} for host in HOSTS
        }
        asked = {"folder": "/none", "hosts": HOSTS, "ca_file": str(folder / "ca.pem"), "given": files | (given or {})}
        params = {name: option.get("default") for name, option in module.ARGUMENTS.items()} | asked | more
        module_result: dict[str, Any] = module.theirs(params, datetime.now(UTC) + later)
        return module_result

    return run


def test_valid_supplied_certificates_are_used_and_none_is_generated(give, folder):
    before = texts(folder)
    module_result = give()
    assert (module_result["changed"], module_result["notes"]) == (False, [])
    assert set(module_result["certificates"]) == set(HOSTS)
    assert texts(folder) == before


def test_a_supplied_certificate_near_expiry_gives_a_warning(give):
    notes = give(later=LATER)["notes"]
    assert len(notes) == 2
    assert "give another in tls_certificate and tls_key" in notes[0]


def test_an_expired_supplied_certificate_is_rejected(give, module):
    with pytest.raises(module.RefusedError, match="n1: tls_certificate expired on"):
        give(later=timedelta(398))


def test_a_supplied_certificate_without_a_key_is_rejected(give, module):
    with pytest.raises(module.RefusedError, match="n2: tls_certificate and tls_key are not both given"):
        give(given={"n2": {"certificate": "/x.pem", "key": ""}})


def test_a_mismatched_key_and_host_name_are_reported_together(give, module, folder):
    mixed = {"certificate": str(folder / "n2.pem"), "key": str(folder / "n1.pem")}
    with pytest.raises(module.RefusedError) as refused:
        give(given={"n1": mixed})
    assert "n1: tls_key is not the key" in str(refused.value)
    assert "n1: tls_certificate does not name n1, 10.0.0.1" in str(refused.value)


def test_a_supplied_certificate_from_another_ca_is_rejected(give, make, module, tmp_path):
    make(folder=str(tmp_path / "other"))
    with pytest.raises(module.RefusedError, match="does not end at a certificate in tls_ca_file"):
        give(ca_file=str(tmp_path / "other" / "ca.pem"))


def test_a_chain_with_an_intermediate_ca_is_accepted(give, module, tmp_path):
    now = datetime.now(UTC)
    root, between = module.new_signer(100, now), module.new_signer(100, now)
    crossed = module.Signer(between.key, cross(root, between))
    chain = tmp_path / "n1.pem"
    chain.write_text(module.new_series("n1", HOSTS["n1"], crossed, [(now, now + timedelta(50))]) + crossed.pem)
    ca = tmp_path / "ca.pem"
    ca.write_text(root.pem)
    files = {"n1": {"certificate": str(chain), "key": str(chain)}}
    assert give(given=files, hosts={"n1": HOSTS["n1"]}, ca_file=str(ca))["certificates"]["n1"]


def cross(root: Any, between: Any) -> x509.Certificate:
    """Return a certificate for the intermediate CA ``between``, signed by ``root``."""
    own = between.certificate
    builder = x509.CertificateBuilder(
        issuer_name=root.certificate.subject,
        subject_name=own.subject,
        public_key=own.public_key(),
        serial_number=1,
        not_valid_before=own.not_valid_before_utc,
        not_valid_after=own.not_valid_after_utc,
    )
    signed: x509.Certificate = builder.sign(root.key, own.signature_hash_algorithm)
    return signed


def test_a_key_with_a_password_is_refused(give, module, tmp_path, folder):
    key = ec.generate_private_key(ec.SECP256R1()).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.BestAvailableEncryption(b"x")
    )
    path = tmp_path / "locked.key"
    path.write_bytes(key)
    with pytest.raises(module.RefusedError, match=r"n1: .*locked\.key: the key has a password"):
        give(given={"n1": {"certificate": str(folder / "n1.pem"), "key": str(path)}})


@pytest.mark.parametrize(("content", "why"), [(None, "No such file"), ("x", "contains no PEM certificate")])
def test_a_file_that_is_not_a_certificate_is_rejected_with_its_name(give, module, tmp_path, content, why):
    path = tmp_path / "theirs.pem"
    if content is not None:
        path.write_text(content)
    with pytest.raises(module.RefusedError, match=f"n1: .*theirs.pem: {why}"):
        give(given={"n1": {"certificate": str(path), "key": str(path)}})


def test_an_issuing_ca_is_accepted_only_together_with_its_root(give, module, tmp_path):
    now = datetime.now(UTC)
    root, between = module.new_signer(100, now), module.new_signer(100, now)
    issuing, leaf, ca = module.Signer(between.key, cross(root, between)), tmp_path / "n1.pem", tmp_path / "ca.pem"
    leaf.write_text(module.new_series("n1", HOSTS["n1"], issuing, [(now, now + timedelta(50))]))
    options = {"given": {"n1": {"certificate": str(leaf), "key": str(leaf)}}, "hosts": {"n1": HOSTS["n1"]}}
    ca.write_text(issuing.pem + root.pem)
    assert give(**options, ca_file=str(ca))["certificates"]["n1"]
    ca.write_text(issuing.pem)
    with pytest.raises(module.RefusedError, match="must hold the root CA"):
        give(**options, ca_file=str(ca))


def test_a_supplied_certificate_for_servers_only_is_rejected(give, module, folder, monkeypatch):
    now, text = datetime.now(UTC), (folder / "authority.pem").read_text()
    signer = module.Signer(module.key_of(text, folder), module.certificates_of(text, folder)[0])
    with monkeypatch.context() as patch:
        patch.setattr(module.ExtendedKeyUsageOID, "CLIENT_AUTH", module.ExtendedKeyUsageOID.CODE_SIGNING)
        (folder / "n1.pem").write_text(module.new_series("n1", HOSTS["n1"], signer, [(now, now + timedelta(50))]))
    with pytest.raises(module.RefusedError, match="n1: the extended key usage of tls_certificate lacks clientAuth"):
        give()
