"""net-snmp, logger and swaks send to a real gateway, whose spool is then read."""

import errno
import re
import signal
import smtplib
import socket
import ssl
import subprocess
from contextlib import closing
from unittest.mock import Mock

import pytest

from canopsis.gateway import program
from canopsis.gateway.counters import read_totals
from canopsis.sources.gateway.usm import AUTH_PROTOCOLS, PRIVACY_PROTOCOLS
from tests.support.certificates import client_context, make_certificates
from tests.support.gateway import ADDRESS, LINK_DOWN, V2C, Gateway, interface
from tests.support.servers import HOST, eventually, free_port

PASSWORD, OTHER_PASSWORD = "maplesyrup", "clé-de-chiffrement"
# MD5 has the shortest key, which AES-192 and AES-256 must extend.
SECURITY = [
    *((auth, "AES") for auth in AUTH_PROTOCOLS),
    *(("MD5", protocol) for protocol in PRIVACY_PROTOCOLS),
]


@pytest.fixture(scope="module")
def gateway(tmp_path_factory):
    folder = tmp_path_factory.mktemp("gateway")
    make_certificates(folder)
    passwords = {"auth_password": PASSWORD, "privacy_password": OTHER_PASSWORD}
    users = {f"snmp_user:{auth}{privacy}": passwords | {"auth": auth, "privacy": privacy} for auth, privacy in SECURITY}
    tls, tls_port = {"cert_file": folder / "server.pem", "key_file": folder / "server.key"}, free_port()
    with Gateway(folder, gateway=tls, syslog={"tls_port": tls_port, "timezone": "Asia/Tokyo"}, **users) as gateway:
        gateway.tls_port = tls_port
        yield gateway


def arrival(gateway, **wanted):
    """Wait for the message with these fields."""

    def matching():
        return [record for record in gateway.spooled() if wanted.items() <= record.items()]

    eventually(matching, 20)
    [arrived_record] = matching()
    return arrived_record


def v3(auth="SHA", privacy="AES", password=PASSWORD, privacy_password=OTHER_PASSWORD):
    level = ("-l", "authNoPriv") if privacy == "none" else ("-l", "authPriv", "-x", privacy, "-X", privacy_password)
    return "-v", "3", "-u", f"{auth}{privacy}", "-a", auth, "-A", password, *level


def test_link_down_is_decoded_alike_from_v1_traps_v2c_traps_and_informs(gateway):
    gateway.snmp("snmptrap", ("-v", "1", "-c", "public"), "1.3.6.1.4.1.9", "192.0.2.7", "2", "0", "1", *interface(7))
    gateway.snmp("snmptrap", V2C, "2", LINK_DOWN, *interface(7))
    assert gateway.snmp("snmpinform", V2C, "3", LINK_DOWN, *interface(7)) == 0
    # The response came after the inform was on disk.
    assert 3 in [record["uptime"] for record in gateway.spooled()]

    varbinds = [{"oid": "1.3.6.1.2.1.2.2.1.1.7", "value": 7}, {"oid": "1.3.6.1.2.1.2.2.1.2.7", "value": "eth7"}]
    hosts = [arrival(gateway, uptime=uptime, oid=LINK_DOWN, varbinds=varbinds)["host"] for uptime in (1, 2, 3)]
    assert hosts == ["192.0.2.7", HOST, HOST]


def test_an_enterprise_specific_v1_trap_is_decoded_with_every_value_type(gateway):
    given = [("i", "-5"), ("u", "4294967295"), ("a", "10.1.2.3"), ("o", "1.3.6.1.4.1.99999"), ("x", "00 1b 21 ff")]
    arguments = [word for kind, value in (*given, ("s", "température")) for word in ("1.3.6.1.4.1.9.1", kind, value)]
    gateway.snmp("snmptrap", ("-v", "1", "-c", "public"), "1.3.6.1.4.1.9", "0.0.0.0", "6", "42", "4", *arguments)  # noqa: S104
    values = [varbind["value"] for varbind in arrival(gateway, oid="1.3.6.1.4.1.9.0.42", host=HOST)["varbinds"]]
    assert values == [-5, 4294967295, "10.1.2.3", "1.3.6.1.4.1.99999", "00:1b:21:ff", "température"]


