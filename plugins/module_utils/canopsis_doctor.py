"""Puts together what ``canopsis doctor`` says on each host. Pure."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

SEVERITIES = ("down", "degraded", "starting", "warning")

_UNREACHED = "cannot be reached"
_WHOLE_HOST = ("this host", "supervisord")
_SERVER = re.compile(r"(?:(?P<name>\S+) on |web server \w+://)\[?(?P<address>[^\s\]]+)]?:\d+")
"""The place of a finding about a server that does not answer."""

Finding = dict[str, Any]


def merged(answers: Mapping[str, Mapping[str, Any]], addresses: Mapping[str, str]) -> list[Finding]:
    """Return the findings in the results of the command by host: each once, with the ``hosts`` that have it.

    A host without an answer leads, since it explains what the others miss. What a host found first stays first there.
    ``addresses`` has the address of each host.
    """
    found: dict[tuple[str, ...], Finding] = {}
    ranks: dict[tuple[str, ...], int] = {}
    for host, answer in answers.items():
        told = _told(answer)
        findings = [_silent(host, answer)] if told is None else told
        for place, each in enumerate(findings):
            # Hosts ask at different moments, so their counts and ages differ.
            key = each["where"], re.sub(r"\b\d+\b", "", each["what"]), each["command"]
            found.setdefault(key, {**each, "hosts": []})["hosts"].append(host)
            worst = min(SEVERITIES.index(later["severity"]) for later in findings[place:])
            ranks.setdefault(key, -1 if told is None else worst)
    return _causes([found[key] for key in sorted(found, key=ranks.__getitem__)], addresses)


def _causes(findings: Sequence[Finding], addresses: Mapping[str, str]) -> list[Finding]:
    """Put a server that others miss under the reason, which only its own host knows."""
    kept: list[Finding] = []
    for each in findings:
        server = _SERVER.fullmatch(each["where"])
        cause = server and next((other for other in findings if _explains(other, server, addresses)), None)
        if cause:
            cause["effects"] = [*cause["effects"], f"{each['where']}: {each['what']}"]
            cause["severity"] = min(cause["severity"], each["severity"], key=SEVERITIES.index)
        shown = cause or each
        if not any(shown is other for other in kept):
            kept.append(shown)
    return kept


def _explains(finding: Finding, server: re.Match[str], addresses: Mapping[str, str]) -> bool:
    hosts = [host for host in finding["hosts"] if addresses[host] == server["address"]]
    if any(finding["where"] == f"host {host}" for host in hosts):
        return bool(finding["what"].startswith(_UNREACHED))
    return bool(hosts and finding["command"]) and finding["where"] in (server["name"] or "webserver", *_WHOLE_HOST)


def _told(answer: Mapping[str, Any]) -> list[Finding] | None:
    try:
        findings: list[Finding] = json.loads(answer.get("stdout", ""))["findings"]
    except (ValueError, KeyError, TypeError):
        return None
    return findings


def _silent(host: str, answer: Mapping[str, Any]) -> Finding:
    why = str(answer.get("stderr") or answer.get("msg") or "it said nothing").strip().partition("\n")[0]
    what, advice = f"cannot run canopsis doctor: {why}", "install this release there: canopsis-deploy site"
    if answer.get("unreachable"):
        what = f"{_UNREACHED}: {why}"
        advice = (
            "start it, and check its network and SSH; if it is gone for good, see: canopsis-deploy remove-host --help"
        )
    return {
        "severity": "degraded",
        "where": f"host {host}",
        "what": what,
        "command": "",
        "advice": advice,
        "effects": [],
    }


def text(findings: Sequence[Finding]) -> str:
    """Return the findings as people read them."""
    return "\n".join(line for each in enumerate(findings, 1) for line in _lines(*each)) or "all is well"


def _lines(number: int, finding: Finding) -> Iterator[str]:
    hosts = ", ".join(finding["hosts"])
    yield f"{number}. [{finding['severity']}] {finding['where']}: {finding['what']} (from {hosts})"
    yield from (f"   so: {each}" for each in finding["effects"])
    if finding["advice"]:
        yield f"   {finding['advice']}"
    if finding["command"]:
        yield f"   do, on {hosts}: {finding['command']}"
