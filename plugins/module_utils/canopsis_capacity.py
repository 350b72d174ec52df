"""Checks that a host has the disk, memory, ports and software that its roles need. No I/O."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from typing import Any

GB = 1024**3
MB = 1024**2

ROLE_MEMORY_MB = {"mongodb": 384, "rabbitmq": 300, "engines": 250, "webserver": 200, "collectd": 30}
"""Memory in MB that each role needs, not counting MongoDB's cache."""

SYSTEM_MEMORY_MB = 200
MIN_CACHE_GB = 0.25
MIN_PYTHON = (3, 15)
MIN_GLIBC = (2, 34)
MACHINES = ("x86_64", "amd64")
MIN_OPEN_FILES = 4096


@dataclass(frozen=True)
class Listener:
    """A process that listens on a TCP port."""

    port: int
    process: str
    ours: bool  # The process belongs to this Canopsis site.


@dataclass(frozen=True)
class HostResources:
    """The measured resources of a host. Sizes are in bytes."""

    name: str
    memory: int
    free: int
    held: int  # Size of the files already in MongoDB's data path.
    indexes: int
    mount: str
    open_files: int
    python: tuple[int, int]
    machine: str
    listeners: tuple[Listener, ...] = ()
    database: bool = False  # The data path contains a MongoDB database.
    venv: bool = True  # Python can create virtual environments.
    acl: bool = True  # setfacl is installed.
    glibc: tuple[int, ...] = MIN_GLIBC  # Empty with another C library.
    package_manager: str = "apt-get"  # Empty if the host has none that we know.
    missing_tools: tuple[str, ...] = ()  # Packages whose commands the build needs.
    selinux: bool = False  # SELinux is enforcing.
    firewalld: bool = False  # firewalld is running.
    deployed: bool = False

    @property
    def runs_conda_forge(self) -> bool:
        return self.machine in MACHINES and self.glibc >= MIN_GLIBC


@dataclass(frozen=True)
class HostRequirements:
    """The resources that a host needs for its roles."""

    roles: tuple[str, ...]
    disk_gb: float  # Disk space for a new database.
    read_share: float  # Fraction of the data that is read regularly.
    data_path: str
    running_gb: float = 0.0  # Free disk space for an existing database.
    memory_mb: int = 0
    login: str = "root"  # The SSH user.
    ports: Mapping[int, str] = field(default_factory=dict)  # By port number, the variable that sets it.
    prefix: str = "/opt/canopsis"
    servers: str = ""  # The source of the servers, if the operator chose one.
    mongodb_source: str = "conda-forge"
    installs_packages: bool = False  # The deployment may use the host's package manager.


@dataclass(frozen=True)
class Finding:
    """A problem found by a deployment check, shown to the operator as one row of a table."""

    host: str
    check: str
    found: str
    needed: str
    variable: str  # The inventory variable or other setting that fixes it.
    level: str = "error"  # "error" or "warning".


def required_memory_mb(roles: Iterable[str]) -> int:
    """Return the memory in MB that ``roles`` and the operating system need together."""
    return SYSTEM_MEMORY_MB + sum(ROLE_MEMORY_MB.get(role, 0) for role in roles)


def working_set(held: int, indexes: int, read_share: float) -> int:
    """Return the size in bytes of MongoDB's working set: its indexes plus a fraction of its data."""
    return indexes + int(max(held - indexes, 0) * read_share)


def cache_gb(memory: int, roles: Iterable[str], max_gb: float = 0.0) -> float:
    """Return the WiredTiger cache size in GB: half of the memory that the host's other roles leave.

    The size is a multiple of 0.25 and at least 0.25. ``max_gb`` caps it, unless that is 0.
    """
    left = memory / GB - required_memory_mb(role for role in roles if role != "mongodb") / 1024
    size = max(int(left / 2 / MIN_CACHE_GB) * MIN_CACHE_GB, MIN_CACHE_GB)
    return min(size, max_gb) if max_gb else size


