"""The schema of each configuration file. Its keys are derived from the annotated settings classes."""

from collections.abc import Callable, Mapping
from dataclasses import MISSING, dataclass, fields, is_dataclass
from functools import cache
from typing import Any, Literal, get_args, get_origin, get_type_hints

import msgspec

from canopsis.api.login_settings import LOGIN_SETTINGS
from canopsis.api.services import SERVICES
from canopsis.api.settings import WebSettings
from canopsis.client.settings import ClientSettings
from canopsis.gateway import settings as gateway
from canopsis.ops.config_files import value_types
from canopsis.ops.config_files.backup_settings import BackupSettings
from canopsis.ops.config_files.value_types import ValueType
from canopsis.outbound.proxy import ProxySettings
from canopsis.runtime.settings import ChainSettings, EngineSettings
from canopsis.store.mongo.settings import Retention, StoreSettings
from canopsis.transport.settings import AmqpSettings
lazy from canopsis.engines.registry import registry

ENGINE = "engine:"
"""The prefix of engine section names, as in ``[engine:alarm]``."""

AUTH = "auth:"
"""The prefix of login method section names, as in ``[auth:ldap]``."""


@dataclass(frozen=True, slots=True)
class Key:
    """The schema of a configuration key.

    Attributes:
        default: The default in INI syntax, or None if the key is required.
        field: The name of the matching attribute in the settings class.
    """

    name: str
    kind: ValueType
    default: str | None
    doc: str
    secret: bool = False
    field: str = ""


@dataclass(frozen=True, slots=True)
class Section:
    """The schema of an INI section. A name that ends in ``:``, such as ``engine:``, is a prefix for many sections.

    A file may omit a section if it is not ``required`` or if all of its keys have defaults.
    """

    name: str
    doc: str
    keys: tuple[Key, ...]
    required: bool = True

    @property
    def many(self) -> bool:
        """Whether the name is a prefix, such as ``engine:``, that matches many sections."""
        return self.name.endswith(":")

    def title(self) -> str:
        """Return the section name for documentation, such as ``engine:NAME``."""
        return f"{self.name}NAME" if self.many else self.name


@dataclass(frozen=True, slots=True)
class File:
    """The schema of a configuration file in ``etc/``.

    Attributes:
        mode: The most permissive file mode allowed.
        readers: The services that need the file in order to start, unless it is ``optional``.
    """

    name: str
    doc: str
    sections: tuple[Section, ...]
    mode: int = 0o644
    readers: tuple[str, ...] = ()
    optional: bool = False


@cache
def _declared_keys(settings: type) -> list[tuple[str, Key]]:
    """Return a (section name, configuration key) pair for each annotated field of a settings class."""
    hints = get_type_hints(settings, include_extras=True)
    declared = []
    for field in fields(settings) if is_dataclass(settings) else msgspec.structs.fields(settings):
        if hasattr(hints[field.name], "__metadata__"):
            type_, meta = get_args(hints[field.name])
            declared.append(((meta.extra or {}).get("section", ""), _key_of(field.name, type_, meta, field.default)))
    return declared


def keys_of_options(settings: type, section: str = "") -> tuple[Key, ...]:
    """Return the configuration keys that a settings class declares for ``section`` (default: those without one)."""
    return tuple(key for place, key in _declared_keys(settings) if place == section)


def fields_of(settings: type, values: Mapping[str, Any]) -> dict[str, Any]:
    """Convert parsed configuration values to keyword arguments for a settings class."""
    return {key.field: values[key.name] for _, key in _declared_keys(settings)}


def _key_of(field: str, type_: object, meta: msgspec.Meta, default: Any) -> Key:  # noqa: ANN401 - a default can have any type
    extra = meta.extra or {}
    required = bool(extra.get("required")) or default in (MISSING, msgspec.NODEFAULT)
    if extra.get("kind"):
        kind = getattr(value_types, extra["kind"])(*extra.get("arguments", ()))
    else:
        kind = value_types.word() if required and type_ is str else _kind_of(type_, meta)
    shown = None if required else kind.show(default)
    return Key(extra.get("key") or field, kind, shown, meta.description or "", bool(extra.get("secret")), field)


def _kind_of(type_: object, meta: msgspec.Meta) -> ValueType:
    if type_ is int and meta.ge is not None and meta.le is not None:
        return value_types.integer(int(meta.ge), int(meta.le))
    if get_origin(type_) is Literal:
        return value_types.choice(*get_args(type_))
    return _PLAIN_KINDS[type_]()


_PLAIN_KINDS: dict[object, Callable[[], ValueType]] = {
    bool: value_types.boolean,
    str: value_types.text,
    tuple[str, ...]: value_types.names,
}


def _users(server: str, settings: type) -> list[Section]:
    return [
        Section(service, f"The {server} account of the {service}.", keys_of_options(settings, "user"), required=False)
        for service in ("engines", "webserver")
    ]


AMQP = File(
    "amqp.conf",
    "The connection to RabbitMQ, with one account per service.",
    (Section("master", "The brokers of the site.", keys_of_options(AmqpSettings)), *_users("RabbitMQ", AmqpSettings)),
    mode=0o640,
    readers=("amqp2engines", "webserver"),
)