def test_snmp_padded_strings_and_opaque_numbers_are_decoded(gateway):
    given = {
        ("x", b"PSU 1\0\0\0\0".hex()): "PSU 1",
        ("x", "Porte “A” ouverte".encode("cp1252").hex()): "Porte “A” ouverte",
        ("x", "64400000"): "64:40:00:00",
        ("F", "21.3"): 21.3,
        ("D", "-0.125"): -0.125,
        ("I", "-7"): -7,
        ("U", "5000000000"): 5_000_000_000,
    }
    gateway.snmp(
        "snmptrap", V2C, "", "1.3.6.1.3.0.9", *(word for typed_value in given for word in ("1.3.6.1.3.1", *typed_value))
    )
    assert [varbind["value"] for varbind in arrival(gateway, oid="1.3.6.1.3.0.9")["varbinds"]] == [*given.values()]


@pytest.mark.parametrize(("auth", "privacy"), dict.fromkeys(SECURITY))
def test_a_v3_user_needs_no_engine_id_for_traps_or_informs(gateway, auth, privacy):
    for uptime, engine_id in (("11", "0x8000000001020304"), ("12", "0x80001f8880aabbccdd")):
        gateway.snmp("snmptrap", (*v3(auth, privacy), "-e", engine_id), uptime, LINK_DOWN)
    assert gateway.snmp("snmpinform", v3(auth, privacy), "13", LINK_DOWN) == 0
    assert [x["uptime"] for x in gateway.spooled() if x.get("user") == f"{auth}{privacy}"] == [11, 12, 13]


def test_snmp_engine_keeps_its_id_and_counts_its_boots(tmp_path):
    gateway = Gateway(tmp_path, **{"snmp_user:SHAnone": {"auth_password": PASSWORD, "privacy": "none"}})
    with gateway:
        [engine_id] = re.findall("0x[0-9a-f]+", gateway.log())
    with gateway:
        # With an engine id, net-snmp does not ask for it.
        assert gateway.snmp("snmpinform", (*v3(privacy="none"), "-e", engine_id), "1", LINK_DOWN) == 0
    assert (gateway.folder / "snmp-engine").read_text().split() == [engine_id.removeprefix("0x"), "2"]


@pytest.mark.long
@pytest.mark.parametrize(
    ("options", "reason"),
    [
        (("-v", "2c", "-c", "private"), "unknown_community"),
        (v3("SHA", "DES"), "unknown_user"),
        (v3(password="not-the-password"), "wrong_password"),
        (v3(privacy_password="not-the-password"), "wrong_privacy"),
        (("-v", "3", "-u", "SHAAES", "-l", "noAuthNoPriv"), "wrong_security_level"),
        ((*V2C, "--clientaddr=127.0.0.2"), "foreign_network"),
    ],
)
def test_a_rejected_trap_is_counted_by_its_reason_and_sender(gateway, options, reason):
    gateway.snmp("snmptrap", options, "666", LINK_DOWN)
    eventually(lambda: gateway.dropped().get(f"snmp {reason}") == 1, 20)
    sender = "127.0.0.2" if reason == "foreign_network" else HOST
    assert read_totals(gateway.folder).dropped[f"snmp {reason}"].senders == {sender: 1}
    assert 666 not in [record.get("uptime") for record in gateway.spooled()]


@pytest.mark.parametrize("form", ["--rfc3164", "--rfc5424"])
@pytest.mark.parametrize("transport", [("--udp",), ("--tcp",), ("--tcp", "--octet-count")])
def test_syslog_is_received_in_rfc3164_and_rfc5424_format_over_udp_and_tcp(gateway, form, transport):
    text = f"disk is full {form} {len(transport)} {transport[0]}"
    gateway.logger(form, *transport, "-p", "local3.err", "-t", "backup", "--id=42", "--", text)
    record = arrival(gateway, message=text, app="backup", pid="42", facility="local3", severity="error")
    assert socket.gethostname().startswith(record["host"])