def check(resources: HostResources, needed: HostRequirements) -> list[Finding]:
    """Compare a host's resources with its requirements, and return all errors and warnings."""
    groups = (_disk, _memory, _working_set, _ports, _system, _servers, _security)
    return [finding for group in groups for finding in group(resources, needed)]


def _disk(resources: HostResources, needed: HostRequirements) -> list[Finding]:
    if "mongodb" not in needed.roles:
        return []
    what = f"disk of {needed.data_path}"
    have = f"{resources.free / GB:.1f} GB free and {resources.held / GB:.1f} GB in use by it on {resources.mount}"
    if resources.database and resources.free < needed.running_gb * GB:
        required = f"{needed.running_gb:g} GB free for an existing database"
        return [Finding(resources.name, what, have, required, "preflight_disk_running_gb")]
    if not resources.database and resources.free + resources.held < needed.disk_gb * GB:
        return [Finding(resources.name, what, have, f"{needed.disk_gb:g} GB", "preflight_disk_gb")]
    return []


def _memory(resources: HostResources, needed: HostRequirements) -> list[Finding]:
    required = needed.memory_mb or required_memory_mb(needed.roles)
    if resources.memory >= required * MB:
        return []
    what = f"memory of {', '.join(needed.roles)}"
    return [Finding(resources.name, what, f"{resources.memory // MB} MB", f"{required} MB", "preflight_memory_mb")]


def _working_set(resources: HostResources, needed: HostRequirements) -> list[Finding]:
    """Warn if MongoDB's working set does not fit in the memory that the other roles leave."""
    if "mongodb" not in needed.roles:
        return []
    wanted = working_set(resources.held, resources.indexes, needed.read_share)
    left = resources.memory - required_memory_mb(role for role in needed.roles if role != "mongodb") * MB
    if wanted <= max(left, 0):
        return []
    required = f"{wanted / GB:.1f} GB: indexes and {needed.read_share:.0%} of the data"
    have = f"{max(left, 0) / GB:.1f} GB left by the other roles"
    return [Finding(resources.name, "working set of mongodb", have, required, "preflight_read_share", "warning")]


def _ports(resources: HostResources, needed: HostRequirements) -> list[Finding]:
    taken = [
        (needed.ports[listener.port], listener)
        for listener in resources.listeners
        if listener.port in needed.ports and not listener.ours
    ]
    return [
        Finding(resources.name, f"port {listener.port}", f"taken by {listener.process}", "a free port", variable)
        for variable, listener in sorted(taken, key=lambda pair: pair[1].port)
    ]


def missing_packages(host: HostResources, needed: HostRequirements) -> list[str]:
    """Return the system packages that the deployment needs and the host lacks."""
    # Ansible uses setfacl to hand files from an ordinary login to the site's user.
    needs_acl = needed.login != "root" and not host.acl
    return [*host.missing_tools, *(["acl"] if needs_acl else [])]


def _install_command(host: HostResources, package: str) -> str:
    update = "apt-get update && " if host.package_manager == "apt-get" else ""
    return f"{update}{host.package_manager} install {package}".strip()


