"""``canopsis move-in``: print the people, schedules and escalation policies of another service as configuration."""

import getpass
import json
import os
import re
import sys
from argparse import ArgumentParser, Namespace
from collections import Counter
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

from canopsis.cli.common import (
    DONE,
    add_encoding_option,
    command,
    file_decoder,
    parser,
    print_progress,
    write_export,
)
from canopsis.client.move_in.services import SERVICES, import_account
from canopsis.core.rules.rule import ID
from canopsis.errors import ConfigError, InputError
from canopsis.formats.move_in import icinga, nagios
from canopsis.formats.move_in.account import PHONE_METHODS
from canopsis.formats.move_in.contact_groups import convert_setup
from canopsis.formats.move_in.imported_file import ImportedFile
from canopsis.ops import prefix
from canopsis.ops.config_files import settings
from canopsis.outbound.proxy import set_site_proxy

TOKEN_VARIABLE = "CANOPSIS_MOVE_IN_TOKEN"  # noqa: S105 - the name of a variable

DESCRIPTION = f"""Print the users, teams, schedules, escalations and routing of an on-call service as configuration.
From Nagios and Icinga 2, print the contacts and their groups.
Nothing is changed, there or here. The API token comes from {TOKEN_VARIABLE}, or from a prompt."""

EXAMPLES = """
canopsis move-in pagerduty > on-call.yml
canopsis move-in opsgenie --url https://api.eu.opsgenie.com --sms sms --voice call > on-call.yml
canopsis move-in grafana-oncall --url https://oncall.example.org > on-call.yml
canopsis move-in nagios --file /var/lib/nagios4/objects.cache --hosts hosts.json > contacts.yml
"""

_URL = re.compile(r"https?://([A-Za-z0-9_.-]+|\[[0-9A-Fa-f:]+\])(:[0-9]+)?(/[A-Za-z0-9_.~%/-]*)?")
_TOKEN = re.compile(r"[!-~]+")


_MONITORING_TOOLS = {"nagios": nagios.read, "icinga2": icinga.read}

_SERVICES_BY_OPTION = {
    "url": tuple(SERVICES),
    "sms": ("opsgenie",),
    "voice": ("opsgenie",),
    "tests": ("opsgenie",),
    "file": tuple(_MONITORING_TOOLS),
    "hosts": tuple(_MONITORING_TOOLS),
    "encoding": tuple(_MONITORING_TOOLS),
}


@command
def main(argv: Sequence[str] | None = None) -> int:
    parse = parser("canopsis move-in", DESCRIPTION, EXAMPLES)
    parse.add_argument("service", choices=[*SERVICES, *_MONITORING_TOOLS], help="the service to read")
    parse.add_argument("--url", help="the address of its API; default: the US region of Opsgenie or PagerDuty")
    parse.add_argument("--sms", metavar="RECEIVER", help="Opsgenie: the site's shared receiver for people's SMS steps")
    parse.add_argument("--voice", metavar="RECEIVER", help="Opsgenie: the site's shared receiver for their calls")
    parse.add_argument("--tests", metavar="FILE", type=Path, help="Opsgenie: write a test of each route to this file")
    parse.add_argument("--file", help="Nagios: objects.cache; Icinga 2: the responses of its API; - for standard input")
    parse.add_argument(
        "--hosts", metavar="FILE", type=Path, help="Nagios, Icinga 2: write the hosts' teams and groups here"
    )
    add_encoding_option(parse)
    args = parse.parse_args(argv)
    for option, services in _SERVICES_BY_OPTION.items():
        if getattr(args, option) and args.service not in services:
            parse.error(f"--{option} works only with {', '.join(services)}")

    now = datetime.now(UTC).replace(second=0, microsecond=0)
    imported = (_import_service if args.service in SERVICES else _import_monitoring_tool)(parse, args, now)
    write_export(imported.format_text().encode())
    if args.tests:
        _write_file(args.tests, imported.format_tests())
    counts = Counter(item["kind"] for item in imported.items)
    print_progress(", ".join(f"{kind}: {count}" for kind, count in counts.items()) or "The account is empty.")
    print_progress(
        f"Read the notes at the top of the file: the first {len(imported.notes.warnings)} can cost a page. "
        "Then run canopsis config plan FILE."
    )
    return DONE


def _import_service(parse: ArgumentParser, args: Namespace, now: datetime) -> ImportedFile:
    receivers = {method: receiver for method in PHONE_METHODS if (receiver := getattr(args, method)) is not None}
    for method, receiver in receivers.items():
        if not ID.fullmatch(receiver):
            parse.error(f"--{method}: '{receiver}' is not valid. Use the id of a receiver, such as {method}")
    service = SERVICES[args.service]
    url = args.url or service.default_url
    if not _URL.fullmatch(url):
        parse.error(
            "--url must be the address of the API, without a login or a query, such as https://oncall.example.org"
        )
    token = _read_token()
    # The command also runs without a site, from the wheel.
    if os.environ.get(prefix.VARIABLE):
        # Root stays root, because the site's user may not be able to write the file of --tests.
        set_site_proxy(settings.proxy(prefix.Prefix.find(os.environ)))

    print_progress(f"reading {url}")
    return import_account(service, url=url, token=token, now=now, receivers=receivers, report=print_progress)


def _import_monitoring_tool(parse: ArgumentParser, args: Namespace, now: datetime) -> ImportedFile:
    if not args.file or not args.hosts:
        parse.error(f"{args.service} needs --file to read, and --hosts to write, such as hosts.json")
    try:
        setup = _MONITORING_TOOLS[args.service](file_decoder(args).read_lines(args.file))
    except OSError as error:
        raise InputError.unreadable("--file", args.file, "a readable file", error) from None
    if not setup.users or not setup.recipients:
        raise InputError("--file", args.file, "the complete file", problem="{value} has no contacts or no hosts")
    imported, entities = convert_setup(setup, now)
    _write_file(args.hosts, json.dumps({"entities": entities}, indent=1, ensure_ascii=False))
    print_progress(f"After applying the configuration, run canopsis entities import {args.hosts}")
    return imported


def _write_file(path: Path, text: str) -> None:
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    except OSError as error:
        raise ConfigError(f"{path} cannot be written: {error.strerror}. Name another file.") from None


def _read_token() -> str:
    token = os.environ.get(TOKEN_VARIABLE, "")
    if not token and sys.stdin.isatty():
        try:
            token = getpass.getpass("API token: ")
        except EOFError:
            token = ""
    if not _TOKEN.fullmatch(token.strip()):
        raise ConfigError(f"The API token is missing or malformed. Set {TOKEN_VARIABLE} to the token alone.")
    return token.strip()
