"""Plans an upgrade from what each host runs and could run, or refuses it with reasons. Pure."""

from __future__ import annotations

import math
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ansible.module_utils.canopsis_capacity import Finding

Version = tuple[int, ...]

BROKER_HOPS: dict[Version, tuple[Version, ...]] = {
    (3, 10): ((3, 11),),
    (3, 11): ((3, 12),),
    (3, 12): ((3, 13),),
    (3, 13): ((4, 0), (4, 1), (4, 2)),
    (4, 0): ((4, 1), (4, 2)),
    (4, 1): ((4, 2),),
    (4, 2): ((4, 3),),
}
"""The series that RabbitMQ's makers let take over the data of each, one node at a time."""

BROKER = ("erlang", "rabbitmq-server")
OTHERS = {"canopsis": "Canopsis", "collectd": "collectd", "collectd-libs": "collectd's libraries"}
CAN_GO_BACK = ("mongodb", *BROKER, "collectd-libs", "collectd")
STEP = "mongodb-7"
MOST_LAG = 10.0
MOST_WAITING = 10_000
HOST_SECONDS = 40
MOVE_SECONDS = 180
SYSTEM_SECONDS = 600
OLD_SYSTEM, NEW_SYSTEM = "debian 12", "debian 13"
BACKUP_BYTES_A_SECOND = 10_000_000


@dataclass(frozen=True)
class Tier:
    """A group of hosts that senders depend on.

    Attributes:
        title: Its name in a plan.
        packages: The packages whose change restarts it.
        outage_seconds: About how long a restart rejects senders if the tier has one host.
    """

    title: str
    packages: tuple[str, ...]
    outage_seconds: int


TIERS = {
    "mongodb": Tier("MongoDB", ("mongodb",), 15),
    "rabbitmq": Tier("RabbitMQ", BROKER, 35),
    "webserver": Tier("the web server", ("canopsis",), 5),
}
SERVER_TIERS = ("mongodb", "rabbitmq")


@dataclass(frozen=True)
class Host:
    """One host. Releases by package: ``installed``, the ``previous`` one, and the newest that is ``offered``.

    ``held`` packages were taken back. ``groups`` are the host's inventory groups, and ``reconfigured`` those whose
    server gets another configuration. The rest is what the module canopsis_versions returns.
    """

    name: str
    installed: Mapping[str, str] = field(default_factory=dict)
    previous: Mapping[str, str] = field(default_factory=dict)
    held: Collection[str] = ()
    offered: Mapping[str, str] = field(default_factory=dict)
    groups: Collection[str] = ()
    reconfigured: Collection[str] = ()
    database: Mapping[str, Any] | None = None
    broker: Mapping[str, Any] | None = None
    schema: Mapping[str, int] | None = None
    begun: bool = False
    moving: bool = False
    first: str = ""
    packed: bool = False

    def changes(self, package: str) -> bool:
        """Whether another release of ``package`` is offered than the one in use."""
        return package in self.offered and self.offered[package] != self.installed.get(package)


@dataclass(frozen=True)
class Step:
    """What happens, for about how long; ``undo`` is the way back, ``final`` that only a restore leads there."""

    text: str
    seconds: float
    undo: str
    final: bool = False


@dataclass
class Plan:
    """``switch``: by host, the packages that are put in use first. ``hops``: MongoDB's packages that follow, in order.

    In a move of the brokers the ``old`` are still to be replaced. ``first`` begins the new cluster, and ``keeper``
    empties the old; both are empty once it is empty. ``impact`` has the lines that describe the interruption.
    """

    steps: list[Step] = field(default_factory=list)
    findings: list[Finding] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    impact: list[str] = field(default_factory=list)
    switch: dict[str, list[str]] = field(default_factory=dict)
    hops: list[str] = field(default_factory=list)
    backup: bool = False
    move: bool = False
    old: list[str] = field(default_factory=list)
    first: str = ""
    keeper: str = ""

    def put(self, hosts: Iterable[Host], packages: Iterable[str]) -> list[Host]:
        """Switch those of ``packages`` that change; return the hosts where any does."""
        found = [(host, [name for name in packages if host.changes(name)]) for host in hosts]
        for host, names in found:
            self.switch[host.name] += names
        return [host for host, names in found if names]

    def refuse(self, host: str, check: str, found: str, needed: str, variable: str = "-") -> None:
        """Add a reason not to begin."""
        self.findings.append(Finding(host, check, found, needed, variable))


