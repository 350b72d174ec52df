"""The filters that the lists of alarms and events share, and the pattern that they stand for."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

from canopsis.core.alarms.status import STATES
from canopsis.core.entities.subject import names_of
from canopsis.core.matching.search import all_words, like
from canopsis.core.parameters import repeated, several, text
from canopsis.store.mongo.pages import Condition
from canopsis.store.mongo.query import Query, given


class SubjectQuery(Query, frozen=True):
    """Asks for a state and for the fields of ``core/entities/subject.py``. In a name or a tag, ``*`` is any text."""

    state: Annotated[Sequence[int] | None, several("Only these states.", (0, 1, 2, 3), STATES)] = None
    connector: Annotated[str | None, text("Only this connector.")] = None
    connector_name: Annotated[str | None, text("Only this instance of a connector.")] = None
    component: Annotated[str | None, text("Only this component.")] = None
    resource: Annotated[str | None, text("Only this resource.")] = None
    entity_id: Annotated[str | None, text("Only this entity.")] = None
    tag: Annotated[Sequence[str] | None, repeated("Only this tag; repeat it to require several.", "a tag")] = None

    def pattern(self, words: str, searched: Sequence[str]) -> Condition:
        """Return the pattern of these filters, with ``words`` in the fields ``searched``. Raises InputError."""
        every = [like(tags=each) for each in self.tag or ()] + all_words(words, searched).get("$and", [])
        found = like(**names_of(self)) | given(state=self.state, entity_id=self.entity_id)
        return found | ({"$and": every} if every else {})
