"""Syslog lines as devices write them, and their framing."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given
from hypothesis import strategies as st

from canopsis.sources.gateway.syslog import MAX_LINE, StreamSplitter, parse

PARIS = ZoneInfo("Europe/Paris")


def parsed(line, received="2026-06-10T12:00+02:00"):
    return parse(
        line if isinstance(line, bytes) else line.encode(), datetime.fromisoformat(received).timestamp(), PARIS
    )


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("<34>Jun  9 22:14:15 web1 su[12]: it failed", ("web1", "su", "12", "2026-06-09T22:14:15+02:00", "it failed")),
        ("<34>Jun 9 22:14:15 su: it failed", ("", "su", "", "2026-06-09T22:14:15+02:00", "it failed")),
        (
            "<34>Jun  9 2025 22:14:15 sw1 %%01IFNET/4/DOWN(l)[7]:down",
            ("sw1", "", "", "2025-06-09T22:14:15+02:00", "%%01IFNET/4/DOWN(l)[7]:down"),
        ),
        (
            "<166>2026-06-09T20:14:15.5Z esx1 Hostd: stop",
            ("esx1", "Hostd", "", "2026-06-09T20:14:15.500000+00:00", "stop"),
        ),
        (
            "<189>52: sw1: *Jun  9 22:14:15.123 CEST: %LINK-3-UPDOWN: Gi0/1",
            ("sw1", "%LINK-3-UPDOWN", "", "2026-06-09T22:14:15+02:00", "Gi0/1"),
        ),
        (
            "<189>52: .Jun  9 22:14:15: %SYS-5-CONFIG_I: by ann",
            ("", "%SYS-5-CONFIG_I", "", "2026-06-09T22:14:15+02:00", "by ann"),
        ),
        ("<13>Jun  9 22:14:15 SSHD: bye", ("", "SSHD", "", "2026-06-09T22:14:15+02:00", "bye")),
        (
            "<165>1 2026-06-09T22:14:15+01:00 db1 pg 7 ID47 - \ufeffup",
            ("db1", "pg", "7", "2026-06-09T22:14:15+01:00", "up"),
        ),
        ("<165>1 - - - - - -", ("", "", "", "", "")),
        ("<34>Feb 30 25:00:00 web1 su: odd", ("web1", "su", "", "", "odd")),
        ("just some words\n", ("", "", "", "", "just some words")),
        (b"<999>caf\xe9", ("", "", "", "", "<999>café")),
    ],
)
def test_header_is_parsed_into_host_app_pid_time_and_message(line, expected):
    assert tuple(parsed(line)[name] for name in ("host", "app", "pid", "time", "message")) == expected


def test_missing_priority_defaults_to_user_notice():
    assert [parsed("hello")[name] for name in ("facility", "severity", "level", "raw")] == [
        "user",
        "notice",
        5,
        "hello",
    ]


@given(st.sampled_from([b"", b"<13>", b"<13>1 ", b"<13>Jun  9 22:14:15 "]), st.binary())
def test_any_bytes_are_accepted_and_kept_as_text(start, rest):
    line = start + rest + b"."
    assert parsed(line)["raw"].encode("ascii", "ignore") == bytes(byte for byte in line if byte < 128)


@pytest.mark.parametrize("encoding", ["utf-8", "cp1252"])
def test_accents_are_kept_in_both_common_encodings(encoding):
    text = "Tâche échouée, coût 5 €"
    assert parsed(f"<11>Jun  9 22:14:15 srv1 copie: {text}".encode(encoding))["message"] == text


def test_line_that_was_cut_inside_a_character_keeps_its_other_accents():
    assert parsed("<11>Tâche échouée à".encode()[:-1])["message"].startswith("Tâche échouée ")


def test_structured_data_is_parsed():
    record = parsed(r'<165>1 - h a - - [one@1 x="a \"b\" \]" y=""][two] [text]')
    assert (record["data"], record["message"]) == ({"one@1": {"x": 'a "b" ]', "y": ""}, "two": {}}, "[text]")


@pytest.mark.parametrize(
    ("written", "received", "year"),
    [
        ("Dec 31 23:59:58", "2027-01-01T00:00:01+01:00", "2026"),
        ("Jan  1 00:00:02", "2026-12-31T23:59:59+01:00", "2027"),
    ],
)
def test_missing_year_is_inferred_across_new_year(written, received, year):
    assert parsed(f"<13>{written} h a: b", received)["time"][:4] == year


def split(*chunks):
    splitter = StreamSplitter()
    return [*(line for chunk in chunks for line in splitter.feed(chunk)), splitter.rest()]


def test_octet_counted_and_newline_delimited_messages_can_share_a_stream():
    stream = b"<1>one\r\n10 <1>two\nend2026 was a year\n\n<1>nul\0<1>rest"
    assert split(stream) == [b"<1>one\r", b"<1>two\nend", b"2026 was a year", b"<1>nul", b"<1>rest"]


@pytest.mark.parametrize("start", [b"<", b"100000 <"])
def test_a_long_line_is_truncated_and_the_next_one_is_read(start):
    stream = start + b"x" * 99_999 + b"\n<1>next\n"
    assert [len(frame) for frame in split(*(stream[at : at + 999] for at in range(0, len(stream), 999)))] == [
        MAX_LINE,
        7,
        0,
    ]


@given(st.lists(st.sampled_from([b"<", b"1", b"7", b"0", b" ", b"\n", b"\0", b"x"])).map(b"".join))
def test_the_lines_are_the_same_if_the_bytes_arrive_one_by_one(stream):
    assert split(stream) == split(*(bytes([byte]) for byte in stream))