def version(release: str) -> Version:
    """Return the numbers that a release begins with."""
    found = re.match(r"[\d.]*\d", release)
    return tuple(map(int, found[0].split("."))) if found else ()


def _shown(numbers: Version) -> str:
    return ".".join(map(str, numbers))


def plan(hosts: Sequence[Host], *, mirrored: bool = False, backup: bool = True) -> Plan:
    """Return what brings ``hosts`` to the newest that they are offered."""
    made = Plan(switch={host.name: [] for host in hosts})
    # A move comes last, and has no spare broker: nothing may keep it from its end.
    steady = [] if any(host.moving for host in hosts) else hosts
    made.findings += [finding for host in steady for finding in (*_database_unwell(host), *_broker_unwell(host))]
    if made.findings:
        return made
    _plan_others(made, steady)
    _plan_database(made, [host for host in steady if host.database])
    _plan_broker(made, [host for host in hosts if host.broker is not None], mirrored=mirrored)
    _plan_restarts(made, hosts)
    made.backup = backup and bool(made.steps and steady) and not any(host.begun for host in hosts)
    if made.backup:
        size = max(((host.database or {}).get("bytes", 0) for host in hosts), default=0)
        made.steps.insert(0, Step("Back up.", HOST_SECONDS + size / BACKUP_BYTES_A_SECOND, ""))
    return made


def plan_back(hosts: Sequence[Host], packages: Sequence[str]) -> Plan:
    """Return what takes the last update of ``packages`` back. A member may be down: that is a reason to go back."""
    made = Plan(switch={host.name: [] for host in hosts})
    for package in packages:
        if package not in CAN_GO_BACK:
            needed = f"{', '.join(CAN_GO_BACK)}; for Canopsis, deploy its earlier release"
            made.refuse("inventory", "going back", package, needed, "upgrade_back")
            continue
        going = [host for host in hosts if package in host.installed and package not in host.held]
        for host in going:
            _take_back(made, host, package)
        if going and not made.findings:
            told = _told((host.installed[package], host.previous[package]) for host in going)
            made.steps.append(Step(f"{package} {told}, host by host.", HOST_SECONDS * len(going), "Upgrade again."))
    _plan_restarts(made, hosts)
    return made


def _count_package_restarts(made: Plan, hosts: Sequence[Host], group: str) -> int:
    """Return how often the planned changes of packages restart the tier ``group``."""
    members = [host for host in hosts if group in host.groups]
    switches = any(set(TIERS[group].packages).intersection(made.switch[host.name]) for host in members)
    if group == "mongodb":
        own_mongod_changes = any(
            host.database and host.offered.get("mongod") not in (None, host.database.get("version")) for host in members
        )
        return len(made.hops) + int(switches or own_mongod_changes)
    return int(switches or (group == "rabbitmq" and made.move))


def _plan_restarts(made: Plan, hosts: Sequence[Host]) -> None:
    """Add the restarts that only a new configuration causes, and describe what all restarts mean for senders."""
    restarts = {group: _count_package_restarts(made, hosts, group) for group in TIERS}
    for group in SERVER_TIERS:
        reconfigured = [host for host in hosts if group in host.reconfigured]
        if reconfigured and not restarts[group]:
            restarts[group] = 1
            text = f"Restart {TIERS[group].title} with a new configuration, host by host."
            made.steps.append(Step(text, HOST_SECONDS * len(reconfigured), ""))
    made.impact = _describe_restarts(hosts, restarts)


def _describe_restarts(hosts: Sequence[Host], restarts: Mapping[str, int]) -> list[str]:
    """Return the lines of a plan that name the servers that keep running, and the expected interruption."""
    sizes = {group: sum(group in host.groups for host in hosts) for group in TIERS}
    untouched = [TIERS[group].title for group in SERVER_TIERS if sizes[group] and not restarts[group]]
    lines = [f"Not restarted: {', '.join(untouched)}."] if untouched else []
    outages = [
        f"{tier.outage_seconds * restarts[group]} s while {tier.title} restarts"
        for group, tier in TIERS.items()
        if restarts[group] and sizes[group] == 1
    ]
    if outages:
        return [*lines, f"Expected interruption: senders must retry for about {', and '.join(outages)}."]
    if restarts["webserver"]:
        return [*lines, "Expected interruption: none for senders that try the next web server."]
    return [*lines, "Expected interruption: none."]


