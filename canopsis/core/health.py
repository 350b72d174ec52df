"""Finds the health problems of a site from the reports of its servers, queues and engine processes."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Literal

from canopsis.core.chain import RUNNER

if TYPE_CHECKING:
    from canopsis.core.disk_reserve.reserve import Shortage
    from canopsis.core.on_call.inactive import InactiveContact
    from canopsis.core.people.links import PersonPair
    from canopsis.core.references.dangling import DanglingReference

Severity = Literal["warning", "starting", "degraded", "down"]
"""``down``: events are not accepted or not processed. ``starting``: temporary. ``warning``: the site is healthy."""

HEARTBEAT_TIMEOUT = 10.0
"""Seconds without a heartbeat after which an engine instance counts as dead."""

MAX_LISTED_PAIRS = 20

STARTING_FOR = 30.0
"""Seconds that a starting process may take before it consumes its queues."""

RESTARTS, RESTARTS_WITHIN = 3, 300.0
"""A process is in a crash loop if it starts this often within this many seconds, without a clean shutdown."""

UNREAD_FOR = 20.0
"""Seconds that an empty queue may lack consumers. RabbitMQ briefly reports that when the queue's leader is busy."""

BACKLOG, BACKLOG_FOR = 1000, 60.0
"""A queue has a backlog if it holds this many messages and has not shrunk for this many seconds."""

THROTTLE_LAG = 2.0
"""Seconds of event lag at which bulk posts and housekeeping pause. Message timestamps are in whole seconds."""

THROTTLE_BACKLOG = 1.0
"""The API also throttles bulk posts if an engine holds this many seconds of unprocessed messages."""

MAX_EVENT_LAG = 30.0
"""Maximum healthy event lag, in seconds. Queue length is a poor measure: one message can hold thousands of events."""

DEAD_LETTER_THRESHOLD, DEAD_LETTER_WINDOW = 10, 300.0
"""This many dead letters within this many seconds are reported as a problem."""

MAX_SPOOL_AGE = 60.0
"""Seconds for which a web server's spool may hold a post. A broker's restart or a failover takes less."""

SEVERITIES: Sequence[Severity] = ("down", "degraded", "starting", "warning")

MAX_LISTED_RULES = 20
"""Maximum number of unusable rules of one kind that the health report names."""

MAX_LISTED_ITEMS = 5
"""Maximum number of skipped items of one periodic task that the health report names."""

MAX_LISTED_SOURCES = 20
"""Maximum number of silent sources that the health report lists individually."""

MAX_UNNOTIFIED_FINDINGS = 20
"""Maximum number of "nobody notified" findings (by rule and reason) that the health report lists individually."""

ENGINES_OF_KIND = {
    "alertmanager": ("alertmanagers",),
    "business-service": ("business_services",),
    "computed-metric": ("computed_metrics",),
    "event-filter": ("event_filter",),
    "heartbeat": ("context",),
    "notification-rule": ("notification", "notification_sender"),
    "report-schedule": ("reports", "notification_sender"),
    "silence-rule": ("context",),
}
"""The engines without which the items of a kind have no effect."""

DISK_RESERVE = "disk reserve"
"""The location of the problem that the database is short of disk space."""

_RUNNING = "running"

_UNNOTIFIED_REASONS = {
    "gap": ("nobody is on call", "fill the gap in the rota, or add an override"),
    "unknown": (
        "an address names nobody",
        "correct the address, or declare the team that the alarms have",
    ),
    "inactive": ("the user of a contact is disabled or deleted", "replace the contact, or restore the user"),
    "failed": ("the delivery failed", "fix the receiver (its own warning shows the error)"),
    "delayed": ("the messages are still not delivered", "check the receiver and its rate limit"),
}
"""The explanation and the remedy for each reason of the mark "nobody notified"."""


@dataclass(frozen=True, slots=True)
class Problem:
    """A health problem of the site: its severity, location, description and suggested remedy."""

    severity: Severity
    where: str
    what: str
    todo: str = ""

    @property
    def is_fault(self) -> bool:
        return self.severity != "warning"

    def text(self) -> str:
        return f"{self.where}: {self.what}" + (f"; {self.todo}" if self.todo else "")


