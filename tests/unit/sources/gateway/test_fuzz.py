"""Damaged input gives a message that can be spooled, or a counted drop. CANOPSIS_TEST_HOSTILE sets how much."""

import os
from contextlib import suppress
from random import Random
from zoneinfo import ZoneInfo

import msgspec
import pytest

from canopsis.core.mappers.rule import KIND, Mapper
from canopsis.core.rules.rule import parse
from canopsis.errors import UndecodableError
from canopsis.sources.gateway import mail, snmp, syslog, usm
from canopsis.sources.gateway.ber import OCTETS, OID, SEQUENCE, encode, encode_integer, encode_oid
from canopsis.sources.gateway.mapping import with_names
from canopsis.sources.gateway.standard_traps import NAMES
from canopsis.sources.gateway.unmatched import draft_mapper, pattern_of
from tests.unit.sources.gateway.test_mail import HTML

NOW, COUNT = 1_800_000_000.0, int(os.environ.get("CANOPSIS_TEST_HOSTILE", "3000"))
USERS = {"monitor": usm.User("SHA", "maplesyrup", "AES", "maplesyrup")}
DECODER = snmp.Decoder(["public"], USERS, snmp.Engine(b"ours", 1, NOW))


def pdu(kind):
    pairs = {
        "1.3.6.1.6.3.1.1.4.1.0": encode_oid("1.3.6.1.6.3.1.1.5.3"),
        "1.3.6.1.2.1.2.2.1.2.7": encode(OCTETS, b"eth7"),
    }
    varbinds = encode(SEQUENCE, *(encode(SEQUENCE, encode_oid(oid), value) for oid, value in pairs.items()))
    return encode(kind, encode_integer(5), encode_integer(0) * 2, varbinds)


def v3_trap(engine_id):
    device = snmp.Decoder([], USERS, snmp.Engine(engine_id, 1, NOW))
    return device._packet(1, encode(SEQUENCE, encode(OCTETS) * 2, pdu(0xA7)), NOW, name=b"monitor", level=3)


INFORM = encode(SEQUENCE, encode_integer(1), encode(OCTETS, b"public"), pdu(0xA6))
V1_FIELDS = (
    encode_oid("1.3.6.1"),
    encode(0x40, b"\1\2\3\4"),
    encode_integer(6),
    encode_integer(1),
    encode_integer(1, 0x43),
)
V1 = encode(SEQUENCE, encode_integer(0), encode(OCTETS, b"public"), encode(0xA4, *V1_FIELDS, encode(SEQUENCE)))
MULTIPART = (
    b"Date: Sat, 26 Dec 2026 10:00:00 +0100\r\nMessage-ID: <1@a>\r\nTo: a@b, (c) d@e\r\n"
    b"Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Transfer-Encoding: base64\r\n"
    b"Content-Type: text/plain; charset*=utf-8''utf-16\r\nContent-Disposition: inline\r\n\r\naGk=\r\n--b--\r\n"
)
LINES = [
    b'<165>1 2026-06-09T22:14:15Z h a 1 i [x a="b\\""] text',
    b"<189>5: s: *Jun  9 2026 22:14:15.1 CET: %A-3-B: c",
    b"<189>Jun  9 22:14:15 h 5: RP/0/CPU0:Jun  9 22:14:15 +06: p[1]: %A-3-B : c",
    b'<188>date=2026-06-09 time=22:14:15 tz="+0200" logid=1 msg="a"',
    b'<14>1,2026/06/09 22:14:15,1,SYSTEM,hw,0,,,id,,0,0,m,high,"a"',
    b"<14>1 1781043255.25 h events CEF:0|A|B|1|7|n|5|a=b c=d",
]

PARSERS = {
    "syslog": (LINES, lambda data: syslog.parse(data, NOW, ZoneInfo("Europe/Paris"))),
    "snmp": ([INFORM, V1, v3_trap(b"device")], lambda data: DECODER.decode(data, "10.0.0.1", NOW).message),
    "mail": ([HTML, MULTIPART], mail.parse),
}


def damaged(sample, random):
    data = bytearray(sample)
    for _ in range(random.choice([1, 1, 2, 5])):
        start = random.randrange(len(data) + 1)
        piece = data[start : start + random.choice([0, 1, 1, 1, 8])]
        choices = [b"", random.randbytes(1), random.randbytes(len(piece)), piece * 50, b"\xff", b"\0", b"\xc5\xbf"]
        data[start : start + len(piece)] = random.choice(choices)
    return bytes(data)


@pytest.mark.parametrize("kind", PARSERS)
def test_damaged_input_never_crashes(kind):
    (samples, decode), random, accepted = PARSERS[kind], Random(int(os.environ.get("CANOPSIS_TEST_SEED", "51"))), 0
    for _ in range(COUNT):
        with suppress(UndecodableError):
            if message := decode(damaged(random.choice(samples), random)):
                spooled = msgspec.json.decode(msgspec.json.encode(message | {"kind": kind}))
                pattern_of(with_names(spooled, NAMES))
                accepted += 1
    assert accepted > COUNT // 50


@pytest.mark.parametrize(
    ("kind", "data"),
    [
        ("syslog", b"<1>1 - - - - - [x" + b' a="' * 16_000),
        ("syslog", b"<1>Jun  9 22:14:15 " + b"a:" * 32_000),
        ("syslog", b'<1>a="' + b",a" * 16_000 + b" b=" * 10_000),
        (
            "snmp",
            encode(SEQUENCE, encode_integer(0), encode(OCTETS, b"public"), encode(0xA4, encode(OID, b"\xff" * 60_000))),
        ),
        ("mail", b"Subject: " + b"=?a?q?" * 100_000 + b"\r\nFrom: " + b"(" * 100_000 + b"\r\n\r\n"),
        ("mail", b'Content-Type: text/html; a="' + b";" * 1_000_000 + b"\r\n\r\n"),
        ("mail", b"Content-Type: text/html\r\n\r\n" + b"<a <!-- <br <style" * 100_000 + b"&#" + b"9" * 9000),
        ("mail", b"Content-Type: message/rfc822\r\n\r\n" * 5000),
    ],
    ids=range(8),
)
@pytest.mark.timeout(60)
def test_input_that_would_take_a_naive_parser_minutes_gives_a_small_result(kind, data):
    message = None
    with suppress(UndecodableError):
        message = PARSERS[kind][1](data)
    assert len(msgspec.json.encode(message)) < 300_000


def test_one_snmpv3_user_can_send_traps_from_a_thousand_engine_ids():
    decoded = [DECODER.decode(v3_trap(b"device%d" % number), "10.0.0.1", NOW) for number in range(1000)]
    assert {trap.message["oid"] for trap in decoded} == {"1.3.6.1.6.3.1.1.5.3"}


@pytest.mark.parametrize(
    ("kind", "sample"), [(kind, sample) for kind, (samples, _) in PARSERS.items() for sample in samples]
)
def test_a_mapper_generated_from_a_sample_message_passes_its_embedded_test(kind, sample):
    message = PARSERS[kind][1](sample) | {"kind": kind, "host": "sw1", "received": NOW}
    KIND.demand_good(parse(Mapper, draft_mapper(with_names(message, NAMES) if kind == "snmp" else message)))
