"""Writes items as YAML that means the same in versions 1.1 (Ansible) and 1.2 (Canopsis)."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping

import yaml

_Dumper = getattr(yaml, "CBaseDumper", yaml.BaseDumper)
"""With libyaml it is ten times as quick."""

_WORDS = re.compile(r"|~|<<|=|null|true|false|yes|no|on|off|y|n|[-+]?\.(?:inf|nan)", re.IGNORECASE)
_NUMERIC = re.compile(r"[-+.]?[0-9][0-9a-fA-FxoTtZ_:.+ -]*")
"""What some reader takes for a number or a time."""

INTEGER_TAG = "tag:yaml.org,2002:int"
_LONG = 10**18
"""Without a tag, Canopsis does not read so many digits as an integer."""

_NO_FOLDING = 1 << 30
"""A changed word must change one line."""


def yaml_of(documents: Iterable[Mapping[str, object]]) -> str:
    """Return JSON objects as YAML, each after a line ``---``, so that texts can be joined."""
    # Events, not yaml.dump: that takes several times as long, and writes the text 1e3 as a number.
    text: str = yaml.emit(_stream(documents), Dumper=_Dumper, allow_unicode=True, width=_NO_FOLDING)
    return text


def _stream(documents: Iterable[Mapping[str, object]]) -> Iterator[yaml.Event]:
    yield yaml.StreamStartEvent()
    for document in documents:
        yield yaml.DocumentStartEvent(explicit=True)
        yield from _events(document)
        yield yaml.DocumentEndEvent(explicit=False)
    yield yaml.StreamEndEvent()


def _events(value: object) -> Iterator[yaml.Event]:
    if isinstance(value, dict):
        yield yaml.MappingStartEvent(None, None, True, flow_style=False)
        for name, inner in value.items():
            yield _scalar(name)
            yield from _events(inner)
        yield yaml.MappingEndEvent()
    elif isinstance(value, list):
        yield yaml.SequenceStartEvent(None, None, True, flow_style=False)
        for inner in value:
            yield from _events(inner)
        yield yaml.SequenceEndEvent()
    else:
        yield _scalar(value)


def _scalar(value: object) -> yaml.ScalarEvent:
    if isinstance(value, int) and abs(value) >= _LONG:
        return yaml.ScalarEvent(None, INTEGER_TAG, (False, False), str(value))
    if not isinstance(value, str):
        text = "null" if value is None else str(value).lower()
        return yaml.ScalarEvent(None, None, (True, False), text)
    is_plain = not _WORDS.fullmatch(value) and not _NUMERIC.fullmatch(value)
    # A block that ends with blank lines would lose them when an editor tidies the file.
    is_block = "\n" in value.strip() and not value.endswith("\n\n")
    return yaml.ScalarEvent(None, None, (is_plain, True), value, style="|" if is_block else None)