@pytest.mark.parametrize("kind", [socket.SOCK_DGRAM, socket.SOCK_STREAM], ids=["udp", "tcp"])
def test_a_syslog_time_without_a_zone_uses_the_configured_time_zone(gateway, kind):
    with socket.socket(type=kind) as sender:
        sender.connect((HOST, gateway.syslog_port))
        sender.sendall(f"<11>Jun  9 2026 22:14:15 sw1 clock: {kind.name}\n".encode())
    assert arrival(gateway, message=kind.name)["time"] == "2026-06-09T22:14:15+09:00"


def test_syslog_over_tls_accepts_a_final_line_without_a_newline(gateway):
    context = client_context(gateway.prefix)
    with context.wrap_socket(socket.create_connection((HOST, gateway.tls_port)), server_hostname=HOST) as stream:
        stream.sendall(b"14 <11>two\nlines.<11>unfinished")
        arrival(gateway, message="two\nlines.")
    arrival(gateway, message="unfinished", host=HOST)


def test_a_replaced_certificate_is_served_without_a_restart_once_its_key_matches(tmp_path):
    renewed = tmp_path / "renewed"
    renewed.mkdir()
    for folder in (tmp_path, renewed):
        make_certificates(folder)
    tls, port = {"cert_file": tmp_path / "server.pem", "key_file": tmp_path / "server.key"}, free_port()
    previous, following = ((folder / "server.pem").read_text() for folder in (tmp_path, renewed))
    with Gateway(tmp_path, gateway=tls, syslog={"tls_port": port}) as gateway:
        (renewed / "server.pem").replace(tmp_path / "server.pem")
        eventually(lambda: "keeping the previous certificate" in gateway.log(), 20)
        assert ssl.get_server_certificate((HOST, port)) == previous
        (renewed / "server.key").replace(tmp_path / "server.key")
        eventually(lambda: ssl.get_server_certificate((HOST, port)) == following, 20)


def swaks(gateway, *arguments):
    command = ["swaks", "--server", f"{HOST}:{gateway.smtp_port}", "--from", "ups@example.org", "--to", ADDRESS]
    return subprocess.run([*command, *arguments], capture_output=True, text=True, check=False).stdout


def test_a_mail_is_on_disk_when_it_is_confirmed_and_has_the_same_id_when_it_is_sent_again(gateway):
    headers = ("--h-Subject", "On battery", "--h-Message-Id", "<1@ups>", "--h-Date", "Sat, 26 Dec 2026 10:00:00 +0000")
    for _ in range(2):
        swaks(gateway, *headers, "--body", "x" * 5000)
    first, second = (record for record in gateway.spooled() if record.get("subject") == "On battery")
    assert (first["from"], first["to"], first["body"]) == ("ups@example.org", [ADDRESS], "x" * 5000)
    assert first["id"] == second["id"]


def test_alert_with_the_null_sender_is_stored(gateway):
    swaks(gateway, "--from", "<>", "--h-From", "ups@example.org", "--h-Subject", "Battery low")
    assert [mail["from"] for mail in gateway.spooled() if mail.get("subject") == "Battery low"] == ["ups@example.org"]


def test_unknown_recipients_bounces_and_foreign_networks_store_nothing(gateway):
    assert "550 5.1.1" in swaks(gateway, "--to", "other@example.org", "--h-Subject", "unwanted")
    assert "250 Ignored: bounce" in swaks(
        gateway, "--from", "<>", "--h-In-Reply-To", "<1@a>", "--h-Subject", "unwanted"
    )
    assert "220" not in swaks(gateway, "--local-interface", "127.0.0.2", "--h-Subject", "unwanted").split()
    reasons = {"mail unknown_recipient": 1, "mail bounce": 1, "mail foreign_network": 1}
    eventually(lambda: reasons.items() <= gateway.dropped().items(), 20)
    assert "unwanted" not in [record.get("subject") for record in gateway.spooled()]


