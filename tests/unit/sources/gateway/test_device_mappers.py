"""The mappers that the manual offers for devices. The messages are made up, in the formats of public examples."""

# ruff: noqa: E501 - the lines are as long as devices write them

import re

import pytest

from canopsis.core.decoding.normalise import normalise
from canopsis.formats.snmp.conversion import numbered_values
from canopsis.sources.gateway import mail
from canopsis.sources.gateway.mapping import map_message, with_names
from tests.unit.sources.gateway.test_syslog import parsed
from tests.unit.sources.test_webhooks import MAPPERS, NOW

BSD = "Jun  9 22:14:15 dev1 "
IOS = "7: dev1: Jun  9 22:14:15.250: "
XR = "7: dev1 RP/0/RP0/CPU0:Jun  9 22:14:15.250 UTC: proc[31]: "
NX = "dev1: 2026 Jun  9 22:14:15 UTC: "
FORTI = 'date=2026-06-09 time=22:14:15 devname="dev1" logid="0100020099" '
PAN = BSD + "1,2026/06/09 22:14:15,0011,SYSTEM,general,0,2026/06/09 22:14:15,,"
CX = "1 2026-06-09T22:14:15Z dev1 hpe-d 9 - - Event|404|LOG_INFO|AMM|1/1|"
VEEAM = '1 2026-06-09T22:14:15Z dev1 Veeam_MP - - [origin enterpriseId="31023"] [categoryId=0 instanceId=190 '