@dataclass(frozen=True, slots=True)
class Server:
    """The status of a service that the site depends on, such as MongoDB or RabbitMQ.

    Attributes:
        error: Why it is unreachable.
        blocked: Why the broker accepts no messages.
        missing: The required exchanges that the broker lacks.
        away: Its unreachable hosts, each with the reason.
        denied: The queues and exchanges that the web server's user may not inspect.
    """

    name: str
    hosts: tuple[str, ...]
    version: str = ""
    error: str = ""
    blocked: str = ""
    missing: tuple[str, ...] = ()
    away: Mapping[str, str] = field(default_factory=dict)
    denied: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Process:
    """A configured engine process and its queues.

    ``partitions`` is the number of shards that its instances divide among themselves, or 0 if it is not sharded.
    """

    name: str
    queues: tuple[str, ...] = ()
    partitions: int = 0


@dataclass(frozen=True, slots=True)
class Queue:
    """The status of a RabbitMQ queue. ``messages`` is None if the queue does not exist.

    ``unread_for`` is the seconds without a consumer, and ``standing_for`` the seconds without shrinking.
    """

    name: str
    messages: int | None
    consumers: int = 0
    unread_for: float = 0.0
    standing_for: float = 0.0


@dataclass(frozen=True, slots=True)
class SkippedItems:
    """How many objects (alarms, metrics and so on) a periodic task skips after errors, and the first few names."""

    count: int
    items: Sequence[str]


@dataclass(frozen=True, slots=True)
class Instance:
    """The last reported status of an engine process instance that has not shut down cleanly.

    Attributes:
        age: Seconds since its last heartbeat.
        starts: Seconds since each of its starts.
        error: The error that last terminated it.
        beats: The errors of its failing periodic tasks, by engine.
        waited: The lag of the events that it is processing, in seconds.
        skipped: The items that its periodic tasks have set aside, by engine.
        engines: The engines that it runs.
    """

    id: str
    process: str
    host: str
    age: float
    state: str = _RUNNING
    partitions: frozenset[int] = frozenset()
    starts: tuple[float, ...] = ()
    error: str = ""
    ended: bool = False
    beats: Mapping[str, str] = field(default_factory=dict)
    waited: float = 0.0
    skipped: Mapping[str, SkippedItems] = field(default_factory=dict)
    engines: Sequence[str] = ()

    @property
    def alive(self) -> bool:
        """Whether the instance has not ended and has sent a heartbeat recently."""
        return not self.ended and self.age <= HEARTBEAT_TIMEOUT

    @property
    def running(self) -> bool:
        return self.alive and self.state == _RUNNING

    @property
    def young(self) -> bool:
        """Whether the instance started so recently that it may not be ready yet."""
        return self.alive and min(self.starts, default=STARTING_FOR) < STARTING_FOR

    @property
    def restarts(self) -> int:
        """The number of recent starts that no clean shutdown preceded."""
        return sum(start <= RESTARTS_WITHIN for start in self.starts)


@dataclass(frozen=True, slots=True)
class DeadLetterSummary:
    """The number of recent dead letters, and the reason for the newest one."""

    count: int = 0
    reason: str = ""


@dataclass(frozen=True, slots=True, order=True)
class UnusableRule:
    """An enabled rule that this release cannot use. The reason is omitted, because it may quote the rule's content."""

    kind: str
    id: str


@dataclass(frozen=True, slots=True)
class SilentSource:
    """A source that has stopped sending. ``silent_since`` is in seconds since the epoch."""

    connector: str
    connector_name: str
    silent_since: float

    @property
    def name(self) -> str:
        return f"{self.connector}/{self.connector_name}"


@dataclass(frozen=True, slots=True)
class LostFailure:
    """A source whose failures are rejected or ignored. ``text`` quotes one of them."""

    source: str
    text: str
    advice: str


@dataclass(frozen=True, slots=True)
class UnnotifiedAlarms:
    """The number of open alarms that are marked "nobody notified" for one rule and one reason."""

    rule: str
    reason: str
    count: int


@dataclass(frozen=True, slots=True)
class FailingDestination:
    """A receiver, mail address or rule that has had no delivery since its last failure.

    Attributes:
        label: Its kind and name, and the people that it belongs to.
        error: The latest delivery error.
        is_retried: Whether that notification is still being retried.
    """

    label: str
    error: str
    is_retried: bool


