"""A change of the configuration that has been validated, but is not saved yet."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Self

import msgspec

from canopsis.core.alarms import delay_rule
from canopsis.core.event_filter import rule as filter_rule
from canopsis.core.notifications import rule as notification_rule
from canopsis.core.notifications.recipients import directory
from canopsis.core.rules import table
from canopsis.core.rules.rule import document_of
from canopsis.errors import CanopsisError

PAGING_KINDS = frozenset(
    kind.name for kind in (*directory.KINDS, notification_rule.KIND, filter_rule.KIND, table.KIND, delay_rule.KIND)
)
"""The kinds of item that decide who is paged for a single alert."""


@dataclass(frozen=True, kw_only=True)
class ConfigDraft:
    """What a request would write.

    Attributes:
        items: The new document of each item, by kind and id. None deletes the item.
        logins: Whether each of these logins will be enabled. A deleted one is not.
        successors: For a team or a contact, by kind and id, the id of the one that takes over its hosts.
    """

    items: Mapping[tuple[str, str], dict[str, Any] | None] = field(default_factory=dict)
    logins: Mapping[str, bool] = field(default_factory=dict)
    successors: Mapping[tuple[str, str], str] = field(default_factory=dict)

    @classmethod
    def of_item(cls, kind: str, item_id: str, item: msgspec.Struct | None) -> Self:
        return cls(items={(kind, item_id): None if item is None else document_of(item)})

    @classmethod
    def combine(cls, drafts: Iterable[ConfigDraft]) -> Self:
        parts = list(drafts)
        return cls(
            items={key: document for part in parts for key, document in part.items.items()},
            logins={login: is_enabled for part in parts for login, is_enabled in part.logins.items()},
            successors={key: successor for part in parts for key, successor in part.successors.items()},
        )


class PreviewInterrupt(CanopsisError):  # noqa: N818 - like KeyboardInterrupt, it reports no failure
    """Raised in place of the first write of a previewed request. ``draft`` has what it would have written."""

    def __init__(self, draft: ConfigDraft) -> None:
        super().__init__("the request is only previewed")
        self.draft = draft