# Each text has the problem's and the recovery's wording as {problem|recovery}.
LINES = {
    "interface Gi0/4": [
        IOS + "%LINK-3-UPDOWN: Interface Gi0/4, changed state to {down|up}",
        IOS + "%LINK-{3-UPDOWN|5-CHANGED}: Interface Gi0/4, changed state to {|administratively }down",
        XR + "%PKT_INFRA-LINK-3-UPDOWN : Interface Gi0/4, changed state to {Down|Up} ",
        NX + "%ETHPORT-5-IF_{DOWN_LINK_FAILURE|UP}: Interface Gi0/4 is {down (Link failure)|up in mode trunk}",
        NX + "%ETHPORT-5-IF_DOWN_{ERROR_DISABLED|ADMIN_DOWN}: Interface Gi0/4 is down",
        BSD + ": %ASA-4-41100{2|1}: Line protocol on Interface Gi0/4, changed state to {down|up}",
    ],
    "interface 4": [
        "1 1781043255.25 dev1 events port 4 status changed from {1Gfdx to down|down to 100fdx}",
        BSD + "0007{7|6} ports:  port 4 is now {off|on}-line",
        CX + "Link status for interface 4 is {down|up}",
        CX + "Link status for interface 4 is down{| - Administratively down}",
    ],
    "interface xe-0/0/4": [
        BSD + "mib2d[9]: SNMP_TRAP_LINK_{DOWN|UP}: ifIndex 9, ifAdminStatus up(1), ifOperStatus {down(2)|up(1)}, ifName xe-0/0/4",
        BSD + "mib2d[9]: SNMP_TRAP_LINK_DOWN: ifIndex 9, ifAdminStatus {up(1)|down(2)}, ifOperStatus down(2), ifName xe-0/0/4",
    ],
    "interface wan2": [FORTI + 'logdesc="Interface status changed" msg="Link monitor: Interface wan2 was turned {down|up}"'],
    "interface ethernet1/4": [PAN + 'link-change,,0,0,general,high,"Port ethernet1/4: {Down|Up  } 1Gb/s-full duplex"'],
    "interface 1.4": [BSD + "notice mcpd[9]: 01b5004a:5: Link: 1.4 is {DOWN|UP}"],
    "interface vmnic4": [BSD + "vobd:  [netCorrelator] 9us: [vob.net.vmnic.linkstate.{down|up}] vmnic vmnic4 linkstate"],
    "BGP peer 192.0.2.9": [
        IOS + "%BGP-5-ADJCHANGE: neighbor 192.0.2.9 vpn vrf shop {Down Interface flap|Up }",
        XR + "%ROUTING-BGP-5-ADJCHANGE : neighbor 192.0.2.9 {Down - hold time expired|Up} (VRF: shop) (AS: 64500)",
        NX + "%BGP-5-ADJCHANGE: bgp-64500 [9] (shop) neighbor 192.0.2.9 {Down - holdtimer expired|Up}",
        FORTI + 'msg="BGP: %BGP-5-ADJCHANGE: VRF 0 neighbor 192.0.2.9 {Down Hold Timer Expired|Up }"',
        PAN + 'routed-BGP-peer-{left|enter}-established,vr1,0,0,general,high,"peer name: a, peer IP: 192.0.2.9."',
        BSD + "rpd[9]: BGP peer 192.0.2.9 (External AS 64500) changed state from {Established to Idle|OpenConfirm to Established}",
        CX + "192.0.2.9: Peer {down. error-code: 4|up}. vrf-name: shop",
    ],
    "OSPF neighbor 192.0.2.9": [
        IOS + "%OSPF-5-ADJCHG: Process 1, Nbr 192.0.2.9 on Gi0/4 from {FULL to DOWN, Dead timer expired|LOADING to FULL}",
        XR + "%ROUTING-OSPF-5-ADJCHG : Process 1, Nbr 192.0.2.9 on Te0/4 in area 0 from {FULL to DOWN|LOADING to FULL}",
        NX + "%OSPF-5-ADJCHANGE: ospf-1 [9] Nbr 192.0.2.9 on Ethernet1/4 went {DOWN|FULL}",
        BSD + "rpd[9]: OSPF neighbor 192.0.2.9 (realm ospf-v2 ae4.0 area 0.0.0.0) state changed from {Full to Init|Loading to Full}",
        FORTI + 'msg="OSPF: %OSPF-5-ADJCHANGE: neighbor port4:192.0.2.1-192.0.2.9 {Down|Up} "',
        CX + "AdjChg: Nbr 192.0.2.9 on vlan4(0.0.0.0): {Full -> Down|Loading -> Full}",
    ],
    "power supply 2": [
        NX + "%PLATFORM-2-PS_{FAIL|OK}: Power supply 2 {failed or shut down|ok} (Serial number X1)",
        IOS + "%PLATFORM_ENV-1-FRU_PS_SIGNAL_{FAULTY|OK}: POWER_GOOD signal on power supply 2 is {faulty|restored}",
        FORTI + 'logdesc="Power supply {failed|restored}" msg="PSU [2] {not detected|restored}"',
        BSD + "02797 chassis: Internal power supply 2 is {faulted|ok}.",
        PAN + 'ps-failure,,0,0,general,critical,"Alarm on Power Supply #2"',
    ],
    "power supply": [NX + "%PLATFORM-2-PS_{FAIL|OK}: Power supply {has failed|is back}"],
    "power supply RPS": [BSD + "00071 chassis: Power Supply {failure|OK}:  Supply: RPS- Failures: 2"],
    "power supply 3/A": [IOS + "%PLATFORM_FEP-1-FRU_PS_SIGNAL_{FAULTY|OK}: Switch 3: signal on power supply A is {bad|ok}"],
    "fan 2": [
        NX + "%PLATFORM-2-FANMOD_FAN_{FAIL|OK}: Fan module 2 (Fan2(sys_fan2) fan) {failed|ok}",
        FORTI + 'logdesc="Fan {anomaly|normal}" msg="Fan 2 is {slow|normal}"',
        BSD + "00070 chassis: Fan {failure|OK}: Fan: 2  Failures: 3",
        PAN + 'fan-failure,,0,0,general,critical,"Alarm on Fan Tray #2"',
    ],
    "temperature 1/3": [
        NX + "%PLATFORM-0-MOD_TEMP{MAJALRM|OK}: Module-1 {reported|recovered from} major temperature alarm. Sensor=3"
    ],
    "Temperature Hot": [BSD + "alarmd[9]: Alarm {set|cleared}: Temp sensor color=RED, class=CHASSIS, reason=Temperature Hot"],
    "UPS": [BSD + "UPS: {On battery power in response to distorted input|No longer on battery power}. 0x0109"],
    "backup Mail servers": [
        VEEAM + "Description=\"Backup job 'Mail servers' finished with {Failed|Success}.\"]",
        BSD + "Backup: [Network][Mail servers] {Failed to start backup task|Backup task finished successfully}.",
    ],
}  # fmt: skip


def wordings(text):
    """Return the message of the problem, and that of the recovery if it has one."""
    return list(dict.fromkeys(re.sub(r"\{(.*?)\|(.*?)\}", group, text) for group in (r"\1", r"\2")))


def assert_opens_and_ends(messages, component, resource):
    common = {"id": "1", "received": NOW, "host": "dev1"}
    results = [map_message(common | message, MAPPERS, "gw1", NOW).results for message in messages]
    events = [normalise(raw, NOW) for [raw] in results]
    assert {(x.component, x.resource, x.alert_fingerprint) for x in events} == {
        (component, resource, events[0].alert_fingerprint)
    }
    assert [event.state for event in events] == [2, 0][: len(messages)]


