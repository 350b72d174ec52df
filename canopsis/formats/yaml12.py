"""Reads YAML with JSON's rules for numbers, booleans and null. Keys are always strings.

PyYAML implements YAML 1.1, where ``on`` and ``NO`` are booleans, ``12:30`` is 750, and ``0471`` is 313.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import yaml

from canopsis.core.config_as_code.yaml_text import INTEGER_TAG

try:
    from yaml import CBaseLoader as _Base
except ImportError:  # PyYAML was built without libyaml, which is ten times faster.
    from yaml import BaseLoader as _Base  # type: ignore[assignment]

_KEYWORDS = {"": None, "~": None, "null": None, "Null": None, "NULL": None} | {
    word: word.lower() == "true" for word in ("true", "True", "TRUE", "false", "False", "FALSE")
}
_INTEGER = re.compile(r"-?(?:0|[1-9][0-9]{0,17})")
_LONG_INTEGER = re.compile(r"-?[0-9]{1,19}")
_NUMBER = re.compile(r"-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][-+]?[0-9]+)?")
_VERBATIM_NUMBER_KINDS = ("table",)
"""Document kinds in which a number stays a string if parsing would change its spelling, such as 1.10 to 1.1."""

_PLAIN = "plain"


class _Loader(_Base):
    """A YAML loader that guesses no types: nodes without an explicit tag such as ``!!str`` all get one marker tag."""

    def resolve(self, _kind: type[yaml.Node], _value: str, _implicit: tuple[bool, bool]) -> str:
        return _PLAIN


def documents(text: str) -> Iterator[object]:
    """Parse ``text`` as YAML or JSON, and yield its documents. Raises yaml.YAMLError."""
    if text.lstrip()[:1] in ("{", "["):
        with suppress(ValueError, RecursionError):
            # Try JSON first: tabs and escaped surrogates are valid JSON but not valid YAML.
            # NaN stays a string, as in YAML. As a float it would be sent as null, which means "not set".
            yield json.loads(text, parse_constant=str, object_pairs_hook=_json_object)
            return
    for node in yaml.compose_all(text, Loader=_Loader):
        yield _Reader(verbatim_numbers=_kind_of(node) in _VERBATIM_NUMBER_KINDS).value(node)


def _json_object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """Build a dict from a JSON object and reject duplicate keys, which ``json`` would silently overwrite."""
    members: dict[str, Any] = {}
    for key, value in pairs:
        if key in members:
            raise yaml.YAMLError(f"the key {key} appears twice")
        members[key] = value
    return members


def _kind_of(node: yaml.Node) -> str:
    pairs = node.value if isinstance(node, yaml.MappingNode) else ()
    return next((str(value.value) for key, value in pairs if key.value == "kind"), "")


class _Reader:
    """Converts YAML nodes to Python values. Aliases share one cached value, so repeating them costs nothing."""

    def __init__(self, *, verbatim_numbers: bool) -> None:
        self._verbatim_numbers = verbatim_numbers
        self._cache: dict[int, Any] = {}
        self._in_progress: set[int] = set()

    def value(self, node: yaml.Node) -> Any:  # noqa: ANN401 - any YAML value
        if id(node) in self._in_progress:
            raise yaml.constructor.ConstructorError(None, None, "a value contains an alias of itself", node.start_mark)
        if id(node) not in self._cache:
            self._in_progress.add(id(node))
            if isinstance(node, yaml.ScalarNode):
                self._cache[id(node)] = self._scalar(node)
            elif isinstance(node, yaml.SequenceNode):
                self._cache[id(node)] = [self.value(child) for child in node.value]
            else:
                self._cache[id(node)] = self._mapping(node)
            self._in_progress.remove(id(node))
        return self._cache[id(node)]

    def _mapping(self, node: yaml.Node) -> dict[str, Any]:
        members: dict[str, Any] = {}
        merged: dict[str, Any] = {}
        for key, value in node.value:
            if not isinstance(key, yaml.ScalarNode):
                raise yaml.constructor.ConstructorError(None, None, "a key must be a string", key.start_mark)
            if key.value == "<<" and not key.style:
                for child in value.value if isinstance(value, yaml.SequenceNode) else [value]:
                    if not isinstance(child, yaml.MappingNode):
                        raise yaml.constructor.ConstructorError(None, None, "<< needs a mapping", child.start_mark)
                    merged = self.value(child) | merged
            elif key.value in members:
                reason = f"the key {key.value} appears twice"
                raise yaml.constructor.ConstructorError(None, None, reason, key.start_mark)
            else:
                members[key.value] = self.value(value)
        return merged | members

    def _scalar(self, node: yaml.ScalarNode) -> object:
        text: str = node.value
        if node.tag == INTEGER_TAG and _LONG_INTEGER.fullmatch(text):
            return int(text)
        if node.style or node.tag != _PLAIN:
            return text
        if text in _KEYWORDS:
            return _KEYWORDS[text]
        if _INTEGER.fullmatch(text):
            return int(text)
        if _NUMBER.fullmatch(text) and (not self._verbatim_numbers or repr(float(text)) == text):
            return float(text)
        return text
