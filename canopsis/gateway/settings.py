"""The settings of ``etc/gateway.conf``."""

from dataclasses import dataclass, field
from ipaddress import IPv4Network, IPv6Network
from typing import Annotated, Literal

from msgspec import Meta

from canopsis.base.settings import setting

SNMP_USER = "snmp_user:"
"""The prefix of the sections of SNMPv3 users, as in ``[snmp_user:monitor]``."""

ICINGA, IMAP, ZABBIX = "icinga:", "imap:", "zabbix:"
"""The prefixes of the sections of the sources that the gateway connects to."""


_UseProxy = Annotated[bool, setting("Connect through the outbound proxy, if there is one.")]


def _port(doc: str) -> Meta:
    return setting(f"{doc}; 0 turns it off.", "integer", 0, 65_535)


@dataclass(frozen=True, slots=True, kw_only=True)
class SyslogSettings:
    udp_port: Annotated[int, _port("The port for syslog over UDP")] = 1514
    tcp_port: Annotated[int, _port("The port for syslog over TCP")] = 1514
    tls_port: Annotated[int, _port("The port for syslog over TLS, which needs `cert_file`")] = 0
    timezone: Annotated[str, setting("The zone of the times in lines that name none.", "word")] = "UTC"


@dataclass(frozen=True, slots=True, kw_only=True)
class SnmpSettings:
    port: Annotated[int, _port("The UDP port for traps and informs")] = 1162
    communities: Annotated[
        str, setting("The communities of versions 1 and 2c, separated by commas; empty: only version 3.", secret=True)
    ] = field(default="", repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class SnmpUserSettings:
    auth: Annotated[
        Literal["MD5", "SHA", "SHA-224", "SHA-256", "SHA-384", "SHA-512"], setting("How packets are signed.")
    ] = "SHA"
    auth_password: Annotated[str, setting("The password for that.", required=True, secret=True)] = field(
        default="", repr=False
    )
    privacy: Annotated[
        Literal["none", "DES", "AES", "AES-192", "AES-256", "AES-192-C", "AES-256-C"],
        setting("How packets are encrypted. `-C` is the variant of Cisco."),
    ] = "AES"
    privacy_password: Annotated[str, setting("The password for that; empty: `auth_password`.", secret=True)] = field(
        default="", repr=False
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class SmtpSettings:
    port: Annotated[int, _port("The port for mail")] = 1025
    addresses: Annotated[
        str, setting("The accepted recipients, separated by commas; empty: the port stays closed.")
    ] = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class IcingaSettings:
    url: Annotated[str, setting("The API, such as `https://icinga1:5665`.", "server")]
    user: Annotated[str, setting("The name of an `ApiUser`.")]
    password: Annotated[str, setting("Its password.", required=True, secret=True)] = field(default="", repr=False)
    ca_file: Annotated[str, setting("A copy of Icinga's `ca.crt`; empty: the system's certificates.")] = ""
    server_name: Annotated[
        str, setting("The name in the certificate, which is Icinga's `NodeName`; empty: the host of `url`.")
    ] = ""
    use_proxy: _UseProxy = False


@dataclass(frozen=True, slots=True, kw_only=True)
class ImapSettings:
    host: Annotated[str, setting("The mail server.")]
    port: Annotated[int, setting("Its port for IMAP over TLS.", "integer", 1, 65_535)] = 993
    ca_file: Annotated[str, setting("The certificates to trust for it; empty: the system's.")] = ""
    user: Annotated[str, setting("The account.")]
    password: Annotated[str, setting("Its password, unless `token_url` is set.", secret=True)] = field(
        default="", repr=False
    )
    folder: Annotated[str, setting("The folder to read.", "word")] = "INBOX"
    interval: Annotated[float, setting("The time between two polls.", "duration", 1, 60)] = 30.0
    token_url: Annotated[str, setting("The token endpoint of OAuth 2, with `https://`; empty: use `password`.")] = ""
    client_id: Annotated[str, setting("The application's id for OAuth 2.")] = ""
    client_secret: Annotated[str, setting("Its secret.", secret=True)] = field(default="", repr=False)
    refresh_token: Annotated[str, setting("A refresh token; empty: use client credentials.", secret=True)] = field(
        default="", repr=False
    )
    scope: Annotated[str, setting("The scope to request.")] = ""
    use_proxy: _UseProxy = False


@dataclass(frozen=True, slots=True, kw_only=True)
class ZabbixReaderSettings:
    url: Annotated[str, setting("The frontend, such as `https://zabbix1/zabbix`.", "server")]
    token: Annotated[str, setting("An API token of a user who may read the hosts.", required=True, secret=True)] = (
        field(default="", repr=False)
    )
    ca_file: Annotated[str, setting("The certificates to trust for it; empty: the system's.")] = ""
    interval: Annotated[float, setting("The shortest pause between two polls.", "duration", 1, 60)] = 1.0
    use_proxy: _UseProxy = False


@dataclass(frozen=True, slots=True, kw_only=True)
class GatewaySettings:
    name: Annotated[str, setting("The `connector_name` of its events.", "name")] = "gateway"
    networks: Annotated[
        tuple[IPv4Network | IPv6Network, ...], setting("The senders to accept.", "networks", required=True)
    ] = ()
    listen: Annotated[str, setting("The address to listen on; `::` is all, with IPv6.", "word")] = "0.0.0.0"  # noqa: S104 - `networks` limits the senders
    spool_mb: Annotated[int, setting("The most disk space for waiting messages.", "integer", 1, 1_000_000)] = 1000
    cert_file: Annotated[str, setting("The certificate for syslog over TLS and for STARTTLS.")] = ""
    key_file: Annotated[str, setting("Its private key; empty: it is in `cert_file`.")] = ""
    use_proxy: Annotated[bool, setting("Reach the site through the outbound proxy, if there is one.")] = False
    syslog: SyslogSettings = field(default_factory=SyslogSettings)
    snmp: SnmpSettings = field(default_factory=SnmpSettings)
    snmp_users: dict[str, SnmpUserSettings] = field(default_factory=dict)
    smtp: SmtpSettings = field(default_factory=SmtpSettings)
    icinga: dict[str, IcingaSettings] = field(default_factory=dict)
    imap: dict[str, ImapSettings] = field(default_factory=dict)
    zabbix: dict[str, ZabbixReaderSettings] = field(default_factory=dict)


def items_of(text: str) -> list[str]:
    return [part.strip() for part in text.split(",") if part.strip()]
