"""The common fields of all rules, and the parsing of a rule document."""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Annotated, Any, ClassVar

import msgspec

from canopsis.core.matching import pattern as patterns
from canopsis.core.references.fields import PATTERN, refers_to
from canopsis.core.schedules.dates import as_iso
from canopsis.core.schedules.schedule import Schedule, with_zone
from canopsis.core.structs import convert_leniently, prepare, to_input_error
from canopsis.core.text import replace_controls
from canopsis.errors import InputError, InvalidRule

MAX_DESCRIPTION = 1000
MAX_PRIORITY = 1_000_000
MAX_DEPTH = 40
"""The maximum nesting of lists and objects in a rule. MongoDB allows 100 levels in a document."""

MAX_SIZE = 8 << 20
"""The maximum size of a rule or a lookup table as JSON, in bytes. A MongoDB document is limited to 16 MiB."""

MAX_INTEGER = (1 << 63) - 1

SERVER_FIELDS = (
    *("rev", "author", "created", "updated", "counts", "unusable", "ambiguous", "warnings"),
    *("last_call", "overdue", "active", "next", "former_names"),
)
"""The fields that the store and the API add to a rule document. Users do not set them."""

ID = re.compile(r"[A-Za-z0-9_.-]{1,64}")
_ID_HINT = "1 to 64 letters, digits or any of _ . -"
_TIME_HINT = "a time in RFC 3339, with the year first, such as 2026-05-01T22:00:00Z, or a local time and a timezone"
_TIME_FIELDS = {"start", "stop"}

Time = Annotated[datetime, msgspec.Meta(tz=True)]


class ConfigObject(msgspec.Struct, kw_only=True, forbid_unknown_fields=True, omit_defaults=True):
    """Base class of the configuration objects that users save under an id, such as rules, tables and contacts."""

    id: Annotated[str, msgspec.Meta(description="A name of your choice: 1 to 64 letters, digits or any of _ . -")]
    description: Annotated[
        str, msgspec.Meta(description="Its purpose, shown in the list.", max_length=MAX_DESCRIPTION)
    ] = ""

    default_zone: ClassVar[str | None] = None
    """The zone of local times if ``timezone`` is left out. Rules have none: a guess would mute the wrong hours."""

    @classmethod
    def in_zone(cls, document: Mapping[str, Any], zone: str) -> dict[str, Any]:
        """Return the document with its local times read in ``zone``: 09:00 becomes 09:00+02:00. Raises InputError."""
        return with_zone_offsets(document, zone, recurs=bool(document.get("rrule")))

    def check(self) -> None:
        """Validate the constraints that the type annotations cannot express. Raises InputError."""
        if not ID.fullmatch(self.id):
            raise InputError("id", self.id, _ID_HINT)


class Rule(ConfigObject, kw_only=True):
    """Base class of rules. A rule applies to whatever its pattern matches.

    Rules run in ascending order of priority, then of id. A rule is active if it is enabled and the current time is
    between its optional start and stop. An ``rrule`` repeats that period.
    """

    pattern: Annotated[
        dict[str, Any],
        msgspec.Meta(title="Conditions", description="The rule applies when all conditions are true."),
        refers_to(PATTERN),
    ]
    priority: Annotated[
        int, msgspec.Meta(description="Rules apply in this order, the lowest number first.", ge=0, le=MAX_PRIORITY)
    ] = 100
    enabled: Annotated[bool, msgspec.Meta(description="Turn it off to keep the rule without using it.")] = True
    start: Annotated[Time | None, msgspec.Meta(description="The rule applies from this time on; empty: at once.")] = (
        None
    )
    stop: Annotated[Time | None, msgspec.Meta(description="The rule applies until this time; empty: for ever.")] = None
    timezone: Annotated[
        str, msgspec.Meta(description="The zone of times without an offset, and of repeats, such as Europe/Paris.")
    ] = "UTC"
    rrule: Annotated[
        str,
        msgspec.Meta(title="Repeat", description="Repeats start to stop, as in FREQ=WEEKLY;BYDAY=SU.", max_length=1000),
    ] = ""
    exceptions: Annotated[
        list[str],
        msgspec.Meta(description="Days to skip, such as 2026-12-25 or 2026-12-24/2027-01-02.", max_length=1000),
    ] = msgspec.field(default_factory=list)

    def selector(self) -> dict[str, Any]:
        """Return the pattern used for matching. Subclasses may add conditions to the user's ``pattern``."""
        return self.pattern

    def schedule(self) -> Schedule:
        """Return the schedule of the periods in which the rule is active. Raises InputError."""
        return Schedule(self.start, self.stop, self.rrule, self.timezone, self.exceptions)

    def check(self) -> None:
        super().check()
        if not self.selector():
            allowed = 'at least one condition; {"connector": {"$exists": true}} matches everything'
            raise InputError.missing("pattern", self.pattern, allowed)
        if self.start is not None and self.stop is not None and self.stop <= self.start:
            allowed, problem = f"{_TIME_HINT}, after start", "{value} is not after start"
            raise InputError("stop", self.stop.isoformat(), allowed, problem=problem, advice="Choose a later time")
        patterns.compile(self.pattern)
        self.schedule()


