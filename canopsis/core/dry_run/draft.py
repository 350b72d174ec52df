"""A change of the configuration that has been validated, but is not saved yet."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Self

import msgspec

from canopsis.core.entities.edits import Edit
from canopsis.core.rules.rule import document_of

Document = dict[str, Any]


@dataclass(frozen=True, kw_only=True)
class ConfigDraft:
    """What a request would write.

    Attributes:
        items: The new document of each item, by kind and id. None deletes the item.
        logins: Whether each of these logins will be enabled. A deleted one is not.
        successors: For a team or a contact, by kind and id, the id of the one that takes over its hosts.
        entities: The edit of each host or service, by its id.
    """

    items: Mapping[tuple[str, str], Document | None] = field(default_factory=dict)
    logins: Mapping[str, bool] = field(default_factory=dict)
    successors: Mapping[tuple[str, str], str] = field(default_factory=dict)
    entities: Mapping[str, Edit] = field(default_factory=dict)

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
            entities={entity_id: edit for part in parts for entity_id, edit in part.entities.items()},
        )

    def changes_any(self, *kinds: str) -> bool:
        return any(kind in kinds for kind, _ in self.items)

    def apply(self, kind: str, stored: Mapping[str, Document]) -> dict[str, Document]:
        """Return the documents of a kind, by id, as they are after this change."""
        changed = {item_id: document for (own_kind, item_id), document in self.items.items() if own_kind == kind}
        return {item_id: document for item_id, document in {**stored, **changed}.items() if document is not None}