@pytest.mark.parametrize("greeting", ["ehlo", "helo"])
def test_esmtp_parameters_from_a_relay_are_accepted(gateway, greeting):
    with smtplib.SMTP(HOST, gateway.smtp_port) as server:
        getattr(server, greeting)("relay.example.org")
        assert server.docmd("MAIL FROM:<tape@example.org> SIZE=90 AUTH=<> RET=HDRS ENVID=7")[0] == 250
        assert server.docmd(f"RCPT TO:<{ADDRESS}> NOTIFY=FAILURE,DELAY ORCPT=rfc822;{ADDRESS}")[0] == 250
        server.data(f"From: Tape Library\r\nSubject: relayed {greeting}\r\n\r\n")
    assert arrival(gateway, subject=f"relayed {greeting}")["from"] == "tape@example.org"


@pytest.mark.parametrize("mechanism", ["PLAIN", "LOGIN"])
def test_the_smtp_listener_accepts_senders_that_authenticate_with_any_password(gateway, mechanism):
    swaks(gateway, "--auth", mechanism, "--auth-user", "ups", "--auth-password", "made-up", "--h-Subject", mechanism)
    arrival(gateway, subject=mechanism)


def test_rejected_mail_is_counted(gateway):
    with smtplib.SMTP(HOST, gateway.smtp_port) as server:
        server.ehlo()
        assert server.docmd("MAIL FROM:<tape@example.org> AUTH=<> SIZE=99000000")[0] == 552
        assert server.docmd("MAIL FROM:<@>")[0] == 553
    eventually(lambda: {"mail too_large": 1, "mail smtp_error": 1}.items() <= gateway.dropped().items(), 20)


def test_mail_is_accepted_over_starttls(gateway):
    with smtplib.SMTP(HOST, gateway.smtp_port) as server:
        server.starttls(context=client_context(gateway.prefix))
        server.sendmail("ups@example.org", ADDRESS, "Subject: encrypted\r\n\r\n")
    arrival(gateway, subject="encrypted")


def test_every_datagram_is_stored_or_counted_and_a_full_spool_confirms_nothing(tmp_path):
    sent = 60_000
    with Gateway(tmp_path, gateway={"spool_mb": 1}) as gateway, closing(socket.socket(type=socket.SOCK_DGRAM)) as udp:
        # While the gateway is frozen, the socket's buffer overflows.
        gateway.process.send_signal(signal.SIGSTOP)
        for number in range(sent):
            if number == sent - 10_000:
                gateway.process.send_signal(signal.SIGCONT)
            udp.sendto(b"<11>" + b"x" * 1400, (HOST, gateway.syslog_port))
        eventually(lambda: len(gateway.spooled()) + sum(gateway.dropped().values()) == sent, 30)
        assert "syslog socket_overflow" in gateway.dropped()

        def is_full():
            for _ in range(50):
                udp.sendto(b"<11>" + b"x" * 1400, (HOST, gateway.syslog_port))
            return "syslog spool_full" in gateway.dropped() and spool_size() >= 1 << 20

        def spool_size():
            return sum(-(-path.stat().st_size // 4096) * 4096 for path in (gateway.folder / "spool").glob("*.json"))

        eventually(is_full, 30)
        assert "451 4.3.1" in swaks(gateway)
        assert gateway.snmp("snmpinform", (*V2C, "-r", "0", "-t", "0.5"), "1", LINK_DOWN) != 0
        assert spool_size() < 1.1 * (1 << 20)


def test_snmp_engine_starts_on_a_full_disk(tmp_path, monkeypatch):
    program._start_engine(tmp_path)
    monkeypatch.setattr("os.fsync", Mock(side_effect=OSError(errno.ENOSPC, "No space left on device")))
    assert program._start_engine(tmp_path).boots == 2
