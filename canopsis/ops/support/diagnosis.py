"""Puts problems in order of importance: causes first, each with the problems that follow from it."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from canopsis.core.health import SEVERITIES, Problem, Severity
from canopsis.ops.host import programs
from canopsis.ops.host.programs import ENGINES
from canopsis.ops.host.services import State
from canopsis.ops.support.checks import ServerProblems

_DO = "do: "
"""In what there is to do about a problem, a command that mends it follows these words."""

_RESTORE = "restore"
_OF_ENGINES = ("process ", "engines", "engine-", "queue ")
_FOLLOW = {
    "mongodb": ("mongodb", "the API", "the database", *_OF_ENGINES),
    "rabbitmq-server": ("rabbitmq-server", *_OF_ENGINES),
    ENGINES: _OF_ENGINES,
    "webserver": ("the API",),
    _RESTORE: ("the database", "etc/client.conf"),
}
"""By service: how the places begin that have problems while it is down."""


@dataclass(slots=True)
class Finding:
    """A problem, and the ``effects`` that should end with it."""

    problem: Problem
    effects: list[Problem] = field(default_factory=list)

    @property
    def severity(self) -> Severity:
        """A cause is as bad as the worst that comes of it."""
        return min((each.severity for each in (self.problem, *self.effects)), key=SEVERITIES.index)

    def facts(self) -> dict[str, object]:
        """Return it as plain data. ``command`` mends it, and is empty where a person must decide."""
        advice, _, command = self.problem.todo.partition(_DO)
        return {
            "severity": self.severity,
            "where": self.problem.where,
            "what": self.problem.what,
            "command": command,
            "advice": advice.rstrip("; "),
            "effects": [f"{each.where}: {each.what}" for each in self.effects],
        }


def ordered(
    *,
    first: Sequence[Problem],
    servers: ServerProblems,
    others: Sequence[Problem],
    states: Sequence[State],
    host: str,
) -> list[Finding]:
    """Return the findings. The faults among ``first`` lead: no start succeeds on a full disk or a broken file.

    A server that denies a login has the same effects on this host as a server that is down.
    An unfinished restore explains the problems of the engines and the web server, which it stopped.
    """
    broken = [(each, _services(each, states)) for each in others if _DO in each.todo]
    causes = [(Finding(each), [_RESTORE, ENGINES, "webserver"]) for each in servers.unfinished_restore]
    causes += [(Finding(each), [each.where]) for each in servers.denied]
    for each, down in broken:
        if set(down).difference(*(known for _, known in causes)):
            causes.append((Finding(each), down))
    findings = [finding for finding, _ in causes]
    for each in others:
        if not any(each is finding.problem for finding in findings):
            cause = next((finding for finding, down in causes if _follows(each, down, host)), None)
            if cause is None:
                findings.append(Finding(each))
            else:
                cause.effects.append(each)
    findings += [Finding(each) for each in first if not each.is_fault]
    findings.sort(key=lambda each: SEVERITIES.index(each.severity))
    return [*(Finding(each) for each in first if each.is_fault), *findings]


def _services(problem: Problem, states: Sequence[State]) -> list[str]:
    """Return the services of this host that ``problem`` says are down."""
    if problem.where in ("this host", "supervisord"):
        return programs.services(each.program for each in states if not each.ok and each.state != "STARTING")
    return programs.services(each.program for each in states if each.program == problem.where)


def _follows(problem: Problem, down: Collection[str], host: str) -> bool:
    if not problem.is_fault:
        return False
    if programs.services([problem.where])[0] in down or (problem.where == "this host" and len(down) > 1):
        return True
    if f":{host}:" in problem.where or problem.where == f"host {host}":
        return any(each in down for each in ("mongodb", "rabbitmq-server", ENGINES))
    # "mongodb on HOST" is one server of several, and may well be another host's.
    return " on " not in problem.where and any(problem.where.startswith(_FOLLOW.get(each, ())) for each in down)
