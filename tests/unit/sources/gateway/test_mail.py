"""Mails as appliances write them."""

from base64 import b64encode

import pytest

from canopsis.errors import UndecodableError
from canopsis.sources.gateway.mail import parse

HTML = (
    b"From: =?utf-8?q?Onduleur_=C3=A9tage?= <UPS@example.org>\r\n"
    b"Subject: =?iso-8859-1?q?Temp=E9rature?=\r\n =?utf-8?b?IMOpbGV2w6ll?=\r\n"
    b"Auto-Submitted: auto-generated\r\nContent-Type: text/html; charset=iso-8859-1\r\n\r\n"
    b"<head><style>p {}</style></head><p>Room&nbsp;1:\r\n <b>41 \xb0C</b><br>1 < 2</p>"
)


def test_an_encoded_subject_and_html_become_text():
    message = parse(HTML)
    assert (message["from"], message["subject"]) == ("ups@example.org", "Température élevée")
    assert message["body"] == "Room\u00a01: 41 °C\n1 < 2"


@pytest.mark.parametrize("encoding", ["utf-8", "cp1252"])
def test_undeclared_charset_is_detected(encoding):
    message = parse("Subject: Défaut\r\n\r\nPanne électrique".encode(encoding))
    assert (message["subject"], message["body"]) == ("Défaut", "Panne électrique")


def test_a_mail_without_an_id_and_a_date_is_never_taken_for_a_repeat():
    assert "id" not in parse(b"Message-ID: <always-the-same@ups>\r\nSubject: On battery\r\n\r\n")


@pytest.mark.parametrize(
    ("header", "reason"),
    [
        ("Content-Type: multipart/report; report-type=delivery-status", "bounce"),
        ("From: Mail Delivery System <MAILER-DAEMON@example.org>", "bounce"),
        ("Return-Path: <>\r\nFrom: postmaster@example.org", "bounce"),
        ("Return-Path: <>\r\nSubject: Undeliverable: Critical", "bounce"),
        ("Return-Path: <>\r\n\r\nMessage-ID: <3fa9@canopsis.invalid>", "bounce"),
        ("Auto-Submitted: auto-replied", "automatic_reply"),
        ("Message-ID: <3fa9@canopsis.invalid>", "own_mail"),
    ],
)
def test_bounces_replies_and_our_own_mails_are_ignored(header, reason):
    with pytest.raises(UndecodableError, match=reason):
        parse(f"{header}\r\nSubject: Critical\r\n\r\n".encode())


@pytest.mark.parametrize(
    ("label", "encoding", "text"),
    [
        ("gb2312", "gbk", "機櫃温度过高"),
        ("ks_c_5601-1987", "cp949", "똠 서버 장애"),
        ("Shift_JIS", "cp932", "電源①の障害"),
        ("windows-874", "cp874", "ไฟดับ"),
        ("iso-8859-1", "cp1252", "“Nuit” coûte 5 €"),
        ("iso-8859-1", "utf-8", "Tâche échouée"),
        ("utf-8", "cp1252", "Tâche échouée"),
        ("koi8-r", "koi8-r", "Сбой питания"),
    ],
)
def test_text_is_read_in_the_character_set_that_the_sender_used(label, encoding, text):
    encoded = text.encode(encoding)
    headers = (
        f"Subject: =?{label}?B?{b64encode(encoded).decode()}?=\r\nContent-Type: text/plain; charset={label}\r\n\r\n"
    )
    message = parse(headers.encode() + encoded)
    assert (message["subject"], message["body"]) == (text, text)


@pytest.mark.parametrize(
    ("html", "text"),
    [
        ("<tr><th>Result</th><td>Error</td></tr><TR><TD>vm1</TD><TD>4</TD><TD>20</TD></TR>", "Result Error\nvm1 4 20"),
        ("<table><tr><td>vm1<td>4<tr><td>vm2 <td> 5</table>End", "vm1 4\nvm2 5\nEnd"),
        ("Disks<ul><li>sda<li>sd<b>b</b></ul><p>Fan<hr>UPS", "Disks\nsda\nsdb\nFan\nUPS"),
        ('<head><meta charset="koi8-r"></head>Диск', "Диск"),
    ],
)
def test_html_to_text_separates_adjacent_elements(html, text):
    assert parse(b"Content-Type: text/html\r\n\r\n" + html.encode("koi8-r"))["body"] == text


@pytest.mark.parametrize(
    ("header", "address"),
    [
        ("From: pdu@rack2 <PDU@example.org>", "pdu@example.org"),
        ("From: [nas7] Alerts <nas@example.org>", "nas@example.org"),
        ("From: Cooling, Hall B: unit (2 <crac@example.org>", "crac@example.org"),
        ('From: "Site <a@example.org>" <b@example.org> (was <c@example.org>)', "b@example.org"),
        ("From: 19\" rack <o'neil@example.org", "o'neil@example.org"),
        ("From: pdu@[192.0.2.5]", "pdu@[192.0.2.5]"),
        ('From: <"ups 1"@example.org>', '"ups 1"@example.org'),
        ("From: =?utf-8?q?Baie_=3Cbaie=40example.org=3E?=", "baie@example.org"),
        ("From: root (Cron Daemon)", "root"),
        ("From: Tape Library", "envelope@example.org"),
        ("Subject: no sender", "envelope@example.org"),
    ],
)
def test_sender_is_found_whatever_the_name_looks_like(header, address):
    assert parse(f"{header}\r\n\r\n".encode(), "envelope@example.org")["from"] == address


def test_an_empty_return_path_alone_is_no_bounce():
    assert parse(b"Return-Path: <>\r\nFrom: ups@example.org\r\nSubject: On battery\r\n\r\n")["subject"] == "On battery"


def test_without_an_smtp_envelope_sender_and_recipients_come_from_the_headers():
    message = parse(
        b'Return-Path: <tape@example.org>\r\nTo: "Ops, Paris" <a@example.org>, [noc] <b@example.org>\r\n\r\n'
    )
    assert (message["from"], message["to"]) == ("tape@example.org", ["a@example.org", "b@example.org"])
