"""The settings of ``etc/backup.conf``, and of the file of credentials that it names."""

from dataclasses import dataclass, field
from typing import Annotated

from canopsis.settings import CaFile, setting


@dataclass(frozen=True, slots=True)
class BackupSettings:
    """The backups of a host. Times are in seconds."""

    folder: Annotated[
        str, setting("Where archives go: a folder, which may start at the site's, or an sftp:// or s3:// address.")
    ] = "var/backups"
    keep: Annotated[int, setting("How many archives stay there; 0 keeps all.", "integer", 0, 100_000)] = 7
    every: Annotated[float, setting("Time between backups; 0 turns the schedule off.", "duration", 0, 366 * 86400)] = 0
    passphrase_file: Annotated[str, setting("File whose first line encrypts the archives; empty: no encryption.")] = ""
    credentials_file: Annotated[str, setting("File with the keys for an sftp:// or s3:// address.")] = ""
    wait: Annotated[
        float, setting("How long a backup waits for the events that are in the queues.", "duration", 1, 86400)
    ] = 120


@dataclass(frozen=True, slots=True)
class S3Credentials:
    """How to reach an S3 service."""

    access_key_id: Annotated[str, setting("The id of the key.", required=True, secret=True)] = field(repr=False)
    secret_access_key: Annotated[str, setting("The key.", required=True, secret=True)] = field(repr=False)
    region: Annotated[str, setting("The bucket's region.", "word")] = "us-east-1"
    endpoint: Annotated[str, setting("The service's URL; empty: Amazon's.")] = ""
    ca_file: CaFile = ""


@dataclass(frozen=True, slots=True)
class SftpCredentials:
    """How to log in to another host."""

    key_file: Annotated[str, setting("A private key without a passphrase; empty: the user's.")] = ""
    known_hosts_file: Annotated[str, setting("File with the host's public key; empty: the user's.")] = ""
