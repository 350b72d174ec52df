"""Opens the gateway's ports, and runs it until it is told to stop."""

import asyncio
import errno
import fcntl
import logging
import resource
import secrets
import signal
import socket
import ssl
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

from canopsis.base import message_spool
from canopsis.base.atomic_files import write_atomically
from canopsis.base.clock_steps import watch_clock_steps
from canopsis.base.message_spool import MessageSpool
from canopsis.client.apiclient import Api
from canopsis.core.schedules.zones import zone_of
from canopsis.errors import ConfigError, SiteError
from canopsis.gateway import icinga, imap, zabbix
from canopsis.gateway.counters import Counters
from canopsis.gateway.datagrams import DatagramListener
from canopsis.gateway.forwarder import Forwarder
from canopsis.gateway.intake import Intake
from canopsis.gateway.readers import ReaderSession
from canopsis.gateway.settings import ICINGA, IMAP, ZABBIX, GatewaySettings, SnmpUserSettings, items_of
from canopsis.gateway.streams import MailConnection, MailHandler, syslog_handler
from canopsis.gateway.tls import ServerCertificate
from canopsis.sources.gateway import snmp, syslog
lazy from canopsis.sources.gateway.usm import User

_SAVE_SECONDS = 1.0
_ENGINE_ID_PREFIX = bytes.fromhex("8000000005")
"""The start of our SNMP engine id (RFC 3411): no enterprise number, then arbitrary bytes."""

_LOG = logging.getLogger(__name__)