@dataclass(frozen=True, slots=True)
class SpoolBacklog:
    """The state of one web server's spool.

    Attributes:
        posts: The number of posts that wait to be forwarded.
        age: Seconds since the oldest of them was accepted.
        rejected: The number of posts that were recently set aside, because they can never be delivered.
        error: Why the spool cannot be used.
    """

    host: str
    posts: int = 0
    age: float = 0.0
    rejected: int = 0
    error: str = ""


@dataclass(frozen=True, slots=True)
class HealthFacts:
    """The status data from which a site's health is computed. Data that could not be fetched is None.

    ``schema`` holds the database's schema version and the required one. ``logins`` are the authentication servers.
    ``kinds`` are those of ``ENGINES_OF_KIND`` that have an enabled item.
    """

    servers: Sequence[Server] = ()
    instances: Sequence[Instance] | None = None
    chain: Sequence[Process] = ()
    queues: Sequence[Queue] | None = None
    schema: tuple[int, int] = (0, 0)
    letters: DeadLetterSummary = DeadLetterSummary()
    logins: Sequence[Server] = ()
    kinds: Sequence[str] = ()
    unusable: Sequence[UnusableRule] = ()
    silent: Sequence[SilentSource] = ()
    unnotified: Sequence[UnnotifiedAlarms] = ()
    inactive: Sequence[InactiveContact] = ()
    pairs: Sequence[PersonPair] = ()
    failing: Sequence[FailingDestination] = ()
    lacks_fallback: bool = False
    dangling: Sequence[DanglingReference] = ()
    lost: Sequence[LostFailure] = ()
    spool: SpoolBacklog | None = None
    shortage: Shortage | None = None

    def of_process(self, name: str) -> list[Instance]:
        return [instance for instance in self.instances or () if instance.process == name]


def processes(documents: Mapping[str, Any]) -> tuple[Process, ...]:
    """Parse the stored engine processes, which have the form ``{name: {"queues": […], "partitions": N}}``."""
    return tuple(
        Process(name, tuple(document.get("queues", ())), int(document.get("partitions", 0)))
        for name, document in documents.items()
    )


def program_of(instance: Mapping[str, Any]) -> str:
    """Return the name of the supervisord program that runs an engine instance, given its entry in the status."""
    number = int(instance.get("n", 1))
    return f"engine-{instance['process']}" + ("" if number == 1 else f"-{number}")


def problems(facts: HealthFacts) -> tuple[Problem, ...]:
    all_problems = [*_of_servers(facts.servers), *_of_schema(*facts.schema), *_of_logins(facts.logins)]
    if facts.shortage is not None:
        all_problems.append(_of_shortage(facts.shortage))
    if facts.instances is not None:
        all_problems += [*_of_processes(facts), *_of_hosts(facts.instances), *_of_missing_engines(facts)]
    if facts.spool is not None:
        all_problems += _of_spool(facts.spool)
    if facts.queues is not None:
        all_problems += _of_queues(facts)
    all_problems += [NO_FALLBACK] if facts.lacks_fallback else []
    all_problems += [*_of_dead_letters(facts.letters), *_of_unnotified(facts.unnotified)]
    all_problems += [*_of_destinations(facts.failing), *map(inactive_contact_warning, facts.inactive)]
    all_problems += _of_dangling(facts.dangling)
    all_problems += _of_pairs(facts.pairs)
    all_problems += [*_of_lost_failures(facts.lost), *_of_sources(facts.silent), *_of_rules(facts.unusable)]
    return tuple(sorted(all_problems, key=lambda problem: SEVERITIES.index(problem.severity)))


def not_ready_reasons(servers: Sequence[Server], entry: Queue | None, idle_for: float, grace: float) -> list[str]:
    """Return the reasons why a web server is not ready, or an empty list. They are safe to show without a login.

    ``entry`` is the queue of incoming events (None if unknown), and ``idle_for`` its seconds without a consumer.
    """
    reasons = [f"{server.name} away" for server in servers if server.error]
    reasons += [f"{server.name} takes no messages" for server in servers if server.blocked and not server.error]
    reasons += [f"{server.name} has no exchange {name}" for server in servers for name in server.missing]
    if entry is not None and entry.messages is None:
        reasons.append("the queue of new events is missing")
    elif entry is not None and idle_for > grace:
        reasons.append("new events are not read by any process")
    return reasons


