"""``canopsis why``: explain who was notified of an alarm, who was not and why, and who will be next."""

from __future__ import annotations

import re
import time
from collections.abc import Sequence

import msgspec

from canopsis.cli.common import DONE, command, parser, print_line, show_json
from canopsis.cli.site_api import site_api
from canopsis.cli.why.texts import ExplanationFormatter
from canopsis.client.apiclient import PREFIX, Api
from canopsis.core.alarms.change import DISPLAY_NAME
from canopsis.core.entities.entity import id_of
from canopsis.core.notifications.why.explanation import AlarmExplanation
from canopsis.errors import SiteError

EXAMPLES = """
canopsis why web1/disk       the newest alarm of a service, open or resolved
canopsis why sw-par-01       the same for a host
canopsis why K7QX-27AB       an open alarm by its name; an id finds a resolved one too
canopsis why web1/disk --json | jq .told
"""

ALARM = "the id or name of an alarm, or HOST or HOST/SERVICE for their newest alarm"

_ID = re.compile("[0-9a-f]{32}")
_MAX_SLASHES = 8


@command
def main(argv: Sequence[str] | None = None) -> int:
    parse = parser("canopsis why", "Show who was notified of an alarm, who was not and why, and who is next.", EXAMPLES)
    parse.add_argument("alarm", metavar="ALARM", help=ALARM)
    parse.add_argument("--json", action="store_true", help="print JSON")
    args = parse.parse_args(argv)
    api = site_api()
    (found,) = api.data("GET", f"{PREFIX}/alarms/{alarm_named(api, args.alarm)}/why")
    if args.json:
        show_json(found)
    else:
        print_line(ExplanationFormatter(time.time()).why(msgspec.convert(found, AlarmExplanation)))
    return DONE


def alarm_named(api: Api, given: str) -> str:
    """Resolve an alarm id, a display name, or ``HOST[/SERVICE]`` (its newest alarm) to an id. Raises SiteError."""
    key = ""
    if DISPLAY_NAME.fullmatch(given.upper()):
        key = given.upper()
    elif _ID.fullmatch(given):
        key = given
    if key and (response := api.call("GET", f"{PREFIX}/alarms/{key}")).good:
        return str(response.json()["data"][0]["_id"])
    # Host and service names may contain slashes, so try each slash as the separator.
    cuts = [place for place, character in enumerate(given) if character == "/"][:_MAX_SLASHES]
    for entity in (*(id_of(given[:cut], given[cut + 1 :]) for cut in cuts), id_of(given)):
        for alarm in api.data("GET", f"{PREFIX}/alarms", query={"entity_id": entity, "show": "all", "limit": 1}):
            return str(alarm["_id"])
    raise SiteError(
        f"there is no alarm {given!r}: give {ALARM}. canopsis alarms --show all WORD finds alarms. If an event should"
        " have opened one, canopsis rules list shows what the event filter drops, and canopsis dead-letters list what"
        " was refused"
    )