STORAGE = File(
    "storage.conf",
    "The connection to MongoDB, with one account per service, and how long data is kept.",
    (
        Section("master", "The replica set of the site.", keys_of_options(StoreSettings)),
        *_users("MongoDB", StoreSettings),
        Section(
            "retention",
            "How long documents are kept. A change takes effect at the next `canopsis migrate`.",
            keys_of_options(Retention),
        ),
    ),
    mode=0o640,
    readers=("amqp2engines", "webserver"),
)

CLIENT = File(
    "client.conf",
    "How the commands, such as `canopsis alarms` and `send-event`, and the gateway reach the API.",
    (Section("api", "The API's address and key.", keys_of_options(ClientSettings)),),
    mode=0o600,
)

WEBSERVER = File(
    "webserver.conf",
    "The API and the console. The port is in the command of etc/supervisord.d/webserver.conf.",
    (
        Section("server", "General settings.", keys_of_options(WebSettings)),
        Section("auth", "How users log in.", keys_of_options(WebSettings, "auth")),
        *(
            Section(f"{AUTH}{name}", kind.__doc__ or "", keys_of_options(kind), required=False)
            for name, kind in LOGIN_SETTINGS.items()
        ),
        Section("session", "Sessions of logged-in users.", keys_of_options(WebSettings, "session")),
        Section(
            "webservices",
            "Turns web services on and off.",
            tuple(Key(name, value_types.boolean(), "true", f"Enable the web service {name}.") for name in SERVICES),
        ),
    ),
    mode=0o640,
    readers=("webserver",),
)

BACKUP = File(
    "backup.conf",
    "Where `canopsis backup` writes, and how often the service `backup` runs it. Without the file, the defaults apply.",
    (Section("backup", "The backups of this host.", keys_of_options(BackupSettings)),),
)

PROXY = File(
    "proxy.conf",
    "The outbound proxy for HTTP receivers, the gateway, and the logins cas and oidc. Without the file, none is used.",
    (Section("proxy", "The role variables `environment_proxy_*` set these keys.", keys_of_options(ProxySettings)),),
    mode=0o640,
    readers=("amqp2engines", "webserver", "gateway"),
    optional=True,
)

GATEWAY = File(
    "gateway.conf",
    "What the [gateway](gateway.md) receives, and from whom. It sends to the site in client.conf.",
    (
        Section("gateway", "General settings.", keys_of_options(gateway.GatewaySettings)),
        Section("syslog", "Syslog.", keys_of_options(gateway.SyslogSettings)),
        Section("snmp", "SNMP traps and informs.", keys_of_options(gateway.SnmpSettings)),
        Section(gateway.SNMP_USER, "An SNMPv3 user, for all devices.", keys_of_options(gateway.SnmpUserSettings)),
        Section("smtp", "Mail that is sent to the gateway.", keys_of_options(gateway.SmtpSettings)),
        Section(
            gateway.ICINGA,
            "An [Icinga 2](connect/nagios.md#icinga-2) to read; NAME is the `connector_name` of its events.",
            keys_of_options(gateway.IcingaSettings),
        ),
        Section(gateway.IMAP, "A mailbox to read.", keys_of_options(gateway.ImapSettings)),
        Section(
            gateway.ZABBIX,
            "A [Zabbix](connect/zabbix.md) to read; NAME is the `connector_name` of its events.",
            keys_of_options(gateway.ZabbixReaderSettings),
        ),
    ),
    mode=0o640,
    readers=("gateway",),
)

_SERVICES = (Key("services", value_types.names(), "", "Services, started in parallel."),)

HYPCONTROL = File(
    "hypcontrol.conf",
    "The services of this host. `hypcontrol` starts the sections in this order and stops them in reverse.",
    (
        Section("backend", "Databases and brokers. A full host: mongodb,rabbitmq-server.", _SERVICES),
        Section("middleware", "Event processing. A full host: amqp2engines,collectd.", _SERVICES),
        Section("frontend", "The API and the console. A full host: webserver.", _SERVICES),
    ),
)


@cache
def engine_options() -> dict[str, tuple[Key, ...]]:
    """Return the options that each engine's manifest declares, for the engines that have any."""

    options = {name: keys_of_options(manifest.options) for name, manifest in sorted(registry().items())}
    return {name: keys for name, keys in options.items() if keys}


CHAIN = File(
    "amqp2engines.conf",
    "The chain of engines: their order and their processes.",
    (
        Section("chain", "General settings.", keys_of_options(ChainSettings)),
        Section(ENGINE, "One engine; NAME is its name.", keys_of_options(EngineSettings)),
    ),
    readers=("amqp2engines",),
)

FILES: dict[str, File] = {
    file.name: file for file in (AMQP, STORAGE, CLIENT, WEBSERVER, HYPCONTROL, CHAIN, BACKUP, PROXY, GATEWAY)
}


def keys_of(section: Section, name: str) -> dict[str, Key]:
    """Return the allowed keys of the section ``name``, including engine-specific options, indexed by key name."""
    options = engine_options().get(name.removeprefix(ENGINE), ()) if section.name == ENGINE else ()
    return {key.name: key for key in (*section.keys, *options)}


def section_of(file: File, name: str) -> Section | None:
    """Return the schema of the section ``name``, or None if ``file`` does not allow such a section."""
    return next((s for s in file.sections if s.name == name or (s.many and _matches_prefix(s, name))), None)


def _matches_prefix(section: Section, name: str) -> bool:
    return name.startswith(section.name) and len(name) > len(section.name)