def preliminary_text(hosts: Sequence[Host]) -> str:
    """Return the plan as far as it is known before the build; ``offered`` has only what this release pins."""
    made = Plan(switch={host.name: [] for host in hosts})
    lines = ["Preliminary plan:"]
    if made.put(hosts, ["canopsis"]):
        lines.append("- Update Canopsis.")
    if changing := made.put(hosts, ["mongodb"]):
        lines.append(f"- Update MongoDB to {changing[0].offered['mongodb']}.")
    _plan_restarts(made, hosts)
    lines += [f"- {step.text}" for step in made.steps]
    if len(lines) == 1:
        lines.append("- This release changes no package and no server's configuration.")
    closing = "Now fetching and building, while the site runs. The final plan adds Debian's updates and any migration."
    return "\n".join([*lines, *made.impact, closing])


def _take_back(made: Plan, host: Host, package: str) -> None:
    now, before = host.installed[package], host.previous.get(package, "")
    same = {"mongodb": 1, "erlang": 1, "rabbitmq-server": 2}.get(package, 0)
    if not before:
        made.refuse(host.name, package, f"no release before {now}", "a package that was updated", "upgrade_back")
    elif version(now)[:same] != version(before)[:same]:
        found = f"{_shown(version(before))} cannot use what {_shown(version(now))} stored"
        made.refuse(host.name, package, found, "a new site, and the backup restored there", "upgrade_back")
    made.switch[host.name].append(package)


def _database_unwell(host: Host) -> Iterator[Finding]:
    if host.database is None:
        return
    if host.database["trouble"]:
        yield Finding(host.name, "MongoDB", host.database["trouble"], "every member well: canopsis-deploy doctor", "-")
    elif host.database["lag"] > MOST_LAG:
        found = f"{host.database['lag']:.0f} s behind the primary"
        yield Finding(host.name, "MongoDB", found, f"at most {MOST_LAG:g} s: wait until it has caught up", "-")


def _broker_unwell(host: Host) -> Iterator[Finding]:
    if host.broker is None:
        return
    if host.broker["trouble"]:
        yield Finding(host.name, "RabbitMQ", host.broker["trouble"], "every broker well: canopsis-deploy doctor", "-")
    waiting = sum(queue["messages"] or 0 for queue in host.broker["queues"] if queue["name"].startswith("Engine_"))
    if waiting > MOST_WAITING:
        needed = f"at most {MOST_WAITING}: wait until the engines have caught up"
        yield Finding(host.name, "RabbitMQ", f"{waiting} messages wait for the engines", needed, "-")


def _told(changes: Iterable[tuple[str, str]]) -> str:
    """Say from which versions to which; of two builds of one version, say that."""
    pairs = [tuple(release.rpartition("-")[0] or release for release in change) for change in changes]
    before, after = (" and ".join(sorted(set(side) - {""})) for side in zip(*pairs, strict=True))
    return f"{after} (another build)" if before in ("", after) else f"{before} to {after}"


def _rolling(name: str, package: str, hosts: Sequence[Host], undo: str = "", *, final: bool = False) -> Step:
    told = _told((host.installed.get(package, ""), host.offered[package]) for host in hosts)
    undo = undo or f"Add -e upgrade_back={package}."
    return Step(f"{name} {told}, host by host.", HOST_SECONDS * len(hosts), undo, final)


def _plan_others(made: Plan, hosts: Sequence[Host]) -> None:
    stored, known = next(((host.schema["stored"], host.schema["known"]) for host in hosts if host.schema), (0, 0))
    if stored > known:
        needed = f"the release that wrote it, or a newer one; this one knows {known}"
        made.refuse("inventory", "Canopsis", f"the database has version {stored}", needed)
    for package, name in OTHERS.items():
        if changing := made.put(hosts, [package]):
            undo = "Deploy the earlier release." if package == "canopsis" else ""
            made.steps.append(_rolling(name, package, changing, undo))
    if 0 < stored < known:
        undo = "Earlier releases refuse the database then."
        made.steps.append(Step(f"Migrate the database from version {stored} to {known}.", HOST_SECONDS, undo, True))