@dataclass(frozen=True, slots=True)
class ConfigKind[D: ConfigObject]:
    """Describes one kind of configuration object, such as contacts, to the API, the commands and the store.

    Attributes:
        name: The name of the kind in configuration files.
        noun: Its name in messages to users.
        columns: The fields that a listing shows in addition to the common ones.
        tried_on: What a user supplies to test such an object in a dry run, such as ``event``.
        filled: The fields that the server fills in if they are omitted.
        computed: Read-only fields that the API adds to responses, and ignores in requests.
        expires: Whether engines stop loading an object once its schedule has ended, because old ones accumulate.
        secrets: The fields that may hold a secret. In a file, they can refer to a variable or another file.
        pattern_fields: For each field that holds a pattern, the paths that it can name. Others get a warning.
        find_warnings: Returns further warnings about a valid object, which is given as a document.
    """

    name: str
    struct: type[D]
    noun: str = field(default="", kw_only=True)
    columns: tuple[str, ...] = field(default=(), kw_only=True)
    tried_on: str = field(default="", kw_only=True)
    filled: tuple[str, ...] = field(default=(), kw_only=True)
    computed: tuple[str, ...] = field(default=(), kw_only=True)
    expires: bool = field(default=False, kw_only=True)
    secrets: tuple[str, ...] = field(default=(), kw_only=True)
    pattern_fields: Mapping[str, frozenset[str]] = field(default_factory=dict, kw_only=True, compare=False)
    find_warnings: Callable[[Mapping[str, Any]], list[str]] | None = field(default=None, kw_only=True, compare=False)

    def __post_init__(self) -> None:
        prepare(self.struct)

    @property
    def path(self) -> str:
        """The plural name of the kind, as used in API URLs."""
        return self.name if self.name.endswith("s") else f"{self.name}s"

    def demand_good(self, rule: D, *, proven: bool = True) -> None:
        """Validate a parsed object; subclasses override this. Raises InvalidRule.

        With ``proven``, also run the checks meant only for saving, such as a rule's own test cases.
        """


def parse[D: ConfigObject](struct: type[D], document: object, where: str = "") -> D:
    """Parse and validate a rule document. Raises InvalidRule, which uses ``where`` as the name if there is no id."""
    name = _name_of(document, where)
    try:
        rule = convert_leniently(_in_zone(struct, document), struct)
        if isinstance(display_name := getattr(rule, "name", None), str):
            # Names become part of subjects, chat messages and terminal output.
            msgspec.structs.force_setattr(rule, "name", replace_controls(display_name))
        rule.check()
    except msgspec.ValidationError as error:
        invalid = to_input_error(error, document, struct)
        if invalid.field.rpartition(".")[2] in _TIME_FIELDS:
            invalid.allowed, invalid.advice = _TIME_HINT, f"Use {_TIME_HINT}"
        raise InvalidRule.of(name, invalid.at(invalid.field or "rule")) from None
    except InputError as error:
        raise InvalidRule.of(name, error) from None
    return rule


def _in_zone(struct: type[ConfigObject], document: object) -> object:
    if not isinstance(document, Mapping) or (zone := document.get("timezone", struct.default_zone)) is None:
        return document
    return struct.in_zone(document, str(zone))


def with_zone_offsets(period: Mapping[str, Any], zone: str, *, recurs: bool) -> dict[str, Any]:
    """Return ``period`` with the zone's UTC offset added to a local ``start`` and ``stop``. Raises InputError."""
    times = {name: with_zone(as_iso(period[name]), name, zone, recurs=recurs) for name in period.keys() & _TIME_FIELDS}
    return {**period, **times}


def document_of(rule: msgspec.Struct) -> dict[str, Any]:
    """Convert a rule to the dict that is stored and shown. This is the inverse of ``parse``."""
    # MongoDB returns a large integer as a subclass of int, which msgspec does not encode.
    document: dict[str, Any] = msgspec.to_builtins(rule, builtin_types=(datetime,), enc_hook=int)
    return document


def check_storable(value: object, path: str, depth: int = 0) -> None:
    """Raise InputError if MongoDB cannot store a value: it is nested too deeply, or has a NUL key or a huge integer."""
    if depth > MAX_DEPTH:
        raise InputError(path, value, f"lists and objects at most {MAX_DEPTH} deep")
    if isinstance(value, dict):
        for name, inner in value.items():
            if "\0" in name:
                raise InputError(path, name, "names without NUL")
            check_storable(inner, f"{path}.{name}", depth + 1)
    elif isinstance(value, list):
        for index, inner in enumerate(value):
            check_storable(inner, f"{path}[{index}]", depth + 1)
    elif isinstance(value, int) and not -MAX_INTEGER - 1 <= value <= MAX_INTEGER:
        raise InputError(path, value, "whole numbers of at most 64 bits")


def _name_of(document: object, where: str) -> str:
    name = document.get("id") if isinstance(document, Mapping) else None
    return name if isinstance(name, str) and ID.fullmatch(name) else where or "without an id"