def is_unread(queue: Queue) -> bool:
    """Return whether a queue has no consumer. An empty queue counts only after a delay, to avoid false reports."""
    return queue.consumers == 0 and (bool(queue.messages) or queue.unread_for > UNREAD_FOR)


def is_access_denied(error: str) -> bool:
    """Whether an error of RabbitMQ or MongoDB means that the server rejects the user or the password."""
    return "ACCESS_REFUSED" in error or "Authentication failed" in error


def login_remedy(server: str, accounts: Sequence[str]) -> str:
    """Return what to do when ``server`` rejects the login of these accounts (``engines``, ``webserver``)."""
    file = "etc/storage.conf" if server == "mongodb" else "etc/amqp.conf"
    sections = " and ".join(f"[{account}]" for account in accounts)
    return (
        f"correct the user and the password under {sections} in {file} and restart what uses them, "
        "or deploy again to repair both the file and the user: ./build-install.sh, or canopsis-deploy site"
    )


NO_FALLBACK = Problem(
    "warning",
    "fallback",
    "nobody can be notified when a rule reaches nobody, or Canopsis is down",
    "add a rota, or a mail server and an administrator's mail address, or set fallback in the notification settings",
)
"""It is a warning because deployments wait for a healthy site, and one may be needed to fix it."""


def _of_pairs(pairs: Sequence[PersonPair]) -> list[Problem]:
    if not pairs:
        return []
    listed = ", ".join(f"{pair.contact_name} and the login {pair.login}" for pair in pairs[:MAX_LISTED_PAIRS])
    others = f", and {len(pairs) - MAX_LISTED_PAIRS} more" if len(pairs) > MAX_LISTED_PAIRS else ""
    todo = "join them, or mark them as two people, under People or with canopsis people pairs"
    return [Problem("warning", "people", f"may exist twice: {listed}{others}", todo)]


def inactive_contact_warning(contact: InactiveContact) -> Problem:
    """Return the warning that a contact is not notified, with the rotas, teams and rules that rely on it."""
    affected = ", ".join(
        "the fallback"
        if reference.kind == "notification-settings"
        else f"{reference.kind.replace('-', ' ')} {reference.id}"
        for reference in contact.used_by
    )
    state, remedy = {
        "disabled": ("is disabled", "restore the user with canopsis user enable"),
        "deleted": ("is deleted", "restore the user with canopsis user ensure"),
        "removed": ("is no longer admitted by the directory", "restore the user in the directory"),
        "no-role": ("has lost the last role", "give the user a role with canopsis user ensure"),
    }[contact.state]
    what = f"is not notified, because the user {contact.user} {state}. This affects: {affected}"
    todo = f"replace the contact there, or {remedy}"
    return Problem("warning", f"contact {contact.name}", what, todo)


def worst(problems: Sequence[Problem]) -> str:
    """Return the overall health of a site: "well", "starting", "degraded" or "down"."""
    return min((problem.severity for problem in problems if problem.is_fault), key=SEVERITIES.index, default="well")


def _of_servers(servers: Sequence[Server]) -> Iterator[Problem]:
    for server in servers:
        where = f"{server.name} ({', '.join(server.hosts)})"
        if is_access_denied(server.error):
            todo = login_remedy(server.name, ["webserver"])
            yield Problem("down", where, f"denies access to the web server: {server.error}", todo)
        elif server.error:
            todo = f"on its host: service {server.name} status"
            yield Problem("down", where, f"does not answer the web server: {server.error}", todo)
        elif server.blocked:
            todo = "free disk space or memory on each broker: no event is processed until then"
            yield Problem("down", where, f"takes no messages: {server.blocked}", todo)
        else:
            for host, why in server.away.items():
                todo = f"on that host: service {server.name} status"
                yield Problem("degraded", f"{server.name} on {host}", f"does not answer: {why}", todo)
        for name in server.missing:
            todo = "the engines create it when they start; do: service amqp2engines restart"
            yield Problem("down", f"exchange {name}", "does not exist", todo)
        if server.denied:
            what = f"does not let the web server inspect {', '.join(server.denied)}"
            todo = (
                "deploy again, or give the user of an external broker the permissions that the manual lists; "
                "RabbitMQ 4.2.6 and 4.3.0 must be upgraded"
            )
            yield Problem("warning", where, what, todo)