def _plan_database(made: Plan, hosts: Sequence[Host]) -> None:
    if not hosts:
        return
    seen = [host.database or {} for host in hosts]
    running = [version(each["version"])[0] for each in seen]
    compatible = min(version(each["compatibility"])[0] for each in seen)
    offered = {version(host.offered.get("mongodb") or host.offered["mongod"])[0] for host in hosts}
    target, bundled = max(offered), all("mongodb" in host.offered for host in hosts)
    stepped = bundled and all(STEP in host.offered for host in hosts if version(host.installed["mongodb"]) < (7,))
    if len(offered) > 1 or target < max(running) or (target > compatible + 1 and not stepped):
        found = (
            f"{max(running)}.0 with data of {compatible}.0, offered {' and '.join(f'{n}.0' for n in sorted(offered))}"
        )
        allowed = " or ".join(f"{series}.0" for series in range(max(running), max(*running, compatible + 1) + 1))
        made.refuse(
            "inventory", "MongoDB", found, f"{allowed} on all: one series at a time, never back", "mongodb_archive"
        )
        return
    for series in range(compatible + 1, target + 1):
        _plan_hop(
            made,
            series,
            len(hosts) if min(running) < series else 0,
            STEP if series < target else "mongodb",
            bundled=bundled,
        )
    if bundled and min(running) == target and (changing := made.put(hosts, ["mongodb"])):
        made.steps.append(_rolling("MongoDB", "mongodb", changing))


def _plan_hop(made: Plan, series: int, restarts: int, package: str, *, bundled: bool) -> None:
    if restarts:
        made.hops += [package] if bundled else []
        undo = "Its makers support no way back."
        made.steps.append(
            Step(f"MongoDB {series - 1}.0 to {series}.0, host by host.", HOST_SECONDS * restarts, undo, True)
        )
    undo = f"{series - 1}.0 cannot read the data then."
    made.steps.append(
        Step(f"Raise MongoDB's data to {series}.0, once every member runs it.", HOST_SECONDS / 4, undo, True)
    )


def _series(releases: Mapping[str, str]) -> Version:
    return version(releases.get("rabbitmq-server", ""))[:2]


def _plan_broker(made: Plan, hosts: Sequence[Host], *, mirrored: bool) -> None:
    if not hosts:
        return
    installed = {_series(host.installed) for host in hosts}
    offered = {host.name: _series(host.offered) for host in hosts}
    now, target = min(installed), max(offered.values())
    older = ", ".join(name for name, series in offered.items() if series != target)
    if min(offered.values()) < now:
        made.refuse(
            older or "inventory", "RabbitMQ", f"{_shown(now)}, offered {_shown(min(offered.values()))}", _hops(now)
        )
    elif older:
        made.notes.append(f"RabbitMQ stays at {_shown(now)}: {_shown(target)} is not offered on {older} yet.")
    elif mirrored and target >= (4, 0):
        made.notes.append(f"RabbitMQ stays at {_shown(now)}: {_shown(target)} needs rabbitmq_ha_mode: quorum.")
    elif any(host.moving for host in hosts) or now < (3, 13) < target:
        _plan_move(made, hosts, now, target)
    elif now == target or target in BROKER_HOPS.get(now, ()):
        _plan_rolling_broker(made, hosts, final=now != target)
    else:
        made.refuse("inventory", "RabbitMQ", f"{_shown(now)}, offered {_shown(target)}", _hops(now))


def _hops(series: Version) -> str:
    return f"{' or '.join(map(_shown, (series, *BROKER_HOPS.get(series, ()))))}: its makers allow no other hop"


def _plan_rolling_broker(made: Plan, hosts: Sequence[Host], *, final: bool) -> None:
    undo = "Its makers support no way back." if final else ""
    for package, name in zip(BROKER, ("Erlang", "RabbitMQ"), strict=True):
        if changing := made.put(hosts, [package]):
            made.steps.append(_rolling(name, package, changing, undo, final=final))
    if final or any((host.broker or {})["flags"] for host in hosts):
        undo = "A feature flag stays enabled."
        made.steps.append(
            Step("Enable RabbitMQ's feature flags, once every node knows them.", HOST_SECONDS / 4, undo, True)
        )


