"""Merges the output of ``canopsis doctor`` from all hosts into one report. No I/O."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

SEVERITIES = ("down", "degraded", "starting", "warning")

_UNREACHED = "cannot be reached"
_SPLIT = "the cluster is split"
_HOST_WIDE = ("this host", "supervisord")
_SERVER = re.compile(r"(?:(?P<name>\S+) on |web server \w+://)\[?(?P<address>[^\s\]]+)]?:\d+")
"""Matches the ``where`` field of a finding about an unreachable server, and captures its name and address."""

Finding = dict[str, Any]


def merge_findings(results: Mapping[str, Mapping[str, Any]], addresses: Mapping[str, str]) -> list[Finding]:
    """Merge each host's ``canopsis doctor`` output into one list, where each finding lists its ``hosts``.

    Hosts that did not respond come first, because they explain the findings of the others. Each host's findings keep
    their order. ``addresses`` maps host names to addresses.
    """
    merged: dict[tuple[str, ...], Finding] = {}
    ranks: dict[tuple[str, ...], int] = {}
    for host, result in results.items():
        reported = _parse_findings(result)
        findings = [_no_response_finding(host, result)] if reported is None else reported
        for position, finding in enumerate(findings):
            # Ignore numbers: hosts run the check at different times, so their counts and ages differ.
            key = finding["where"], re.sub(r"\b\d+\b", "", finding["what"]), finding["command"]
            merged.setdefault(key, {**finding, "hosts": []})["hosts"].append(host)
            worst = min(SEVERITIES.index(later["severity"]) for later in findings[position:])
            ranks.setdefault(key, -1 if reported is None else worst)
    return _group_by_cause([merged[key] for key in sorted(merged, key=ranks.__getitem__)], addresses)


def _group_by_cause(findings: Sequence[Finding], addresses: Mapping[str, str]) -> list[Finding]:
    """Merge each finding into the one that explains it, if any."""
    kept: list[Finding] = []
    for finding in findings:
        cause = _cause_of(finding, findings, addresses)
        if cause:
            cause["effects"] = [*cause["effects"], f"{finding['where']}: {finding['what']}"]
            cause["severity"] = min(cause["severity"], finding["severity"], key=SEVERITIES.index)
        shown = cause or finding
        if not any(shown is other for other in kept):
            kept.append(shown)
    return kept


def _cause_of(finding: Finding, findings: Sequence[Finding], addresses: Mapping[str, str]) -> Finding | None:
    """Return the finding from the host at fault, if ``finding`` is about an unreachable server or a split cluster."""
    if server := _SERVER.fullmatch(finding["where"]):
        return next((other for other in findings if _explains(other, server, addresses)), None)
    if finding["what"].startswith(_SPLIT) and not finding["command"]:
        # Both sides can report a split. Only the side that must restart has a command.
        return next((other for other in findings if other["what"].startswith(_SPLIT) and other["command"]), None)
    return None


def _explains(finding: Finding, server: re.Match[str], addresses: Mapping[str, str]) -> bool:
    hosts = [host for host in finding["hosts"] if addresses[host] == server["address"]]
    if any(finding["where"] == f"host {host}" for host in hosts):
        return bool(finding["what"].startswith(_UNREACHED))
    return bool(hosts and finding["command"]) and finding["where"] in (server["name"] or "webserver", *_HOST_WIDE)


def _parse_findings(result: Mapping[str, Any]) -> list[Finding] | None:
    try:
        findings: list[Finding] = json.loads(result.get("stdout", ""))["findings"]
    except (ValueError, KeyError, TypeError):
        return None
    return findings


def _no_response_finding(host: str, result: Mapping[str, Any]) -> Finding:
    why = str(result.get("stderr") or result.get("msg") or "no output").strip().partition("\n")[0]
    what, advice = f"cannot run canopsis doctor: {why}", "install this release there: canopsis-deploy site"
    if result.get("unreachable"):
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
    """Format doctor findings as a numbered list, each with its effects, advice and repair command."""
    return "\n".join(line for numbered in enumerate(findings, 1) for line in _lines(*numbered)) or "all is well"


def _lines(number: int, finding: Finding) -> Iterator[str]:
    hosts = ", ".join(finding["hosts"])
    yield f"{number}. [{finding['severity']}] {finding['where']}: {finding['what']} (from {hosts})"
    yield from (f"   so: {effect}" for effect in finding["effects"])
    if finding["advice"]:
        yield f"   {finding['advice']}"
    if finding["command"]:
        yield f"   do, on {hosts}: {finding['command']}"
