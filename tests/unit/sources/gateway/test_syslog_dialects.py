"""The headers and named values of vendors' syslog lines. The examples are made up, in the formats of public logs."""

import pytest

from tests.unit.sources.gateway.test_syslog import parsed

LOCAL, UTC = "2026-06-09T22:14:15+02:00", "2026-06-09T22:14:15+00:00"
RELAYED = "2026-06-09T22:14:16+02:00"


@pytest.mark.parametrize(
    ("header", "host", "time"),
    [
        ("7: 5w1d: ", "", ""),
        ("7: sw1: 1d04h: ", "sw1", ""),
        ("7: 000031: 00:04:11: ", "", ""),
        ("7: ", "", ""),
        ("7: sw1: ", "sw1", ""),
        ("7: sw1: 000031: .Jun  9 22:14:15.250 Berlin: ", "sw1", LOCAL),
        ("7: Jun  9 2026 22:14:15 UTC:  ", "", UTC),
        ("7: Jun  9 22:14:15.250 +06: ", "", "2026-06-09T22:14:15+06:00"),
        ("7: Jun  9 22:14:15 GMT-3:30: ", "", "2026-06-09T22:14:15-03:30"),
        ("wlc1: *apfTask2: Jun 09 22:14:15.250: ", "wlc1", LOCAL),
        # IOS XR
        ("7: pe1 RP/0/RSP0/CPU0:Jun  9 22:14:15.250 UTC: ifmgr[312]: ", "pe1", UTC),
        ("7: LC/0/2/CPU0:2026 Jun  9 22:14:15.250 : ifmgr[312]: ", "", LOCAL),
        # NX-OS
        ("leaf1: 2026 Jun  9 22:14:15 GMT: ", "leaf1", UTC),
        (": 2026 Jun  9 22:14:15.250 CEST: ", "", LOCAL),
        ("2026 Jun  9 22:14:15 leaf1 %$ VDC-1 %$ ", "leaf1", LOCAL),
        # Relays
        ("Jun  9 22:14:16 sw1 7: Jun  9 22:14:15.250: ", "sw1", LOCAL),
        ("Jun  9 22:14:16 sw1 7: 5w1d: ", "sw1", RELAYED),
        ("Jun  9 22:14:16 sw1 7: ", "sw1", RELAYED),
        ("Jun  9 22:14:16 192.0.2.1 7: pe1 RP/0/RP0/CPU0:Jun  9 22:14:15.250 UTC: bgp[90]: ", "pe1", UTC),
        ("2026-06-09T22:14:16+02:00 leaf1 : 2026 Jun  9 22:14:15 CEST: ", "leaf1", LOCAL),
        ("1 2026-06-09T22:14:16+02:00 sw1 7 - -  Jun  9 22:14:15.250: ", "sw1", LOCAL),
    ],
)
@pytest.mark.parametrize("tag", ["%LINK-3-UPDOWN:", "%PKT_INFRA-LINK-3-UPDOWN :"])
def test_the_cisco_message_id_is_parsed_as_the_app_with_any_header_format(header, host, time, tag):
    record = parsed(f"<187>{header}{tag} Interface Gi0/4")
    assert [record[x] for x in ("host", "time", "app", "message")] == [host, time, tag.rstrip(" :"), "Interface Gi0/4"]


