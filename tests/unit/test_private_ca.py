"""A private CA that writes no key identifiers, as Icinga's, is trusted on every supported Python."""

import ssl
from contextlib import suppress

import pytest

from canopsis.api.auth.providers.ldap_connection import _CheckedTls
from canopsis.outbound.http_client import tls_context
from tests.support.certificates import make_certificates

CONTEXTS = {
    "http, mail and Icinga": lambda ca_file: tls_context(ca_file, verify=True),
    "ldap": lambda ca_file: _CheckedTls(ca_file)._context,
}


@pytest.fixture(params=CONTEXTS)
def trusting(request, monkeypatch):
    """Return a function that makes a client's context from a CA file, with the defaults of Python 3.13."""
    create = ssl.create_default_context

    def create_strict(**options):
        context = create(**options)
        context.verify_flags |= ssl.VERIFY_X509_STRICT | ssl.VERIFY_X509_PARTIAL_CHAIN
        return context

    monkeypatch.setattr(ssl, "create_default_context", create_strict)
    return CONTEXTS[request.param]


def handshake(context, folder, name):
    """Connect in memory to a server with the certificate in ``folder``."""
    server_context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server_context.load_cert_chain(folder / "server.pem", folder / "server.key")
    to_client, to_server = ssl.MemoryBIO(), ssl.MemoryBIO()
    client = context.wrap_bio(to_client, to_server, server_hostname=name)
    for side in (client, server_context.wrap_bio(to_server, to_client, server_side=True)):
        with suppress(ssl.SSLWantReadError):
            side.do_handshake()
    client.do_handshake()


def test_a_ca_without_key_identifiers_is_trusted_only_for_its_own_certificates_and_names(trusting, tmp_path):
    make_certificates(tmp_path, "icinga1")
    context = trusting(str(tmp_path / "ca.pem"))
    handshake(context, tmp_path, "icinga1")
    with pytest.raises(ssl.SSLCertVerificationError, match="mismatch"):
        handshake(context, tmp_path, "icinga2")
    make_certificates(tmp_path, "icinga1")
    with pytest.raises(ssl.SSLCertVerificationError):
        handshake(context, tmp_path, "icinga1")