def _of_spool(spool: SpoolBacklog) -> Iterator[Problem]:
    where, log = f"the web server's spool on {spool.host}", f"see var/log/webserver.log on {spool.host}"
    if spool.error:
        todo = "correct the owner and the permissions of var/lib/webserver; do: service webserver restart"
        yield Problem("degraded", where, f"cannot be used, so an outage would lose alerts: {spool.error}", todo)
    if spool.posts:
        count = "1 post waits" if spool.posts == 1 else f"{spool.posts} posts wait"
        what = f"{count} for the broker or the database, the oldest for {spool.age:.0f} s"
        if spool.age > MAX_SPOOL_AGE:
            yield Problem("down", where, what, log)
        else:
            yield Problem("warning", where, what)
    if spool.rejected:
        count = "1 accepted post was" if spool.rejected == 1 else f"{spool.rejected} accepted posts were"
        yield Problem("warning", where, f"{count} set aside as undeliverable within a day", log)


def _of_logins(servers: Sequence[Server]) -> Iterator[Problem]:
    for server in servers:
        where, todo = f"login by {server.name}", f"check the server and [auth:{server.name}] in etc/webserver.conf"
        if server.error:
            what = f"nobody can log in this way, {', '.join(server.hosts)} does not answer: {server.error}"
            yield Problem("degraded", where, what, todo)
        for host, why in server.away.items():
            yield Problem("degraded", where, f"{host} does not answer, others do: {why}", todo)


def _of_schema(current: int, needed: int) -> Iterator[Problem]:
    if current < needed:
        what = f"has version {current}, this release needs {needed}: engines wait"
        yield Problem("down", "the database", what, "do: canopsis migrate")
    elif current > needed:
        what = f"has version {current}, the web server's release knows {needed}"
        yield Problem("degraded", "the database", what, "install the newer release on every host")


def _of_processes(facts: HealthFacts) -> Iterator[Problem]:
    names = [process.name for process in facts.chain]
    for process in facts.chain:
        alive = [instance for instance in facts.of_process(process.name) if instance.alive]
        if not alive:
            todo = "see: service amqp2engines status, and var/log/engines/"
            severity: Severity = "degraded" if process.name == RUNNER else "down"
            yield Problem(severity, f"process {process.name}", "no instance is running", todo)
            continue
        if process.partitions:
            yield from _of_partitions(process, alive)
    if not facts.chain and not any(instance.alive for instance in facts.instances or ()):
        yield Problem("down", "engines", "no engine process is running", "see: service amqp2engines status")
    others = {instance.process for instance in facts.instances or ()} - set(names)
    for name in (*names, *sorted(others)):
        yield from _of_instances(facts.of_process(name))


def _of_missing_engines(facts: HealthFacts) -> Iterator[Problem]:
    reporting = [instance for instance in facts.instances or () if instance.alive and instance.engines]
    # A process that is down has its own problem, and may be the one that has the engine.
    if not facts.chain or {process.name for process in facts.chain} - {instance.process for instance in reporting}:
        return
    running = {engine for instance in reporting for engine in instance.engines}
    for kind in facts.kinds:
        for engine in (engine for engine in ENGINES_OF_KIND[kind] if engine not in running):
            what = f"does not run, so the items of the kind {kind} have no effect"
            yield Problem("warning", f"engine {engine}", what, "add it to engines_chain, and deploy again")


def _of_partitions(process: Process, alive: Sequence[Instance]) -> Iterator[Problem]:
    free = sorted(set(range(process.partitions)).difference(*(instance.partitions for instance in alive)))
    if not free:
        return
    numbers = ", ".join(map(str, free))
    severity: Severity = "down" if len(free) == process.partitions else "degraded"
    if any(instance.young for instance in alive):
        yield Problem("starting", f"process {process.name}", f"no process works on partitions {numbers} yet")
        return
    todo = "see: service amqp2engines status, and var/log/engines/"
    yield Problem(severity, f"process {process.name}", f"no process works on partitions {numbers}", todo)


