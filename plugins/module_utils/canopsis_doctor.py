"""Puts together what ``canopsis doctor`` says on each host. Pure."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

SEVERITIES = ("down", "degraded", "starting", "warning")

Finding = dict[str, Any]


def merged(answers: Mapping[str, Mapping[str, Any]]) -> list[Finding]:
    """Return the findings in the results of the command by host: each once, with the ``hosts`` that have it.

    A host without an answer leads, since it explains what the others miss. What a host found first stays first there.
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
    return [found[key] for key in sorted(found, key=ranks.__getitem__)]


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
        what = f"cannot be reached: {why}"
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