def run(settings: GatewaySettings, folder: Path, connect: Callable[[], Api]) -> None:
    """Run the gateway with its files in ``folder``, until SIGTERM or SIGINT. Raises ConfigError, SiteError."""
    # Every device that sends syslog over TCP keeps a connection open.
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    watch_clock_steps()
    try:
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        with (folder / "lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            asyncio.run(_serve(settings, folder, connect))
    except BlockingIOError:
        raise SiteError(f"another gateway uses {folder}; see: service gateway status") from None
    except OSError as error:
        raise SiteError(f"the gateway cannot use {folder}: {error}; check its owner and permissions") from None


async def _serve(settings: GatewaySettings, folder: Path, connect: Callable[[], Api]) -> None:
    queue, counters = MessageSpool(folder / message_spool.FOLDER, settings.spool_mb << 20), Counters(folder)
    intake = Intake(queue, counters, settings.networks)
    certificate = _load_certificate(settings)
    listeners = _listen_to_datagrams(settings, folder, intake)
    servers = await _listen_to_streams(settings, intake, certificate.context if certificate else None)
    stop, is_stopped = asyncio.Event(), threading.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    # A daemon thread, because a request to a frozen site must not delay the stop. Its messages are sent again.
    forwarder = threading.Thread(
        target=Forwarder(settings.name, queue, counters, connect).run, args=(is_stopped,), daemon=True
    )
    forwarder.start()
    writer = asyncio.create_task(intake.keep_writing())
    threads = [forwarder, *_start_readers(settings, folder, intake, is_stopped)]
    _LOG.info("the gateway %s is running", settings.name)

    while not stop.is_set() and all(thread.is_alive() for thread in threads) and not writer.done():
        with suppress(TimeoutError):
            await asyncio.wait_for(stop.wait(), _SAVE_SECONDS)
        for listener in listeners:
            listener.count_overflows()
        if certificate:
            certificate.reload_if_changed()
        await asyncio.to_thread(counters.save)

    for server in servers:
        server.close()
    for listener in listeners:
        listener.stop()
    is_stopped.set()
    await intake.flush()
    forwarder.join(_SAVE_SECONDS)
    counters.save()
    if writer.done():
        writer.result()
    if not stop.is_set():
        raise SiteError("the gateway has failed; see the error above")


def _start_readers(
    settings: GatewaySettings, folder: Path, intake: Intake, stop: threading.Event
) -> list[threading.Thread]:
    threads = []

    def start(section: str, host: str, read: Callable[[ReaderSession], None]) -> None:
        loop = asyncio.get_running_loop()
        session = ReaderSession(
            section=section, host=host, gateway=settings.name, folder=folder, intake=intake, loop=loop, stop=stop
        )
        # A daemon thread: the next start reads again whatever was not stored.
        threads.append(threading.Thread(target=session.run, args=(read,), name=section, daemon=True))
        threads[-1].start()

    for name, server in settings.icinga.items():
        start(ICINGA + name, urlsplit(server.url).hostname or "", partial(icinga.read, name, server))
    for name, mailbox in settings.imap.items():
        start(IMAP + name, mailbox.host, partial(imap.read, mailbox))
    for name, frontend in settings.zabbix.items():
        start(ZABBIX + name, urlsplit(frontend.url).hostname or "", partial(zabbix.read, name, frontend))
    return threads


def _listen_to_datagrams(settings: GatewaySettings, folder: Path, intake: Intake) -> list[DatagramListener]:
    zone, listeners = zone_of(settings.syslog.timezone), []

    def decode_line(packet: bytes, _sender: str, now: float) -> snmp.Decoded:
        return snmp.Decoded(syslog.parse(packet, now, zone))

    if settings.syslog.udp_port:
        bound = _bind(settings.listen, settings.syslog.udp_port, socket.SOCK_DGRAM, "syslog")
        listeners.append(DatagramListener("syslog", bound, decode_line, intake))
    if settings.snmp.port:
        users = {name: _create_snmp_user(user) for name, user in settings.snmp_users.items()}
        decoder = snmp.Decoder(items_of(settings.snmp.communities), users, _start_engine(folder))
        bound = _bind(settings.listen, settings.snmp.port, socket.SOCK_DGRAM, "snmp")
        listeners.append(DatagramListener("snmp", bound, decoder.decode, intake))
    return listeners


def _create_snmp_user(settings: SnmpUserSettings) -> User:

    privacy_password = settings.privacy_password or settings.auth_password
    return User(settings.auth, settings.auth_password, settings.privacy, privacy_password)


async def _listen_to_streams(
    settings: GatewaySettings, intake: Intake, tls: ssl.SSLContext | None
) -> list[asyncio.Server]:
    zone, servers = zone_of(settings.syslog.timezone), []
    for port, context in ((settings.syslog.tcp_port, None), (settings.syslog.tls_port, tls)):
        if port:
            bound = _bind(settings.listen, port, socket.SOCK_STREAM, "syslog")
            servers.append(await asyncio.start_server(syslog_handler(intake, zone, context), sock=bound))
    if settings.smtp.port and (addresses := items_of(settings.smtp.addresses)):
        handler, loop = MailHandler(intake, addresses), asyncio.get_running_loop()
        bound = _bind(settings.listen, settings.smtp.port, socket.SOCK_STREAM, "smtp")
        servers.append(await loop.create_server(lambda: MailConnection(handler, tls, settings.name), sock=bound))
    return servers


def _bind(address: str, port: int, kind: socket.SocketKind, section: str) -> socket.socket:
    try:
        bound = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)
        if kind == socket.SOCK_STREAM:
            bound.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        bound.bind((address, port))
    except OSError as error:
        remedy = "choose a port above 1023" if isinstance(error, PermissionError) else "choose another port or address"
        raise ConfigError(
            f"gateway.conf, section [{section}]: cannot listen on {address}, port {port}: {error.strerror}; {remedy}"
        ) from None
    return bound


def _load_certificate(settings: GatewaySettings) -> ServerCertificate | None:
    if settings.cert_file:
        return ServerCertificate(settings.cert_file, settings.key_file)
    if settings.syslog.tls_port:
        raise ConfigError("gateway.conf: tls_port in [syslog] needs cert_file in [gateway]")
    return None


def _start_engine(folder: Path) -> snmp.Engine:
    """Load or create the gateway's SNMPv3 engine id, increment the stored boot count, and return the engine.

    Both are kept on disk, because devices that send SNMP informs remember the id and expect the boot count to rise.
    """
    path = folder / "snmp-engine"
    try:
        stored_id, stored_boots = path.read_text().split()
        engine_id, boots = bytes.fromhex(stored_id), int(stored_boots) + 1
    except FileNotFoundError, ValueError:
        engine_id, boots = _ENGINE_ID_PREFIX + secrets.token_bytes(12), 1
    try:
        write_atomically(path, f"{engine_id.hex()} {boots}\n".encode())
    except OSError as error:
        if error.errno not in (errno.ENOSPC, errno.EDQUOT):
            raise
        # The gateway must start on a full disk, because sending its spool frees space.
        _LOG.error("cannot save the SNMP boot count in %s: %s; free some space", path, error.strerror)
    _LOG.info("the SNMP engine id, for senders of v3 informs that ask for it, is 0x%s", engine_id.hex())
    return snmp.Engine(engine_id, boots, time.time())