def _of_instances(instances: Sequence[Instance]) -> Iterator[Problem]:
    working = sum(instance.running and instance.restarts < RESTARTS for instance in instances)
    for instance in instances:
        bad: Severity = "degraded" if working or instance.process == RUNNER else "down"
        where, log = instance.id.removeprefix("instance:"), f"see var/log/engines/ on {instance.host}"
        if instance.restarts >= RESTARTS:
            why = f", last error: {instance.error}" if instance.error else ""
            what = f"keeps crashing: {instance.restarts} starts in {RESTARTS_WITHIN / 60:.0f} minutes{why}"
            yield Problem(bad, where, what, log)
        elif instance.ended:
            yield Problem(bad, where, f"ended: {instance.error}", log)
        elif instance.alive and is_access_denied(instance.state):
            # Waiting does not fix a wrong password, so this is a fault even just after the start.
            server = "rabbitmq-server" if "ACCESS_REFUSED" in instance.state else "mongodb"
            yield Problem(bad, where, instance.state, login_remedy(server, ["engines"]))
        elif instance.alive and instance.state != _RUNNING:
            severity: Severity = "starting" if instance.young else bad
            yield Problem(severity, where, instance.state, "" if severity == "starting" else log)
        if instance.running and instance.waited > MAX_EVENT_LAG:
            what = f"the events that it handles now have waited {instance.waited:.0f} s"
            yield Problem(
                "degraded", where, what, "add instances or hosts for its engines, or send fewer events at once"
            )
        if instance.alive:
            for engine, why in instance.beats.items():
                yield Problem("degraded", where, f"the periodic task (beat) of {engine} fails: {why}", log)
            for engine, skipped in instance.skipped.items():
                names = ", ".join([*skipped.items, *(["…"] if skipped.count > len(skipped.items) else [])])
                count = "1 item that fails" if skipped.count == 1 else f"{skipped.count} items that fail"
                yield Problem("warning", where, f"the periodic task (beat) of {engine} skips {count}: {names}", log)


def _of_hosts(instances: Sequence[Instance]) -> Iterator[Problem]:
    silent: dict[str, list[Instance]] = {}
    for instance in instances:
        if not instance.alive and not instance.ended:
            silent.setdefault(instance.host, []).append(instance)
    for host, gone in silent.items():
        names = ", ".join(instance.id.removeprefix("instance:") for instance in gone)
        age = min(instance.age for instance in gone)
        todo = f"on that host: service amqp2engines status; if it is gone for good: canopsis engine forget {host}"
        yield Problem(
            "degraded", f"host {host}", f"{names} stopped reporting {age:.0f} s ago without shutting down", todo
        )


def _of_queues(facts: HealthFacts) -> Iterator[Problem]:
    owners = {queue: process.name for process in facts.chain for queue in process.queues}
    for queue in facts.queues or ():
        readers = [instance for instance in facts.of_process(owners.get(queue.name, "")) if instance.alive]
        if queue.messages is None:
            todo = "the engines create it when they start; do: service amqp2engines restart"
            yield Problem("down", f"queue {queue.name}", "does not exist: messages sent to it are lost", todo)
        elif readers and is_unread(queue):
            severity: Severity = "starting" if any(reader.young for reader in readers) else "down"
            what = f"it has no consumer, {queue.messages} messages wait"
            yield Problem(severity, f"queue {queue.name}", what, "see var/log/engines/")
        if (queue.messages or 0) >= BACKLOG and queue.standing_for >= BACKLOG_FOR:
            what = f"{queue.messages} messages wait, and the backlog has not shrunk for {queue.standing_for:.0f} s"
            todo = "add instances or hosts for its engines, or send fewer events"
            yield Problem("degraded", f"queue {queue.name}", what, todo)


def _of_dead_letters(letters: DeadLetterSummary) -> Iterator[Problem]:
    if letters.count >= DEAD_LETTER_THRESHOLD:
        what = f"{letters.count} in {DEAD_LETTER_WINDOW / 60:.0f} minutes, the newest: {letters.reason}"
        yield Problem("degraded", "dead letters", what, "see: canopsis dead-letters list")


