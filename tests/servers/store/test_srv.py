"""Finding a real MongoDB through the SRV and TXT records of a local name server."""

import socketserver
import threading
from dataclasses import replace

import dns.message
import dns.rcode
import dns.resolver
import dns.rrset
import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.errors import StoreError
from canopsis.store.mongo import client
from tests.support.servers import HOST

# The driver requires the members to be in the name's domain. With this name, 127.0.0.1 is.
NAME = "cluster.0.0.1"


@pytest.fixture
def records(monkeypatch):
    """The records of the only name server, by name and type."""
    zone = {}

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            packet, connection = self.request
            response = dns.message.make_response(dns.message.from_wire(packet))
            (question,) = response.question
            if value := zone.get((question.name.to_text(omit_final_dot=True), question.rdtype.name)):
                response.answer.append(dns.rrset.from_text(question.name, 60, "IN", question.rdtype, value))
            else:
                response.set_rcode(dns.rcode.NXDOMAIN)
            connection.sendto(response.to_wire(), self.client_address)

    with socketserver.UDPServer((HOST, 0), Handler) as server:
        resolver = dns.resolver.Resolver(configure=False)
        resolver.port, resolver.nameservers = server.server_address[1], [HOST]
        monkeypatch.setattr(dns.resolver, "default_resolver", resolver)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield zone
        server.shutdown()


@pytest.fixture
def settings(mongodb):
    return replace(mongodb.settings(), hosts=((NAME, 27017),), srv=True, replica_set="ignored")


def test_dns_gives_the_members_and_the_database_of_the_user(mongodb, records, settings):
    records[f"_mongodb._tcp.{NAME}", "SRV"] = f"0 0 {mongodb.port} {HOST}."
    records[NAME, "TXT"] = f'"replicaSet=canopsis&authSource={settings.database}"'
    with client.opened(mongodb.settings()) as admin:
        admin.command("createUser", "hosted", pwd="secret", roles=["readWrite"])
        try:
            with client.opened(replace(settings, user="hosted", password="secret")) as db:
                users = db.command("connectionStatus")["authInfo"]["authenticatedUsers"]
                assert users == [{"user": "hosted", "db": settings.database}]
                assert db.write_concern.document == {"w": "majority", "j": True}
        finally:
            admin.command("dropUser", "hosted")


@pytest.mark.usefixtures("records")
def test_a_missing_record_is_reported_as_an_outage(settings):
    with pytest.raises(StoreError, match=f"cannot look up the database {NAME}"):
        MongoDatabase(settings).ask(client.ping)