@pytest.mark.parametrize(("resource", "text"), [(resource, x) for resource, texts in LINES.items() for x in texts])
def test_line_opens_an_alarm_and_its_recovery_ends_it(resource, text):
    assert_opens_and_ends(
        [parsed(f"<187>{wording}") | {"kind": "syslog"} for wording in wordings(text)], "dev1", resource
    )


@pytest.mark.parametrize(
    ("component", "resource", "text"),
    [
        ("a@example.org", "backup SQL (EU)", "Subject: [{Failed|Success}] SQL (EU) {|(Retry 1) }(4 objects)\r\n\r\n"),
        ("a@example.org", "backup SQL", "Subject: {[EXTERNAL] [Failed|*** SPAM *** [Success}] SQL (4 objects)\r\n\r\n"),
        ("nas1", "backup Mail", "Subject: Network backup - Mail {failed|successful} on nas1 [EXTERNAL]\r\n\r\n"),
        ("nas1", "backup Photos", "Subject: [nas1]Network backup - Photos {failed|successful} on nas1\r\n\r\n"),
        ("nas1", "UPS", "\r\nThe UPS device connected to nas1 has {entered battery|returned to AC} mode."),
        (
            "a@example.org",
            "UPS",
            "Subject: UPS: {On battery power in response to a fault|No longer on battery power}.\r\n",
        ),
    ],
)
def test_mail_opens_an_alarm_and_its_recovery_ends_it(component, resource, text):
    mails = [mail.parse(f"From: a@example.org\r\n{wording}".encode()) | {"kind": "mail"} for wording in wordings(text)]
    assert_opens_and_ends(mails, component, resource)


@pytest.mark.parametrize(
    ("resource", "text"),
    [
        ("OSPF neighbor 192.0.2.9", "1.3.6.1.2.1.14.16.2.2 192.0.2.1 10.0.0.2 0 192.0.2.9 {1|8}"),
        ("temperature 7", "1.3.6.1.4.1.9.9.13.3.0.7 Inlet {70|30} {3|1}"),
        ("fan Tray0", "1.3.6.1.4.1.2636.4.{1.0|2}.2 4 1 0 0 Tray0 {6|2}"),
        ("UPS", "1.3.6.1.4.1.318.0.{5|9} text"),
        ("UPS", "1.3.6.1.2.1.33.2.{0.3|4} 12 1.3.6.1.2.1.33.1.6.3.2"),
    ],
)
def test_trap_opens_an_alarm_and_its_recovery_ends_it(resource, text):
    def trap(oid, *words):
        values = [int(word) if word.isdecimal() else word for word in words]
        varbinds = [{"oid": "1.3.6.1.3.7", "value": value} for value in values]
        return with_names({"kind": "snmp", "oid": oid, "varbinds": varbinds}, {}) | numbered_values(values)

    assert_opens_and_ends([trap(*wording.split()) for wording in wordings(text)], "dev1", resource)


@pytest.mark.parametrize(
    "text",
    [
        IOS + "%LINEPROTO-5-UPDOWN: Line protocol on Interface Gi0/4, changed state to down",
        IOS + "%OSPF-5-ADJCHG: Process 1, Nbr 192.0.2.9 on Gi0/4 from DOWN to INIT, Received Hello",
        BSD + "rpd[9]: BGP peer 192.0.2.9 (External AS 64500) changed state from Connect to Active",
        BSD + "00435 ports:  port 4 is Blocked by STP",
    ],
)
def test_line_about_an_intermediate_state_changes_nothing(text):
    assert map_message(parsed(text) | {"kind": "syslog"}, MAPPERS, "gw1", NOW).mapper == ""


def test_reply_to_a_backup_report_changes_nothing():
    reply = {"kind": "mail", "subject": "[EXTERNAL] RE: [Failed] SQL (4 objects)"}
    assert map_message(reply, MAPPERS, "gw1", NOW).mapper == ""


def test_each_failed_backup_is_a_new_failure():
    report = {"kind": "mail", "id": "1", "received": NOW, "from": "a@example.org", "subject": "[Failed] SQL (4 VMs)"}
    assert normalise(map_message(report, MAPPERS, "gw1", NOW).results[0], NOW).alert_new


def test_two_versions_of_ospf_on_one_link_are_separate_alerts():
    lines = wordings(IOS + "%OSPF{|v3}-5-ADJCHG: Process 1, Nbr 192.0.2.9 on Gi0/4 from FULL to DOWN")
    messages = [parsed(f"<187>{line}") | {"kind": "syslog", "id": "1", "received": NOW} for line in lines]
    events = [map_message(message, MAPPERS, "gw1", NOW).results[0] for message in messages]
    assert [event["alert_fingerprint"] for event in events] == ["Gi0/4", "Gi0/4 v3"]