def _servers(host: HostResources, needed: HostRequirements) -> list[Finding]:
    """Report each server that the chosen source cannot provide on this host."""
    has_apt = host.package_manager == "apt-get"
    findings = []
    if needed.servers == "debian" and not has_apt and {"mongodb", "rabbitmq", "collectd"}.intersection(needed.roles):
        findings.append(Finding(host.name, "servers", "no apt", "conda-forge or system", "canopsis_servers"))
    if "mongodb" in needed.roles and needed.mongodb_source == "apt" and not has_apt:
        findings.append(Finding(host.name, "MongoDB", "no apt", "conda-forge, archive or system", "mongodb_source"))
    if host.runs_conda_forge:
        return findings

    gets_debian_builds = has_apt and needed.servers != "conda-forge"
    alternatives = {}
    if needed.mongodb_source == "conda-forge":
        alternatives["mongodb"] = "your own (mongodb_source) or an external one (canopsis_mongodb_url)"
    if not gets_debian_builds and needed.servers != "system":
        alternatives["rabbitmq"] = "your own (canopsis_servers: system) or an external one (canopsis_amqp_url)"
    if not gets_debian_builds:
        alternatives["collectd"] = "the host's own collectd"
    if host.machine in MACHINES:
        subject, have, required = "glibc", _dotted(host.glibc) or "none", f"{_dotted(MIN_GLIBC)} or newer"
    else:
        subject, have, required = "processor", host.machine, "x86_64"
    return findings + [
        Finding(host.name, subject, have, f"{required} for the bundled {role}, or {alternative}", f"group {role}")
        for role, alternative in alternatives.items()
        if role in needed.roles
    ]


def _security(host: HostResources, needed: HostRequirements) -> list[Finding]:
    """Warn before the first deployment about what firewalld and SELinux need, and the roles do not set up."""
    if host.deployed:
        return []
    findings = []
    if host.firewalld and needed.ports:
        ports = ", ".join(map(str, sorted(needed.ports)))
        vrrp = " and VRRP" if "loadbalancer" in needed.roles else ""
        required = f"TCP {ports}{vrrp} open to the hosts that use them: see docs/production.md"
        findings.append(Finding(host.name, "firewalld", "running", required, "firewall-cmd", "warning"))
    if host.selinux and not needed.prefix.startswith("/opt/"):
        required = f"to start at boot: semanage fcontext -a -e /opt {needed.prefix} && restorecon -R {needed.prefix}"
        findings.append(Finding(host.name, "SELinux", "enforcing", required, "canopsis_prefix", "warning"))
    return findings


def _dotted(version: Iterable[int]) -> str:
    return ".".join(map(str, version))


def _system(resources: HostResources, needed: HostRequirements) -> list[Finding]:
    findings = []
    needs_own_python = not resources.runs_conda_forge
    if needs_own_python and resources.python < MIN_PYTHON:
        required = f"{_dotted(MIN_PYTHON)} or newer"
        findings.append(
            Finding(resources.name, "Python", _dotted(resources.python), required, "ansible_python_interpreter")
        )
    elif needs_own_python and not resources.venv:
        required = f"venv: {_install_command(resources, 'python3.15-venv')}"
        findings.append(Finding(resources.name, "Python", "no venv", required, "packages of the host"))
    if not (needed.installs_packages and resources.package_manager):
        for package in missing_packages(resources, needed):
            variable = "ansible_user" if package == "acl" else "packages of the host"
            findings.append(
                Finding(resources.name, package, "not installed", _install_command(resources, package), variable)
            )
    if resources.open_files < MIN_OPEN_FILES:
        required = f"{MIN_OPEN_FILES} (ulimit -Hn)"
        findings.append(
            Finding(resources.name, "open files", str(resources.open_files), required, "limits of the host")
        )
    return findings


def as_rows(findings: Iterable[Finding]) -> list[dict[str, str]]:
    return [asdict(finding) for finding in findings]


COLUMNS = ("host", "check", "found", "needed", "variable")


def table(rows: Iterable[Mapping[str, Any]]) -> str:
    """Format findings as a text table, errors first. Hosts with the same finding share a row."""
    hosts: dict[tuple[str, ...], list[str]] = {}
    for row in sorted(rows, key=lambda row: (row["level"] != "error", row["host"])):
        hosts.setdefault((*(str(row[column]) for column in COLUMNS[1:]), row["level"]), []).append(str(row["host"]))
    lines = [(", ".join(names), *cells) for cells, names in hosts.items()]
    head = (*(column.upper() for column in COLUMNS), "")
    widths = [max(len(line[at]) for line in [head, *lines]) for at in range(len(head))]
    return "\n".join("  ".join(map(str.ljust, line, widths)).rstrip() for line in [head, *lines])