def _plan_move(made: Plan, hosts: Sequence[Host], now: Version, target: Version) -> None:
    old = sorted((host for host in hosts if _series(host.installed) != target), key=lambda host: host.name)
    made.move, made.old = True, [host.name for host in old]
    if old and not any(host.packed for host in hosts):
        chosen = {host.first for host in hosts} & {host.name for host in hosts}
        made.first = min(chosen) if chosen else _first(made, old) if len(hosts) > 1 else ""
        staying = [host for host in old if host.name != made.first]
        made.keeper = next((host.name for host in staying), "")
        for host in staying:
            if not (host.broker or {})["nodes"]:
                made.refuse(host.name, "RabbitMQ", "no answer", "the old cluster running, to hand over its messages")
    for host in old:
        if streams := _queues(host, "stream"):
            made.refuse(host.name, "RabbitMQ", f"the streams {streams}", "no stream: the move carries only queues")
    how = (
        "One broker begins a new cluster, clients change over, and the others follow. Until then no broker may fail."
        if len(hosts) > 1
        else "The broker restarts, and senders must retry meanwhile."
    )
    text = f"Move RabbitMQ from {_shown(now)} to {_shown(target)}, with its users, queues and messages. {how}"
    made.steps.append(Step(text, MOVE_SECONDS, "The old cluster is dissolved.", True))


def _first(made: Plan, old: Sequence[Host]) -> str:
    """Return a host that can leave the old cluster: one that has the only copy of no queue."""
    able = [host for host in old if not _queues(host, "classic")]
    if not able:
        found = "; ".join(f"{_queues(host, 'classic')} on {host.name}" for host in old)
        made.refuse("inventory", "RabbitMQ", f"classic queues: {found}", "one broker without any: delete them there")
    return next((host.name for host in able), "")


def _queues(host: Host, kind: str) -> str:
    return ", ".join(sorted(queue["name"] for queue in (host.broker or {})["queues"] if queue["type"] == kind))


@dataclass(frozen=True)
class System:
    """One host before an upgrade of Debian; ``bundle`` are the systems that its bundle is for, None without one."""

    name: str
    system: str
    deployed: bool = True
    outdated: bool = False
    begun: bool = False
    local: bool = False
    bundle: Collection[str] | None = None


def plan_system(hosts: Sequence[System]) -> Plan:
    """Return the steps that bring ``hosts`` to Debian 13; ``old`` are those that have one, the unfinished first."""
    made = Plan()
    for host in sorted(hosts, key=lambda host: not host.begun):
        if host.begun or host.system != NEW_SYSTEM:
            _refuse_system(made, host)
            made.old.append(host.name)
            how = f"{host.name}: stop its servers, install Debian 13, build the packages for it, reboot."
            made.steps.append(Step(how, SYSTEM_SECONDS, "Debian has no way back.", True))
    return made


def _refuse_system(made: Plan, host: System) -> None:
    if host.local:
        made.refuse(host.name, "Debian", "the controller itself", "upgrade it by hand, then ./build-install.sh upgrade")
    elif host.system not in (OLD_SYSTEM, NEW_SYSTEM):
        made.refuse(host.name, "Debian", host.system, f"{OLD_SYSTEM}: upgrade other systems by hand")
    elif not host.begun and (host.outdated or not host.deployed):
        made.refuse(host.name, "Canopsis", "another release than the controller's", "canopsis-deploy upgrade first")
    elif host.bundle is not None and NEW_SYSTEM not in host.bundle:
        found = f"a bundle for {', '.join(sorted(host.bundle)) or 'no system'}"
        made.refuse(host.name, "bundle", found, f"one that was made on {NEW_SYSTEM}", "canopsis_bundle")


def text(made: Plan) -> str:
    """Return the plan as an operator reads it."""
    lines = []
    for number, step in enumerate(made.steps, 1):
        lines.append(f"{number}. {step.text} About {_minutes(step.seconds)}.")
        if step.undo:
            lines.append(f"   {'CANNOT BE UNDONE:' if step.final else 'To go back:'} {step.undo}")
    total = f"In all, about {_minutes(sum(step.seconds for step in made.steps))}."
    summary = [total, *made.impact] if made.steps else ["There is nothing to upgrade."]
    return "\n".join([*lines, *summary, *made.notes])


def _minutes(seconds: float) -> str:
    return f"{math.ceil(seconds / 60)} min"
