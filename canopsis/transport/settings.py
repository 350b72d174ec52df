"""The settings of ``etc/amqp.conf``: the connection to RabbitMQ."""

import ssl
from dataclasses import dataclass, field
from typing import Annotated, Literal

from canopsis.base.settings import CaFile, Password, Tls, setting, time_limit


@dataclass(frozen=True, slots=True)
class AmqpSettings:
    """The settings for connecting to RabbitMQ. Times are in seconds. The broker may negotiate a lower ``heartbeat``."""

    hosts: Annotated[
        tuple[tuple[str, int], ...], setting("The brokers; if one fails, another is tried.", "hosts", required=True)
    ] = (("127.0.0.1", 5672),)
    vhost: Annotated[str, setting("The site's virtual host in RabbitMQ.", "word", key="virtual_host")] = "canopsis"
    user: Annotated[str, setting("The user name.", section="user", key="userid", required=True)] = "guest"
    password: Password = field(default="", repr=False)
    queue_type: Annotated[
        Literal["quorum", "classic"],
        setting("Type of the queues; a broker policy mirrors classic queues (RabbitMQ 3 only)."),
    ] = "quorum"
    heartbeat: Annotated[
        float, setting("A connection is closed after two heartbeats of silence.", "duration", 5, 600)
    ] = 30.0
    connect_timeout: Annotated[float, time_limit("Timeout for connecting to one broker.")] = 5.0
    write_timeout: Annotated[float, time_limit("How long a broker low on memory or disk may block a write.")] = 30.0
    tls: Tls = False
    ca_file: CaFile = ""
    certificate_file: Annotated[str, setting("Client certificate, if the brokers require one.")] = ""
    key_file: Annotated[str, setting("Private key of the client certificate.")] = ""

    @property
    def tls_description(self) -> str:
        """The TLS details to append to a connection error, including the CA file; empty without TLS."""
        return f" over TLS, trusting {self.ca_file or 'the authorities of this host'}" if self.tls else ""

    def ssl_options(self) -> dict[str, object] | bool:
        """Return kombu's ``ssl`` argument: False, or options that verify the host name and the certificate chain."""
        if not self.tls:
            return False
        options: dict[str, object] = {"cert_reqs": ssl.CERT_REQUIRED, "server_hostname": None}
        files = {"ca_certs": self.ca_file, "certfile": self.certificate_file, "keyfile": self.key_file}
        return options | {name: path for name, path in files.items() if path}
