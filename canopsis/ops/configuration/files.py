"""Loads the configuration files of a site.

It imports no server's client library, so that ``service`` starts at once.
"""

from __future__ import annotations

import os

from canopsis.errors import ConfigError, SiteError
from canopsis.ops.backup.settings import BackupSettings
from canopsis.ops.client.settings import ClientSettings
from canopsis.ops.configuration.ini import Values, demand, nearest, read
from canopsis.ops.configuration.model import AMQP, BACKUP, CLIENT, FILES, HYPCONTROL, File, fields_of
from canopsis.ops.prefix import Prefix, user_name


def load(prefix: Prefix, file: File) -> Values:
    """Return what ``file`` says, without a problem; raises ConfigError naming all of them."""
    return demand(look(prefix, file))


def look(prefix: Prefix, file: File) -> Values:
    """Return what ``file`` says with the problems it has."""
    path = prefix.etc(file.name)
    return read(path, file, prefix.shown(path))


def file_named(name: str) -> File:
    """Return the model of the file ``name``; raises ConfigError naming the nearest one."""
    if name not in FILES:
        raise ConfigError(f"{name}: no such file; {nearest(name, FILES, what='files')}")
    return FILES[name]


def amqp_hosts(prefix: Prefix) -> tuple[tuple[str, int], ...]:
    """Return the brokers of the site. Raises ConfigError."""
    hosts: tuple[tuple[str, int], ...] = load(prefix, AMQP).sections["master"]["hosts"]
    return hosts


def client(prefix: Prefix) -> ClientSettings:
    """Return how to reach the API. Raises SiteError when only the owner may read the file, else ConfigError."""
    path = prefix.etc(CLIENT.name)
    if path.exists() and not os.access(path, os.R_OK):
        owner = user_name(prefix.owner)
        raise SiteError(f"{path} is readable only by {owner} (it holds a key): run this as {owner} or as root")
    return ClientSettings(**fields_of(ClientSettings, load(prefix, CLIENT).sections["api"]), source=str(path))


def backup(prefix: Prefix) -> BackupSettings:
    """Return how this host backs up. Raises ConfigError."""
    if not prefix.etc(BACKUP.name).exists():
        return BackupSettings()
    return BackupSettings(**fields_of(BackupSettings, load(prefix, BACKUP).sections["backup"]))


def sections_of_host(prefix: Prefix) -> list[tuple[str, tuple[str, ...]]]:
    """Return the sections of ``hypcontrol.conf`` in their order, each with its services. Raises ConfigError."""
    values = load(prefix, HYPCONTROL)
    return [(section.name, values.sections[section.name]["services"]) for section in HYPCONTROL.sections]
