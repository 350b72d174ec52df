"""Parses the object definitions of Nagios, Naemon, Icinga 1 and Centreon Engine, and resolves their templates."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import NamedTuple

from canopsis.errors import InputError

DEFINE = re.compile(r"define\s+(\w+)\s*(?:\{|;|$)")
"""Matches the first line of a Nagios object definition. The opening brace is optional."""

INCLUDES = ("include_file=", "include_dir=")

_COMMENT = re.compile(r"(?<!\\);")
_JOINED_FILES = re.compile(r"\}[\s\ufeff]*(?=define\s|include_|#|$)")
"""Matches a closing brace followed by the next file, which ``cat`` produces if a file has no final newline."""

_NOT_INHERITED = ("name", "use", "register")

_MAX_TEMPLATE_DEPTH = 100
_MAX_LINE = 1 << 20
"""Maximum length of a line with backslash continuations, in characters."""

_MAX_INHERITED_CHARS = 100 << 20
"""Maximum total of inherited characters. Templates can expand a small file enormously."""


class Definition(NamedTuple):
    """A Nagios ``define`` block and its first line number. An include directive has the kind ``include``."""

    kind: str
    line: int
    values: dict[str, str]


def definitions(lines: Iterable[str], wanted: Mapping[str, str] | Callable[[str, str], bool]) -> Iterator[Definition]:
    """Yield each Nagios definition. ``wanted`` maps the directives to keep to their canonical names.

    It can also be a function that gets the kind of the object and a directive, and returns whether to keep it.

    Raises InputError. Errors quote only the first word of a line, because commands and variables can hold passwords.
    """
    keeps = wanted if callable(wanted) else None
    names = {**({} if callable(wanted) else wanted), **{directive: directive for directive in _NOT_INHERITED}}
    current: Definition | None = None
    for number, text in _statements(lines):
        word = text.split(None, 1)[0]
        if current is None:
            current = _start_definition(number, text, word)
            if current.kind != "include":
                continue
        elif word in names:
            current.values[names[word]] = text[len(word) :].lstrip()
            continue
        elif word != "define" and word[0] != "}":
            if keeps is not None and keeps(current.kind, word):
                current.values[word] = text[len(word) :].lstrip()
            continue
        elif text != "}":
            allowed = f"}} on a line of its own, to end the define of line {current.line}"
            problem = f"{{value}} is unexpected, because the define of line {current.line} is not closed"
            advice = "Close it with } on a line of its own"
            raise InputError(f"line {number}", word, allowed, problem=problem, advice=advice)
        yield current
        current = None
    if current is not None:
        allowed = "} on a line of its own; is it truncated?"
        problem = "this define is never closed"
        advice = "Add the closing brace, or check whether the file is truncated"
        raise InputError(f"line {current.line}", "a define without an end", allowed, problem=problem, advice=advice)


def _start_definition(number: int, text: str, word: str) -> Definition:
    if text.startswith(INCLUDES):
        return Definition("include", number, {})
    if start := DEFINE.fullmatch(text):
        return Definition(start[1], number, {})
    allowed = "a comment, or define TYPE { on a line of its own"
    problem = "{value} is outside any object definition"
    advice = "Comment the line out, or put 'define TYPE {' on a line of its own before it"
    raise InputError(f"line {number}", word.partition("=")[0], allowed, problem=problem, advice=advice)


def _statements(lines: Iterable[str]) -> Iterator[tuple[int, str]]:
    """Yield (line number, text) for each statement, with comments removed and backslash continuations joined."""
    numbered = enumerate(lines, 1)
    for number, line in numbered:
        # Each file concatenated by cat may start with a byte order mark.
        text = line.lstrip("\ufeff").strip()
        while text[-1:] == "\\" and text[-2:] != "\\\\":
            if len(text) > _MAX_LINE:
                allowed = f"up to {_MAX_LINE} in a continued line"
                raise InputError.over_limit(f"line {number}", f"{len(text)} characters", allowed)
            following = next(numbered, (0, ""))[1].strip()
            # Nagios writes a value such as C:\ to objects.cache without escaping the backslash.
            if following == "}":
                yield number, text
                text = ""
            text = text[:-1] + following
        if ";" in text:
            text = _COMMENT.split(text, 1)[0].rstrip().replace("\\;", ";")
        if end := _JOINED_FILES.match(text):
            yield number, "}"
            text = text[end.end() :]
        if text and text[0] != "#":
            yield number, text


def names_in(value: str) -> list[str]:
    return [] if value == "null" else [name for part in value.removeprefix("+").split(",") if (name := part.strip())]


class Templates:
    """Resolves Nagios template inheritance. ``missing`` maps each unknown template to the first line using it."""

    def __init__(self, definitions: Iterable[Definition]) -> None:
        self._named: dict[tuple[str, str], Definition] = {}
        self._resolved: dict[tuple[str, str], dict[str, str]] = {}
        self._inherited = 0
        self.missing: dict[str, int] = {}
        for definition in definitions:
            name = definition.values.get("name")
            if (
                name
                and (first := self._named.setdefault((definition.kind, name), definition)).values != definition.values
            ):
                allowed = f"each template once; see line {first.line}"
                raise InputError.duplicate(f"line {definition.line}, name", name, allowed)

    def values(self, definition: Definition, depth: int = 0) -> dict[str, str]:
        """Return a definition's values, including inherited ones. Earlier templates win. Raises InputError."""
        values = {name: value for name, value in definition.values.items() if name not in _NOT_INHERITED}
        for used in names_in(definition.values.get("use", "")):
            for name, given in self._template(definition, used, depth).items():
                if name not in values:
                    values[name] = given
                elif values[name].startswith("+") and given != "null":
                    values[name] = f"{given},{values[name][1:]}"
                self._inherited += len(given)
            if self._inherited > _MAX_INHERITED_CHARS:
                allowed = "templates that pass on less than 100 MB in all"
                problem = "the inherited template values exceed 100 MB at {value}"
                advice = "Split the file"
                raise InputError(f"line {definition.line}, use", used, allowed, problem=problem, advice=advice)
        return values

    def _template(self, user: Definition, name: str, depth: int) -> Mapping[str, str]:
        key = user.kind, name
        if key not in self._named:
            self.missing.setdefault(name, user.line)
            return {}
        if depth == _MAX_TEMPLATE_DEPTH:
            allowed = f"templates that do not use themselves, at most {_MAX_TEMPLATE_DEPTH} deep"
            problem = f"the template {{value}} inherits from itself, or is nested more than {_MAX_TEMPLATE_DEPTH} deep"
            advice = "Correct the 'use' lines of the templates"
            raise InputError(f"line {user.line}, use", name, allowed, problem=problem, advice=advice)
        if key not in self._resolved:
            self._resolved[key] = self.values(self._named[key], depth + 1)
        return self._resolved[key]