def _of_unnotified(groups: Sequence[UnnotifiedAlarms]) -> Iterator[Problem]:
    # These are warnings because deployments wait for a healthy site, and one may be needed to fix the cause.
    fallback = "check the fallback in the kind notification-settings, id default, which was not reached either"
    listing = "see: canopsis alarms --unnotified"
    for group in groups[:MAX_UNNOTIFIED_FINDINGS]:
        explanation, remedy = _UNNOTIFIED_REASONS.get(group.reason, (group.reason, "check the rule's recipients"))
        alarms = "1 alarm" if group.count == 1 else f"{group.count} alarms"
        what = f"nobody was notified of {alarms}: {explanation}"
        yield Problem("warning", f"notification rule {group.rule}", what, f"{remedy}; {fallback}; {listing}")
    if remaining := sum(group.count for group in groups[MAX_UNNOTIFIED_FINDINGS:]):
        yield Problem("warning", "notification rules", f"nobody was notified of {remaining} more", listing)


def _of_destinations(failing: Sequence[FailingDestination]) -> Iterator[Problem]:
    todo = (
        "correct the address or the receiver, then send a test, or retry the message under Sent notifications in the "
        "console; the next delivery ends this warning"
    )
    for failure in failing:
        outcome = "has been retried for minutes" if failure.is_retried else "was not delivered"
        yield Problem(
            "warning", failure.label, f"the latest notification {outcome}: {' '.join(failure.error.split())}", todo
        )


def _of_shortage(shortage: Shortage) -> Problem:
    lost = "metrics, unchanged results, log events and traps" if shortage.is_severe else "metrics and unchanged results"
    what = f"{shortage.member} has {shortage.free_mb} MB of free disk space, so {lost} are not stored"
    todo = f"free or add space until it has {shortage.needed_mb} MB, or shorten the retention"
    return Problem("degraded", DISK_RESERVE, what, todo)


def _of_lost_failures(lost: Sequence[LostFailure]) -> Iterator[Problem]:
    for failure in lost[:MAX_LISTED_SOURCES]:
        todo = f"{failure.advice.removesuffix('.')}; see: canopsis sources"
        yield Problem("warning", f"source {failure.source}", failure.text, todo)
    if len(lost) > MAX_LISTED_SOURCES:
        yield Problem(
            "warning", "sources", f"{len(lost) - MAX_LISTED_SOURCES} more lose failures", "see: canopsis sources"
        )


def _of_sources(silent: Sequence[SilentSource]) -> Iterator[Problem]:
    for source in silent[:MAX_LISTED_SOURCES]:
        since = datetime.fromtimestamp(source.silent_since, UTC)
        what = f"has been silent since {since:%Y-%m-%d %H:%M} UTC: its problems go unseen"
        todo = "check that it runs and reaches this site; if it is gone for good, disable or delete its entity"
        yield Problem("warning", f"source {source.name}", what, todo)
    if len(silent) > MAX_LISTED_SOURCES:
        todo = "see: canopsis sources"
        yield Problem("warning", "sources", f"{len(silent) - MAX_LISTED_SOURCES} more are silent", todo)


def _of_dangling(dangling: Sequence[DanglingReference]) -> Iterator[Problem]:
    for reference in dangling[:MAX_LISTED_RULES]:
        yield Problem("warning", reference.where, reference.what, reference.todo)
    if len(dangling) > MAX_LISTED_RULES:
        what = f"{len(dangling) - MAX_LISTED_RULES} more lead nowhere"
        yield Problem("warning", "references", what, "see the Overview, or: canopsis api GET /dangling-references")


def _of_rules(unusable: Sequence[UnusableRule]) -> Iterator[Problem]:
    for kind in dict.fromkeys(rule.kind for rule in unusable):
        ids = [rule.id for rule in unusable if rule.kind == kind]
        more = f" and {len(ids) - MAX_LISTED_RULES} more" if len(ids) > MAX_LISTED_RULES else ""
        what = f"this release cannot use {', '.join(ids[:MAX_LISTED_RULES])}{more}"
        todo = f"see why, then correct or delete each: canopsis rules list --kind {kind}"
        yield Problem("warning", f"rules ({kind})", what, todo)
