"""Explains settings, and prints samples and effective values."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

from canopsis.engines.chain import default_chain
from canopsis.errors import ConfigError
from canopsis.ops.config_files.ini import ParsedFile
from canopsis.ops.config_files.model import (
    CHAIN,
    ENGINE,
    FILES,
    File,
    Key,
    Section,
    engine_options,
    keys_of,
    section_of,
)
from canopsis.ops.name_hints import suggest_names
from canopsis.runtime.settings import EngineSettings

MASK = "********"


@dataclass(frozen=True, slots=True)
class DocumentedKey:
    """A configuration key with its file and section title, such as ``engine:NAME``."""

    file: File
    section: str
    key: Key

    def names(self) -> set[str]:
        """Return the search terms that match this key in ``canopsis config explain``."""
        return {
            self.key.name,
            f"{self.section}.{self.key.name}",
            self.section,
            self.file.name,
            f"{self.file.name}:{self.section}.{self.key.name}",
        }

    def facts(self) -> dict[str, object]:
        return {
            "file": self.file.name,
            "section": self.section,
            "key": self.key.name,
            "doc": self.key.doc,
            "kind": self.key.kind.name,
            "allowed": self.key.kind.allowed,
            "default": self.key.default,
            "required": self.key.default is None,
            "secret": self.key.secret,
        }


def entries() -> Iterator[DocumentedKey]:
    for file in FILES.values():
        for section in file.sections:
            yield from (DocumentedKey(file, section.title(), key) for key in section.keys)
            if section.name == ENGINE:
                for engine, options in engine_options().items():
                    yield from (DocumentedKey(file, f"{ENGINE}{engine}", key) for key in options)


def find(wanted: str) -> list[DocumentedKey]:
    """Return the configuration keys that match a key name, ``SECTION.KEY``, a section or a file name.

    Raises ConfigError, with a spelling suggestion, if nothing matches.
    """
    section, dot, key = wanted.rpartition(".")
    general = f"{ENGINE}NAME.{key}" if dot and section.startswith(ENGINE) else wanted
    matching = [entry for entry in entries() if {wanted, general} & entry.names()]
    if not matching:
        hint = suggest_names(wanted, {entry.key.name for entry in entries()}, what="keys")
        raise ConfigError(f"{wanted}: no such key, section or file; {hint}")
    return matching


def explain(entry: DocumentedKey) -> str:
    key = entry.key
    return "\n".join(
        (
            f"{key.name}   etc/{entry.file.name} [{entry.section}]",
            f"  {key.doc}",
            f"  allowed: {key.kind.allowed}",
            f"  default: {_default(key)}" + ("   (a secret)" if key.secret else ""),
        )
    )


def sample(file: File) -> str:
    """Return a sample configuration file with every key at its default. Required keys are set to CHANGE-ME."""
    parts = [f"# etc/{file.name}: {file.doc}\n"]
    for section in file.sections:
        many = default_chain().engines if section.name == ENGINE else ()
        parts += [_sample_engine(engine) for engine in many] or [_sample_section(section, section.title(), {})]
    return "\n".join(parts)


def _sample_section(section: Section, title: str, given: Mapping[str, str]) -> str:
    lines = [f"# {section.doc}", f"[{title}]"]
    for key in keys_of(section, title).values():
        default = "CHANGE-ME" if key.default is None else key.default
        lines += (f"# {key.doc}", f"#   allowed: {key.kind.allowed}")
        lines.append(f"{key.name} = {given.get(key.name, default)}".rstrip())
    return "\n".join(lines) + "\n"


def _sample_engine(engine: EngineSettings) -> str:
    title = f"{ENGINE}{engine.name}"
    section = replace(_section_of_engines(), doc=f"The engine {engine.name}.")
    given = {"next": ",".join(engine.next), "process": engine.process}
    given["beat_interval"] = keys_of(section, title)["beat_interval"].kind.show(engine.beat_interval)
    return _sample_section(section, title, given)


def _section_of_engines() -> Section:
    return next(section for section in CHAIN.sections if section.name == ENGINE)


def effective_values(values: ParsedFile) -> dict[str, dict[str, dict[str, str]]]:
    """Return ``{section: {key: {"value": text, "from": "file" or "default"}}}`` for a file, with secrets masked."""
    shown: dict[str, dict[str, dict[str, str]]] = {}
    for name, section_values in values.sections.items():
        section = section_of(values.file, name)
        keys = keys_of(section, name) if section else {}
        shown[name] = {
            key: {
                "value": MASK if keys[key].secret else keys[key].kind.show(value),
                "from": "file" if (name, key) in values.given else "default",
            }
            for key, value in section_values.items()
        }
    return shown


def _default(key: Key) -> str:
    if key.default is None:
        return "none (required)"
    return key.default or "empty"
