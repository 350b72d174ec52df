"""Jinja templates written by users, with a bounded cost and no access beyond their variables."""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from minijinja import Environment, TemplateError

from canopsis.errors import InputError, RuleFailure, shorten

MAX_TEMPLATE = 4000
"""Characters of a template."""

FUEL = 20_000
"""Instructions that one rendering may take."""

_ALLOWED = f"a template of at most {MAX_TEMPLATE} characters"
_TAKEN = "self"
"""A name that no value can have: it is the method's own."""

_SIGNS = ("{{", "{%", "{#")
_ONE_EXPRESSION = re.compile(r"\s*\{\{-?([^{}]+?)-?\}\}\s*")


def _environment() -> Environment:
    # pycompat and format would take a width: a gigabyte for one short text, whatever the fuel.
    environment = Environment(fuel=FUEL, undefined_behavior="strict", debug=False, pycompat=False)
    environment.remove_filter("format")
    return environment


_ENVIRONMENT = _environment()


class Template:
    """A text with places to fill; one without any is itself."""

    __slots__ = ("_expression", "_fixed", "_text")

    def __init__(self, text: object, path: str) -> None:
        """Raise InputError, which names ``path``, for what is no template."""
        if type(text) is not str or len(text) > MAX_TEMPLATE:
            raise InputError(path, text, _ALLOWED)
        self._text = text
        self._fixed = not any(sign in text for sign in _SIGNS)
        found = _ONE_EXPRESSION.fullmatch(text)
        self._expression = "" if found is None else found[1]
        try:
            _ENVIRONMENT.undeclared_variables_in_str(text)
        except (TemplateError, UnicodeError) as error:
            raise InputError(path, text, f"{_ALLOWED} ({_first_line(error)})") from None

    def value(self, values: Mapping[str, Any]) -> str | list[Any]:
        """Return the list that a template of one expression comes to, else the text. Raises RuleFailure."""
        if self._expression:
            with suppress(TemplateError):
                found = _ENVIRONMENT.eval_expr(self._expression, **_given(values))
                if isinstance(found, list):
                    return found
        return self.render(values)

    def render(self, values: Mapping[str, Any]) -> str:
        """Return the text with ``values`` filled in. Raises RuleFailure."""
        if self._fixed:
            return self._text
        try:
            return _ENVIRONMENT.render_str(self._text, **_given(values))
        except TemplateError as error:
            raise RuleFailure(f"template {shorten(self._text)}: {_first_line(error)}") from None


def _given(values: Mapping[str, Any]) -> dict[str, Any]:
    return {name: values[name] for name in values if name != _TAKEN}


def _first_line(error: Exception) -> str:
    return str(error).partition("\n")[0]