@pytest.mark.parametrize(
    ("line", "host", "app", "message"),
    [
        ("Jun 09 2026 22:14:15 fw1 : %ASA-4-411002: Line", "fw1", "%ASA-4-411002", "Line"),
        ("Jun 09 2026 22:14:15 fw1: %ASA-4-411002: Line", "fw1", "%ASA-4-411002", "Line"),
        ("2026-06-09T22:14:15Z edge  %FTD-4-411002: Line", "edge", "%FTD-4-411002", "Line"),
        ("fw1 %ASA-4-411002: Line", "fw1", "%ASA-4-411002", "Line"),
        (":Jun 09 22:14:15 UTC: %ASA-session-6-302013: Built", "", "%ASA-session-6-302013", "Built"),
        ("7: Jun  9 22:14:15.250 Berlin: bad packet", "", "", "bad packet"),
        ("7: -Traceback= 1A2Bz", "", "", "-Traceback= 1A2Bz"),
        ("1 1781043255.250000000 MS_floor2 events port 4 status", "MS_floor2", "events", "port 4 status"),
        ("Jun  9 22:14:16 192.0.2.1 1 1781043255.25 MX1 events up", "MX1", "events", "up"),
        ("Jun  9 22:14:15 bigip notice mcpd[51]: 01070638:5: Pool", "bigip", "mcpd", "01070638:5: Pool"),
        ("Jun  9 22:14:15 slot2/lb1 err tmm1[51]: 01010028:3: No", "lb1", "tmm1", "01010028:3: No"),
        ("2026-06-09T22:14:15Z lb1,vip=192.0.2.9", "lb1", "", "vip=192.0.2.9"),
        ("1 2026-06-09T22:14:15Z ids1 LEEF:1.0|A B|C D|1|7|", "ids1", "", "LEEF:1.0|A B|C D|1|7|"),
        ("ids1 CEF:0|A|B|1|7|Scan|5|", "ids1", "", "CEF:0|A|B|1|7|Scan|5|"),
        ("Jun  9 22:14:15  mx1 rpd[18]: %DAEMON-4-RPD_X: a", "mx1", "rpd", "%DAEMON-4-RPD_X: a"),
        ("Jun  9 22:14:15 eos1 Ebra: %LINEPROTO-5-UPDOWN: a", "eos1", "Ebra", "%LINEPROTO-5-UPDOWN: a"),
        (" Jun  9 22:14:15 core 00077 ports:  port 4", "core", "", "00077 ports:  port 4"),
        ("Jun  9 22:14:15 2026 hp1 %%10IFNET/3/PHY_UPDOWN: a", "hp1", "%%10IFNET/3/PHY_UPDOWN", "a"),
        ("2026-06-09T22:14:15.250Z esx1 vobd:  [netCorrelator] a", "esx1", "vobd", " [netCorrelator] a"),
        ("Jun  9 22:14:15 web1 app: Jun  9 22:14:15: 90% full", "web1", "app", "Jun  9 22:14:15: 90% full"),
        ("Jun  9 22:14:15 web1 404: not found", "web1", "404", "not found"),
        ("Jun  9 22:14:15 UTC web1 su: a", "web1", "su", "a"),
    ],
)
def test_host_and_app_are_parsed_from_other_vendor_formats(line, host, app, message):
    assert [parsed(f"<134>{line}")[name] for name in ("host", "app", "message")] == [host, app, message]


@pytest.mark.parametrize(
    ("host", "text"),
    [
        ("", "Battery needs replacement"),
        ("", "fan 3 stopped"),
        ("", "Power Supply #1 lost"),
        ("", "UPS on battery"),
        ("", "Échec de la copie"),
        ("pdu1", "outlet 3 is off"),
        ("DiskStation", "volume is degraded"),
        ("router", "Link is down"),
        ("router", "last message repeated 3 times"),
    ],
)
def test_first_word_of_a_sentence_is_not_mistaken_for_a_host(host, text):
    record = parsed(f"<11>Jun  9 22:14:15 {host} {text}")
    assert (record["host"], record["message"]) == (host, text)


@pytest.mark.parametrize("separator", [" ", ","])
def test_fortigate_host_and_time_are_read_from_key_value_pairs(separator):
    pairs = ["date=2026-06-09", "time=22:14:15", 'devname="fw 1"', 'tz="-0500"', r'msg="Said \"a=b\", twice"']
    record = parsed("<188>" + separator.join(pairs))
    assert (record["host"], record["time"]) == ("fw 1", "2026-06-09T22:14:15-05:00")
    assert (record["pairs"]["msg"], len(record["pairs"])) == ('Said "a=b", twice', 5)


@pytest.mark.parametrize(
    ("text", "pairs"),
    [
        ("login: user=ann; groups=a,b, url=/x?y=1", {"user": "ann", "groups": "a,b", "url": "/x?y=1"}),
        (r"CEF:0|A|B|1|77|Scan|5|src=192.0.2.9 msg=a \= b", {"eventid": "77", "src": "192.0.2.9", "msg": "a = b"}),
        ("LEEF:1.0|A|B|1|Scan|cat=port scan\tsev=5", {"eventid": "Scan", "cat": "port scan", "sev": "5"}),
        (
            '1,2026/06/09 22:14:15,0011,SYSTEM,hw,0,2026/06/09 22:14:15,,fan-failure,,0,0,general,high,"Tray 1, rear"',
            {"type": "SYSTEM", "subtype": "hw", "eventid": "fan-failure", "object": "", "severity": "high"}
            | {"description": "Tray 1, rear"},
        ),
    ],
)
def test_named_values_are_read_from_the_text(text, pairs):
    assert parsed(f"<14>Jun  9 22:14:15 fw1 {text}")["pairs"] == pairs


LINE = "<10>Jun  9 22:14:15 nas1 raid[7]: disk 2 failed"


@pytest.mark.parametrize(
    "text", [f"\xa0{LINE}", f" \t{LINE}", f"\x1b[1;31m{LINE}\x1b[0m", f"\ufeff{LINE}", LINE.replace(" ", "\xa0")]
)
def test_invisible_characters_do_not_hide_the_priority_or_the_header(text):
    record = parsed(text)
    assert (record["severity"], record["host"], record["message"]) == ("critical", "nas1", "disk 2 failed")
    assert record["raw"] == text


def test_the_text_of_a_regular_line_keeps_its_no_break_spaces():
    assert parsed(f"{LINE}\xa0!")["message"] == "disk 2 failed\xa0!"
