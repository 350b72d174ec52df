"""Takes secrets out of texts: those that are known, however they are written, and what looks like one."""

from __future__ import annotations

import json
import re
from base64 import b64encode
from collections.abc import Iterable
from urllib.parse import quote, quote_plus, unquote

from canopsis.api.http.masking import hide_keys
from canopsis.notifiers.notifier import MASK, Settings, parts_of, without_secrets

_SHAPES = tuple(
    re.compile(each, re.IGNORECASE)
    for each in (
        # Any address may be a receiver's, with its token in the path: one that was deleted is no longer known.
        r"(https?://[^/\s\"']+/)(?!api/v1/|\*)[^\s\"']+",
        r"(\b(?:Bearer|Basic|GenieKey) )[\w.~+/=-]{8,}",
        r"((?:secret|token|_pass|passwd|cookie|api_?key)\\?[\"']?\s*[=:]\s*\\?[\"']?)[^\s\"'\\&,;]+",
        # A fingerprint of a service's configuration is a hash of its passwords.
        r"(CONFIGURATION=\")\w+",
        # A word that was cut short may be the beginning of a secret.
        r"(?<!\S)()\S{4,}(?=…)",
    )
)
_COMMAND = re.compile(r'("(?:command|originatingCommand|cmd|commandArgs)":)\{.*?(?=,"planSummary"|,"numYields"|$)')
"""MongoDB logs a slow command whole, with the rule or the user that it writes."""


class Mask:
    """Masks ``secrets``, also where they are encoded for a URL, for JSON or in base64."""

    def __init__(self, secrets: Iterable[str]) -> None:
        self._known = {form for each in secrets for part in parts_of(each) if len(part) > 1 for form in _forms(part)}

    def text(self, text: str) -> str:
        """Return ``text`` without secrets."""
        return "\n".join(map(_without_shapes, without_secrets(text, Settings(), self._known).split("\n")))

    def data(self, value: object) -> object:
        """Return plain data without secrets. Each text is masked by itself, so it stays valid JSON."""
        if isinstance(value, dict):
            return {self.text(str(key)): self.data(each) for key, each in value.items()}
        if isinstance(value, list | tuple):
            return [self.data(each) for each in value]
        return self.text(value) if isinstance(value, str) else value


def _forms(secret: str) -> set[str]:
    raw = secret.encode(errors="replace")
    encoded = {quote(raw, safe=""), quote_plus(raw), b64encode(raw).decode()}
    return {secret, unquote(secret), json.dumps(secret)[1:-1], repr(secret)[1:-1], *encoded}


def _without_shapes(line: str) -> str:
    line = _COMMAND.sub(rf'\1"{MASK}"', line)
    for shape in _SHAPES:
        line = shape.sub(rf"\1{MASK}", line)
    return hide_keys(line)
