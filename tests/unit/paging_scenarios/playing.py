"""Plays a small scenario in the paging simulator, and checks it against the oracle and the pages that it expects."""

from tests.paging_simulator.generator import PEOPLE, RECEIVERS, TEAMS
from tests.paging_simulator.oracle import check_day
from tests.paging_simulator.runner import simulate
from tests.paging_simulator.scenario import HOUR, MINUTE, Day, Host, Rota, Site
from tests.paging_simulator.timeline import format_timeline

NETWORK = (Host("core", team="net"), Host("sw1", "core", "net"), Host("sw2", "core", "net"))
DEFAULT_SITE = {
    "contacts": PEOPLE | TEAMS,
    "rotas": (Rota("ops", ("alice",), turn=12 * HOUR), Rota("dba", ("dave",), turn=12 * HOUR)),
    "pagers": ("pager",),
    "fallback": (),
    "flapping": None,
    "delays": {},
    "resolve_delay": None,
}


def at(time_of_day):
    hours, minutes, seconds = map(float, time_of_day.split(":"))
    total = round(hours * HOUR + minutes * MINUTE + seconds, 3)
    return int(total) if total.is_integer() else total


def build_day(*operations, hosts=(), **site_fields):
    channels = [channel.to for ladder in site_fields.get("ladders", {}).values() for channel in ladder]
    receivers = (*RECEIVERS, *(name for name in channels if "@" not in name))
    site = Site(
        hosts={host.name: host for host in (*NETWORK, *hosts)}, receivers=receivers, **DEFAULT_SITE | site_fields
    )
    return Day(0, site, operations)


def assert_guarantee_holds(*operations, paged=(), **site_fields):
    """`paged` has a line such as "07:53 pager sw1" for each page that must be sent, whatever the oracle says."""
    day = build_day(*operations, **site_fields)
    observations = simulate(day)
    violations = check_day(day, observations)
    missing = [line for line in paged if not was_paged(observations, *line.split())]
    assert (violations, missing) == ([], []), f"Missing: {missing}\n{format_timeline(day, observations, violations)}"
    return observations


def was_paged(observations, minute, destination, entity):
    """Whether a page or a report named an entity or one of its causes, within five minutes of the given one."""
    alarms = observations.alarms
    rows = (row for alarm in alarms.values() if alarm.entity == entity for _, row in alarm.rows)
    names = {entity, *(alarms[row.cause].entity for row in rows if row.cause)}
    start = at(f"{minute}:00")
    return any(
        start - 5 * MINUTE <= message.created < start + 6 * MINUTE
        for message in observations.messages
        if message.destination == destination and message.entities & names
        if message.is_page or message.is_past or not {"stateinc", "statedec"}.isdisjoint(message.happened)
    )


def list_pages(observations):
    """Return the destination and the entity of each page."""
    return [(message.destination, message.entity) for message in observations.messages if message.is_page]
